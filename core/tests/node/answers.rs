//! Golden answers: what a node says to many requests, field by field, is written down in `answers/`. To accept changed
//! ones, run with `UPDATE=1` and read the difference.

#![expect(
    clippy::needless_update,
    reason = "the macro does not know which fields there are"
)]

use std::fmt::Write;

use highwater_core::api::{Client, Origin, decode};
use highwater_core::wire::{Request, Writer};

use crate::alone::Alone;

/// A message in which only these fields say something.
macro_rules! of {
    ($kind:ident { $($field:ident: $value:expr),* $(,)? }) => {
        $kind { $($field: $value,)* ..$kind::default() }
    };
}

// After the macro, which they use.
mod cluster;
mod configs;
mod elsewhere;
mod groups;
mod members;
mod offsets;
mod readers;
mod records;
mod topics;
mod transactions;

/// A node that is asked, and what it has said.
struct Asked {
    alone: Alone,
    said: String,
}

impl Asked {
    fn new(alone: Alone) -> Self {
        let said = String::new();
        Self { alone, said }
    }

    /// A client asks: `why` is what the answer shows.
    fn ask<R: Request>(&mut self, why: &str, version: i16, request: R) {
        self.ask_from(Origin::Client, why, version, request);
    }

    /// Another broker asks.
    fn ask_as_broker<R: Request>(&mut self, why: &str, version: i16, request: R) {
        self.ask_from(Origin::Broker, why, version, request);
    }

    fn ask_from<R: Request>(&mut self, origin: Origin, why: &str, version: i16, request: R) {
        let w = &mut Writer::new();
        assert_eq!(request.encode(w, version), Ok(()), "{why}");
        let client = Client {
            origin,
            ..Client::default()
        };
        let frame = std::mem::take(w).into_parts().0;
        let decoded = decode(R::API_KEY, version, client, frame).expect(why);
        let reply = if origin == Origin::Broker {
            self.alone.ask_as_broker(version, decoded.body)
        } else {
            self.alone.ask(version, decoded.body)
        };
        self.note(why, &reply);
    }

    /// Notes what was said.
    fn note(&mut self, why: &str, said: &impl std::fmt::Debug) {
        writeln!(self.said, "# {why}\n{said:?}\n").expect("a string takes it");
    }

    /// Compares all that was said with what is written down.
    fn compare(self, name: &str) {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/node/answers");
        compare(&self.said, &format!("{folder}/{name}.txt"));
    }
}

/// Compares paragraphs with those of a file, or writes them there.
pub(crate) fn compare(said: &str, file: &str) {
    let said = said.trim_end();
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(file, format!("{said}\n")).expect("a file");
        return;
    }
    let written = std::fs::read_to_string(file).expect("it is written down");
    let written = written.trim_end();
    for (said, written) in said.split("\n\n").zip(written.split("\n\n")) {
        assert_eq!(said, written, "{file}");
    }
    assert_eq!(said.len(), written.len(), "{file}");
}
