//! The operator's view of the membership: log lines, and the files that name this node's directory id.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use highwater_core::metadata::Image;
use highwater_core::wire::Uuid;
use highwater_core::{BrokerId, QuorumMember};
use highwater_raft::{JoinRefusal, RaftConfig};

use super::journal::FOLDER;
use crate::io::{disk, task};
use crate::storage::replace;

/// Reports changes of the membership. It skips the old ones that a node replays while it starts.
#[derive(Debug)]
pub(super) struct MemberLog {
    me: BrokerId,
    data: PathBuf,
    unpublished: Option<Arc<[QuorumMember]>>,
    voters: BTreeSet<BrokerId>,
    is_waiting: bool,
    /// The node has started with an existing cluster and with bootstrap servers, and has not yet seen whether it is alone.
    expects_others: bool,
}

impl MemberLog {
    pub(super) fn new(data: &Path, config: &RaftConfig, has_cluster: bool) -> Self {
        Self {
            me: config.id,
            data: data.to_owned(),
            unpublished: None,
            voters: config.voters.clone(),
            is_waiting: false,
            expects_others: has_cluster && !config.bootstrap_servers.is_empty(),
        }
    }

    pub(super) fn update(&mut self, members: &Arc<[QuorumMember]>) {
        self.unpublished = Some(Arc::clone(members));
    }

    pub(super) fn publish(&mut self, image: &Image) {
        let Some(members) = self.unpublished.take() else {
            return;
        };
        let cluster_id = image.public_cluster_id().unwrap_or_default();
        let voters: BTreeSet<BrokerId> = members
            .iter()
            .filter(|member| member.is_voter)
            .map(|member| member.id)
            .collect();
        if voters != self.voters {
            let ids = Vec::from_iter(voters.iter().map(BrokerId::to_string)).join(",");
            let directories = members
                .iter()
                .filter(|member| member.is_voter)
                .map(|member| member.directory.to_string());
            let directories = Vec::from_iter(directories).join(",");
            tracing::info!(
                event = "quorum_voters_changed",
                voters = ids,
                directories,
                "the controller quorum has these voters now"
            );
            self.voters = voters;
        }
        if std::mem::take(&mut self.expects_others) && members.len() == 1 {
            tracing::warn!(
                event = "only_member",
                cluster = %cluster_id,
                "this node is the only member of the cluster in its data directory, and does not join that of its bootstrap servers; see docs/troubleshooting.md#nodes-of-another-cluster"
            );
        }
        let me = members.iter().find(|member| member.id == self.me);
        let waiting = me.filter(|me| me.is_controller && !me.is_voter && !me.is_pending_voter);
        if let Some(me) = waiting.filter(|_| !self.is_waiting) {
            tracing::warn!(
                event = "controller_not_voter",
                node = me.id.0,
                "this node has the controller role but is not a voter; `highwater cluster add-voter` adds it; see docs/cluster-changes.md#change-the-voters"
            );
            self.write_meta_properties(&cluster_id, me.directory);
        }
        self.is_waiting = waiting.is_some();
    }

    /// `kafka-metadata-quorum add-controller` takes the directory id from this file. Highwater does not read it.
    fn write_meta_properties(&self, cluster_id: &str, directory: Uuid) {
        let path = self.data.join("meta.properties");
        let text = format!(
            "version=1\ncluster.id={cluster_id}\nnode.id={}\ndirectory.id={directory}\n",
            self.me
        );
        task::spawn(async move {
            if let Err(error) = replace(&path, text.as_bytes()).await {
                tracing::warn!(event = "meta_properties_not_stored", %error, "cannot write meta.properties, which only kafka-metadata-quorum needs");
            }
        });
    }
}

/// Returns the directory id under which this node takes part in the quorum.
///
/// Before `highwater recover` existed, an operator copied a surviving metadata log to new disks. The file `voter.id` then names the old
/// disk that each one stands in for.
pub(crate) async fn voter_directory(data: &Path, own: Uuid) -> io::Result<Uuid> {
    let path = data.join(FOLDER).join("voter.id");
    match disk::read_file(&path).await {
        Ok(bytes) => Uuid::parse(String::from_utf8_lossy(&bytes).trim()).ok_or_else(|| {
            io::Error::new(
                io::ErrorKind::InvalidData,
                format!("{} does not contain a directory id", path.display()),
            )
        }),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(own),
        Err(error) => Err(error),
    }
}

pub(super) fn log_refusal(why: JoinRefusal) {
    let reason = match why {
        JoinRefusal::IdInUse => {
            "this node.id belongs to a running node, or to a voter while this node lacks the controller role"
        }
        JoinRefusal::TooManyNodes => "the cluster has 1,000 nodes, which is the limit",
    };
    tracing::warn!(
        event = "join_refused",
        reason,
        "the active controller does not admit this node; retrying; see docs/cluster-changes.md#add-a-broker"
    );
}
