//! Writes the JSON text of a decoded key or value.

use std::collections::BTreeMap;
use std::ops::Range;

use base64::display::Base64Display;
use base64::prelude::BASE64_STANDARD;
use serde::Serialize;

use super::check_size;

/// The member that has the stored bytes of a field that cannot be decoded.
pub(super) const RAW: &str = "\"@base64\":";

/// Limits the nesting, because the decoders recurse. Protobuf's own libraries have the same limit.
const MAX_LEVELS: usize = 100;

#[derive(Default)]
pub(super) struct Json {
    text: Vec<u8>,
    /// Text that was written and then replaced. It counts against the size, which thus limits the work too.
    discarded_bytes: usize,
}

impl Json {
    pub(super) fn len(&self) -> usize {
        self.text.len()
    }

    pub(super) fn check(&self, depth: usize) -> Result<(), String> {
        if depth > MAX_LEVELS {
            return Err(format!("it is nested deeper than {MAX_LEVELS} levels"));
        }
        check_size(self.text.len() + self.discarded_bytes)
    }

    pub(super) fn push(&mut self, text: &str) {
        self.text.extend_from_slice(text.as_bytes());
    }

    /// Writes a string, a number or a boolean.
    pub(super) fn scalar(&mut self, value: impl Serialize) {
        serde_json::to_writer(&mut self.text, &value).expect("a scalar is valid JSON");
    }

    /// Writes a comma, unless an object or an array has just begun.
    pub(super) fn separate(&mut self) {
        if !matches!(self.text.last(), Some(b'{' | b'[')) {
            self.push(",");
        }
    }

    pub(super) fn name(&mut self, name: &str) {
        self.separate();
        self.scalar(name);
        self.push(":");
    }

    pub(super) fn base64(&mut self, bytes: &[u8]) {
        self.scalar(format_args!(
            "{}",
            Base64Display::new(bytes, &BASE64_STANDARD)
        ));
    }

    pub(super) fn raw(&mut self, bytes: &[u8]) {
        self.push("{");
        self.push(RAW);
        self.base64(bytes);
        self.push("}");
    }

    pub(super) fn string_or_raw(&mut self, bytes: &[u8]) {
        match str::from_utf8(bytes) {
            Ok(text) => self.scalar(text),
            Err(_) => self.raw(bytes),
        }
    }

    /// Writes the name of a number that JSON lacks, and returns false for any other.
    pub(super) fn non_finite(&mut self, number: f64) -> bool {
        match number {
            f64::INFINITY => self.scalar("Infinity"),
            f64::NEG_INFINITY => self.scalar("-Infinity"),
            _ if number.is_nan() => self.scalar("NaN"),
            _ => return false,
        }
        true
    }

    pub(super) fn discard_from(&mut self, start: usize) {
        self.discarded_bytes += self.text.len() - start;
        self.text.truncate(start);
    }

    /// Turns the values that were written from `start` on into a sorted object. `members` says where each one is.
    pub(super) fn sort_into_object(
        &mut self,
        start: usize,
        members: BTreeMap<impl AsRef<str>, Range<usize>>,
    ) {
        let values = self.text.split_off(start);
        self.push("{");
        for (name, at) in members {
            self.name(name.as_ref());
            self.text
                .extend_from_slice(&values[at.start - start..at.end - start]);
        }
        self.push("}");
    }

    pub(super) fn finish(self) -> Result<String, String> {
        self.check(0)?;
        String::from_utf8(self.text).map_err(|error| error.to_string())
    }
}
