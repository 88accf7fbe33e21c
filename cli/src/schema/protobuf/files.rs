//! Compiles a Protobuf file with its imports.

use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use prost_reflect::FileDescriptor;
use prost_reflect::prost::Message as _;
use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, EnumOptions, FieldDescriptorProto, FileDescriptorProto,
    UninterpretedOption,
};
use protox::file::{File, FileResolver, GoogleFileResolver};
use protox::{Compiler, Error};
use regex_lite::Regex;

use super::{ANY, built_in};
use crate::schema::{References, check_depth, contain_panic};
use crate::text;

const ROOT: &str = "(schema)";

/// An `Any` may hold the types of these files, although its own file does not import them.
const WELL_KNOWN: [&str; 6] = [
    "duration",
    "empty",
    "field_mask",
    "struct",
    "timestamp",
    "wrappers",
];

/// Where the imports of a file are.
#[derive(Clone, Default)]
pub(in crate::schema) struct Imports {
    pub(in crate::schema) references: References,
    /// Directories and files, in the order of the search. A registered schema has none.
    pub(in crate::schema) paths: Vec<PathBuf>,
}

impl Imports {
    fn read(&self, name: &str) -> Result<Option<String>, String> {
        let reference = || {
            self.references
                .iter()
                .find(|(one, _)| one == name)
                .map(|(_, text)| text.clone())
        };
        if let Some(text) = built_in::text(name).or_else(reference) {
            return Ok(Some(text));
        }
        let mut candidates = self.paths.iter().map(|path| {
            if path.ends_with(name) {
                path.clone()
            } else {
                path.join(name)
            }
        });
        candidates
            .find(|path| path.is_file())
            .map(|path| text::read(&path))
            .transpose()
    }
}

struct Resolver {
    imports: Imports,
    /// If set, options are removed, and a missing import is empty and noted here. Many imports only define options.
    missing: Option<Rc<RefCell<Vec<String>>>>,
}

impl FileResolver for Resolver {
    fn open_file(&self, name: &str) -> Result<File, Error> {
        if let Ok(file) = GoogleFileResolver::new().open_file(name) {
            return Ok(file);
        }
        let text = self.imports.read(name).map_err(Error::new)?;
        let Some(missing) = &self.missing else {
            return parse(name, &text.ok_or_else(|| Error::file_not_found(name))?).map(File::from);
        };
        missing
            .borrow_mut()
            .extend(text.is_none().then(|| name.to_owned()));
        let mut file = parse(name, &text.unwrap_or_default())?;
        remove_options(&mut file);
        Ok(file.into())
    }
}

/// `text` is source code, or a descriptor in base64.
fn parse(name: &str, text: &str) -> Result<FileDescriptorProto, Error> {
    let editions = || {
        Error::new(format!(
            "{name} uses Protobuf editions, which are not supported"
        ))
    };
    if let Some(file) = descriptor(text) {
        return match file.syntax() {
            "editions" => Err(editions()),
            _ => Ok(FileDescriptorProto {
                name: Some(name.to_owned()),
                ..file
            }),
        };
    }
    check_nesting(text).map_err(Error::new)?;
    let has_edition =
        || Regex::new(r#"(?m)^\s*edition\s*=\s*["']"#).is_ok_and(|line| line.is_match(text));
    let file = File::from_source(name, text)
        .map_err(|error| if has_edition() { editions() } else { error })?;
    Ok(file.into())
}

fn descriptor(text: &str) -> Option<FileDescriptorProto> {
    FileDescriptorProto::decode(&*BASE64_STANDARD.decode(text).ok()?).ok()
}

/// Removes what does not describe the data. The compiler rejects options that registries and `protoc` accept.
fn remove_options(file: &mut FileDescriptorProto) {
    fn keep(options: &mut Vec<UninterpretedOption>, name: &str) {
        options.retain(|option| matches!(&option.name[..], [part] if part.name_part == name && !part.is_extension));
    }
    fn from_fields(fields: &mut Vec<FieldDescriptorProto>) {
        fields.retain(|field| {
            !(field.extendee().contains("protobuf.") && field.extendee().ends_with("Options"))
        });
        for options in fields.iter_mut().filter_map(|field| field.options.as_mut()) {
            // The library decides the encoding before it interprets options.
            keep(&mut options.uninterpreted_option, "packed");
            let given = options.uninterpreted_option.drain(..).next_back();
            options.packed = given
                .map(|one| one.identifier_value() == "true")
                .or(options.packed);
        }
    }
    fn from_types(messages: &mut [DescriptorProto], enums: &mut [EnumDescriptorProto]) {
        for one in enums {
            one.options = Some(EnumOptions {
                allow_alias: Some(true),
                ..EnumOptions::default()
            });
            one.value.iter_mut().for_each(|value| value.options = None);
        }
        for message in messages {
            message
                .options
                .iter_mut()
                .for_each(|options| keep(&mut options.uninterpreted_option, "map_entry"));
            message
                .oneof_decl
                .iter_mut()
                .for_each(|oneof| oneof.options = None);
            message
                .extension_range
                .iter_mut()
                .for_each(|range| range.options = None);
            from_fields(&mut message.field);
            from_fields(&mut message.extension);
            from_types(&mut message.nested_type, &mut message.enum_type);
        }
    }
    file.options = None;
    file.service.clear();
    from_fields(&mut file.extension);
    from_types(&mut file.message_type, &mut file.enum_type);
}

fn open(text: &str, mut resolver: Resolver) -> Result<FileDescriptor, String> {
    let files = resolver.imports.paths.iter().filter(|path| path.is_file());
    let files = Vec::from_iter(files.filter_map(|path| path.file_name().map(PathBuf::from)));
    resolver
        .imports
        .references
        .insert(0, (ROOT.to_owned(), text.to_owned()));
    let mut compiler = Compiler::with_file_resolver(resolver);
    compiler
        .open_file(ROOT)
        .map_err(|error| match error.file() {
            // Only the debug form has the line.
            Some(_) => format!("{error:?}"),
            None => error.to_string(),
        })?;
    if compiler
        .descriptor_pool()
        .get_message_by_name(ANY)
        .is_some()
    {
        let well_known = WELL_KNOWN.map(|stem| {
            Path::new("google/protobuf")
                .join(stem)
                .with_extension("proto")
        });
        for file in well_known.iter().chain(&files) {
            // This fails for a file that is already imported under another name.
            let _ = compiler.open_file(file);
        }
    }
    let file = compiler.descriptor_pool().get_file_by_name(ROOT);
    file.ok_or_else(|| "the compiler has not read it".to_owned())
}

/// Compiles a file for reading and writing data.
pub(super) fn compile(text: &str, imports: &Imports) -> Result<FileDescriptor, String> {
    let missing = Rc::<RefCell<Vec<String>>>::default();
    let resolver = Resolver {
        imports: imports.clone(),
        missing: Some(Rc::clone(&missing)),
    };
    open(text, resolver).map_err(|why| match &missing.borrow()[..] {
        [] => why,
        names => format!("import not found: {}; {why}", names.join(", ")),
    })
}

/// Compiles a registered file with its options, unless the compiler rejects them.
fn compile_with_options(text: &str, references: References) -> Result<FileDescriptor, String> {
    let imports = Imports {
        references,
        paths: Vec::new(),
    };
    contain_panic(|| {
        open(
            text,
            Resolver {
                imports: imports.clone(),
                missing: None,
            },
        )
        .or_else(|_| compile(text, &imports))
    })
}

/// Returns a schema's descriptor in base64.
pub(crate) fn serialized(text: &str, references: References) -> Result<String, String> {
    Ok(match descriptor(text) {
        Some(_) => text.to_owned(),
        None => BASE64_STANDARD.encode(compile_with_options(text, references)?.encode_to_vec()),
    })
}

/// Returns a text that is equal for a file's source code, in any formatting, and for its descriptor.
pub(in crate::schema) fn canonical(text: &str, references: References) -> Result<String, String> {
    /// Only some compilers fill in the default, which is the name in camel case.
    fn remove_default_json_name(field: &mut FieldDescriptorProto) {
        let plain = field.name().replace('_', "");
        field
            .json_name
            .take_if(|name| name.eq_ignore_ascii_case(&plain));
    }
    fn normalize(messages: &mut [DescriptorProto]) {
        for message in messages {
            message
                .field
                .iter_mut()
                .chain(&mut message.extension)
                .for_each(remove_default_json_name);
            // The other messages keep their order, because records name them by index.
            message
                .nested_type
                .sort_by_key(|one| is_map_entry(one).then(|| one.name().to_owned()));
            normalize(&mut message.nested_type);
        }
    }
    let mut file = compile_with_options(text, references)?
        .file_descriptor_proto()
        .clone();
    file.source_code_info = None;
    file.syntax.take_if(|syntax| syntax == "proto2");
    file.extension.iter_mut().for_each(remove_default_json_name);
    normalize(&mut file.message_type);
    Ok(BASE64_STANDARD.encode(file.encode_to_vec()))
}

fn is_map_entry(message: &DescriptorProto) -> bool {
    message
        .options
        .as_ref()
        .is_some_and(|options| options.map_entry())
}

/// Returns the names of the entry types that the compiler adds for `map<>` fields before other nested messages, without their package.
///
/// Message indexes do not count them. They do count the entry types of a descriptor, and those that the text spells out.
pub(in crate::schema) fn uncounted_entries(text: &str) -> Vec<String> {
    fn collect(messages: &[DescriptorProto], scope: &str, names: &mut Vec<String>) {
        // Here an option that the text sets is not interpreted yet.
        let last_spelled_out = messages.iter().rposition(|one| !is_map_entry(one));
        for message in &messages[..last_spelled_out.map_or(0, |at| at + 1)] {
            let name = format!("{scope}{}", message.name());
            collect(&message.nested_type, &format!("{name}."), names);
            names.extend(is_map_entry(message).then_some(name));
        }
    }
    let mut names = Vec::new();
    if descriptor(text).is_none()
        && let Ok(file) = parse(ROOT, text)
    {
        collect(&file.message_type, "", &mut names);
    }
    names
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

    fn compile(text: &str) -> Result<FileDescriptor, String> {
        super::compile(text, &Imports::default())
    }

    #[test]
    fn a_registered_schema_imports_no_local_file() {
        let error = compile("import 'Cargo.toml'; message A { optional B b = 1; }").unwrap_err();
        assert!(error.starts_with("import not found: Cargo.toml"), "{error}");
    }

    #[test]
    fn options_and_their_imports_do_not_matter() {
        let text = "import 'validate/validate.proto'; option (x.y) = 1; option unheard_of = true;
            message A { option (z) = { a: [1] }; repeated int32 n = 1 [(validate.rules).int32.gt = 0, packed = true]; }
            service S { rpc Get(Missing) returns (A); }";
        let message = compile(text).unwrap().messages().next().unwrap();
        assert!(message.get_field(1).unwrap().is_packed());
    }

    #[test]
    fn an_edition_is_named_as_the_reason() {
        let file = FileDescriptorProto {
            syntax: Some("editions".to_owned()),
            ..FileDescriptorProto::default()
        };
        for text in [
            "// A comment\nedition = \"2023\";",
            &BASE64_STANDARD.encode(file.encode_to_vec()),
        ] {
            assert!(
                compile(text)
                    .unwrap_err()
                    .contains("editions, which are not supported")
            );
        }
    }

    #[test]
    fn source_code_and_its_descriptor_are_the_same_schema() {
        let text = "syntax = 'proto3'; package p; message A { map<string, B> m = 1; message B {} }";
        let canonical = |text: &str| canonical(text, Vec::new()).unwrap();
        assert_eq!(
            canonical(text),
            canonical(&serialized(text, Vec::new()).unwrap())
        );
        assert_eq!(
            canonical(text),
            canonical(&text.replace(" B>", " /* A comment */ .p.A.B>"))
        );
        assert_ne!(canonical(text), canonical(&text.replace("= 1", "= 2")));
    }

    #[test]
    fn comments_and_strings_do_not_count_as_nesting() {
        assert!(check_nesting(&"{ /* } **/ '\\'}' // }\n".repeat(100)).is_err());
        assert!(check_nesting(&"{ /* { */ \"{\" } // {\n".repeat(100)).is_ok());
    }
}
