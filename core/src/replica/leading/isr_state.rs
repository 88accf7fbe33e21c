//! A leader's view of its ISR, and the change that it has proposed to the controller (KIP-497).

use alloc::vec::Vec;

use crate::ids::BrokerId;
use crate::mutant;

/// A pending ISR change.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub enum Wish {
    /// There is none.
    #[default]
    None,
    /// This ISR has yet to be sent to the controller.
    Wanted(Vec<BrokerId>),
    /// This ISR was sent. The response or the metadata will show the outcome.
    Asked(Vec<BrokerId>),
}

impl Wish {
    fn isr(&self) -> Option<&[BrokerId]> {
        match self {
            Self::None => None,
            Self::Wanted(isr) | Self::Asked(isr) => Some(isr),
        }
    }
}

/// An ISR, and its pending change.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct InSync {
    /// The committed ISR, including the leader.
    pub members: Vec<BrokerId>,
    /// The partition epoch of that ISR.
    pub partition_epoch: i32,
    /// The pending change.
    pub wish: Wish,
    /// The replicas that any proposal in this partition epoch would add. The controller may have accepted it without the leader's
    /// knowledge, so they count towards the high watermark until the partition epoch changes.
    proposed: Vec<BrokerId>,
}

impl InSync {
    /// Returns the ISR that the metadata names.
    pub fn new(members: Vec<BrokerId>, partition_epoch: i32) -> Self {
        Self {
            members,
            partition_epoch,
            wish: Wish::None,
            proposed: Vec::new(),
        }
    }

    /// Applies the metadata's ISR. A new partition epoch settles every earlier proposal: it was accepted, or never will be.
    pub fn on_change(&mut self, members: Vec<BrokerId>, partition_epoch: i32) {
        mutant!(I08GrantedUnheard => if self.wish == Wish::Wanted(members.clone()) { return });
        if partition_epoch != self.partition_epoch {
            *self = Self::new(members, partition_epoch);
        }
    }

    /// Returns the state for a leader that continues in the same epoch after its log was reopened. It may have missed responses.
    pub fn resumed(mut self, members: Vec<BrokerId>, partition_epoch: i32) -> Self {
        self.on_change(members, partition_epoch);
        self.wish = Wish::None;
        self.insist();
        self
    }

    /// Returns the maximal ISR.
    pub fn all(&self) -> impl Iterator<Item = BrokerId> + '_ {
        self.members.iter().chain(&self.proposed).copied()
    }

    /// Returns true if `follower` is in the ISR and no change is pending.
    pub fn is_settled(&self, follower: BrokerId) -> bool {
        self.wish == Wish::None && self.members.contains(&follower)
    }

    /// Proposes to add `follower`, unless another change is pending. Returns true if it did.
    pub fn welcome(&mut self, follower: BrokerId) -> bool {
        if self.wish != Wish::None || self.members.contains(&follower) {
            return false;
        }
        let mut expanded = self.members.clone();
        expanded.push(follower);
        self.wish = Wish::Wanted(expanded);
        if !self.proposed.contains(&follower) {
            self.proposed.push(follower);
        }
        true
    }

    /// Proposes the ISR without `follower`, which may be the present one. Returns true if the proposal is new.
    pub fn dismiss(&mut self, follower: BrokerId) -> bool {
        let others = self.members.iter().copied().filter(|id| *id != follower);
        self.propose(others.collect())
    }

    fn propose(&mut self, isr: Vec<BrokerId>) -> bool {
        let is_new = self.wish.isr() != Some(&isr);
        if is_new {
            self.wish = Wish::Wanted(isr);
        }
        is_new
    }

    /// Proposes the present ISR, if an earlier proposal may have added a replica. Its commit raises the partition epoch, and so settles
    /// all earlier proposals. Returns true if the proposal is new.
    pub fn insist(&mut self) -> bool {
        !self.proposed.is_empty() && self.propose(self.members.clone())
    }

    /// Returns true if a proposal may have added `broker`.
    pub fn may_have_joined(&self, broker: BrokerId) -> bool {
        self.proposed.contains(&broker)
    }

    /// Returns the ISR to send to the controller, if there is one, and marks it as sent.
    pub fn ask(&mut self) -> Option<&[BrokerId]> {
        if let Wish::Wanted(isr) = &mut self.wish {
            mutant!(OwnWishGranted => self.members.clone_from(isr));
            self.wish = Wish::Asked(core::mem::take(isr));
        }
        self.wish.isr()
    }

    /// Handles a request with an unknown outcome. A repeat is harmless, because the controller rejects a stale partition epoch. Returns
    /// true if there is a proposal to send.
    pub fn on_lost(&mut self) -> bool {
        if let Wish::Asked(isr) = &mut self.wish {
            self.wish = Wish::Wanted(core::mem::take(isr));
        }
        self.wish != Wish::None
    }

    /// Handles a rejection. Returns true if there is a proposal to send.
    ///
    /// An earlier request may still be accepted, so the leader then [proposes the present ISR](Self::insist). If that is rejected too, the
    /// partition has changed, and the metadata will show how.
    pub fn on_refused(&mut self) -> bool {
        let rejected = match &self.wish {
            Wish::Asked(isr) => Some(isr),
            // A later proposal has replaced the rejected one.
            Wish::Wanted(_) => None,
            Wish::None => return false,
        };
        let rejected = rejected.map(Vec::as_slice);
        mutant!(RefusalOfAnotherWish => rejected = self.wish.isr());
        let Some(rejected) = rejected else {
            return true;
        };
        mutant!(RefusedInSyncStays => return false);
        let was_present_isr = rejected == self.members;
        self.wish = Wish::None;
        mutant!(MaybeInSyncForgotten => self.proposed.clear());
        !was_present_isr && self.insist()
    }
}
