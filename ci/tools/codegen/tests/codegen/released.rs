//! A released version of a stored message never changes: later releases add versions or tagged fields.
//!
//! `tests/released/` has a copy of `core/schemas/highwater` for each format, and of those stored messages of Kafka to which Highwater
//! adds fields. Never edit those copies.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use highwater_codegen::schema::{Field, Message};
use highwater_codegen::{notation, rust};

/// Returns one line for each fact that decides how `version` of the message is encoded.
fn layout(message: &Message, version: i16) -> BTreeSet<String> {
    let is_flexible = message
        .flexible
        .is_some_and(|range| range.contains(version));
    let mut lines = BTreeSet::new();
    if message.versions.contains(version) {
        lines.insert(format!("key {:?}, flexible {is_flexible}", message.key));
        add_fields(message, &message.fields, version, "", &mut lines);
    }
    lines
}

fn add_fields(
    message: &Message,
    fields: &[Field],
    version: i16,
    path: &str,
    lines: &mut BTreeSet<String>,
) {
    let mut count = 0;
    for field in fields
        .iter()
        .filter(|field| field.versions.contains(version))
    {
        let path = match field.tag {
            Some(tag) => format!("{path}/tag {tag} {}", field.name),
            None => format!("{path}/{count} {}", field.name),
        };
        count += usize::from(field.tag.is_none());
        let is_nullable = field.nullable.is_some_and(|range| range.contains(version));
        let Field {
            ty,
            default,
            inflexible,
            ..
        } = field;
        lines.insert(format!(
            "{path}: {ty}, nullable {is_nullable}, default {default:?}, inflexible {inflexible}"
        ));
        let shared = message
            .structs
            .iter()
            .find(|shared| Some(&*shared.name) == ty.structure());
        let inner = shared.map_or(&field.fields, |shared| &shared.fields);
        if !inner.is_empty() {
            add_fields(message, inner, version, &path, lines);
        }
    }
    lines.insert(format!("{path}: {count} untagged fields"));
}

/// Returns the facts of `released` that no longer hold in `current`.
fn changes(released: &Message, current: &[Message]) -> Vec<String> {
    let name = &released.name;
    let Some(current) = current.iter().find(|message| message.name == *name) else {
        return vec![format!("{name} was removed")];
    };
    let mut changes = Vec::new();
    for version in released.versions.first..=released.versions.last {
        let (before, now) = (layout(released, version), layout(current, version));
        changes.extend(
            before
                .difference(&now)
                .map(|line| format!("{name} v{version} had {line}")),
        );
    }
    changes
}

#[test]
fn no_released_schema_version_has_changed() {
    let package = Path::new(env!("CARGO_MANIFEST_DIR"));
    let current = rust::load(&package.join("../../..")).unwrap();
    let entries = |directory: &Path| {
        fs::read_dir(directory)
            .unwrap()
            .map(|entry| entry.unwrap().path())
    };
    let files = entries(&package.join("tests/released")).flat_map(|format| entries(&format));
    let released: Vec<Message> = files
        // The attribute concerned only the Rust types of those releases.
        .map(|file| {
            fs::read_to_string(file)
                .unwrap()
                .replace(", extensible", "")
        })
        .flat_map(|text| notation::parse(&text).unwrap())
        .collect();
    assert!(!released.is_empty());
    let changed: Vec<String> = released
        .iter()
        .flat_map(|message| changes(message, &current))
        .collect();
    assert!(
        changed.is_empty(),
        "add a version or a tagged field instead: {changed:#?}"
    );
}

#[test]
fn only_new_versions_and_tagged_fields_are_compatible() {
    let released = "data A, versions 0, flexible 0+\n  X: int32 0+\n  Y: []B 0+\n    Z: int8 0+\n  T: bool 0+, tag 0\n";
    let is_compatible = |from: &str, to: &str| {
        let current = notation::parse(&released.replace(from, to)).unwrap();
        changes(&notation::parse(released).unwrap()[0], &current).is_empty()
    };
    assert!(is_compatible("tag 0\n", "tag 0\n  U: int8 0+, tag 1\n"));
    assert!(is_compatible(
        "0, flexible 0+\n",
        "0-1, flexible 0+\n  W: int8 1+\n"
    ));
    for (from, to) in [
        ("X: int32", "X: int64"),
        ("  X: int32 0+\n", ""),
        ("Z: int8 0+\n", "Z: int8 0+\n    W: int8 0+\n"),
        ("tag 0", "tag 1"),
        ("tag 0", "tag 0, default true"),
        ("data A", "data C"),
    ] {
        assert!(!is_compatible(from, to), "{from:?} to {to:?}");
    }
}
