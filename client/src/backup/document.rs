//! The framing of manifests, indexes and checkpoints. They are stored data: every later release must read each released version.
//!
//! The first line is `highwater-backup VERSION CRC`, with the CRC-32C of the JSON document that follows it. From version 3 on
//! the CRC is inverted, so that a corrupt version cannot make a document pass for an older one.

use highwater_core::records::crc;
use serde::Serialize;
use serde::de::DeserializeOwned;

const MAGIC: &str = "highwater-backup";
const VERSION: &str = "3";

fn checksum(version: &str, json: &str) -> String {
    let crc = crc(json.as_bytes());
    format!(
        "{:08x}",
        if matches!(version, "1" | "2") {
            crc
        } else {
            !crc
        }
    )
}

pub(super) trait Document: Serialize + DeserializeOwned {
    /// Names the document in errors.
    const KIND: &str;

    fn encode(&self) -> Vec<u8> {
        let json = serde_json::to_string(self).expect("all keys are strings or numbers");
        format!("{MAGIC} {VERSION} {}\n{json}", checksum(VERSION, &json)).into()
    }

    fn decode(bytes: &[u8]) -> Result<Self, String> {
        let kind = Self::KIND;
        let (head, json) = str::from_utf8(bytes)
            .ok()
            .and_then(|text| text.split_once('\n'))
            .unwrap_or_default();
        match Vec::from_iter(head.split(' '))[..] {
            [MAGIC, version, ..] if !["1", "2", VERSION].contains(&version) => Err(format!(
                "the {kind} has format {version}, which needs a later release of Highwater"
            )),
            [MAGIC, version, sum] if sum == checksum(version, json) => serde_json::from_str(json)
                .map_err(|error| format!("the {kind} is malformed: {error}")),
            _ => Err(format!("the {kind} is corrupt")),
        }
    }
}
