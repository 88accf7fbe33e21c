//! What a peer is configured with.

use std::collections::BTreeSet;
use std::time::Duration;

use highwater_core::wire::Uuid;
use highwater_core::{BrokerId, Time};
use openraft::{Config, SnapshotPolicy};

/// What a node reports about itself when it joins.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Identity {
    /// The id of its data directory.
    pub directory: Uuid,
    /// `HOST:PORT` at which other nodes reach it.
    pub address: String,
    /// It has the controller role.
    pub is_controller: bool,
}

/// When a peer starts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Start {
    /// By the clock that the peer's timers use.
    pub mono: Time,
    /// In milliseconds since the Unix epoch. It only decides which side of a fork went back in time.
    pub wall_ms: i64,
}

impl From<Time> for Start {
    fn from(mono: Time) -> Self {
        Self { mono, wall_ms: 0 }
    }
}

/// A peer's configuration. It holds for the peer's whole run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RaftConfig {
    /// This voter.
    pub id: BrokerId,
    /// The voters that found the cluster (`controller.quorum.voters`). Afterwards the log says who votes.
    pub voters: BTreeSet<BrokerId>,
    /// `None` if this node takes no part in membership changes. `voters` must then include it and match the log.
    pub identity: Option<Identity>,
    /// Addresses at which to look for the leader (`controller.quorum.bootstrap.servers`).
    pub bootstrap_servers: Vec<String>,
    /// Where chance comes from: must differ from run to run and from voter to voter, or elections tie.
    pub seed: u64,
    /// How often a leader tells that it is alive.
    pub heartbeat: Duration,
    /// A voter that hears of no leader for a time between this
    pub election_min: Duration,
    /// and this stands for election. Must be later than `election_min`.
    pub election_max: Duration,
    /// After so many entries a snapshot takes their place, and also after so many KiB of commands.
    pub snapshot_entries: u64,
    /// The longest that a store may take before this voter neither leads nor stands for election: its disk is full, or
    /// hangs. One that is alone leads on, for nobody else could.
    pub store_patience: Duration,
    /// How long a request to another voter, or a proposal, may wait (`controller.quorum.request.timeout.ms`).
    pub request_timeout: Duration,
    /// Bytes of entries that a frame brings, at most; a first entry may be larger.
    pub frame_bytes: usize,
}

impl RaftConfig {
    /// A configuration with the usual times: heartbeats each 200 ms, elections after 1 to 2 seconds of silence
    /// (`controller.quorum.fetch.timeout.ms` is 2 seconds), snapshots each 1,000 entries.
    pub fn new(id: BrokerId, voters: BTreeSet<BrokerId>, seed: u64) -> Self {
        Self {
            id,
            voters,
            identity: None,
            bootstrap_servers: Vec::new(),
            seed,
            heartbeat: Duration::from_millis(200),
            election_min: Duration::from_secs(1),
            election_max: Duration::from_secs(2),
            snapshot_entries: 1000,
            store_patience: Duration::from_secs(2),
            request_timeout: Duration::from_secs(5),
            frame_bytes: 8 << 20,
        }
    }

    /// Returns the longest fsync that elections allow for. It is bounded by the election timeout, so that a generous
    /// `store_patience` does not slow down failover.
    pub(crate) fn slowest_fsync(&self) -> Duration {
        self.store_patience.min(self.election_max * 3)
    }

    /// Returns the bytes of commands after which a snapshot is taken early: one command may change every partition.
    pub(crate) fn snapshot_bytes(&self) -> usize {
        usize::try_from(self.snapshot_entries.saturating_mul(1024)).unwrap_or(usize::MAX)
    }

    /// Returns true if this node is one of the configured voters, and may be one.
    pub(crate) fn is_static_voter(&self) -> bool {
        self.voters.contains(&self.id) && self.identity.as_ref().is_none_or(|me| me.is_controller)
    }

    /// Returns true if this node creates a cluster of its own when it has no journal.
    pub fn is_standalone(&self) -> bool {
        self.voters.len() == 1 && self.is_static_voter()
    }

    /// The same in openraft's words.
    pub(crate) fn check(&self) -> Result<Config, String> {
        if self.identity.is_none() && !self.voters.contains(&self.id) {
            let (id, voters) = (self.id, &self.voters);
            return Err(format!("broker {id} is not one of the voters {voters:?}"));
        }
        // A node that stays alone sends no heartbeats, so its timers can be slow.
        let rest = if self.voters.len() == 1 && self.identity.is_none() {
            100
        } else {
            1
        };
        let millis = |time: Duration| {
            let millis = u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
            millis.saturating_mul(rest)
        };
        let config = Config {
            cluster_name: "metadata".into(),
            heartbeat_interval: millis(self.heartbeat),
            election_timeout_min: millis(self.election_min),
            election_timeout_max: millis(self.election_max),
            // One frame brings a whole snapshot, and is answered once it is on the follower's disk.
            install_snapshot_timeout: millis(self.election_max) * 4,
            snapshot_policy: SnapshotPolicy::LogsSinceLast(self.snapshot_entries),
            // Followers that lag a little find the entries that they miss.
            max_in_snapshot_log_to_keep: self.snapshot_entries / 4,
            replication_lag_threshold: self.snapshot_entries.saturating_mul(4),
            // A voter that comes back from a partition must not depose a leader that does well.
            enable_pre_vote: Some(true),
            // The peer enables elections while it may stand.
            enable_elect: false,
            // A restarted leader would start an election at once, without a pre-vote, and even if it may not stand.
            enable_leader_restore: Some(false),
            // A voter whose disk was replaced has acknowledged what it no longer holds: it is sent everything again.
            // What it may have promised before binds it all the same: see `promise.rs`.
            allow_log_reversion: Some(true),
            ..Config::default()
        };
        config.validate().map_err(|error| error.to_string())
    }
}
