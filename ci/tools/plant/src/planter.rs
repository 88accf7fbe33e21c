//! Where faults can be planted, and which.

use quote::{ToTokens, quote};
use syn::spanned::Spanned;
use syn::visit_mut::{self, VisitMut};
use syn::{
    Attribute, BinOp, Block, Expr, ExprBinary, ExprMethodCall, Ident, ImplItem, ImplItemFn, Item,
    ItemFn, Lit, Local, Pat, Stmt, Type, parse_quote,
};

/// Characters of the code that a place is shown with.
const SHOWN: usize = 100;

/// Methods that choose by a closure.
const FILTERS: [&str; 6] = [
    "filter",
    "find",
    "position",
    "retain",
    "take_if",
    "take_while",
];

/// Methods of which one may be written for the other.
const ALIKE: [(&str, &str); 3] = [
    ("is_some_and", "is_none_or"),
    ("saturating_add", "saturating_sub"),
    ("min_by_key", "max_by_key"),
];

/// Walks through files, and plants.
#[derive(Default)]
pub(crate) struct Planter {
    /// The file that is walked through.
    pub(crate) file: String,
    /// The faults so far: each where, and what.
    pub(crate) places: Vec<String>,
    /// Variables that are set after they were declared.
    unset: Vec<String>,
}

impl Planter {
    /// Notes a fault, and returns the expression that is true if it is alive.
    fn plant(&mut self, plain: &(impl Spanned + ToTokens), what: &str) -> Expr {
        let line = plain.span().start().line;
        let code: String = text(plain).chars().take(SHOWN).collect();
        let place = format!("{}:{line}\t{what}: {code}", self.file);
        self.places.push(place);
        let number = self.places.len() as u32;
        parse_quote!(crate::planted::is(#number))
    }

    /// True for a statement that can be left out.
    fn is_step(&self, statement: &Stmt) -> bool {
        match statement {
            Stmt::Expr(Expr::Assign(set), Some(_)) => !self.unset.contains(&text(&set.left)),
            // What is dropped early is in the way of what follows.
            Stmt::Expr(Expr::Call(call), Some(_)) => text(&call.func) != "drop",
            Stmt::Expr(Expr::MethodCall(_) | Expr::Try(_) | Expr::Await(_), Some(_)) => true,
            // So is somebody told who may be gone.
            Stmt::Local(local) => matches!(local.pat, Pat::Wild(_)),
            _ => false,
        }
    }

    /// One of several conditions, or the only one, is forgotten. `neutral` is what it then is, and `plain` is it without faults.
    fn forget(&mut self, plain: &Expr, condition: &mut Expr, neutral: bool) {
        if has_let(plain) {
            return;
        }
        let alive = self.plant(plain, "forgotten");
        *condition = if neutral {
            parse_quote!((#alive || (#condition)))
        } else {
            parse_quote!((!#alive && (#condition)))
        };
    }

    /// A filter lets all pass, or a method is taken for one that is much like it.
    fn method(&mut self, plain: &Expr, call: &mut ExprMethodCall) -> Option<Expr> {
        if FILTERS.iter().any(|name| call.method == name) {
            if let Some(Expr::Closure(closure)) = call.args.first_mut() {
                let (alive, body) = (self.plant(plain, "lets all pass"), &closure.body);
                *closure.body = parse_quote!({ (#body) | #alive });
            }
            return None;
        }
        let mut pairs = ALIKE.iter().flat_map(|&(a, b)| [(a, b), (b, a)]);
        let (_, name) = pairs.find(|(name, _)| call.method == name)?;
        let mut other = call.clone();
        other.method = Ident::new(name, call.method.span());
        let alive = self.plant(plain, &format!("mistaken for {name}"));
        Some(parse_quote!((if #alive { #other } else { #call })))
    }

    fn binary(&mut self, plain: &ExprBinary, expr: &mut ExprBinary) -> Option<Expr> {
        let ExprBinary {
            left, op, right, ..
        } = expr;
        let other: BinOp = match op {
            BinOp::And(_) | BinOp::Or(_) => {
                let neutral = matches!(op, BinOp::And(_));
                // An operand that is itself such a chain has had its turn.
                if !is_chain(&plain.left) {
                    self.forget(&plain.left, left, neutral);
                }
                self.forget(&plain.right, right, neutral);
                return None;
            }
            BinOp::Eq(_) => parse_quote!(!=),
            BinOp::Ne(_) => parse_quote!(==),
            BinOp::Lt(_) => parse_quote!(<=),
            BinOp::Le(_) => parse_quote!(<),
            BinOp::Gt(_) => parse_quote!(>=),
            BinOp::Ge(_) => parse_quote!(>),
            BinOp::Add(_) | BinOp::Sub(_) | BinOp::AddAssign(_) | BinOp::SubAssign(_) => {
                if let Expr::Lit(lit) = &**right
                    && matches!(lit.lit, Lit::Int(_))
                {
                    let alive = self.plant(plain, "off by one");
                    **right = parse_quote!((if #alive { 0 } else { #lit }));
                }
                return None;
            }
            _ => return None,
        };
        let alive = self.plant(plain, "compares wrong");
        Some(parse_quote!((if #alive { (#left) #other (#right) } else { (#left) #op (#right) })))
    }
}

impl VisitMut for Planter {
    fn visit_item_mut(&mut self, item: &mut Item) {
        let attributes = match item {
            Item::Fn(ItemFn { attrs, sig, .. }) if sig.constness.is_none() => attrs,
            Item::Impl(item) => &item.attrs,
            Item::Mod(item) => &item.attrs,
            Item::Trait(item) => &item.attrs,
            _ => return,
        };
        if !is_conditional(attributes) {
            visit_mut::visit_item_mut(self, item);
        }
    }

    fn visit_impl_item_mut(&mut self, item: &mut ImplItem) {
        if let ImplItem::Fn(ImplItemFn { attrs, sig, .. }) = item
            && sig.constness.is_none()
            && !is_conditional(attrs)
        {
            visit_mut::visit_impl_item_mut(self, item);
        }
    }

    fn visit_type_mut(&mut self, _: &mut Type) {}

    fn visit_attribute_mut(&mut self, _: &mut Attribute) {}

    fn visit_pat_mut(&mut self, pat: &mut Pat) {
        if let Pat::Guard(guarded) = pat {
            let plain = guarded.guard.clone();
            self.visit_expr_mut(&mut guarded.guard);
            if !is_chain(&plain) {
                self.forget(&plain, &mut guarded.guard, true);
            }
        }
    }

    fn visit_local_mut(&mut self, local: &mut Local) {
        if local.init.is_none() {
            let names = text(&local.pat);
            let names = names.split(|c: char| !c.is_alphanumeric() && c != '_');
            self.unset.extend(names.map(str::to_owned));
        }
        visit_mut::visit_local_mut(self, local);
    }

    fn visit_block_mut(&mut self, block: &mut Block) {
        for statement in &mut block.stmts {
            let plain = statement.clone();
            self.visit_stmt_mut(statement);
            if self.is_step(&plain) {
                let alive = self.plant(&plain, "left out");
                *statement = parse_quote!(if !#alive { #statement });
            }
        }
    }

    fn visit_expr_mut(&mut self, expr: &mut Expr) {
        if matches!(expr, Expr::Repeat(_) | Expr::Const(_)) {
            // Lengths are constant.
            return;
        }
        let plain = expr.clone();
        visit_mut::visit_expr_mut(self, expr);
        let planted = match (&plain, &mut *expr) {
            (Expr::Binary(plain), Expr::Binary(binary)) => self.binary(plain, binary),
            (Expr::If(plain), Expr::If(chosen)) if !is_chain(&plain.cond) => {
                self.forget(&plain.cond, &mut chosen.cond, false);
                None
            }
            (_, Expr::MethodCall(call))
                if call.args.len() == 1 && (call.method == "min" || call.method == "max") =>
            {
                let alive = self.plant(&plain, "no bound");
                let unbound = &call.receiver;
                Some(parse_quote!((if #alive { #unbound } else { #call })))
            }
            (_, Expr::MethodCall(call)) => self.method(&plain, call),
            (_, Expr::Lit(lit)) if matches!(lit.lit, Lit::Bool(_)) => {
                let alive = self.plant(&plain, "the opposite");
                Some(parse_quote!((#alive != #lit)))
            }
            (_, Expr::Path(path)) if is_other_error(&text(&plain)) => {
                let alive = self.plant(&plain, "another error");
                Some(parse_quote!((if #alive { ErrorCode::CorruptMessage } else { #path })))
            }
            _ => None,
        };
        if let Some(planted) = planted {
            *expr = planted;
        }
    }
}

/// True for what is not always part of the code: tests, and what only some builds have.
pub(crate) fn is_conditional(attributes: &[Attribute]) -> bool {
    let is = |attribute: &Attribute| {
        attribute.path().is_ident("cfg") || attribute.path().is_ident("test")
    };
    attributes.iter().any(is)
}

/// True for `a && b` and `a || b`.
fn is_chain(expr: &Expr) -> bool {
    matches!(
        expr,
        Expr::Binary(ExprBinary {
            op: BinOp::And(_) | BinOp::Or(_),
            ..
        })
    )
}

/// True for one of the protocol's errors that is not the one to be planted, and not for a function of theirs.
fn is_other_error(code: &str) -> bool {
    let variant = code.strip_prefix("ErrorCode :: ");
    variant.is_some_and(|name| {
        name.starts_with(|c: char| c.is_uppercase()) && name != "CorruptMessage"
    })
}

fn has_let(expr: &Expr) -> bool {
    match expr {
        Expr::Let(_) => true,
        Expr::Binary(ExprBinary {
            left,
            op: BinOp::And(_),
            right,
            ..
        }) => has_let(left) || has_let(right),
        _ => false,
    }
}

fn text(of: &impl ToTokens) -> String {
    quote!(#of).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_are_planted_where_something_is_decided_or_done() {
        let source = "
            const LONG: usize = 4 + 1;
            fn step(&mut self, at: u32) -> Result<(), ErrorCode> {
                if at < self.end && !self.full { self.push(at + 1); }
                let unset;
                unset = at.max(3);
                match unset { 3 if self.full => Err(ErrorCode::None), _ => Ok(()) }
                mutant!(Wrong => self.push(0)); self.push(1);
                rest().await; let _ = tell();
                (all.find(|one| one.full).is_some_and(f), true)
            }
            #[cfg(test)]
            fn tested() { step(); }
        ";
        let mut planter = Planter::default();
        let mut parsed = syn::parse_file(source).expect("it is Rust");
        planter.visit_file_mut(&mut parsed);
        let places: Vec<&str> = planter.places.iter().map(String::as_str).collect();
        assert_eq!(
            places,
            [
                ":4\tcompares wrong: at < self . end",
                ":4\tforgotten: at < self . end",
                ":4\tforgotten: ! self . full",
                ":4\toff by one: at + 1",
                ":4\tleft out: self . push (at + 1) ;",
                ":6\tno bound: at . max (3)",
                ":7\tforgotten: self . full",
                ":7\tanother error: ErrorCode :: None",
                ":8\tleft out: self . push (1) ;",
                ":9\tleft out: rest () . await ;",
                ":9\tleft out: let _ = tell () ;",
                ":10\tlets all pass: all . find (| one | one . full)",
                ":10\tmistaken for is_none_or: all . find (| one | one . full) . is_some_and (f)",
                ":10\tthe opposite: true",
            ]
        );
        // What comes of it is Rust, too.
        syn::parse_file(&super::text(&parsed)).expect("it is Rust");
    }
}
