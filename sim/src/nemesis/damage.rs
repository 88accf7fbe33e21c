//! Disks that lose or change what was on stable storage: one at a time, and only while every log is whole elsewhere, for
//! nothing that was acknowledged is safe on one disk alone.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::Bytes;
use highwater_core::records::PREFIX_LEN;
use highwater_core::recovery::{Recovery, SegmentFile};
use highwater_core::{ErrorCode, SegmentId};
use highwater_io_sim::{clock, fault};
use madsim::runtime::{Handle, NodeHandle};
use madsim::task::NodeId;

use super::{Nemesis, STOP};
use crate::cluster::{DATA, Machine};
use crate::plan::Plan;
use crate::world::{OFFSETS, TABLE, TOPIC};
use crate::{draw, events, rest};

/// Where in a batch the second byte of its leader epoch is.
const EPOCH_AT: u64 = 13;

/// The longest that a node which was killed may have been heard of for the last time before it.
pub(super) const LAST_WORDS: Duration = Duration::from_millis(300);

/// How long somebody tries to have a broker forgotten: longer than any session.
const FORGOTTEN: Duration = Duration::from_secs(6);

/// What becomes of a disk.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Damage {
    /// A bit of what recovery reads is another.
    Bit(PathBuf, u64),
    /// The epoch of a batch that recovery reads, which begins there, is one that is still to come. No checksum covers it.
    Epoch(PathBuf, u64),
    /// A bit of a segment is another that lies below the checkpoint: no start reads it.
    Rot(PathBuf, u64),
    /// A file ends early.
    Short(PathBuf, u64),
    /// A file is gone.
    File(PathBuf),
    /// A log's folder is gone.
    Folder(PathBuf),
    /// The disk is another, and empty.
    Replaced,
}

impl Nemesis<'_> {
    /// Damages what a node has on its disk while it is down, and lets it come back, fast or once others have noticed.
    /// Then all must become whole by itself.
    pub(super) async fn damage(&self, node: &Machine) {
        if !self.prepare_damage().await {
            return;
        }
        if self.plan.outlives_blackouts() && draw::percent(40) {
            self.damage_in_blackout(node).await;
        } else {
            self.damage_alone(node).await;
        }
        self.await_repair().await;
    }

    /// Ends all other faults. Returns true if every replica is in the ISR, so that one of them may lose data.
    pub(super) async fn prepare_damage(&self) -> bool {
        let all = self.all();
        self.rest();
        self.heal(&all).await;
        let settled = self.settled(&all).await;
        if let Err(why) = &settled {
            // Whether that is as it should be is asked when all faults are over.
            self.world.note(format_args!("no damage now: {why}"));
        }
        settled.is_ok() && self.restore_voters().await
    }

    /// Waits until the cluster has repaired itself, and lets disks fail again.
    pub(super) async fn await_repair(&self) {
        let all = self.all();
        if let Err(what) = self.settled(&all).await {
            self.world.violate("settles", what);
        }
        for one in all {
            one.set_disk(&self.plan.disk);
        }
    }

    /// All go down at once, and one comes back without the last bytes of its logs: no recovery can tell that from torn writes.
    async fn damage_in_blackout(&self, node: &Machine) {
        self.world.note(format_args!(
            "blackout, and node {} loses its tails",
            node.id()
        ));
        self.deeds.borrow_mut().damages += 1;
        self.cluster.nodes.iter().for_each(|node| self.crash(node));
        clock::sleep(LAST_WORDS).await;
        let mut files = fault::files(node.id());
        files.sort();
        let segments = files
            .into_iter()
            .filter(|(path, len)| segment_of(path).is_some() && *len > 0);
        let last: BTreeMap<_, _> = segments
            .filter_map(|file| Some((log_folder(&file.0)?, file)))
            .collect();
        for (path, len) in last.into_values() {
            Damage::Short(path, len.saturating_sub(draw::within(1..500))).befalls(node.id());
        }
        self.cluster.nodes.iter().for_each(Machine::restart);
    }

    /// The others go on meanwhile.
    async fn damage_alone(&self, node: &Machine) {
        let orderly = draw::percent(30);
        if orderly {
            if !node.terminate(STOP).await {
                return;
            }
        } else if draw::percent(50) {
            self.crash(node);
        } else {
            self.kill(node);
        }
        clock::sleep(LAST_WORDS).await;
        let mut rotten = None;
        if self.is_needed(node).await {
            self.world.note(format_args!(
                "no damage now: only node {} has it",
                node.id()
            ));
        } else if let Some(damage) =
            draw_damage(node.id(), &self.plan, self.has_changed_voters.get())
        {
            self.world
                .note(format_args!("node {}: {damage:?}", node.id()));
            self.deeds.borrow_mut().damages += 1;
            damage.befalls(node.id());
            if let Damage::Rot(path, at) = damage {
                let content = fault::content(node.id(), &path).expect("it was there just now");
                rotten = Some((content.slice(..=at as usize), path));
            }
            if draw::percent(20) {
                self.unregister(node).await;
            }
        }
        clock::sleep(draw::ms(1..draw::pick(&[100, 5_000]))).await;
        node.restart();
        if let Some((content, path)) = rotten {
            events::expect_corruption(Some(node.id()));
            self.is_mended(node, &path, &content).await;
            events::expect_corruption(None);
        }
    }

    /// Waits until a node has found what has rotted, which nobody tells it.
    async fn is_mended(&self, node: &Machine, path: &Path, rotten: &[u8]) {
        let mended = async {
            // Nothing is set aside unless all are in sync.
            self.settled(&self.all()).await?;
            rest::comes_about(async || match fault::content(node.id(), path) {
                Ok(now) if now.starts_with(rotten) => {
                    Err(format!("node {} keeps {path:?}", node.id()))
                }
                _ => Ok(()),
            })
            .await
        };
        if let Err(what) = mended.await {
            self.world.violate("mends", what);
        }
    }

    /// Somebody thinks that a node which is down will not come back, and tells the cluster so.
    async fn unregister(&self, node: &Machine) {
        let others = self.cluster.nodes.iter();
        let others: Vec<&Machine> = others.filter(|other| other.id() != node.id()).collect();
        let name = "administrator".to_owned();
        let mut client = rest::client(&self.world, name, &others, FORGOTTEN);
        let (id, world) = (node.broker, self.world.clone());
        let asking = self.asker().spawn(async move {
            let ends = clock::mono() + FORGOTTEN;
            while clock::mono() < ends {
                // As long as it counts as alive that is refused.
                let code = client.unregister(id).await;
                world.note(format_args!("broker {id} is to be forgotten: {code:?}"));
                if code.is_ok_and(|code| code == ErrorCode::None.code()) {
                    return;
                }
                clock::sleep(Duration::from_millis(200)).await;
            }
        });
        asking.await.expect("nobody kills clients");
    }

    /// Waits until all is whole.
    pub(super) async fn settled(&self, nodes: &[&Machine]) -> Result<(), String> {
        let settled = rest::settle(&self.world, &self.asker(), &self.plan, nodes).await;
        settled.map(|_| ())
    }

    /// True unless all others say that somebody else is in sync wherever `node` is: then what was acknowledged is there,
    /// too.
    pub(super) async fn is_needed(&self, node: &Machine) -> bool {
        let others = self.cluster.nodes.iter();
        let others: Vec<&Machine> = others.filter(|other| other.id() != node.id()).collect();
        let told = rest::placements(&self.world, &self.asker(), &others).await;
        told.iter().any(|told| {
            let mut placed = told.iter().flat_map(|told| told.partitions.values());
            told.is_none() || placed.any(|placed| placed.isr.iter().all(|&id| id == node.broker))
        })
    }

    /// A machine on which nobody runs.
    pub(super) fn asker(&self) -> NodeHandle {
        let id = *self.clients.last().expect("there are clients");
        Handle::current()
            .get_node(id)
            .expect("nobody kills clients")
    }
}

/// Draws what becomes of the disk of a node that is down; `None` if there is nothing to damage.
fn draw_damage(node: NodeId, plan: &Plan, has_changed_voters: bool) -> Option<Damage> {
    let files = fault::files(node);
    let folders: Vec<PathBuf> = files
        .iter()
        .filter_map(|(path, _)| log_folder(path))
        .collect();
    if !plan.has_side_topics() && draw::percent(if has_changed_voters { 70 } else { 15 }) {
        return Some(Damage::Replaced);
    }
    if folders.is_empty() {
        return None;
    }
    let folder = draw::pick(&folders);
    let there: Vec<(PathBuf, u64)> = files
        .into_iter()
        .filter(|(path, len)| path.parent() == Some(&folder) && *len > 0)
        .filter(|(path, _)| !path.ends_with("partition.metadata"))
        .collect();
    if there.is_empty() {
        return None;
    }
    let (file, len) = draw::pick(&there);
    let resumes = resumes_at(node, &folder, &there);
    if let Some(id) = segment_of(&file).filter(|id| (*id, 0) < resumes)
        && plan.mends_rot()
        && draw::percent(70)
    {
        let vouched = if id == resumes.0 { resumes.1 } else { len };
        // Half of the times in what no checksum covers.
        let at = draw::below(draw::pick(&[PREFIX_LEN as u64, vouched]).min(len));
        return Some(Damage::Rot(file, at));
    }
    match draw::below(10) {
        0..4 => Some(match unread_from(resumes, &there) {
            Some((segment, from, len)) if draw::percent(70) => {
                if draw::percent(20) {
                    Damage::Epoch(segment, from)
                } else {
                    Damage::Bit(segment, draw::within(from..len))
                }
            }
            _ if segment_of(&file).is_some() => Damage::Short(file, draw::below(len)),
            _ => Damage::Bit(file, draw::below(len)),
        }),
        4..8 => Some(Damage::Short(file, draw::below(len))),
        8 => Some(Damage::File(file)),
        _ => Some(Damage::Folder(folder)),
    }
}

/// The folder of a log that is judged, if the file is of one.
fn log_folder(path: &Path) -> Option<PathBuf> {
    let folder = path.parent()?;
    let name = folder.strip_prefix(DATA).ok()?.to_str()?;
    let (topic, number) = name.rsplit_once('-')?;
    let judged = [TOPIC, OFFSETS, TABLE].contains(&topic);
    (judged && number.parse::<u32>().is_ok()).then(|| folder.to_owned())
}

fn segment_of(path: &Path) -> Option<SegmentId> {
    SegmentId::from_file_name(path.file_name()?.to_str()?)
}

/// Where recovery begins to read.
fn resumes_at(node: NodeId, folder: &Path, files: &[(PathBuf, u64)]) -> (SegmentId, u64) {
    let checkpoint: Option<Bytes> = fault::content(node, &folder.join("highwater.checkpoint")).ok();
    let segments = files
        .iter()
        .filter_map(|(path, len)| Some(SegmentFile::new(segment_of(path)?, *len)));
    let found = Vec::from_iter(segments);
    // After a power loss, the checkpoint may fit the last segment only once the journal has restored its end.
    let mut replayed = found.clone();
    if let Some(last) = replayed.iter_mut().max_by_key(|file| file.id) {
        last.len = u32::MAX.into();
    }
    let resumes_at = |files| Recovery::new(files, checkpoint.clone()).resumes_at();
    resumes_at(found).max(resumes_at(replayed))
}

/// A segment of which recovery reads something: from where, and to where.
fn unread_from(
    (segment, position): (SegmentId, u64),
    files: &[(PathBuf, u64)],
) -> Option<(PathBuf, u64, u64)> {
    let read = files.iter().filter_map(|(path, len)| {
        let id = segment_of(path)?;
        let from = if id == segment { position } else { 0 };
        (id >= segment && from < *len).then(|| (path.clone(), from, *len))
    });
    let read: Vec<(PathBuf, u64, u64)> = read.collect();
    (!read.is_empty()).then(|| draw::pick(&read))
}

impl Damage {
    fn befalls(&self, node: NodeId) {
        let done = match self {
            Self::Bit(path, at) | Self::Rot(path, at) => {
                fault::flip_bits(node, path, *at, 1 << draw::below(8))
            }
            Self::Epoch(path, batch) => fault::flip_bits(node, path, *batch + EPOCH_AT, 1),
            Self::Short(path, len) => fault::shorten(node, path, *len),
            Self::File(path) | Self::Folder(path) => fault::lose(node, path),
            Self::Replaced => {
                events::on_disk_replaced(node);
                fault::wipe(node);
                Ok(())
            }
        };
        done.expect("it was there just now");
    }
}
