//! The promises that hold through a disaster, for the records that an intact node knew to be committed.
//!
//! | Property | What must hold at the end |
//! | --- | --- |
//! | `evidence-kept` | Some disk or the object store still has the record, if only in quarantine. |
//! | `history-kept` | After a restore, no active controller lacks the record's topic. |
//! | `loss-reported` | The partition's leader or a listed object has the record, or the health check fails for that partition. Not after unclean elections. |
//!
//! A node does not fsync `highwater.committed`. So a power loss can make it forget that a record is committed, and it may then truncate
//! that record like any other. Such a record stops being evidence of that node.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use bytes::{Buf, Bytes};
use highwater_client::health::{Found, Problem};
use highwater_core::finding::Kind;
use highwater_core::invariant::history::Violation;
use highwater_core::metadata::Image;
use highwater_core::wire::Uuid;
use highwater_core::{Node, Offset, recovery};
use highwater_io_sim::{fault, store};

use super::operator::{MARKER, Sentinel};
use crate::health::Checker;
use crate::inside;
use crate::library::cluster::{DATA, Machine};

/// Each record with its topic's id, and with the node that had it.
#[derive(Debug, Default)]
pub(in crate::nemesis) struct Evidence(Vec<(Sentinel, Uuid, i32)>);

impl Evidence {
    pub(super) fn collect(witnesses: &[&Machine], acknowledged: &[Sentinel]) -> Self {
        let mut evidence = Vec::new();
        for node in witnesses {
            for topic in BTreeSet::from_iter(acknowledged.iter().map(|one| &one.topic)) {
                let directory = directory(topic);
                let (Some(id), Some(committed)) =
                    (topic_id(node, &directory), committed(node, &directory))
                else {
                    continue;
                };
                let stored = numbers_on(node, &directory, is_segment);
                let known = acknowledged.iter().filter(|one| {
                    one.topic == *topic
                        && committed.contains(&one.offset)
                        && stored.contains(&one.number)
                });
                evidence.extend(known.map(|one| (one.clone(), id, node.broker)));
            }
        }
        Self(evidence)
    }

    /// Cuts a node's power, and drops the records that this takes from the commit point of its replica.
    ///
    /// A record stays if the node had already truncated or quarantined it, because it knew better at that time.
    pub(in crate::nemesis) fn cut_power(&mut self, node: &Machine) {
        let topics =
            BTreeSet::from_iter(self.0.iter().map(|(one, id, _)| (one.topic.clone(), *id)));
        let commit_points = || {
            let points = topics.iter().filter_map(|(topic, id)| {
                let directory = directory(topic);
                let end = committed(node, &directory).map_or(0, |offsets| offsets.end);
                (topic_id(node, &directory)? == *id).then_some((*id, end))
            });
            BTreeMap::from_iter(points)
        };
        let before = commit_points();
        node.cut_power();
        let after = commit_points();
        self.0.retain(|(one, id, witness)| {
            // A quarantine that had not been fsynced yet is undone.
            let known_before = before.get(id).copied().unwrap_or(Offset::MAX);
            let is_forgotten = |known: &Offset| (*known..known_before).contains(&one.offset);
            *witness != node.broker || !after.get(id).is_some_and(is_forgotten)
        });
    }

    pub(super) fn len(&self) -> u64 {
        BTreeSet::from_iter(self.0.iter().map(|(one, ..)| one.number)).len() as u64
    }

    pub(super) fn check_kept(&self, nodes: &[&Machine]) -> Result<(), Violation> {
        let mut kept = BTreeSet::new();
        kept.extend(
            nodes
                .iter()
                .flat_map(|node| numbers_on(node, Path::new(DATA), is_kept)),
        );
        kept.extend(
            store::objects()
                .values()
                .flat_map(|object| numbers_in(object)),
        );
        self.require("evidence-kept", "has been deleted", |one, _| {
            kept.contains(&one.number)
        })
    }

    pub(super) async fn check_history(&self, nodes: &[&Machine]) -> Result<(), Violation> {
        for controller in controllers(nodes).await {
            let what = "is in a topic that an active controller lacks";
            self.require("history-kept", what, |_, id| {
                controller.image().partition(id, 0).is_some()
            })?;
        }
        Ok(())
    }

    pub(super) async fn check_reported(
        &self,
        nodes: &[&Machine],
        checker: &Checker,
    ) -> Result<(), Violation> {
        // The command fails if no broker responds.
        let Ok(health) = checker.check().await else {
            return Ok(());
        };
        for controller in controllers(nodes).await {
            self.check_served(
                nodes,
                controller.image(),
                &store::objects(),
                &health.findings,
            )?;
        }
        Ok(())
    }

    fn check_served(
        &self,
        nodes: &[&Machine],
        image: &Image,
        objects: &BTreeMap<String, Bytes>,
        findings: &[Found],
    ) -> Result<(), Violation> {
        let all = Vec::from_iter(findings.iter().map(|it| format!("{} {it}", it.kind.name())));
        self.require(
            "loss-reported",
            &format!("is not served, and no finding concerns its partition: {all:?}"),
            |one, id| {
                let leader = image.partition(id, 0).and_then(|placed| placed.leader);
                let leader = nodes
                    .iter()
                    .find(|node| Some(node.broker) == leader.map(|id| id.0));
                let mut listed = (0..).map_while(|at| image.remote_object(id, 0, at));
                let has_record = |bytes: &Bytes| numbers_in(bytes).contains(&one.number);
                findings.iter().any(|it| concerns(it, &one.topic))
                    || listed.any(|object| objects.get(&object.key).is_some_and(has_record))
                    || leader.is_some_and(|node| {
                        numbers_on(node, &directory(&one.topic), is_segment).contains(&one.number)
                    })
            },
        )
    }

    fn require(
        &self,
        property: &'static str,
        what: &str,
        holds: impl Fn(&Sentinel, Uuid) -> bool,
    ) -> Result<(), Violation> {
        let Some((one, _, witness)) = self.0.iter().find(|(one, id, _)| !holds(one, *id)) else {
            return Ok(());
        };
        let Sentinel { topic, offset, .. } = one;
        let what = format!(
            "offset {offset} of {topic}, which node {witness} knew to be committed, {what}"
        );
        Err(Violation { property, what })
    }
}

async fn controllers(nodes: &[&Machine]) -> Vec<Node> {
    let mut seen = Vec::new();
    for node in nodes.iter().filter(|node| !node.is_down()) {
        // A node that has never had metadata takes no turn.
        seen.extend(inside::look(&[node]).await.unwrap_or_default());
    }
    seen.retain(|node| node.status().is_controller);
    seen
}

/// Returns true if a finding fails the health check, and tells an operator that the topic's only partition may lack records.
fn concerns(found: &Found, topic: &str) -> bool {
    let name = found
        .subject
        .strip_prefix(topic)
        .and_then(|it| it.strip_prefix("-0"));
    match found.kind {
        // These concern every partition.
        Kind::WentBack
        | Kind::LaterMetadata
        | Kind::LaterHistory
        | Kind::ForeignNode
        | Kind::NoController
        | Kind::UnrecoveredObjects => true,
        Kind::RolledBack if found.subject.starts_with("broker.") => true,
        Kind::UnderReplicated => false,
        kind => name.is_some() && !Problem::of(kind).is_warning(),
    }
}

fn directory(topic: &str) -> PathBuf {
    Path::new(DATA).join(format!("{topic}-0"))
}

fn topic_id(node: &Machine, directory: &Path) -> Option<Uuid> {
    let file = fault::content(node.id(), &directory.join("partition.metadata")).ok()?;
    let mut lines = str::from_utf8(&file).ok()?.lines();
    Uuid::parse(lines.find_map(|line| line.strip_prefix("topic_id: "))?)
}

/// Returns the offsets that a replica's files record as committed, and as not deleted.
fn committed(node: &Machine, directory: &Path) -> Option<std::ops::Range<Offset>> {
    let read = |name| fault::content(node.id(), &directory.join(name)).ok();
    let start = read("highwater.checkpoint").and_then(recovery::log_start);
    let after_checksum = read("highwater.committed")?.get(4..)?.try_get_i64();
    Some(start.unwrap_or(0)..after_checksum.ok()?)
}

/// Returns false for a quarantined segment, and for any file that is no segment.
fn is_segment(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.ends_with(".log") && !name.starts_with("gap.")
}

/// Returns false for the write-ahead journal, which is overwritten, and for a directory that is being deleted.
fn is_kept(path: &Path) -> bool {
    let directory = path.parent().unwrap_or(path).to_string_lossy();
    !directory.ends_with("highwater.journal") && !directory.ends_with("-delete")
}

/// Returns the numbers of the records in the chosen files below `directory`.
fn numbers_on(node: &Machine, directory: &Path, is_chosen: fn(&Path) -> bool) -> BTreeSet<u64> {
    let paths = fault::files(node.id()).into_iter().map(|(path, _)| path);
    let contents = paths
        .filter(|path| path.starts_with(directory) && is_chosen(path))
        .filter_map(|path| fault::content(node.id(), &path).ok());
    contents.flat_map(|bytes| numbers_in(&bytes)).collect()
}

fn numbers_in(bytes: &[u8]) -> Vec<u64> {
    let numbers = bytes
        .windows(MARKER.len() + 8)
        .filter_map(|window| window.strip_prefix(MARKER));
    numbers.map(|mut number| number.get_u64()).collect()
}

#[cfg(test)]
mod tests {
    use highwater_core::metadata::{Command, Record, RemoteSegment, UploadId};
    use highwater_core::wire::generated::{
        ClusterRecord, PartitionRecord, RemoteTopicRecord, TopicRecord,
    };
    use highwater_core::{BrokerId, MetaIndex, ProposalId};

    use super::*;

    #[test]
    fn a_record_that_no_replica_has_is_served_only_by_a_listed_object_that_exists() {
        let (mut image, topic_id) = (Image::default(), Uuid([1; 16]));
        let records = vec![
            Record::Cluster(ClusterRecord::default()),
            Record::Topic(TopicRecord {
                name: "t".into(),
                topic_id,
                ..TopicRecord::default()
            }),
            Record::Partition(PartitionRecord {
                topic_id,
                ..PartitionRecord::default()
            }),
            Record::RemoteTopic(RemoteTopicRecord {
                topic_id,
                enabled: true,
                ..RemoteTopicRecord::default()
            }),
        ];
        let id = ProposalId {
            broker: BrokerId(1),
            boot: 1,
            seq: 1,
        };
        image.apply_command(
            MetaIndex(1),
            &Command {
                id,
                term: 1,
                base: None,
                records,
            },
        );
        let unlisted = image.clone();
        let upload = UploadId {
            epoch: 0,
            attempt: 1,
        };
        let segment = RemoteSegment {
            end: 1,
            max_timestamp: 0,
            size: 1,
            last_epoch: 0,
            upload,
        };
        image.adopt_across_gaps(topic_id, 0, vec![(0, segment)]);
        let key = image.remote_object(topic_id, 0, 0).unwrap().key;
        let store = BTreeMap::from([(key, [MARKER, &7_u64.to_be_bytes()].concat().into())]);

        let record = Sentinel {
            number: 7,
            topic: "t".into(),
            offset: 0,
        };
        let evidence = Evidence(vec![(record, topic_id, 1)]);
        assert!(evidence.check_served(&[], &image, &store, &[]).is_ok());
        assert!(evidence.check_served(&[], &unlisted, &store, &[]).is_err());
        for (subject, is_reported) in [("t-0", true), ("u-0", false)] {
            let found = highwater_core::finding::Finding::new(Kind::RolledBack, subject).into();
            assert_eq!(
                evidence
                    .check_served(&[], &unlisted, &store, &[found])
                    .is_ok(),
                is_reported
            );
        }
        assert!(
            evidence
                .check_served(&[], &image, &BTreeMap::new(), &[])
                .is_err()
        );
    }
}
