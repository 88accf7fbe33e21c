//! Reads a Protobuf message, and writes its JSON mapping.
//!
//! The library would fail a whole record for one odd field, and would build all of it in memory before any limit applies.

use std::borrow::Cow;
use std::collections::BTreeMap;

use prost_reflect::prost::encoding::{
    DecodeContext, WireType, decode_key, decode_varint, key_len, skip_field,
};
use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, SerializeOptions};

use super::{ANY, is_decimal, missing_field, show_decimal};
use crate::schema::json::{Json, RAW};

/// The types of `google.protobuf` whose JSON is not an object of their fields. The JSON of those in the first list can be any object.
const DYNAMIC: [&str; 3] = ["Struct", "Value", "ListValue"];
const SCALARS: [&str; 12] = [
    "Timestamp",
    "Duration",
    "FieldMask",
    "BoolValue",
    "BytesValue",
    "DoubleValue",
    "FloatValue",
    "Int32Value",
    "Int64Value",
    "StringValue",
    "UInt32Value",
    "UInt64Value",
];

/// One occurrence of a field in a message.
#[derive(Clone, Copy)]
struct Item<'a> {
    number: u32,
    wire: WireType,
    /// The value, without its tag and length.
    data: &'a [u8],
    /// Where the tag begins and the value ends, in the message.
    span: (u32, u32),
}

/// Returns the items of a message by field number. Those of one field keep their order.
fn split(bytes: &[u8]) -> Result<Vec<Item<'_>>, String> {
    let (mut rest, mut items) = (bytes, Vec::new());
    let position = |rest: &[u8]| (bytes.len() - rest.len()) as u32;
    while !rest.is_empty() {
        let start = position(rest);
        let (number, wire) = decode_key(&mut rest).map_err(|error| error.to_string())?;
        let data = take(&mut rest, number, wire)?;
        items.push(Item {
            number,
            wire,
            data,
            span: (start, position(rest)),
        });
    }
    items.sort_by_key(|item| item.number);
    Ok(items)
}

fn take<'a>(rest: &mut &'a [u8], number: u32, wire: WireType) -> Result<&'a [u8], String> {
    let before = *rest;
    skip_field(wire, number, rest, DecodeContext::default()).map_err(|error| error.to_string())?;
    let mut data = &before[..before.len() - rest.len()];
    match wire {
        WireType::LengthDelimited => _ = decode_varint(&mut data),
        WireType::StartGroup => data = &data[..data.len() - key_len(number)],
        _ => {}
    }
    Ok(data)
}

fn of_field<'a, 'b>(items: &'b [Item<'a>], number: u32) -> &'b [Item<'a>] {
    let from = &items[items.partition_point(|item| item.number < number)..];
    &from[..from.partition_point(|item| item.number == number)]
}

/// Returns the items of a field that count. A member of a oneof clears the members before it.
fn in_effect<'a, 'b>(items: &'b [Item<'a>], field: &FieldDescriptor) -> &'b [Item<'a>] {
    let own = of_field(items, field.number());
    let Some(oneof) = field.containing_oneof().filter(|_| !own.is_empty()) else {
        return own;
    };
    let others = oneof.fields().filter(|other| other != field);
    let cleared_at = others
        .filter_map(|other| Some(of_field(items, other.number()).last()?.span))
        .max();
    &own[own.partition_point(|item| Some(item.span) < cleared_at)..]
}

/// Returns the data of a field that is not repeated. Its last item counts, but the items of a message are merged.
fn single<'a>(kind: &Kind, items: &[Item<'a>]) -> Cow<'a, [u8]> {
    match (kind, items) {
        (Kind::Message(_), [_, _, ..]) => {
            items.iter().flat_map(|item| item.data).copied().collect()
        }
        (_, [.., last]) => last.data.into(),
        (_, []) => Cow::default(),
    }
}

fn fits(item: &Item<'_>, kind: &Kind, is_list: bool) -> bool {
    match item.wire {
        WireType::StartGroup => kind.as_message().is_some(),
        wire => wire == kind.wire_type() || is_list && wire == WireType::LengthDelimited,
    }
}

fn has_own_form(message: &MessageDescriptor) -> bool {
    [&["Any", "Empty"][..], &DYNAMIC, &SCALARS]
        .iter()
        .any(|names| is_one_of(message, names))
}

fn is_one_of(message: &MessageDescriptor, names: &[&str]) -> bool {
    let name = message.full_name().strip_prefix("google.protobuf.");
    name.is_some_and(|name| names.contains(&name))
}

/// Returns the library's JSON of a well-known type or a decimal, unless the value has none.
fn special_form(descriptor: &MessageDescriptor, bytes: &[u8]) -> Option<String> {
    let mut message = DynamicMessage::decode(descriptor.clone(), bytes).ok()?;
    if message.unknown_fields().next().is_some() {
        return None;
    }
    if is_decimal(descriptor) {
        show_decimal(&mut message).ok()?;
    }
    let mut json = serde_json::Serializer::new(Vec::new());
    message
        .serialize_with_options(&mut json, &SerializeOptions::new())
        .ok()?;
    String::from_utf8(json.into_inner()).ok()
}

pub(super) struct Writer {
    json: Json,
    /// If false, a field that the schema lacks is an error, because the schema may be the wrong one.
    shows_unknown: bool,
}

impl Writer {
    pub(super) fn write(
        message: &MessageDescriptor,
        bytes: &[u8],
        shows_unknown: bool,
    ) -> Result<String, String> {
        let mut writer = Self {
            json: Json::default(),
            shows_unknown,
        };
        writer.message(message, bytes, 1)?;
        writer.json.finish()
    }

    fn message(
        &mut self,
        message: &MessageDescriptor,
        bytes: &[u8],
        depth: usize,
    ) -> Result<(), String> {
        self.json.check(depth)?;
        if message.full_name() == ANY {
            return self.any(message, bytes, depth);
        }
        // The library would write NaN and infinity as `null`, which means "not set".
        if is_one_of(message, &["DoubleValue", "FloatValue"])
            && let Some(field) = message.get_field(1)
            && let (items, unknown) = self.known_items(message, bytes)?
            && unknown.is_empty()
        {
            return self.field(&field.kind(), false, &items, depth);
        }
        let is_dynamic = is_one_of(message, &DYNAMIC);
        if is_dynamic || is_one_of(message, &SCALARS) || is_decimal(message) {
            if let Some(json) = special_form(message, bytes) {
                self.json.push(&json);
                return Ok(());
            } else if is_dynamic {
                self.json.raw(bytes);
                return Ok(());
            }
        }
        self.json.push("{");
        self.members(message, bytes, depth)?;
        self.json.push("}");
        Ok(())
    }

    /// Returns the items that the message defines, and the bytes of the others.
    fn known_items<'a>(
        &self,
        message: &MessageDescriptor,
        bytes: &'a [u8],
    ) -> Result<(Vec<Item<'a>>, Vec<u8>), String> {
        let (mut items, mut unknown) = (split(bytes)?, Vec::new());
        let is_known = |item: &Item<'_>| match (
            message.get_field(item.number),
            message.get_extension(item.number),
        ) {
            (Some(field), _) => fits(item, &field.kind(), field.is_list()),
            (_, extension) => {
                extension.is_some_and(|field| fits(item, &field.kind(), field.is_list()))
            }
        };
        for item in items.extract_if(.., |item| !is_known(item)) {
            if !self.shows_unknown {
                return Err(format!(
                    "{} has no field number {} of this type",
                    message.full_name(),
                    item.number
                ));
            }
            unknown.extend_from_slice(&bytes[item.span.0 as usize..item.span.1 as usize]);
        }
        Ok((items, unknown))
    }

    fn members(
        &mut self,
        message: &MessageDescriptor,
        bytes: &[u8],
        depth: usize,
    ) -> Result<(), String> {
        let (items, unknown) = self.known_items(message, bytes)?;
        for field in message.fields() {
            let own = in_effect(&items, &field);
            if own.is_empty() && field.is_required() {
                return Err(missing_field(&field));
            } else if own.is_empty() && field.supports_presence() {
                continue;
            }
            self.json.name(field.name());
            match field.kind() {
                Kind::Message(entry) if field.is_map() => self.map(&entry, own, bytes, depth)?,
                kind => self.field(&kind, field.is_list(), own, depth)?,
            }
        }
        for extension in message.extensions() {
            if let own @ [_, ..] = of_field(&items, extension.number()) {
                self.json.name(extension.json_name());
                self.field(&extension.kind(), extension.is_list(), own, depth)?;
            }
        }
        if !unknown.is_empty() {
            self.json.name("@unknown");
            self.json.raw(&unknown);
        }
        Ok(())
    }

    fn field(
        &mut self,
        kind: &Kind,
        is_list: bool,
        items: &[Item<'_>],
        depth: usize,
    ) -> Result<(), String> {
        if !is_list {
            return self.value(kind, &single(kind, items), depth);
        }
        self.json.push("[");
        for item in items {
            let is_packed = item.wire == WireType::LengthDelimited && kind.wire_type() != item.wire;
            let mut rest = item.data;
            if !is_packed {
                self.json.separate();
                self.value(kind, rest, depth)?;
            }
            while is_packed && !rest.is_empty() {
                self.json.separate();
                self.value(kind, take(&mut rest, item.number, kind.wire_type())?, depth)?;
            }
        }
        self.json.push("]");
        Ok(())
    }

    /// `stored` is the message that has the map.
    fn map(
        &mut self,
        entry: &MessageDescriptor,
        items: &[Item<'_>],
        stored: &[u8],
        depth: usize,
    ) -> Result<(), String> {
        let (key_kind, value_kind) = (
            entry.map_entry_key_field().kind(),
            entry.map_entry_value_field().kind(),
        );
        let (start, mut members) = (self.json.len(), BTreeMap::new());
        for item in items {
            let (pair, unknown) = self.known_items(entry, item.data)?;
            let key = single(&key_kind, of_field(&pair, 1));
            let key = match key_kind {
                Kind::String => String::from_utf8(key.into_owned()).ok(),
                Kind::Bool => Some((number(&key_kind, &key) != 0).to_string()),
                _ => Some(integer(&key_kind, &key).to_string()),
            };
            let Some(key) = key.filter(|_| unknown.is_empty()) else {
                let spans = items
                    .iter()
                    .map(|item| &stored[item.span.0 as usize..item.span.1 as usize]);
                self.json.discard_from(start);
                self.json.raw(&Vec::from_iter(spans).concat());
                return Ok(());
            };
            let at = self.json.len();
            self.field(&value_kind, false, of_field(&pair, 2), depth)?;
            members.insert(key, at..self.json.len());
        }
        self.json.sort_into_object(start, members);
        Ok(())
    }

    /// Empty `data` gives the type's zero value.
    fn value(&mut self, kind: &Kind, data: &[u8], depth: usize) -> Result<(), String> {
        match kind {
            Kind::Message(message) => self.message(message, data, depth + 1)?,
            Kind::String => self.json.string_or_raw(data),
            Kind::Bytes => self.json.base64(data),
            Kind::Bool => self.json.scalar(number(kind, data) != 0),
            Kind::Float => self.float(f32::from_bits(number(kind, data) as u32)),
            Kind::Double => self.float(f64::from_bits(number(kind, data))),
            Kind::Enum(values) if values.full_name() == "google.protobuf.NullValue" => {
                self.json.push("null")
            }
            Kind::Enum(values) => match values.get_value(number(kind, data) as i32) {
                Some(value) => self.json.scalar(value.name()),
                None => self.json.scalar(number(kind, data) as i32),
            },
            Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 | Kind::Uint32 | Kind::Fixed32 => {
                self.json.scalar(integer(kind, data) as i64)
            }
            _ => self.json.scalar(format_args!("{}", integer(kind, data))),
        }
        self.json.check(depth)
    }

    fn float(&mut self, number: impl Into<f64> + Copy + serde::Serialize) {
        if !self.json.non_finite(number.into()) {
            self.json.scalar(number);
        }
    }

    /// Shows the packed message, or its bytes if the schema lacks its type or has another version of it.
    fn any(&mut self, any: &MessageDescriptor, bytes: &[u8], depth: usize) -> Result<(), String> {
        let (items, unknown) = self.known_items(any, bytes)?;
        let [url, packed] = [1, 2].map(|number| single(&Kind::Bytes, of_field(&items, number)));
        let Some(url) = str::from_utf8(&url).ok().filter(|_| unknown.is_empty()) else {
            self.json.raw(bytes);
            return Ok(());
        };
        self.json.push("{");
        if !items.is_empty() {
            self.json.name("@type");
            self.json.scalar(url);
            let start = self.json.len();
            let message = any
                .parent_pool()
                .get_message_by_name(url.rsplit('/').next().unwrap_or(url));
            let written = message.map(|message| match has_own_form(&message) {
                true => {
                    self.json.name("value");
                    self.message(&message, &packed, depth + 1)
                }
                false => self.packed_members(&message, &packed, depth + 1),
            });
            if written != Some(Ok(())) {
                self.json.discard_from(start);
                self.json.separate();
                self.json.push(RAW);
                self.json.base64(&packed);
            }
        }
        self.json.push("}");
        Ok(())
    }

    fn packed_members(
        &mut self,
        message: &MessageDescriptor,
        bytes: &[u8],
        depth: usize,
    ) -> Result<(), String> {
        match is_decimal(message)
            .then(|| special_form(message, bytes))
            .flatten()
        {
            Some(object) => {
                self.json.separate();
                self.json.push(&object[1..object.len() - 1]);
                Ok(())
            }
            None => self.members(message, bytes, depth),
        }
    }
}

/// Returns the bits of a number.
fn number(kind: &Kind, mut data: &[u8]) -> u64 {
    match kind.wire_type() {
        WireType::Varint => decode_varint(&mut data).unwrap_or(0),
        _ => data
            .iter()
            .rfold(0, |bits, byte| bits << 8 | u64::from(*byte)),
    }
}

fn integer(kind: &Kind, data: &[u8]) -> i128 {
    let bits = number(kind, data);
    let unzigzag = |bits: u64| i128::from(bits >> 1) ^ -i128::from(bits & 1);
    match kind {
        Kind::Int32 | Kind::Sfixed32 => (bits as i32).into(),
        Kind::Uint32 | Kind::Fixed32 => (bits as u32).into(),
        Kind::Int64 | Kind::Sfixed64 => (bits as i64).into(),
        Kind::Sint32 => unzigzag((bits as u32).into()),
        Kind::Sint64 => unzigzag(bits),
        _ => bits.into(),
    }
}
