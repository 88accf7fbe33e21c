//! Founds a cluster on the metadata of a journal whose quorum is lost, or that is a backup.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use highwater_core::metadata::Image;
use highwater_core::wire::WireError;
use highwater_core::{BrokerId, MetaIndex};
use openraft::EntryPayload;

use crate::codec::Snapshot;
use crate::journal::{self, Record, Saved};
use crate::membership::Member;
use crate::types::{LogId, Membership, SnapshotMeta, StoredMembership, Vote, node};

impl Saved {
    /// Returns the term and the index of the last entry.
    pub fn last_entry(&self) -> Option<(u64, u64)> {
        self.last().map(|last| (last.leader_id.term, last.index))
    }

    /// Returns the node that has proved that this history went back in time.
    pub fn fork_witness(&self) -> Option<BrokerId> {
        self.fork_witness
    }

    /// Returns when the leader of the last entry was elected, by its clock.
    pub fn last_election_ms(&self) -> Option<i64> {
        Some(self.stamps.get(&self.last()?.leader_id.term)?.elected_ms)
    }

    /// Returns the metadata after all entries. Any of them may have been committed by the other voters.
    pub fn latest_image(&self) -> Image {
        let snapshot = self.snapshot.as_ref();
        let mut image = snapshot.map_or_else(Image::default, |one| Image::clone(&one.image));
        let applied = snapshot.and_then(|one| one.meta.last_log_id);
        for (_, entry) in self.log.range(applied.map_or(0, |last| last.index + 1)..) {
            if let EntryPayload::Normal(proposal) = &entry.payload {
                image.apply_command(MetaIndex(image.index.0 + 1), &proposal.0);
            }
        }
        image
    }

    /// Returns the latest membership, committed or not.
    pub fn members(&self) -> std::sync::Arc<[highwater_core::QuorumMember]> {
        self.roster().for_core()
    }

    /// Returns the nodes that vote, or that the operator has asked to.
    pub fn intended_voters(&self) -> BTreeSet<BrokerId> {
        let roster = self.roster();
        let should_vote = |(id, member): (BrokerId, &Member)| match member.is_pinned {
            true => member.should_vote.then_some(id),
            false => roster.is_voter(id).then_some(id),
        };
        roster.members().filter_map(should_vote).collect()
    }

    /// Returns the records of a journal that has `image`, and `founder` as its only voter. It names no address.
    ///
    /// If other nodes can join, the other [intended voters](Self::intended_voters) vote again once they have.
    ///
    /// # Errors
    /// If the image is too large to encode.
    pub fn refound(
        &self,
        image: Image,
        founder: BrokerId,
        can_be_joined: bool,
    ) -> Result<Bytes, WireError> {
        let awaited = Member {
            is_controller: true,
            is_pinned: true,
            should_vote: true,
            ..Member::default()
        };
        let voters = self.intended_voters().into_iter().chain([founder]);
        let members: BTreeMap<_, _> = match can_be_joined {
            true => voters.map(|id| (node(id), awaited.clone())).collect(),
            false => [(node(founder), Member::default())].into(),
        };
        let membership = Membership::new(vec![[node(founder)].into()], members)
            .expect("the only voter is a member");
        let (term, index) = self.last_entry().unwrap_or_default();
        let term = term.max(image.term) + 1;
        let last = Some(LogId::new_term_index(term, index + 1));
        let snapshot = Snapshot {
            meta: SnapshotMeta {
                last_log_id: last,
                last_membership: StoredMembership::new(last, membership),
            },
            image: Arc::new(image),
        };
        let vote = Vote::new(term, node(founder));
        journal::encode(&[Record::Snapshot(snapshot), Record::Vote(vote)])
    }
}
