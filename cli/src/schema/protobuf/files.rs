//! Compiles a Protobuf file with its imports.

use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use prost_reflect::FileDescriptor;
use prost_reflect::prost::Message as _;
use prost_reflect::prost_types::FileDescriptorProto;
use protox::file::{File, FileResolver, GoogleFileResolver};
use protox::{Compiler, Error};

use crate::schema::{References, check_depth};
use crate::text;

const ROOT: &str = "(schema)";

/// The field `decimal` is never stored. It replaces `value` and `scale` in JSON.
const DECIMAL: &str = "package confluent.type;
    message Decimal { optional bytes value = 1; optional uint32 precision = 2; optional int32 scale = 3; optional string decimal = 999; }";

const META: &str = "package confluent;
    import 'google/protobuf/descriptor.proto';
    message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; }
    extend google.protobuf.FileOptions { Meta file_meta = 1088; }
    extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
    extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
    extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
    extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }";

/// Returns a file that serializers import without registering it.
fn built_in(name: &str) -> Option<String> {
    let google = |message| format!("package google.type; message {message}");
    let body = match name {
        "confluent/meta.proto" => META.to_owned(),
        "confluent/type/decimal.proto" => DECIMAL.to_owned(),
        "confluent/types/decimal.proto" => {
            "import public 'confluent/type/decimal.proto';".to_owned()
        }
        "google/type/date.proto" => {
            google("Date { int32 year = 1; int32 month = 2; int32 day = 3; }")
        }
        "google/type/decimal.proto" => google("Decimal { string value = 1; }"),
        "google/type/latlng.proto" => {
            google("LatLng { double latitude = 1; double longitude = 2; }")
        }
        "google/type/money.proto" => {
            google("Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }")
        }
        "google/type/timeofday.proto" => google(
            "TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }",
        ),
        _ => return None,
    };
    Some(format!("syntax = 'proto3'; {body}"))
}

struct Files {
    texts: References,
    directory: Option<PathBuf>,
}

impl FileResolver for Files {
    fn open_file(&self, name: &str) -> Result<File, Error> {
        if let Ok(file) = GoogleFileResolver::new().open_file(name) {
            return Ok(file);
        }
        let given = self.texts.iter().find(|(one, _)| one == name);
        let text = match (built_in(name), given, &self.directory) {
            (Some(text), ..) => text,
            (_, Some((_, text)), _) => text.clone(),
            (.., Some(directory)) => {
                // An import is often relative to the project's root.
                let path = Some(directory.join(name)).filter(|path| path.exists());
                text::read(&path.unwrap_or_else(|| name.into())).map_err(Error::new)?
            }
            _ => return Err(Error::file_not_found(name)),
        };
        if let Some(mut file) = descriptor(&text) {
            file.name = Some(name.to_owned());
            return Ok(File::from_file_descriptor_proto(file));
        }
        check_nesting(&text).map_err(Error::new)?;
        File::from_source(name, &text)
    }
}

pub(super) fn descriptor(text: &str) -> Option<FileDescriptorProto> {
    FileDescriptorProto::decode(&*BASE64_STANDARD.decode(text).ok()?).ok()
}

pub(super) fn compile(
    text: &str,
    mut texts: References,
    directory: Option<&Path>,
) -> Result<FileDescriptor, Error> {
    texts.insert(0, (ROOT.to_owned(), text.to_owned()));
    let mut compiler = Compiler::with_file_resolver(Files {
        texts,
        directory: directory.map(Path::to_owned),
    });
    let pool = compiler.open_file(ROOT)?.descriptor_pool();
    pool.get_file_by_name(ROOT)
        .ok_or_else(|| Error::file_not_found(ROOT))
}

/// Returns a schema's descriptor in base64.
pub(crate) fn serialized(text: &str, references: References) -> Result<String, Error> {
    Ok(match descriptor(text) {
        Some(_) => text.to_owned(),
        None => BASE64_STANDARD.encode(compile(text, references, None)?.encode_to_vec()),
    })
}

/// The compiler limits the nesting of messages, but not that of an option's value.
fn check_nesting(text: &str) -> Result<(), String> {
    let (mut rest, mut depth) = (text.bytes().peekable(), 0_usize);
    while let Some(byte) = rest.next() {
        match byte {
            b'{' | b'<' => depth += 1,
            b'}' | b'>' => depth = depth.saturating_sub(1),
            b'/' if rest.next_if_eq(&b'*').is_some() => {
                while rest.any(|next| next == b'*') && rest.next_if_eq(&b'/').is_none() {}
            }
            b'/' if rest.peek() == Some(&b'/') => _ = rest.find(|next| *next == b'\n'),
            b'"' | b'\'' => {
                while let Some(next) = rest.next().filter(|next| *next != byte) {
                    rest.next_if(|_| next == b'\\');
                }
            }
            _ => {}
        }
        check_depth(depth)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_registered_schema_imports_no_local_file() {
        let import = |name: &str| compile(&format!("import '{name}';"), Vec::new(), None);
        assert!(import("Cargo.toml").unwrap_err().is_file_not_found());
        for name in ["date", "decimal", "latlng", "money", "timeofday"] {
            import(&format!("google/type/{name}.proto")).unwrap();
        }
    }

    #[test]
    fn comments_and_strings_do_not_count_as_nesting() {
        assert!(check_nesting(&"{ /* } **/ '\\'}' // }\n".repeat(100)).is_err());
        assert!(check_nesting(&"{ /* { */ \"{\" } // {\n".repeat(100)).is_ok());
    }
}
