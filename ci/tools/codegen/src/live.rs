//! The module `live`: today's messages, beside the frozen ones of release 0.3.0.
//!
//! A struct that has not changed is re-exported. One that has is defined again, with conversions to and from its frozen twin. They
//! move the fields. Encoding and decoding would lose the records that a response only refers to, and the fields of other versions.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use crate::field::Coder;
use crate::layout::Layout;
use crate::message::{constants, file, module, structures};
use crate::names::snake;
use crate::schema::{Kind, Message, Type};

/// Returns the names of the messages whose Rust code differs from 0.3.0's, or that are new.
pub(crate) fn changed<'a>(
    live: &'a [Message],
    frozen: &[Message],
) -> Result<BTreeSet<&'a str>, String> {
    let mut names = BTreeSet::new();
    for message in live {
        let before = twin(message, frozen)
            .map(|twin| module(twin, frozen))
            .transpose()?;
        if before != Some(module(message, live)?) {
            names.insert(message.name.as_str());
        }
    }
    // A request names the type of its response.
    let is_changed = |key| {
        live.iter()
            .any(|one| one.kind == Kind::Response && one.key == key && names.contains(&*one.name))
    };
    let requests = live
        .iter()
        .filter(|one| one.kind == Kind::Request && is_changed(one.key));
    let requests = Vec::from_iter(requests.map(|one| one.name.as_str()));
    names.extend(requests);
    Ok(names)
}

fn twin<'a>(message: &Message, frozen: &'a [Message]) -> Option<&'a Message> {
    frozen.iter().find(|twin| twin.name == message.name)
}

/// Returns the module of a message that is new or has changed.
pub(crate) fn changed_module(
    message: &Message,
    live: &[Message],
    frozen: &[Message],
) -> Result<String, String> {
    let Some(twin) = twin(message, frozen) else {
        return module(message, live);
    };
    let (now, before) = (structures(message)?, structures(twin)?);
    let path = format!("crate::generated::{}", snake(&message.name));
    let (mut exports, mut body) = (String::new(), String::new());
    for (layout, code) in &now {
        let name = layout.name;
        if name != message.name && is_same(name, &now, &before) {
            let _ = writeln!(exports, "pub use {path}::{name};");
            continue;
        }
        body += code;
        if let Some((old, _)) = find(name, &before) {
            let is_same = |name: &str| is_same(name, &now, &before);
            let (live, frozen) = (
                (message, layout, name),
                (twin, old, &*format!("{path}::{name}")),
            );
            body += &conversion(frozen, live, &is_same)?;
            body += &conversion(live, frozen, &is_same)?;
        }
    }
    Ok(file(
        message,
        &format!("{exports}\n{body}{}", constants(message, live)?),
    ))
}

type Structure<'a> = (Layout<'a>, String);

fn find<'a, 'b>(name: &str, all: &'a [Structure<'b>]) -> Option<&'a Structure<'b>> {
    all.iter().find(|(layout, _)| layout.name == name)
}

/// Returns true if a struct and all structs within it have the same code as before, apart from comments.
fn is_same(name: &str, now: &[Structure<'_>], before: &[Structure<'_>]) -> bool {
    let (Some((layout, code)), Some((_, old))) = (find(name, now), find(name, before)) else {
        return false;
    };
    let is_code = |line: &&str| !line.starts_with("///");
    let mut inner = layout
        .fields
        .iter()
        .filter_map(|field| field.ty.structure());
    code.lines().filter(is_code).eq(old.lines().filter(is_code))
        && inner.all(|name| is_same(name, now, before))
}

/// A struct: its message, its layout, and its path in the generated code.
type Side<'a> = (&'a Message, &'a Layout<'a>, &'a str);

/// Returns `impl From<from> for to`. A field that `from` lacks gets its default.
fn conversion(
    from: Side<'_>,
    to: Side<'_>,
    is_same: &dyn Fn(&str) -> bool,
) -> Result<String, String> {
    let (mut fields, mut rest) = (String::new(), "");
    for field in &to.1.fields {
        let Some(source) = from
            .1
            .fields
            .iter()
            .find(|source| source.name == field.name)
        else {
            rest = "..Self::default()";
            continue;
        };
        if source.ty != field.ty {
            return Err(format!(
                "{}: {} has changed its type: add a new field instead",
                to.0.name, field.name
            ));
        }
        let (source, target) = (
            Coder::new(from.0, from.1, source)?,
            Coder::new(to.0, to.1, field)?,
        );
        let convert = |value: &str| match &field.ty {
            ty if ty.structure().is_none_or(is_same) => None,
            Type::Array(_) => Some(format!("{value}.into_iter().map(Into::into).collect()")),
            _ => Some(format!("{value}.into()")),
        };
        let converted = |value: String| convert(&value).unwrap_or(value);
        let value = format!("from.{}", target.name);
        let value = match (source.optional(), target.optional(), convert("inner")) {
            (true, true, Some(inner)) => format!("{value}.map(|inner| {inner})"),
            (true, true, None) => value,
            (true, false, _) => converted(value + ".unwrap_or_default()"),
            (false, true, _) => format!("Some({})", converted(value)),
            (false, false, _) => converted(value),
        };
        let _ = writeln!(fields, "{}: {value},", target.name);
    }
    let argument = if fields.is_empty() { "_" } else { "from" };
    Ok(format!(
        "impl From<{source}> for {} {{\nfn from({argument}: {source}) -> Self {{ Self {{ {fields}{rest} }} }} }}\n\n",
        to.2,
        source = from.2,
    ))
}

/// Returns the module that holds all of today's messages.
pub(crate) fn index(live: &[Message], changed: &BTreeSet<&str>) -> String {
    let mut out = "//! Today's messages. Unstable, for Highwater's own crates: a struct here may get new fields in any release.\n//!\n\
                   //! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.\n\n\
                   pub use crate::generated::*;\n\npub mod apis;\n"
        .to_owned();
    let own = || {
        live.iter()
            .filter(|message| changed.contains(&*message.name))
    };
    for message in own() {
        let _ = writeln!(out, "pub mod {};", snake(&message.name));
    }
    out.push('\n');
    for message in own() {
        let _ = writeln!(out, "pub use {}::{};", snake(&message.name), message.name);
    }
    out += "\n/// Expands to the items in the braces only if the message before them is not the type of release 0.3.0.\n\
            #[doc(hidden)]\n#[macro_export]\nmacro_rules! if_changed {\n";
    for message in own() {
        let _ = writeln!(
            out,
            "({} {{ $($item:item)* }}) => {{ $($item)* }};",
            message.name
        );
    }
    out + "($same:ident { $($item:item)* }) => {};\n}\n"
}

#[cfg(test)]
mod tests {
    use super::{changed, changed_module};
    use crate::notation::parse;

    const FROZEN: &str = "request A, key 1, versions 0, flexible 0+\n  X: []Kept 0+\n    Y: int8 0+\n\
                          response B, key 1, versions 0, flexible 0+\n  Z: []Row 0+\n    W: int8 0+\n\
                          data C, versions 0\n  V: int8 0+\n";

    #[test]
    fn only_what_has_changed_is_defined_again() {
        let frozen = parse(FROZEN).unwrap();
        let live = parse(&FROZEN.replace("W: int8 0+\n", "W: int8 0+\n    New: int8 0+, tag 0\n"))
            .unwrap();
        assert_eq!(Vec::from_iter(changed(&live, &frozen).unwrap()), ["A", "B"]);
        let [request, response] =
            [0, 1].map(|at| changed_module(&live[at], &live, &frozen).unwrap());
        assert!(
            request.contains("pub use crate::generated::a::Kept;"),
            "{request}"
        );
        for part in [
            "z: from.z.into_iter().map(Into::into).collect()",
            "w: from.w,\n..Self::default()",
            "impl From<Row> for crate::generated::b::Row",
        ] {
            assert!(response.contains(part), "{part} in {response}");
        }
    }

    #[test]
    fn a_field_cannot_change_its_type() {
        let (frozen, live) = (
            parse(FROZEN).unwrap(),
            parse(&FROZEN.replace("V: int8", "V: int16")).unwrap(),
        );
        let error = changed_module(&live[2], &live, &frozen).unwrap_err();
        assert_eq!(error, "C: V has changed its type: add a new field instead");
    }
}
