//! The server-side assignors of KIP-848. They are pure functions over indexes, and know nothing about the type of group.

mod racks;
mod range;
#[cfg(test)]
mod tests;
mod uniform;

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use crate::config::Assignor;

pub(super) use racks::{RackSet, Racks};

/// An index into [`Event::partition_counts`], and a partition number.
pub(super) type Partition = (usize, i32);

/// What an assignor decides on.
#[derive(Clone, Debug)]
pub(super) struct Event {
    /// The number of partitions of each topic.
    pub(super) partition_counts: Vec<i32>,
    /// The distinct sets of subscribed topics. Most groups have one, which all members share.
    pub(super) subscriptions: Vec<BTreeSet<usize>>,
    /// The members, in an order that is the same from one run to the next.
    pub(super) members: Vec<Candidate>,
}

/// A member as an assignor sees it.
#[derive(Clone, Debug)]
pub(super) struct Candidate {
    /// An index into [`Event::subscriptions`].
    pub(super) subscription: usize,
    /// Its previous target. It may overlap with another member's, and may name partitions that do not exist.
    pub(super) previous: Vec<Partition>,
}

impl Assignor {
    /// Returns each member's partitions. Every partition of a subscribed topic goes to exactly one subscriber.
    ///
    /// Running an assignor on its own result changes nothing. A new coordinator relies on that to verify what it has loaded.
    pub(super) fn assign(self, input: &Event) -> Vec<BTreeSet<Partition>> {
        match self {
            Self::Uniform => uniform::assign(input),
            Self::Range => range::assign(input, &Racks::default()),
        }
    }

    /// Does what [`Self::assign`] does, and prefers members in a rack that has a replica of the partition.
    pub(super) fn assign_in_racks(self, input: &Event, racks: &Racks) -> Vec<BTreeSet<Partition>> {
        match self {
            _ if racks.replicas.is_empty() => self.assign(input),
            Self::Uniform => uniform::localize(input, racks, &uniform::assign(input)),
            Self::Range => range::assign(input, racks),
        }
    }
}

/// Runs the `uniform` assignor for the leader of a classic group. Each member has its topics and its previous partitions.
pub fn assign_uniformly(
    partition_counts: Vec<i32>,
    members: Vec<(BTreeSet<usize>, Vec<Partition>)>,
) -> Vec<BTreeSet<Partition>> {
    let mut subscriptions = Vec::new();
    let members = members.into_iter().map(|(topics, previous)| {
        let known = subscriptions.iter().position(|other| *other == topics);
        let subscription = known.unwrap_or_else(|| {
            subscriptions.push(topics);
            subscriptions.len() - 1
        });
        Candidate {
            subscription,
            previous,
        }
    });
    let members = members.collect();
    uniform::assign(&Event {
        partition_counts,
        subscriptions,
        members,
    })
}

impl Event {
    /// Returns, for each topic, the indexes of the subscriptions that contain it.
    fn subscriptions_by_topic(&self) -> Vec<Vec<usize>> {
        let mut by_topic = alloc::vec![Vec::new(); self.partition_counts.len()];
        for (subscription, topics) in self.subscriptions.iter().enumerate() {
            for &topic in topics {
                by_topic[topic].push(subscription);
            }
        }
        by_topic
    }
}
