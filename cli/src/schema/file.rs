//! Reads a schema from a local file.

use std::path::{Path, PathBuf};

use serde_json::Value;

use super::{Imports, References, Schema, Selected, split_message};
use crate::text;

/// Limits the search of a directory for schema files, because it may be a whole repository.
const MAX_SEARCHED_ENTRIES: usize = 100_000;

impl Selected {
    /// Reads `FILE` or `FILE#MESSAGE`. Its imports and named types are in `paths`, which are directories or files.
    pub(super) fn from_file(argument: &str, paths: &[PathBuf]) -> Result<Self, String> {
        let (name, message) = split_message(argument);
        if let Some(missing) = paths.iter().find(|path| !path.exists()) {
            return Err(format!(
                "--schema-path: {} does not exist",
                missing.display()
            ));
        }
        let path = Path::new(name);
        let schema = match &*extension(path) {
            "json" => json_or_avro(&text::read(path)?, paths),
            "avsc" => avro(&text::read(path)?, paths),
            "proto" => Schema::protobuf(&text::read(path)?, &imports(path, paths)),
            _ => Err("the name must end in .avsc or .json for Avro, or in .proto".to_owned()),
        };
        schema
            .and_then(|schema| Self::new(schema, message))
            .map_err(|why| {
                let lacks_file =
                    why.contains("import not found") || why.ends_with("is not defined");
                format!(
                    "{name}: {why}{}",
                    if lacks_file {
                        "; --schema-path names other files and directories"
                    } else {
                        ""
                    }
                )
            })
    }
}

fn extension(path: &Path) -> String {
    path.extension()
        .unwrap_or_default()
        .to_string_lossy()
        .to_ascii_lowercase()
}

/// An import is often relative to the root of a project, which is the current directory or one above the file.
fn imports(file: &Path, given: &[PathBuf]) -> Imports {
    let absolute = std::path::absolute(file).unwrap_or_default();
    let mut above = absolute.ancestors().skip(1).map(Path::to_owned);
    let paths = given
        .iter()
        .cloned()
        .chain(above.next())
        .chain([".".into()])
        .chain(above);
    Imports {
        references: Vec::new(),
        paths: paths.collect(),
    }
}

fn json_or_avro(text: &str, paths: &[PathBuf]) -> Result<Schema, String> {
    match serde_json::from_str::<Value>(text) {
        Ok(json) if json.get("$schema").is_some() || json["type"] == "object" => {
            Ok(Schema::json(text, files(paths, "json")?))
        }
        Ok(_) => avro(text, paths),
        // Avro allows comments.
        Err(error) => avro(text, paths).map_err(|_| format!("invalid JSON: {error}")),
    }
}

fn avro(text: &str, paths: &[PathBuf]) -> Result<Schema, String> {
    Schema::avro(text, &files(paths, "avsc")?)
}

/// Reads the files in `paths`, and those with this extension in its directories.
fn files(paths: &[PathBuf], wanted: &str) -> Result<References, String> {
    let mut others = References::new();
    // Each path, and whether the user has named it.
    let mut pending = Vec::from_iter(paths.iter().map(|path| (path.clone(), true)));
    for _ in 0..MAX_SEARCHED_ENTRIES {
        let Some((path, is_named)) = pending.pop() else {
            return Ok(others);
        };
        if path.is_dir() && (is_named || !path.is_symlink()) {
            let entries = std::fs::read_dir(&path)
                .map_err(|error| format!("cannot read {}: {error}", path.display()))?;
            pending.extend(entries.flatten().map(|entry| (entry.path(), false)));
        } else if is_named || extension(&path) == wanted {
            others.push((path.display().to_string(), text::read(&path)?));
        }
    }
    Err(format!(
        "--schema-path has more than {MAX_SEARCHED_ENTRIES} files"
    ))
}
