//! The in-sync set of a partition, as its leader knows it, and what it wants of the controller (KIP-497).

use alloc::vec::Vec;

use crate::ids::BrokerId;
use crate::mutant::{self, Mutant};

/// What a leader wants its in-sync set to be.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub enum Wish {
    /// As it is.
    #[default]
    None,
    /// This set. The controller is to be asked for it.
    Wanted(Vec<BrokerId>),
    /// This set. The controller has been asked: its answer, or the metadata, tells what became of it.
    Asked(Vec<BrokerId>),
}

impl Wish {
    fn set(&self) -> Option<&[BrokerId]> {
        match self {
            Self::None => None,
            Self::Wanted(set) | Self::Asked(set) => Some(set),
        }
    }
}

/// An in-sync set, and the wish for another.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct InSync {
    /// The in-sync replicas, the leader among them, as committed.
    pub members: Vec<BrokerId>,
    /// The partition's epoch, which names this set.
    pub partition_epoch: i32,
    /// What the leader wants it to be.
    pub wish: Wish,
    /// Replicas outside the set that some request since this partition epoch would have let in. It may have been granted
    /// unbeknownst to this leader, so they count as in sync until the partition's epoch moves.
    maybe: Vec<BrokerId>,
}

impl InSync {
    /// The set that the metadata names.
    pub fn new(members: Vec<BrokerId>, partition_epoch: i32) -> Self {
        Self {
            members,
            partition_epoch,
            wish: Wish::None,
            maybe: Vec::new(),
        }
    }

    /// The metadata names a set. If the partition has changed, whatever was asked for before is settled, or void.
    pub fn on_change(&mut self, members: Vec<BrokerId>, partition_epoch: i32) {
        if mutant::is(Mutant::I08GrantedUnheard)
            && matches!(&self.wish, Wish::Wanted(set) if *set == members)
        {
            return;
        }
        if partition_epoch != self.partition_epoch {
            *self = Self::new(members, partition_epoch);
        }
    }

    /// The leader goes on in the same epoch, after its log was opened again. What became of its requests it may not have heard: it wants
    /// the set as it is, if somebody may be in it of whom that is not known.
    pub fn resumed(mut self, members: Vec<BrokerId>, partition_epoch: i32) -> Self {
        self.on_change(members, partition_epoch);
        self.wish = Wish::None;
        self.insist();
        self
    }

    /// Whoever is in sync, or may be.
    pub fn all(&self) -> impl Iterator<Item = BrokerId> + '_ {
        self.members.iter().chain(&self.maybe).copied()
    }

    /// True if `follower` is in sync, and nothing else is wanted: it need not speak again.
    pub fn is_settled(&self, follower: BrokerId) -> bool {
        self.wish == Wish::None && self.members.contains(&follower)
    }

    /// Wants `follower` to be let in; true if that is news. One wish after the other: what is wanted already is waited for.
    pub fn welcome(&mut self, follower: BrokerId) -> bool {
        if self.wish != Wish::None || self.members.contains(&follower) {
            return false;
        }
        let mut wanted = self.members.clone();
        wanted.push(follower);
        self.wish = Wish::Wanted(wanted);
        if !self.maybe.contains(&follower) {
            self.maybe.push(follower);
        }
        true
    }

    /// Wants `follower` to leave; true if that is news. If it was never in, that is the set as it is: committing it moves the
    /// partition's epoch, and thereby voids the request that would have let it in.
    pub fn dismiss(&mut self, follower: BrokerId) -> bool {
        let kept = self.members.iter().copied().filter(|id| *id != follower);
        self.want(kept.collect())
    }

    fn want(&mut self, set: Vec<BrokerId>) -> bool {
        let news = self.wish.set() != Some(&set);
        if news {
            self.wish = Wish::Wanted(set);
        }
        news
    }

    /// Wants the set as it is, if somebody may be in it of whom that is not known. True if there is reason to ask.
    pub fn insist(&mut self) -> bool {
        !self.maybe.is_empty() && self.want(self.members.clone())
    }

    /// True if a request may have let `broker` in.
    pub fn may_have_joined(&self, broker: BrokerId) -> bool {
        self.maybe.contains(&broker)
    }

    /// What the controller is to be asked for, if anything is: from now on it has been.
    pub fn ask(&mut self) -> Option<&[BrokerId]> {
        if let Wish::Wanted(set) = &mut self.wish {
            if mutant::is(Mutant::OwnWishGranted) {
                self.members.clone_from(set);
            }
            self.wish = Wish::Asked(core::mem::take(set));
        }
        self.wish.set()
    }

    /// Nobody can tell what became of a request. It is made again, and void if it was granted. True if there is reason to ask.
    pub fn on_lost(&mut self) -> bool {
        if let Wish::Asked(set) = &mut self.wish {
            self.wish = Wish::Wanted(core::mem::take(set));
        }
        self.wish != Wish::None
    }

    /// What was asked for is refused. If another set is wanted by now, that says nothing about it. Whoever it would have let in
    /// may be in sync, for all that is known, as long as another request may still be granted. So the set is asked for as it
    /// is: granting that voids all others. If that is refused as well, the partition has changed, and the metadata will tell.
    /// True if there is reason to ask.
    pub fn on_refused(&mut self) -> bool {
        let refused = match &self.wish {
            Wish::Asked(set) => set,
            Wish::Wanted(set) if mutant::is(Mutant::RefusalOfAnotherWish) => set,
            Wish::Wanted(_) => return true,
            Wish::None => return false,
        };
        if mutant::is(Mutant::RefusedInSyncStays) {
            return false;
        }
        let insisted = *refused == self.members;
        self.wish = Wish::None;
        if mutant::is(Mutant::MaybeInSyncForgotten) {
            self.maybe.clear();
        }
        !insisted && self.insist()
    }
}
