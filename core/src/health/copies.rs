//! Says which records a partition's leader must have, for the health check to compare a quarantined directory with it.

use alloc::string::String;
use alloc::vec::Vec;

use crate::event::{QuarantinedCopy, QuarantinedLog, StoredRecord};
use crate::finding::{Cause, Finding, Kind};
use crate::ids::{Epoch, Offset};
use crate::image::{Image, PartitionImage};
use crate::turn::Evidence;
use crate::wire::generated::describe_findings_response::{DescribedCopy, ExpectedRecord};

pub(super) fn finding(kind: Kind, copy: &QuarantinedCopy) -> Finding {
    let finding = Finding {
        cause: copy.cause,
        ..Finding::new(kind, copy.name.clone())
    };
    finding.at(copy.log.as_ref().map_or(0..0, |log| log.first..end(log)))
}

pub(crate) fn describe(
    image: &Image,
    evidence: &Evidence,
    copy: &QuarantinedCopy,
) -> DescribedCopy {
    let described = DescribedCopy {
        name: copy.name.clone(),
        cause: copy.cause.map_or("", Cause::name).into(),
        bytes: copy.bytes.cast_signed(),
        ..DescribedCopy::default()
    };
    let Some(log) = &copy.log else {
        return described;
    };
    let last = log.last.map(|last| expected(image, log, last));
    // The ISR has replaced a corrupt replica, unless an election has let a shorter log lead since.
    let last_epoch = log.last.map_or(0, |last| last.epoch);
    let is_replaced = copy.name.ends_with("-damaged")
        && (image.partition(log.topic_id, log.partition))
            .is_some_and(|placed| placed.unclean_epoch <= last_epoch);
    DescribedCopy {
        may_have_more: (log.has_unread_tail || log.missing_end.is_some()) && !is_replaced,
        topic_id: log.topic_id,
        partition: log.partition,
        is_topic_deleted: evidence.deleted_topics.contains(&log.topic_id),
        first_offset: log.first,
        end_offset: end(log),
        committed: committed_records(image, copy),
        last: last
            .into_iter()
            .chain(log.missing_end.map(before))
            .collect(),
        ..described
    }
}

fn end(log: &QuarantinedLog) -> Offset {
    let end = log.last.map_or(log.first, |last| last.offset + 1);
    end.max(log.missing_end.unwrap_or(0))
}

/// Returns true if a copy may have the only committed records, whatever its partition's leader has.
pub(super) fn is_unrecovered(image: &Image, copy: &QuarantinedCopy) -> bool {
    let log = (copy.log.as_ref()).filter(|log| log.has_committed_records());
    copy.is_unrecovered
        || log.is_some_and(|log| {
            may_be_of_lost_partition(image, log)
                || (log.own_bookmark.as_ref()).is_some_and(|it| image.is_foreign_bookmark(it))
        })
}

/// Returns true for an unknown partition of a known topic, because no topic shrinks. Also for an operator's copy of an unknown topic,
/// unless its bookmarks show that this history has deleted that topic.
fn may_be_of_lost_partition(image: &Image, log: &QuarantinedLog) -> bool {
    let own = crate::remote::marker_directory(image.cluster_id.unwrap_or_default());
    let is_earlier = |it: &String| it.starts_with(&own) && !image.lacks_bookmark(it);
    image.partition(log.topic_id, log.partition).is_none()
        && (image.topic_by_id(log.topic_id).is_some()
            || (log.bookmarks.as_ref())
                .is_some_and(|all| all.is_empty() || !all.iter().all(is_earlier)))
}

/// Returns the records without which the copy's partition has lost committed ones, beyond what an unclean election has accepted.
pub(super) fn committed_records(image: &Image, copy: &QuarantinedCopy) -> Vec<ExpectedRecord> {
    let log = copy
        .log
        .as_ref()
        .filter(|log| !copy.is_unrecovered && log.has_committed_records());
    let Some((log, placed)) =
        log.and_then(|log| Some((log, image.partition(log.topic_id, log.partition)?)))
    else {
        return Vec::new();
    };
    let epoch = log.committed.map_or(-1, |record| record.epoch);
    // A stray replica may have rejoined the ISR after an election that has not recorded its end.
    let is_overruled = copy.name.ends_with("-overruled") && epoch < placed.unclean_epoch
        || copy.name.ends_with("-damaged") && is_damage_accepted(placed, epoch);
    let record = match is_overruled {
        // The election has accepted only the loss of what its winner lacked.
        true => {
            let elected = image.elected_end((log.topic_id, log.partition));
            (elected.last_epoch).map(|epoch| StoredRecord {
                offset: elected.offset - 1,
                epoch,
                crc: None,
            })
        }
        false => log.committed,
    };
    let missing = (log.missing_end).filter(|_| !is_damage_accepted(placed, epoch.max(0)));
    let record = record.map(|record| expected(image, log, record));
    record.into_iter().chain(missing.map(before)).collect()
}

/// Returns true if an unclean election has followed a damaged log's last `epoch`. In a recovered cluster that can be the recovery's own
/// election, by which no operator has accepted the loss of that log.
fn is_damage_accepted(partition: &PartitionImage, epoch: Epoch) -> bool {
    epoch < partition.unclean_epoch && !partition.was_recovered_since(0)
}

fn expected(image: &Image, log: &QuarantinedLog, record: StoredRecord) -> ExpectedRecord {
    let remote = image.remote_log(log.topic_id, log.partition);
    ExpectedRecord {
        offset: record.offset,
        leader_epoch: record.epoch,
        is_remote: remote.is_some_and(|log| (log.start()..log.end()).contains(&record.offset)),
        crc: record.crc.map_or(-1, i64::from),
    }
}

/// Returns the record before `end`, of which only the offset is known.
fn before(end: Offset) -> ExpectedRecord {
    ExpectedRecord {
        offset: end - 1,
        ..ExpectedRecord::default()
    }
}
