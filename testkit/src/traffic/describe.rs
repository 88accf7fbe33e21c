//! Puts requests and responses into words for the timeline.

use std::fmt::Write as _;

use highwater_core::ErrorCode;

use super::{Batch, Request, Response};

/// A message lists the keys of at most this many records for each partition. The records' own lines have the others.
const LISTED_KEYS: usize = 4;

/// Returns Kafka's name of an error code, such as `NOT_COORDINATOR`.
pub(crate) fn error_name(code: i16) -> String {
    let Some(error) = ErrorCode::from_code(code) else {
        return format!("error {code}");
    };
    let mut name = String::new();
    for letter in format!("{error:?}").chars() {
        if letter.is_ascii_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_uppercase());
    }
    name
}

pub(crate) fn request(request: &Request) -> String {
    let mut details = Vec::from_iter(request.group.iter().map(|group| format!("group {group}")));
    details.extend(
        request
            .transactional_id
            .iter()
            .map(|id| format!("transactional ID {id}")),
    );
    details.extend(request.writes.iter().map(|batch| {
        format!(
            "{}-{} {}",
            batch.partition.0,
            batch.partition.1,
            keys(batch)
        )
    }));
    details.extend(request.commits.iter().map(|((topic, partition), offsets)| {
        format!("{topic}-{partition} up to offset {}", offsets.end)
    }));
    details.extend(
        request
            .positions
            .iter()
            .map(|((topic, partition), offset)| {
                format!("{topic}-{partition} from offset {offset}")
            }),
    );
    if request.api == "EndTxn" {
        details.push(if request.is_commit { "commit" } else { "abort" }.to_owned());
    }
    line(request.api, "request", request.size, &details)
}

pub(crate) fn response(request: &Request, response: &Response) -> String {
    let mut details = Vec::from_iter(response.errors.iter().map(|code| error_name(*code)));
    for ((topic, partition), result) in &response.written {
        details.extend(result.map(|offset| format!("{topic}-{partition} offset {offset}")));
    }
    for batch in &response.reads {
        let ((topic, partition), first) = (
            &batch.partition,
            batch.records.first().map_or(0, |record| record.offset),
        );
        details.push(format!(
            "{topic}-{partition} offset {first} {}",
            keys(batch)
        ));
    }
    line(request.api, "response", response.size, &details)
}

fn line(api: &str, kind: &str, size: usize, details: &[String]) -> String {
    let separator = if details.is_empty() { "" } else { ": " };
    format!(
        "{api} {kind}, {size} bytes{separator}{}",
        details.join(", ")
    )
}

/// Keys are not quoted here, so that a search for a quoted ID finds only the record's own lines.
fn keys(batch: &Batch) -> String {
    let keys = batch
        .records
        .iter()
        .take(LISTED_KEYS)
        .map(|record| match &record.key {
            Some(key) => key[..key.len().min(crate::MAX_ID_BYTES)]
                .escape_ascii()
                .to_string(),
            None => "null".to_owned(),
        });
    let mut text = format!("[{}", Vec::from_iter(keys).join(" "));
    if let more @ 1.. = batch.records.len().saturating_sub(LISTED_KEYS) {
        let _ = write!(text, " and {more} more");
    }
    text + "]"
}
