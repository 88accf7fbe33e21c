//! Makes each function record its first call.

use syn::spanned::Spanned;
use syn::visit_mut::{self, VisitMut};
use syn::{Attribute, Block, ImplItemFn, ItemFn, ItemImpl, ItemMod, Signature, parse_quote};

use crate::planter::is_conditional;

#[derive(Default)]
pub(crate) struct Functions {
    /// The file that is being visited.
    pub(crate) file: String,
    /// The place, name and number of lines of each function so far.
    pub(crate) places: Vec<String>,
}

impl Functions {
    fn mark(&mut self, attributes: &[Attribute], signature: &Signature, body: &mut Block) {
        if signature.constness.is_some() || is_conditional(attributes) {
            return;
        }
        let (first, last) = (signature.span().start().line, body.span().end().line);
        let (file, name, lines) = (&self.file, &signature.ident, last + 1 - first);
        self.places.push(format!("{file}:{first}\t{name}\t{lines}"));
        let number = self.places.len() as u32;
        let core: syn::Path = if file.starts_with("core/src/") {
            parse_quote!(crate)
        } else {
            parse_quote!(highwater_core)
        };
        let record = parse_quote!({
            static ENTERED: ::core::sync::atomic::AtomicBool = ::core::sync::atomic::AtomicBool::new(false);
            #core::planted::enter(&ENTERED, #number);
        };);
        body.stmts.insert(0, record);
    }
}

impl VisitMut for Functions {
    fn visit_item_fn_mut(&mut self, function: &mut ItemFn) {
        self.mark(&function.attrs, &function.sig, &mut function.block);
    }

    fn visit_impl_item_fn_mut(&mut self, function: &mut ImplItemFn) {
        self.mark(&function.attrs, &function.sig, &mut function.block);
    }

    fn visit_item_impl_mut(&mut self, item: &mut ItemImpl) {
        if !is_conditional(&item.attrs) {
            visit_mut::visit_item_impl_mut(self, item);
        }
    }

    fn visit_item_mod_mut(&mut self, item: &mut ItemMod) {
        if !is_conditional(&item.attrs) {
            visit_mut::visit_item_mod_mut(self, item);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn functions_and_methods_are_marked_unless_they_are_constant_or_tests() {
        let source = "
            fn free() {}
            const fn constant() {}
            impl Log {
                async fn append(&mut self) {
                    self.end += 1;
                }
            }
            #[cfg(test)]
            mod tests { fn helper() {} }
        ";
        let mut functions = Functions::default();
        functions.visit_file_mut(&mut syn::parse_file(source).expect("it is Rust"));
        assert_eq!(functions.places, [":2\tfree\t1", ":5\tappend\t3"]);
    }
}
