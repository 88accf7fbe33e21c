//! Compares quarantined directories with their partitions.
//!
//! Such a log sends no Fetch, so its broker cannot tell what the leader has.

use std::time::Duration;

use highwater_core::finding::{Cause, Finding, Kind};
use highwater_core::records::Header;
use highwater_core::wire::generated::OffsetForLeaderEpochRequest;
use highwater_core::wire::generated::describe_findings_response::{DescribedCopy, ExpectedRecord};
use highwater_core::wire::generated::offset_for_leader_epoch_request::{
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use highwater_core::{ErrorCode, Offset};

use super::{Found, Health, Observed};
use crate::admin::{Warn, topics};
use crate::{Client, When, Whom};

/// How long a leader may take to read an object.
pub(super) const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// The health check compares this many directories of each broker.
const MAX_COMPARED: usize = 100;

/// Whether a quarantined copy can be deleted.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Redundancy {
    /// Nothing is lost with it, for this reason.
    Redundant(&'static str),
    /// Its partition lacks records that it has.
    Needed(String),
    /// Its partition has its last record, or had it, but has deleted the records below this offset.
    Expired(Offset),
    Unknown(String),
}

/// A partition with a leader that responds.
struct Led<'a> {
    topic: &'a str,
    partition: i32,
    leader: i32,
    leader_epoch: i32,
}

/// Returns a finding for each directory, and whether it has compared them all. One is unrecovered if its leader lacks a committed record.
pub(super) async fn find(
    client: &mut Client,
    seen: &Observed,
    can_read_objects: bool,
    warn: Warn<'_>,
) -> (Vec<Found>, bool) {
    let (mut found, mut is_complete) = (Vec::new(), true);
    for (broker, response) in seen.reports.all() {
        let mut compared = 0;
        for copy in &response.copies {
            let mut lacks_records = seen.reports.has(broker, Kind::UnrecoveredCopy, &copy.name);
            if !copy.committed.is_empty() {
                compared += 1;
                let is_possible = compared <= MAX_COMPARED
                    && (can_read_objects || copy.committed.iter().all(|it| !it.is_remote));
                let has_all = match Led::of(copy, seen).filter(|_| is_possible) {
                    Some(led) => led.has_committed(client, copy, seen).await,
                    None => None,
                };
                is_complete &= has_all.is_some();
                lacks_records |= has_all == Some(false);
            }
            let kind = if lacks_records {
                Kind::UnrecoveredCopy
            } else {
                Kind::Quarantined
            };
            let finding = Finding {
                cause: Cause::parse(&copy.cause),
                ..Finding::new(kind, copy.name.clone())
            };
            found.push(Found::reported(
                finding.at(copy.first_offset..copy.end_offset),
                broker,
            ));
        }
    }
    if !is_complete {
        warn(
            "cannot compare all quarantined directories with their leaders; see docs/troubleshooting.md#quarantined-copies",
        );
    }
    (found, is_complete)
}

/// Tells whether a broker's copy has records that would be lost with it.
///
/// This is stricter than the health check, which accepts the loss of what an unclean election or retention has discarded.
pub async fn redundancy(
    client: &mut Client,
    health: &Health,
    broker: i32,
    copy: &DescribedCopy,
) -> Redundancy {
    let unknown = |why: &str| Redundancy::Unknown(why.to_owned());
    if copy.first_offset < 0 {
        return unknown("its broker cannot say what it has");
    }
    if copy.is_topic_deleted {
        return Redundancy::Redundant("its topic was deleted");
    }
    let Some(led) = Led::of(copy, &health.seen) else {
        return unknown("its partition does not exist, or has no leader");
    };
    let start = client
        .offsets(led.topic, &[led.partition], When::Start)
        .await;
    let start = start.ok().and_then(|it| it.get(&led.partition).copied());
    let start = match (start, led.has_all(client, &copy.last, false).await) {
        (_, Some(false)) => {
            return Redundancy::Needed("the partition lacks its last records".into());
        }
        (Some(start), Some(true)) => start,
        _ => return unknown("its partition's leader does not answer"),
    };
    let partition = format!("{}-{}", led.topic, led.partition);
    let is_at_risk = |it: &Found| match it.kind {
        Kind::UnderReplicated
        | Kind::CorruptReplica
        | Kind::FailedReplica
        | Kind::LostObject
        | Kind::UnreadableObject => it.subject.split(':').next() == Some(&partition),
        Kind::RolledBack | Kind::LostReplica => it.may_have_lost(&partition),
        // Objects may be lost without anything to show it.
        Kind::FailingStore | Kind::WrongStore => true,
        _ => false,
    };
    // Two histories can have the same epochs.
    let lacks_checksum = health
        .seen
        .reports
        .has(broker, Kind::UnrecoveredCopy, &copy.name)
        && copy.last.iter().any(|it| it.crc < 0);
    if copy.may_have_more {
        unknown("it may have records after those that can be read")
    } else if lacks_checksum || !is_prefix_of_partition(copy) {
        unknown("its earlier records may differ from the partition's")
    } else if health.seen.reports.is_incomplete || health.findings.iter().any(is_at_risk) {
        unknown("its partition is not known to be healthy")
    } else if copy.first_offset < start.min(copy.end_offset) {
        Redundancy::Expired(start)
    } else {
        Redundancy::Redundant("the partition has all its records")
    }
}

/// Returns true if an equal last record shows that the earlier ones are equal too. The other causes, such as a lost object or outdated
/// configs, are themselves evidence that the partition lacks earlier records.
fn is_prefix_of_partition(copy: &DescribedCopy) -> bool {
    use Cause::{AddedAgain, Corrupt, MovedAway, NotInMetadata, NotInSnapshot, OperatorCopy};
    match Cause::parse(&copy.cause) {
        Some(cause) => [
            AddedAgain,
            Corrupt,
            MovedAway,
            NotInMetadata,
            NotInSnapshot,
            OperatorCopy,
        ]
        .contains(&cause),
        None => copy.name.ends_with("-damaged"),
    }
}

impl<'a> Led<'a> {
    fn of(copy: &DescribedCopy, seen: &'a Observed) -> Option<Self> {
        let topic = seen
            .topics
            .iter()
            .find(|topic| topic.topic_id == copy.topic_id)?;
        let placed = (topic.partitions.iter()).find(|one| one.partition_index == copy.partition)?;
        seen.live.contains(&placed.leader_id).then(|| Self {
            topic: topics::name(topic),
            partition: copy.partition,
            leader: placed.leader_id,
            leader_epoch: placed.leader_epoch,
        })
    }

    /// As [`Self::has_all`], for the copy's committed records, allowing for a corrupt leader epoch.
    async fn has_committed(
        &self,
        client: &mut Client,
        copy: &DescribedCopy,
        seen: &Observed,
    ) -> Option<bool> {
        let has_all = self
            .has_all(client, &copy.committed, is_prefix_of_partition(copy))
            .await?;
        // A later epoch is real only if the cluster has gone back in time, and the brokers' bookmarks report that.
        let went_back = [Kind::WentBack, Kind::LaterMetadata, Kind::RolledBack];
        let may_be_corrupt = copy.name.ends_with("-damaged")
            && !(seen.reports.findings().iter()).any(|it| went_back.contains(&it.kind));
        match &copy.committed[..] {
            [record] if !has_all && may_be_corrupt && record.leader_epoch > 0 => {
                self.has_removed_in_earlier_epoch(client, record).await
            }
            _ => Some(has_all),
        }
    }

    /// Returns true if the leader has written the record's offset in an earlier epoch, and has compacted or deleted it, so that no
    /// checksum is left to compare.
    async fn has_removed_in_earlier_epoch(
        &self,
        client: &mut Client,
        record: &ExpectedRecord,
    ) -> Option<bool> {
        let earlier = self.leader_epoch.min(record.leader_epoch - 1);
        if self.end_of_epoch(client, earlier).await?.1 <= record.offset {
            return Some(false);
        }
        let read =
            client.fetch_partition((self.topic, self.partition), record.offset, 1, READ_TIMEOUT);
        match read.await {
            Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange.code()) => Some(true),
            read => {
                let first = Header::parse(&read.ok()??.batches)?;
                Some(first.base_offset > record.offset || first.may_be_compacted())
            }
        }
    }

    /// Returns the leader's last epoch up to `leader_epoch`, and the offset at which that ends.
    async fn end_of_epoch(&self, client: &mut Client, leader_epoch: i32) -> Option<(i32, Offset)> {
        let request = OffsetForLeaderEpochRequest {
            topics: vec![OffsetForLeaderTopic {
                topic: self.topic.into(),
                partitions: vec![OffsetForLeaderPartition {
                    partition: self.partition,
                    leader_epoch,
                    ..OffsetForLeaderPartition::default()
                }],
            }],
            ..OffsetForLeaderEpochRequest::default()
        };
        let response = client
            .once(Whom::Broker(self.leader), &request)
            .await
            .ok()?;
        let end = response.topics.first()?.partitions.first()?;
        (end.error_code == 0).then_some((end.leader_epoch, end.end_offset))
    }

    /// Returns `None` after a failure, unless a record is known to be missing.
    async fn has_all(
        &self,
        client: &mut Client,
        records: &[ExpectedRecord],
        accepts_compacted: bool,
    ) -> Option<bool> {
        let mut has_all = Some(true);
        for record in records {
            match self.has(client, record, accepts_compacted).await {
                Some(false) => return Some(false),
                has_it => has_all = has_all.and(has_it),
            }
        }
        has_all
    }

    /// Returns true if the leader has the record, or has deleted its offset. Returns `None` after a failure.
    ///
    /// With `accepts_compacted`, a record that compaction has removed from the object store counts as deleted, even if its epoch is gone too.
    async fn has(
        &self,
        client: &mut Client,
        record: &ExpectedRecord,
        accepts_compacted: bool,
    ) -> Option<bool> {
        // A leader knows only the epochs of its local log.
        if record.is_remote {
            let read = client.fetch_partition(
                (self.topic, self.partition),
                record.offset,
                1,
                READ_TIMEOUT,
            );
            let first = Header::parse(&read.await.ok()??.batches)?;
            // If compaction has removed the record, only a later one of the same epoch shows that the leader has had it.
            let is_compacted =
                first.base_offset > record.offset && first.leader_epoch > record.leader_epoch;
            return Some(
                first.leader_epoch == record.leader_epoch && may_be(record, &first)
                    || is_same(record, &first)
                    || is_compacted && accepts_compacted,
            );
        }
        // Without the record's epoch, only the end of the leader's log can be compared.
        let is_known = record.leader_epoch >= 0;
        let asked = if is_known {
            record.leader_epoch
        } else {
            self.leader_epoch
        };
        let (epoch, end) = self.end_of_epoch(client, asked).await?;
        let has_offset = (!is_known || epoch == record.leader_epoch) && end > record.offset;
        if record.crc < 0 {
            return Some(has_offset);
        }
        // A log that lacks the record may end there.
        let wait = READ_TIMEOUT * u32::from(has_offset);
        let read = client.fetch_partition((self.topic, self.partition), record.offset, 1, wait);
        match read.await {
            // No checksum covers a leader epoch, so the copy's may be corrupt.
            read if !has_offset => {
                let first = read
                    .ok()
                    .flatten()
                    .and_then(|it| Header::parse(&it.batches));
                Some(first.is_some_and(|it| is_same(record, &it)))
            }
            Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange.code()) => Some(true),
            read => Some(may_be(record, &Header::parse(&read.ok()??.batches)?)),
        }
    }
}

/// Returns false if the leader's batch at the record's offset is another one than the directory's.
fn may_be(record: &ExpectedRecord, batch: &Header) -> bool {
    record.crc < 0
        || batch.may_be_compacted()
        || batch.base_offset > record.offset
        || is_same(record, batch)
}

fn is_same(record: &ExpectedRecord, batch: &Header) -> bool {
    (batch.last_offset(), i64::from(batch.crc)) == (record.offset, record.crc)
}
