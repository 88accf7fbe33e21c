//! The copies of each log that nodes have on their disks, compared once a cluster is at rest. The nodes are not asked: who
//! is asked may be wrong.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use highwater_core::invariant::history::Violation;
use highwater_core::invariant::replicas::{
    Copy, compacted_copies_agree, copies_agree, copies_are_whole,
};
use highwater_core::records::Header;
use highwater_core::recovery::{Recovery, Step};
use highwater_core::{BrokerId, Offset, SegmentId};
use highwater_io_sim::{clock, disk, fault};
use madsim::runtime::Handle;
use madsim::task::NodeId;

use crate::library::cluster::{DATA, Machine};
use crate::plan::{Feature, Plan};
use crate::workload::mirror;
use crate::world::{OFFSETS, TOPIC, World};

/// The topics that coordinators write to. Each copy of them is compacted by itself.
const INTERNAL: [&str; 2] = [OFFSETS, "__transaction_state"];

/// Simulated time in which a cluster without faults and without work must have made all copies alike.
const CONVERGED: Duration = Duration::from_secs(30);

/// The same, as long as what differs keeps changing. Compaction may have many rounds to go, and during each a folder has both the old segments
/// and the new.
const CAUGHT_UP: Duration = Duration::from_secs(120);

/// Waits until all copies of each log are the same, and reports what differs if they never are. Returns how many bytes
/// were the same in a cluster of several nodes.
pub(crate) async fn compare(world: &World, nodes: &[&Machine], plan: &Plan) -> u64 {
    if nodes.len() < 2 {
        return 0;
    }
    let began = clock::mono();
    let (mut differs, mut since) = (String::new(), began);
    loop {
        let deadline = (since + CONVERGED).min(began + CAUGHT_UP);
        match judge(world, nodes, plan).await {
            Ok(bytes) => {
                world.note(format_args!("all copies are the same: {bytes} bytes"));
                return bytes;
            }
            Err(Violation { property, what }) if clock::mono() > deadline => {
                world.violate(property, what);
                return 0;
            }
            Err(Violation { what, .. }) => {
                if what != differs {
                    (differs, since) = (what, clock::mono());
                }
                clock::sleep(Duration::from_millis(500)).await;
            }
        }
    }
}

/// How many bytes all copies have together.
async fn judge(world: &World, nodes: &[&Machine], plan: &Plan) -> Result<u64, Violation> {
    let mut copies: BTreeMap<(String, String), Vec<Copy>> = BTreeMap::new();
    for node in nodes {
        for (log, (start, bytes)) in logs(node.id()).await {
            let broker = BrokerId(node.broker);
            let copy = Copy {
                broker,
                start,
                bytes,
            };
            copies.entry(log).or_default().push(copy);
        }
    }
    let mut bytes = 0;
    let of_topic = |((folder, _), _): &(&(String, String), &Vec<Copy>)| folder.starts_with(TOPIC);
    let found = copies.iter().filter(of_topic).count();
    if found != plan.partitions as usize {
        return Err(Violation {
            property: "replicas-converge",
            what: format!(
                "{found} logs of {TOPIC} were found, not {}",
                plan.partitions
            ),
        });
    }
    for ((folder, _), copies) in &copies {
        let named = |Violation { property, what }| Violation {
            property,
            what: format!("{folder}: {what}"),
        };
        let topic = world
            .topics
            .iter()
            .find(|topic| folder.starts_with(&*topic.name));
        let judged = if INTERNAL.iter().any(|topic| folder.starts_with(topic)) {
            compacted_copies_agree(copies)
        } else if folder.contains(mirror::STATE) {
            // The workload draws whether it is compacted.
            (copies_agree(copies).and_then(|()| copies_are_whole(copies)))
                .or_else(|_| compacted_copies_agree(copies))
        } else if topic.is_some_and(|topic| topic.has(Feature::Compacted)) {
            // These replicas differ, and are each checked against the topic's model.
            Ok(())
        } else {
            copies_agree(copies).and_then(|()| copies_are_whole(copies))
        };
        judged.map_err(named)?;
        let expected = plan.replication_factor as usize;
        if topic.is_some() && copies.len() != expected && nodes.len() == plan.nodes() {
            return Err(named(Violation {
                property: "replicas-converge",
                what: format!("{} nodes have a copy, not {expected}", copies.len()),
            }));
        }
        bytes += copies
            .iter()
            .map(|copy| copy.bytes.len() as u64)
            .sum::<u64>();
    }
    journals_agree(nodes)?;
    Ok(bytes)
}

/// All voters have the same metadata log, but for what each has put into a snapshot.
fn journals_agree(nodes: &[&Machine]) -> Result<(), Violation> {
    let path = Path::new(DATA).join("__cluster_metadata-0/journal.log");
    let of = |node: &Machine| fault::content(node.id(), &path).expect("each voter has a journal");
    let mut pairs = nodes.array_windows();
    match pairs.find(|[one, other]| !highwater::journals_agree(of(one), of(other))) {
        Some([one, other]) => Err(Violation {
            property: "journals-converge",
            what: format!("nodes {} and {} differ", one.id(), other.id()),
        }),
        None => Ok(()),
    }
}

/// By folder and owner: where a log's first segment begins, and all of them, one after the other.
async fn logs(node: NodeId) -> BTreeMap<(String, String), (Offset, Bytes)> {
    // Not the handle of the node's first life, whose tasks are dead.
    let Some(machine) = Handle::current().get_node(node) else {
        return BTreeMap::new();
    };
    let reading = machine.spawn(async {
        let mut logs = BTreeMap::new();
        for folder in disk::list(Path::new(DATA)).await.unwrap_or_default() {
            if is_log(&folder) {
                let path = Path::new(DATA).join(&folder.name);
                // Whose it is: what a deletion has left behind is not compared with a successor of the name.
                let file = disk::read_file(&path.join("partition.metadata")).await;
                let owner = String::from_utf8_lossy(&file.unwrap_or_default()).into_owned();
                let owner = owner
                    .lines()
                    .find(|line| line.starts_with("topic_id: "))
                    .unwrap_or_default()
                    .to_owned();
                let (start, bytes) = segments(&path).await;
                // A crash can interrupt a directory's creation. If the replica then moves away, the node cannot tell that it is its own.
                if !(owner.is_empty() && bytes.is_empty()) {
                    logs.insert((folder.name, owner), (start, bytes));
                }
            }
        }
        logs
    });
    reading.await.unwrap_or_default()
}

/// True for `<topic>-<partition>`.
fn is_log(entry: &disk::Entry) -> bool {
    let number = entry.name.rsplit_once('-').map(|(_, number)| number);
    entry.dir && number.is_some_and(|number| number.parse::<u32>().is_ok())
}

/// Where a log without segments goes on: what came before may have been deleted everywhere.
async fn begun_anew(folder: &Path) -> Offset {
    let checkpoint = disk::read_file(&folder.join("highwater.checkpoint")).await;
    match Recovery::new(Vec::new(), checkpoint.ok()).step() {
        Step::Done(recovered) => recovered.start,
        Step::Read { .. } | Step::Refused(_) => 0,
    }
}

/// Bytes of the segments of a log on a node's disk.
pub(crate) async fn size(node: NodeId, folder: String) -> u64 {
    // Not the handle of the node's first life, whose tasks are dead.
    let Some(machine) = Handle::current().get_node(node) else {
        return 0;
    };
    let reading = machine.spawn(async move {
        let files = disk::list(&Path::new(DATA).join(folder)).await;
        let files = files.unwrap_or_default().into_iter();
        let segments = files.filter(|file| SegmentId::from_file_name(&file.name).is_some());
        segments.map(|file| file.len).sum()
    });
    reading.await.unwrap_or(0)
}

/// Returns the offset at which a log's first segment begins, and the bytes of all its segments.
pub(crate) async fn segments(folder: &Path) -> (Offset, Bytes) {
    let files = disk::list(folder).await.unwrap_or_default();
    let ids = files.iter();
    let mut ids: Vec<SegmentId> = ids
        .filter_map(|file| SegmentId::from_file_name(&file.name))
        .collect();
    ids.sort();
    let start = match ids.first() {
        Some(first) => first.base,
        None => begun_anew(folder).await,
    };
    let (mut bytes, mut end) = (BytesMut::new(), start);
    let is_compacted = ids.iter().any(|id| id.revision > 0);
    for id in ids {
        // During a compaction several files cover the same offsets.
        if is_compacted && id.base < end {
            continue;
        }
        let content = fault::content(madsim::plugin::node(), &folder.join(id.to_string()))
            .unwrap_or_default();
        let mut position = 0;
        while let Some(header) = content.get(position..).and_then(Header::parse) {
            (position, end) = (position + header.len as usize, header.end_offset());
        }
        bytes.extend_from_slice(&content);
    }
    (start, bytes.freeze())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_without_an_owner_is_a_copy_only_if_it_has_records() {
        madsim::runtime::Runtime::new().block_on(async {
            let node = Handle::current().create_node().build();
            let created = node.spawn(async {
                for name in ["t-0", "t-1"] {
                    disk::create_dir_all(&Path::new(DATA).join(name)).await?;
                }
                let segment = Path::new(DATA).join("t-1/00000000000000000000.log");
                let file = disk::File::open(&segment, disk::Open::Create).await?;
                let batch = highwater_core::records::build::hole(0, 0, 0);
                file.write_at(0, &[std::io::IoSlice::new(batch.bytes())])
                    .await
            });
            created.await.unwrap().unwrap();
            let names = logs(node.id()).await.into_keys().map(|(name, _)| name);
            assert_eq!(Vec::from_iter(names), ["t-1"]);
        });
    }
}
