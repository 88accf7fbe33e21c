//! The features that a seed draws independently of each other, as it draws faults.

use std::fmt;

use serde::{Deserialize, Serialize};

macro_rules! features {
    ($($(#[$attribute:meta])* $name:ident,)+) => {
        /// A part of the product that a seed may use. Each comment says what counts as its effect.
        #[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, clap::ValueEnum)]
        #[serde(rename_all = "kebab-case")]
        pub(crate) enum Feature {
            $($(#[$attribute])* $name,)+
        }

        impl Feature {
            pub(crate) const ALL: &[Self] = &[$(Self::$name,)+];
        }
    };
}

features! {
    /// A read lacked a superseded record.
    Compacted,
    /// A segment's upload was committed.
    Tiered,
    /// A transaction was committed.
    Transactional,
    /// A compressed batch was read.
    Compressed,
    /// DeleteRecords moved a log start offset.
    Trimmed,
    /// A record was acknowledged in an added partition.
    Growing,
    /// A topic config was switched at run time.
    Reconfigured,

    /// A consumer without a group read records.
    Consumers,
    /// An incremental fetch returned records.
    FetchSessions,
    /// A follower returned records.
    FollowerReads,
    /// A classic group committed offsets.
    Groups,
    /// A member of a KIP-848 group processed records.
    ConsumerGroups,
    /// A member of a Streams group processed records.
    StreamsGroups,
    /// A share group's acknowledgement was confirmed.
    ShareGroups,

    /// Records were acknowledged in a cluster with dedicated controllers.
    Roles,
    /// A reassignment completed.
    Moves,
    /// A voter was added or removed.
    VoterChanges,
    /// A fetch was denied.
    Acls,
    /// A client logged in.
    Sasl,
    /// A response was throttled.
    Quotas,
    /// A start replayed the write-ahead journal.
    Journal,
    /// Records were acknowledged by nodes with network and I/O threads.
    ThreadPools,

    /// A produce with acks=1 succeeded.
    WeakAcks,
    /// A transaction over several partitions and a group's offsets was committed.
    Transactions,
    /// A topic was deleted, to be created again.
    Topics,
    /// An administrator changed a config.
    Admin,
    /// An application on `highwater-client` committed a transaction.
    Application,
    /// A mirror was promoted.
    Mirror,
    /// A request with added or reordered rows was answered.
    Shapes,
    /// A config that was drawn from the table of configs was changed.
    DynamicConfigs,
    /// A cut of a backup was restored.
    Backup,
}

impl Feature {
    /// The features that describe a topic.
    pub(crate) const OF_TOPICS: &[Self] = Self::ALL.split_at(Self::Consumers as usize).0;

    /// The features that a full seed draws as one subset. Each of the others has a probability of its own.
    pub(crate) const OF_SWARM: &[Self] = Self::ALL.split_at(Self::Mirror as usize).0;
}

/// A set of features.
#[derive(Clone, Copy, Default)]
pub(crate) struct Features(u64);

impl Features {
    pub(crate) fn of(features: &[Feature]) -> Self {
        Self(features.iter().fold(0, |set, one| set | 1 << *one as u8))
    }

    pub(crate) fn has(self, feature: Feature) -> bool {
        self.has_any(&[feature])
    }

    pub(crate) fn has_any(self, features: &[Feature]) -> bool {
        self.0 & Self::of(features).0 != 0
    }

    pub(crate) fn set(&mut self, feature: Feature, is_on: bool) {
        self.0 = self.0 & !(1 << feature as u8) | u64::from(is_on) << feature as u8;
    }

    pub(crate) fn intersection(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }

    pub(crate) fn iter(self) -> impl Iterator<Item = Feature> {
        Feature::ALL
            .iter()
            .copied()
            .filter(move |one| self.has(*one))
    }
}

impl fmt::Debug for Features {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.iter()).finish()
    }
}
