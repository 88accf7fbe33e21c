//! Reads a JSON array one element at a time, because a whole export can be one array on one line.

use std::cell::Cell;
use std::fmt;
use std::io::{self, Read};

use serde::Deserializer;
use serde::de::{Error, SeqAccess, Visitor};
use serde_json::value::RawValue;

use super::lines::{Lines, check_size};

/// Passes each element to `emit`, and stops after the closing bracket. Returns the number of line ends in the array.
pub(super) fn read(
    lines: &mut Lines<impl Read>,
    emit: impl FnMut(&str) -> Result<(), String>,
) -> Result<u64, String> {
    let (element_bytes, mut rejection) = (Cell::new(0), None);
    let mut input = Input {
        lines,
        line_ends: 0,
        element_bytes: &element_bytes,
    };
    let elements = Elements {
        emit,
        rejection: &mut rejection,
        element_bytes: &element_bytes,
    };
    let read = serde_json::Deserializer::from_reader(&mut input).deserialize_seq(elements);
    let invalid = |error| format!("invalid JSON: {error} of the array that starts here");
    read.map_err(|error| rejection.unwrap_or_else(|| invalid(error)))?;
    Ok(input.line_ends)
}

struct Input<'a, R> {
    lines: &'a mut Lines<R>,
    line_ends: u64,
    element_bytes: &'a Cell<usize>,
}

impl<R: Read> Read for Input<'_, R> {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        self.element_bytes.update(|bytes| bytes + 1);
        check_size(self.element_bytes.get())?;
        let Some(byte) = self.lines.next_byte()? else {
            return Ok(0);
        };
        self.line_ends += u64::from(byte == b'\n');
        to[0] = byte;
        Ok(1)
    }
}

struct Elements<'a, F> {
    emit: F,
    /// The error of `emit`, which would otherwise get the parser's position.
    rejection: &'a mut Option<String>,
    element_bytes: &'a Cell<usize>,
}

impl<'de, F: FnMut(&str) -> Result<(), String>> Visitor<'de> for Elements<'_, F> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array of records")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut elements: A) -> Result<(), A::Error> {
        let mut number = 0_u64;
        while let Some(json) = elements.next_element::<Box<RawValue>>()? {
            number += 1;
            self.element_bytes.set(0);
            if let Err(why) = (self.emit)(json.get()) {
                *self.rejection = Some(format!("array element {number}: {why}"));
                return Err(A::Error::custom(why));
            }
        }
        Ok(())
    }
}
