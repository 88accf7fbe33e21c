//! Makes a stopped node the first voter of a recovered cluster, or prepares it to join one.
//!
//! A recovered cluster has a new internal id. So no node of the former one can join it by mistake, and it writes to another directory
//! of the object store. docs/disaster-recovery.md#the-quorum-is-lost has the procedure.

mod objects;

use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use highwater_core::Wall;
use highwater_core::finding::Cause;
use highwater_core::metadata::Image;
use highwater_core::remote::successor_marker;
use highwater_core::wire::Uuid;
use highwater_raft::Saved;

use self::objects::{
    adopt_later_objects, find_store, has_ignored_store, has_tiered_topic, left_out,
    objects_of_other_cluster, store_error,
};
use super::journal::{self, FOLDER};
use crate::config::settings::Settings;
use crate::io::{clock, disk, entropy};
use crate::peers::cluster_id::{self, ClusterId};
use crate::storage::bookmark::{self, Bookmark};
use crate::storage::findings::{loss, store_loss};
use crate::storage::{claim, incarnations};
use crate::tiering::Inventory;

/// What a recovery makes of a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum RecoveryKind {
    /// The only voter of a cluster that clients know by the former id.
    #[default]
    LostQuorum,
    /// The only voter of a cluster with another id.
    NewCluster,
    /// A node without metadata that joins only the recovered cluster with this internal id.
    Join(Uuid),
}

/// The options of [`recover`].
#[derive(Clone, Debug, Default)]
pub struct Recovery {
    /// What the node becomes.
    pub kind: RecoveryKind,
    /// The data directory whose metadata is used, if not the node's own, or a directory with a metadata log.
    pub from: Option<PathBuf>,
    /// Changes nothing.
    pub is_dry_run: bool,
    /// Goes on although the store has objects that the metadata lacks, and that cannot be added to it.
    pub skips_unknown_objects: bool,
}

/// The metadata that [`recover`] has found, and what it has done.
#[derive(Clone, Debug, Default)]
pub struct Recovered {
    /// The term and the index of the metadata log's last entry, if it has one.
    pub last_entry: Option<(u64, u64)>,
    /// The metadata log goes on with an incomplete or corrupt entry.
    pub is_truncated: bool,
    /// The random id of the cluster that the metadata belongs to. Two clusters with the same `cluster.id` differ in it.
    pub internal_id: Option<Uuid>,
    /// The node that has shown that this metadata went back in time, if one has.
    pub went_back_from: Option<i32>,
    /// When the leader of the last entry's term was elected, in milliseconds since the Unix epoch, if that is recorded.
    pub last_election_ms: Option<i64>,
    /// The id that clients have seen so far.
    pub former_cluster_id: Option<String>,
    /// The id that they see from now on. A joining node does not know it.
    pub cluster_id: Option<String>,
    /// The id for [`RecoveryKind::Join`] on the other nodes. A dry run has none.
    pub join_id: Option<Uuid>,
    /// The nodes that are or become voters.
    pub voters: Vec<i32>,
    /// The brokers in the metadata.
    pub brokers: Vec<i32>,
    /// The topics in the metadata.
    pub topics: Vec<String>,
    /// The objects of tiered topics that are newer than the metadata, and were added to it.
    pub later_objects: usize,
    /// Describes the retention and cleanup configs that later objects were uploaded with, where the metadata has others.
    pub later_configs: BTreeSet<String>,
    /// The offsets between those objects that no object has, each with its `TOPIC-PARTITION`. They have expired, or are lost.
    pub gaps: Vec<(String, Range<i64>)>,
    /// Describes the objects that [`Recovery::skips_unknown_objects`] leaves out.
    pub skipped_objects: Vec<String>,
    /// Why the object store could not be used. Unless it is a dry run, a recovery refuses for that reason if the metadata has a tiered topic.
    pub store_error: Option<String>,
    /// Where the node's former metadata directory is now.
    pub set_aside: Option<PathBuf>,
}

/// Recovers the stopped node with these settings. It deletes nothing, and can be repeated after a crash.
///
/// # Errors
/// If the node runs, cannot take that role, or has no usable metadata. The text says what to do.
pub async fn recover(settings: &Settings, options: &Recovery) -> io::Result<Recovered> {
    let (data, me) = (&settings.data, settings.config.broker);
    claim::check_free(data).await?;
    claim::check_owner(data, me.0).await?;
    let from = options.from.as_ref().unwrap_or(data);
    crate::storage::data_format::check(from).await?;
    let source = match disk::exists(&from.join(journal::FILE)).await? {
        true => from.clone(),
        false => from.join(FOLDER),
    };
    let (saved, is_truncated) = journal::read_intact(&source).await?;
    let mut image = saved.latest_image();
    let mut found = Recovered {
        last_entry: saved.last_entry(),
        is_truncated,
        internal_id: image.cluster_id,
        went_back_from: saved.fork_witness().map(|id| id.0),
        last_election_ms: saved.last_election_ms(),
        former_cluster_id: image.public_cluster_id().map(|id| id.to_string()),
        voters: saved.intended_voters().iter().map(|id| id.0).collect(),
        brokers: image.brokers.keys().map(|id| id.0).collect(),
        topics: image.topics.keys().map(ToString::to_string).collect(),
        ..Recovered::default()
    };
    let own = Bookmark::read(data).await;
    let is_rolled_back = from == data && own.is_overwritten(&image)
        || own.is_behind(&Bookmark::read(from).await)
            && claim::check_owner(from, me.0).await.is_ok();
    let (mut new_markers, needs_store) = (None, has_tiered_topic(&image));
    let mut report = BTreeSet::new();
    let (id, records) = if let RecoveryKind::Join(id) = options.kind {
        check_joiner(settings, &saved, id).await?;
        if !options.skips_unknown_objects
            && let Ok(true) = has_ignored_store(settings, &image, id).await
        {
            refuse(
                "the first node was recovered without this node's object store, or with --new-cluster, so later objects would be left out: \
                 if that was intended, add --skip-unknown-objects; otherwise recover it again with remote.log.storage.url, with --from and its former metadata, and without --new-cluster",
            )?;
        }
        (id, None)
    } else {
        if is_truncated && image.cluster_id.is_none() {
            let why = "is corrupt from its first entry on: name an offline copy with --from";
            refuse(&format!("the metadata log in {} {why}", source.display()))?;
        }
        check_founder(settings, options, &image, &source)?;
        let store = match find_store(settings, &image).await {
            // A dry run compares the logs, also on a node that has no store.
            Err(error) if options.is_dry_run || !needs_store => {
                found.store_error = Some(error.to_string());
                None
            }
            found => found?,
        };
        let (present, _) = journal::read_intact(&data.join(FOLDER))
            .await
            .unwrap_or_default();
        let (present, mut inventory) = (present.latest_image(), None);
        if let Some(store) = store
            .as_ref()
            .filter(|_| options.kind == RecoveryKind::LostQuorum)
        {
            // Before the adoption, so that no object arrives unnoticed between the two.
            let taken = Inventory::take(store, &image).await;
            let (taken, late) = taken.map_err(store_error)?;
            inventory = Some(taken);
            image.begin_recovery();
            let contested = adopt_later_objects(&mut image, store, &mut found)
                .await
                .map_err(store_error)?;
            let others = objects_of_other_cluster(&present, &image);
            let checked = left_out(store, &image, contested, &late).await.and_then(|mut objects| {
                objects.extend(others);
                if objects.is_empty() || options.skips_unknown_objects {
                    found.skipped_objects = objects;
                    return Ok(());
                }
                refuse(&format!(
                    "{}; they would be left out, which needs --skip-unknown-objects; see docs/disaster-recovery.md#the-quorum-is-lost",
                    objects.join("; ")
                ))
            });
            match checked {
                Err(error) if options.is_dry_run => found.store_error = Some(error.to_string()),
                checked => checked?,
            }
        }
        let (id, keeps_id) = (
            Uuid(entropy::bytes16()),
            options.kind == RecoveryKind::LostQuorum,
        );
        report = super::former::read_report(&source).await;
        report.extend(
            found
                .later_configs
                .iter()
                .map(|it| super::former::config_line(it)),
        );
        let former = image.clone();
        image.recover(id, keeps_id, &settings.config, Wall(clock::wall_ms()));
        image.skip_epochs_of(&present);
        if keeps_id {
            image.succeed(&former);
        }
        if let Some(store) = store {
            let successor = former.cluster_id.filter(|_| keeps_id);
            let mut keys = Vec::from_iter(successor.map(|former| successor_marker(former, id)));
            if former.remote_segment_count() > 0 {
                image.keep_store_of(&former, found.later_objects > 0);
                keys.extend(image.store_marker());
            }
            new_markers = Some((store, keys, inventory));
        }
        let is_known = keeps_id || !options.is_dry_run || settings.config.cluster_id.is_some();
        found.cluster_id = image
            .public_cluster_id()
            .filter(|_| is_known)
            .map(|id| id.to_string());
        let records = saved.refound(image, me, settings.brokers_listen.is_some());
        (id, Some(records.map_err(io::Error::other)?))
    };
    if options.is_dry_run {
        return Ok(found);
    }
    // Also takes away the note of a clean shutdown.
    let _claimed = claim::claim(data, me.0).await?;
    if let Some((store, keys, inventory)) = new_markers {
        let written = async {
            for key in keys {
                store.upload(&key).finish().await?;
            }
            match inventory {
                Some(inventory) => inventory.write(&store, id).await,
                None => Ok(()),
            }
        };
        match written.await.map_err(store_error) {
            Err(error) if !needs_store => found.store_error = Some(error.to_string()),
            written => written?,
        }
    }
    bookmark::mark_recovered(data).await?;
    if Bookmark::read(data).await.recovered_at().is_none() {
        // Nothing tells whether the directory is older or newer than the recovered metadata.
        incarnations::forget(data).await?;
    }
    if is_rolled_back {
        store_loss(
            data,
            &loss(&format!("broker.{}", me.0), Cause::OldDirectory),
        )
        .await?;
    }
    found.set_aside = replace_metadata(data, id, records.as_deref(), report).await?;
    keep_bookmarks(data, found.set_aside.as_deref()).await?;
    found.join_id = Some(id);
    Ok(found)
}

/// A recovered cluster deletes the former one's bookmarks, but a corrected recovery needs them again.
async fn keep_bookmarks(data: &Path, set_aside: Option<&Path>) -> io::Result<()> {
    if let Some(directory) = set_aside {
        Bookmark::read(data).await.copy_to(directory).await?;
    }
    for former in super::former::directories(data).await? {
        Bookmark::read(&data.join(former))
            .await
            .copy_to(data)
            .await?;
    }
    Ok(())
}

fn refuse(why: &str) -> io::Result<()> {
    Err(io::Error::new(io::ErrorKind::InvalidInput, why))
}

async fn check_joiner(settings: &Settings, saved: &Saved, id: Uuid) -> io::Result<()> {
    if settings.is_standalone() {
        return refuse(
            "this node's settings name no other controller: set controller.quorum.bootstrap.servers to the recovered cluster's controllers",
        );
    }
    let stored = ClusterId::read(&settings.data.join(FOLDER)).await;
    if stored.or_else(|| saved.cluster_id()) == Some(id) && saved.has_commands() {
        return refuse(
            "this node already has the metadata of the cluster with this id, so it need not join",
        );
    }
    Ok(())
}

fn check_founder(
    settings: &Settings,
    options: &Recovery,
    image: &Image,
    source: &Path,
) -> io::Result<()> {
    let (former, configured) = (
        image.public_cluster_id(),
        settings.config.cluster_id.as_deref(),
    );
    match options.kind {
        _ if former.is_none() => refuse(&format!(
            "{} has no metadata: recover a node that has it, or name an offline copy or a former.* directory with --from",
            source.display()
        )),
        _ if image.metadata_version() == 0 => {
            refuse("the metadata has data format 0: start the cluster once to convert it")
        }
        // A dry run only compares the logs.
        _ if !settings.is_controller && !options.is_dry_run => refuse(
            "this node lacks the controller role: run the command on a controller, with --from and a copy of this data directory",
        ),
        RecoveryKind::NewCluster if configured.is_some() && configured == former.as_deref() => {
            refuse(
                "cluster.id is the former cluster's: give all nodes of the new cluster another one",
            )
        }
        RecoveryKind::LostQuorum if configured.is_some_and(|id| image.excludes_cluster_id(id)) => {
            refuse("cluster.id is not that of this metadata: correct it, or use --new-cluster")
        }
        _ => Ok(()),
    }
}

/// Replaces the files of the metadata directory, and returns the subdirectory that has copies of the former ones.
///
/// The journal changes first. In the other order, a crash would let the former journal into the recovered cluster.
async fn replace_metadata(
    data: &Path,
    id: Uuid,
    records: Option<&[u8]>,
    report: BTreeSet<String>,
) -> io::Result<Option<PathBuf>> {
    let (folder, suffix) = (data.join(FOLDER), Uuid(entropy::bytes16()));
    let (next, aside) = (
        folder.join(format!("next.{suffix}")),
        folder.join(format!("former.{suffix}")),
    );
    disk::create_dir_all(&next).await?;
    disk::sync_dir(data).await?;
    let former = Vec::from_iter(
        disk::list(&folder)
            .await?
            .into_iter()
            .filter(|entry| !entry.dir),
    );
    if !former.is_empty() {
        disk::create_dir_all(&aside).await?;
        for file in &former {
            let bytes = disk::read_file(&folder.join(&file.name)).await?;
            crate::storage::replace(&aside.join(&file.name), &bytes).await?;
        }
        disk::sync_dir(&folder).await?;
    }
    // Before the journal, because a repeat after a crash would no longer find the report's causes.
    let kept = super::former::write_report(data, report).await?;
    journal::create(&next, records).await?;
    disk::rename(&next.join(journal::FILE), &folder.join(journal::FILE)).await?;
    cluster_id::store(&folder, id).await?;
    let is_replaced = |name: &str| {
        name == journal::FILE || name == cluster_id::FILE || kept.contains(&folder.join(name))
    };
    for file in former.iter().filter(|file| !is_replaced(&file.name)) {
        // A temporary file may be gone by now.
        if disk::exists(&folder.join(&file.name)).await? {
            disk::remove_file(&folder.join(&file.name)).await?;
        }
    }
    disk::remove_dir_all(&next).await?;
    disk::sync_dir(&folder).await?;
    Ok((!former.is_empty()).then_some(aside))
}
