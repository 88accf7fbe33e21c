//! The reports in DescribeConfigs, for the command lines of releases up to 0.4.0. They are frozen: a new finding gets no key.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use super::transactions::{commit_markers, last_commits, pending_offsets};
use super::{
    COMMIT_MARKERS, CORRUPT_REPLICAS, DEFAULTS, FAILED_REPLICAS, FOREIGN_NODES, Findings,
    LAST_COMMITS, LATER_METADATA, LOST_OBJECTS, LOST_REPLICAS, OTHER_HISTORIES, PENDING_OFFSETS,
    QUARANTINED_REPLICAS, ROLLED_BACK, SHORT_INTERNAL_TOPICS, STORE, Services, TOPIC_COUNT,
    TRANSACTION_COUNT, UNREADABLE_OBJECTS, UNRECOVERED, UNRECOVERED_OBJECTS, VERSION, WENT_BACK,
    copies, defaults,
};
use crate::event::QuarantinedCopy;
use crate::finding::Kind;
use crate::image::Image;
use crate::protocol::Client;
use crate::turn::Turn;
use crate::wire::Str;

/// A list has at most this many entries, so that it fits into the 32 KiB of a string in old versions of DescribeConfigs.
const MAX_LISTED: usize = 100;

/// The reports that list the subjects of one kind.
pub const PLAIN_REPORTS: [(&str, Kind); 10] = [
    (CORRUPT_REPLICAS, Kind::CorruptReplica),
    (FAILED_REPLICAS, Kind::FailedReplica),
    (SHORT_INTERNAL_TOPICS, Kind::ShortInternalTopic),
    (LOST_REPLICAS, Kind::LostReplica),
    (LOST_OBJECTS, Kind::LostObject),
    (UNREADABLE_OBJECTS, Kind::UnreadableObject),
    (UNRECOVERED_OBJECTS, Kind::UnrecoveredObjects),
    (OTHER_HISTORIES, Kind::OtherHistory),
    (WENT_BACK, Kind::WentBack),
    (FOREIGN_NODES, Kind::ForeignNode),
];

/// Returns the report with this name, or `None` if there is none.
pub(crate) fn report(
    turn: &Turn<'_>,
    (replicas, groups, transactions): Services<'_>,
    client: &Client,
    name: &str,
) -> Option<Str> {
    let (image, findings, tiering) = (
        &**turn.image,
        Findings::new(turn, replicas),
        replicas.tiering(),
    );
    let subjects = |kind| {
        findings
            .of(kind)
            .into_iter()
            .map(|it| it.subject.to_string())
    };
    let entries: Vec<String> = match name {
        STORE => [
            tiering.store_id(image).map(|id| format!("id={id}")),
            subjects(Kind::FailingStore)
                .next()
                .map(|_| "failing".into()),
            subjects(Kind::WrongStore).next().map(|_| "wrong".into()),
            tiering.history_order().map(Into::into),
        ]
        .into_iter()
        .flatten()
        .collect(),
        UNRECOVERED => {
            let later = subjects(Kind::LaterMetadata).map(|id| format!("{LATER_METADATA}@{id}"));
            let losses = BTreeSet::from_iter(subjects(Kind::RolledBack).map(|it| it + ROLLED_BACK));
            let names = later.chain(losses).chain(subjects(Kind::UnrecoveredCopy));
            names.take(MAX_LISTED).collect()
        }
        QUARANTINED_REPLICAS => {
            let mut all =
                (turn.evidence.copies.iter()).flat_map(|copy| quarantined_entries(image, copy));
            let mut entries = Vec::from_iter(all.by_ref().take(MAX_LISTED));
            entries.extend(all.next().map(|_| "more".into()));
            entries
        }
        LAST_COMMITS => fitting(last_commits(transactions).map(|it| {
            format!(
                "{}:{}:{}:{}",
                it.topic, it.partition, it.producer_id, it.producer_epoch
            )
        })),
        COMMIT_MARKERS => fitting(commit_markers(transactions).map(|it| {
            format!(
                "{}:{}:{}:{}:{}",
                it.topic_id, it.partition, it.offset, it.leader_epoch, it.producer_id
            )
        })),
        PENDING_OFFSETS => fitting(pending_offsets(groups, &turn.access(client)).map(|it| {
            format!(
                "{}:{}:{}:{}",
                it.topic,
                it.partition,
                it.offset,
                it.group_id.replace(',', "?")
            )
        })),
        VERSION => [env!("CARGO_PKG_VERSION").into()].into(),
        TOPIC_COUNT => [image.topics.len().to_string()].into(),
        TRANSACTION_COUNT => {
            let counts = transactions.ready().map(|one| one.state.all.len());
            [counts.sum::<usize>().to_string()].into()
        }
        DEFAULTS => (defaults(image, turn.config).into_iter())
            .map(|(key, value)| format!("{key}={value}"))
            .collect(),
        _ => {
            let (_, kind) = PLAIN_REPORTS.into_iter().find(|(key, _)| *key == name)?;
            fitting(subjects(kind).take(MAX_LISTED))
        }
    };
    Some(entries.join(",").into())
}

fn quarantined_entries(image: &Image, copy: &QuarantinedCopy) -> Vec<String> {
    let Some(log) = &copy.log else {
        return Vec::new();
    };
    let records = copies::committed_records(image, copy).into_iter();
    let entries = records.map(|it| {
        let tier = if it.is_remote { 'r' } else { 'l' };
        let crc = if it.crc < 0 {
            String::new()
        } else {
            format!(":{}", it.crc)
        };
        format!(
            "{}:{}:{}:{}:{}:{tier}{crc}",
            copy.name, log.topic_id, log.partition, it.offset, it.leader_epoch
        )
    });
    entries.collect()
}

/// Returns the first entries that fit into a string in old versions of DescribeConfigs.
fn fitting(entries: impl Iterator<Item = String>) -> Vec<String> {
    let fits = |left: &mut usize, entry: String| {
        *left = left.checked_sub(entry.len() + 1)?;
        Some(entry)
    };
    entries.scan(i16::MAX as usize, fits).collect()
}
