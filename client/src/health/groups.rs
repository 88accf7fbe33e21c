//! Finds the groups whose committed offset is beyond the end of a log, or of its leader epoch. They would skip the next records.
//! It also finds those in use whose offset is before the start, because unread records were deleted.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::Offset;
use highwater_core::finding::{Cause, Finding, Kind, deleted_unread};
use highwater_core::records::Header;
use highwater_core::wire::generated::offset_fetch_response::OffsetFetchResponseGroup;

use super::copies::READ_TIMEOUT;
use super::{Found, Reports, epochs};
use crate::admin::{Warn, groups, topics};
use crate::{Client, Committed, Error, Topic, When};

/// ListOffsets' special timestamp for the start of the local log (KIP-405).
const LOCAL_START: When = When::At(-4);

/// How closely committed leader epochs are compared.
#[derive(Clone, Copy)]
pub(super) struct Depth<'a> {
    /// Without a known loss among these, an epoch that does not fit its offset is no evidence that the group has read another history. Sarama repeats
    /// the epoch that it found at its start, kafka-go commits 0, and any client can commit that of a leader which never writes.
    pub(super) findings: &'a [Found],
    /// A leader knows only the epochs of its local log, so an earlier commit needs a read of its last record.
    pub(super) reads_objects: bool,
}

impl Depth<'_> {
    fn has_loss(self, commit: &EpochCommit) -> bool {
        let partition = format!("{}-{}", commit.topic, commit.partition);
        self.findings.iter().any(|it| it.may_have_lost(&partition))
    }
}

/// An offset that was committed with the leader epoch of the last record read.
struct EpochCommit {
    group: String,
    topic: String,
    partition: i32,
    epoch: i32,
    offset: Offset,
}

impl EpochCommit {
    fn add_all(group: &OffsetFetchResponseGroup, commits: &mut Vec<Self>) {
        for topic in &group.topics {
            let rows = (topic.partitions.iter())
                .filter(|row| row.error_code == 0 && row.committed_leader_epoch >= 0)
                .filter(|row| row.committed_offset >= 0);
            commits.extend(rows.map(|row| Self {
                group: group.group_id.to_string(),
                topic: topic.name.to_string(),
                partition: row.partition_index,
                epoch: row.committed_leader_epoch,
                offset: row.committed_offset,
            }));
        }
    }

    fn is_later_than(&self, topics: &[Topic]) -> bool {
        let topic = topics.iter().filter(|it| topics::name(it) == self.topic);
        topic
            .flat_map(|it| &it.partitions)
            .any(|it| it.partition_index == self.partition && it.leader_epoch < self.epoch)
    }

    fn offset_in(&self, offsets: &Committed) -> Option<Offset> {
        offsets.get(&self.topic)?.get(&self.partition).copied()
    }

    /// Returns the epoch of the record before the offset, or the committed one if compaction has removed that record.
    async fn read_epoch(&self, client: &mut Client) -> Option<i32> {
        let read = client.fetch_partition(
            (&self.topic, self.partition),
            self.offset - 1,
            1,
            READ_TIMEOUT,
        );
        let batch = Header::parse(&read.await.ok()??.batches)?;
        Some(if batch.base_offset < self.offset {
            batch.leader_epoch
        } else {
            self.epoch
        })
    }

    fn key(&self) -> epochs::PartitionEpoch<'_> {
        (&self.topic, self.partition, self.epoch)
    }
}

/// Returns them, and whether it has checked all groups. It warns if not.
pub(super) async fn find(
    client: &mut Client,
    brokers: &[i32],
    topics: &[Topic],
    reports: &Reports,
    depth: Depth<'_>,
    warn: Warn<'_>,
) -> (Vec<Finding>, bool) {
    // The committed offsets are read first, because a group can pass an end that was read earlier.
    let (mut committed, mut unchecked) = (BTreeMap::new(), BTreeSet::new());
    let (mut has_all_brokers, mut with_epochs, mut in_use) = (true, Vec::new(), Vec::new());
    // The log starts are read before them, because Kafka Streams deletes records as soon as it has committed them.
    let starts = offsets(client, brokers, topics, When::Start).await;
    for &broker in brokers {
        let on_group = |group: &OffsetFetchResponseGroup| {
            EpochCommit::add_all(group, &mut with_epochs);
        };
        match committed_on(client, broker, &mut unchecked, &mut in_use, on_group).await {
            Ok(offsets) => committed.extend(offsets),
            Err(error) => {
                has_all_brokers = false;
                warn(&format!(
                    "cannot check the groups of broker {broker}: {error}"
                ));
            }
        }
    }
    for pending in reports.all().flat_map(|(_, it)| &it.pending_offsets) {
        let group: &mut Committed = committed.entry(pending.group_id.to_string()).or_default();
        let offsets = group.entry(pending.topic.to_string()).or_default();
        let highest = offsets.entry(pending.partition).or_default();
        *highest = pending.offset.max(*highest);
    }
    let consumed = BTreeSet::from_iter(
        committed
            .values()
            .flat_map(Committed::keys)
            .map(String::as_str),
    );
    let topics = topics
        .iter()
        .filter(|topic| consumed.contains(topics::name(topic)));
    let topics = Vec::from_iter(topics.cloned());
    // After a failure, the groups of that broker's partitions count as unchecked.
    let ends = offsets(client, brokers, &topics, When::End).await;
    let mut found = Vec::from_iter(
        in_use
            .iter()
            .filter_map(|it| it.before_log_start(&starts, &ends)),
    );
    let counts = BTreeMap::from_iter(
        topics
            .iter()
            .map(|it| (topics::name(it), it.partitions.len() as i32)),
    );
    for (group, topics) in &committed {
        // A deleted topic has no end.
        for (topic, offsets) in topics.iter().filter(|(topic, _)| ends.contains_key(*topic)) {
            for (partition, offset) in offsets {
                // A partition that a recovery has lost is empty when it is added again.
                let missing = (*partition >= counts[topic.as_str()]).then_some(&0);
                match ends[topic].get(partition).or(missing) {
                    Some(end) if offset > end => {
                        let finding = Finding::new(
                            Kind::GroupBeyondEnd,
                            format!("{group}:{topic}-{partition}"),
                        );
                        found.push(finding.because(Cause::OffsetBeyondEnd).at(*end..*offset));
                    }
                    Some(_) => {}
                    None => _ = unchecked.insert(group.clone()),
                }
            }
        }
    }
    // A log that has grown back has its new records in a later epoch.
    with_epochs.retain(|one| one.offset_in(&ends) >= Some(one.offset));
    let verdicts = compare_epochs(client, (brokers, &topics), &with_epochs, depth).await;
    for (one, verdict) in with_epochs.iter().zip(verdicts) {
        let subject = format!("{}:{}-{}", one.group, one.topic, one.partition);
        match verdict {
            Some(Some(Cause::OtherEpoch)) if !depth.has_loss(one) => {
                found.push(Finding::new(Kind::StaleGroupEpoch, subject))
            }
            Some(Some(cause)) => {
                found.push(Finding::new(Kind::GroupBeyondEnd, subject).because(cause))
            }
            Some(None) => {}
            None => _ = unchecked.insert(one.group.clone()),
        }
    }
    if !unchecked.is_empty() {
        let count = unchecked.len();
        warn(&format!(
            "cannot check the offsets of {count} group(s), because a coordinator or a leader is not available"
        ));
    }
    (found, has_all_brokers && unchecked.is_empty())
}

/// The next offset of a group that is in use.
struct Position {
    group: String,
    topic: String,
    partition: i32,
    offset: Offset,
    has_members: bool,
}

impl Position {
    fn before_log_start(&self, starts: &Committed, ends: &Committed) -> Option<Finding> {
        let Self {
            group,
            topic,
            partition,
            offset,
            has_members,
        } = self;
        let of = |offsets: &Committed| offsets.get(topic)?.get(partition).copied();
        let start = of(starts).filter(|start| deleted_unread(*offset, *start) > 0)?;
        // A running group that has read everything looks the same if the log ended in markers or aborted records.
        let kind = match *has_members && of(ends) == Some(start) {
            true => Kind::SkippedRecords,
            false => Kind::GroupBeforeStart,
        };
        Some(Finding::new(kind, format!("{group}:{topic}-{partition}")).at(*offset..start))
    }
}

/// Returns for each commit how its epoch differs from the log's, if it does. The outer `None` is a failure.
async fn compare_epochs(
    client: &mut Client,
    (brokers, topics): (&[i32], &[Topic]),
    commits: &[EpochCommit],
    depth: Depth<'_>,
) -> Vec<Option<Option<Cause>>> {
    let wanted = commits.iter().map(EpochCommit::key).collect();
    let ends = epochs::ends(client, (brokers, topics), wanted).await;
    let (mut local_starts, mut starts) = (Committed::new(), Committed::new());
    if depth.reads_objects && !commits.is_empty() {
        local_starts = offsets(client, brokers, topics, LOCAL_START).await;
        starts = offsets(client, brokers, topics, When::Start).await;
    }
    let mut differs = async |one: &EpochCommit| {
        let &(mut epoch, end) = ends.get(&one.key())?;
        // The metadata was read before the offsets, so only the leader can confirm that an epoch has not begun.
        if epoch < 0 && one.is_later_than(topics) {
            return Some(Some(Cause::EpochNotReached));
        }
        if (0..one.offset).contains(&end) {
            return Some(Some(Cause::OtherEpoch));
        }
        if depth.reads_objects
            && (0..=one.offset_in(&local_starts)?).contains(&end)
            && one.offset_in(&starts)? < one.offset
        {
            epoch = one.read_epoch(client).await?;
        }
        let differs = epoch > one.epoch || (0..one.epoch).contains(&epoch) && depth.has_loss(one);
        Some(differs.then_some(Cause::OtherEpoch))
    };
    let mut verdicts = Vec::new();
    for one in commits {
        verdicts.push(differs(one).await);
    }
    verdicts
}

async fn offsets(client: &mut Client, brokers: &[i32], topics: &[Topic], when: When) -> Committed {
    let mut all = Committed::from_iter(
        topics
            .iter()
            .map(|topic| (topics::name(topic).to_owned(), BTreeMap::new())),
    );
    for &broker in brokers {
        let led = client.offsets_on_broker(broker, topics, when).await;
        for (topic, offsets) in led.into_iter().flatten() {
            all.entry(topic).or_default().extend(offsets);
        }
    }
    all
}

/// Returns the offsets of a broker's groups, and adds those for which it has returned an error to `unchecked`.
async fn committed_on(
    client: &mut Client,
    broker: i32,
    unchecked: &mut BTreeSet<String>,
    in_use: &mut Vec<Position>,
    mut on_group: impl FnMut(&OffsetFetchResponseGroup),
) -> Result<BTreeMap<String, Committed>, Error> {
    let listed = groups::on_broker(client, broker).await?;
    let names = |is_share: bool| {
        let chosen = (listed.iter())
            .filter(|group| group.group_type.eq_ignore_ascii_case("share") == is_share);
        Vec::from_iter(chosen.map(|group| group.group_id.as_str()))
    };
    let running = listed.iter().filter(|it| it.group_state != "Empty");
    let running = BTreeSet::from_iter(running.map(|it| it.group_id.as_str()));
    let mut add = |group: &str, topic: &str, partition, offset| {
        in_use.push(Position {
            group: group.to_owned(),
            topic: topic.to_owned(),
            partition,
            offset,
            has_members: running.contains(group),
        });
    };
    let on_group = |group: &OffsetFetchResponseGroup| {
        on_group(group);
        for topic in &group.topics {
            for row in (topic.partitions.iter()).filter(|row| row.error_code == 0 && !row.is_unused)
            {
                add(
                    &group.group_id,
                    &topic.name,
                    row.partition_index,
                    row.committed_offset,
                );
            }
        }
    };
    let mut committed = client
        .committed_with_rows(broker, &names(false), on_group)
        .await?;
    for (group, offsets) in groups::share_offsets(client, broker, &names(true)).await? {
        if offsets.values().flatten().any(|one| one.error_code != 0) {
            continue;
        }
        for (topic, rows) in &offsets {
            for row in rows.iter().filter(|row| row.is_paused) {
                add(&group, topic, row.partition_index, row.start_offset);
            }
        }
        let topics = offsets.into_iter().map(|(topic, rows)| {
            let rows = rows.iter().map(|one| {
                (
                    one.partition_index,
                    one.start_offset.max(one.read_beyond_end_to),
                )
            });
            (topic, rows.collect())
        });
        committed.insert(group, topics.collect());
    }
    let failed = (listed.iter().map(|group| group.group_id.as_str()))
        .filter(|name| !committed.contains_key(*name));
    unchecked.extend(failed.map(str::to_owned));
    Ok(committed)
}
