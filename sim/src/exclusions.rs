//! Everything that seeds leave out, or do not check, because no broker can survive it. `docs/internals/limits.md` states each limit.
//!
//! A failing seed is never a reason to add a row.

macro_rules! exclusions {
    ($($name:ident: $reason:literal,)+) => {
        #[derive(Clone, Copy, Debug)]
        pub(crate) enum Exclusion {
            $(#[doc = $reason] $name,)+
        }
    };
}

exclusions! {
    PowerLossWithoutFsync: "With `flush=os` no power is cut and no fsync fails, because acknowledged records may be only in memory.",
    LossOfLastCopy: "A disk is corrupted or replaced only while another ISR member has each of its logs, and all other voters are healthy. With a `replica.lag.time.max.ms` under 2 s that can change at any moment, so those seeds damage no disk.",
    VoterRolledBack: "A voter gets an old copy of its disk only once the other voters have a controller, because it has forgotten what it acknowledged.",
    DeletionOnTooFewReplicas: "Deleted records may reappear if the ISR was below its minimum at the deletion, or a disk loses the log start.",
    LeaderAloneInIsr: "A partition does not fail over if a short `replica.lag.time.max.ms` has left its leader as the only ISR member.",
    LongFlushTimeout: "Clients wait for a hung disk for as long as `log.flush.timeout.ms` and `replica.lag.time.max.ms` allow.",
    MajorityOfUnknownVoters: "A node stays away only if the others are a majority of every set of voters that may be in force.",
    DeadNodeIsNeeded: "A node stays dead only if the others meet `min.insync.replicas`, and are enough for the topics still to be created.",
    ExpiryWithWrongClocks: "Seeds in which state expires after seconds have at most one wrong clock, and none on a single node.",
    DelayWithWrongClocks: "A delayed record may come early by the error of the leader's clock, and waits until that clock reaches its time.",
    TieringAfterCompaction: "A topic that has been compacted is not tiered later, because its replicas may disagree on dropped tombstones.",
    GrowthUnderStreamsState: "A Streams group has no changelog if its topic grows, because Kafka requires equal partition counts.",
}

impl Exclusion {
    /// Returns `condition`. The call ties the code that leaves something out to its row.
    pub(crate) fn applies_if(self, condition: bool) -> bool {
        condition
    }
}
