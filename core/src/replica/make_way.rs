//! A log that is worse than another in sync makes way: it neither leads nor follows until it has left the in-sync set, or is the last in it. It stays
//! open meanwhile, for it may turn out to be the best that there is, and recovery would refuse what has rotted.

use super::partition::Partition;
use super::replicas::Replicas;
use crate::error::ErrorCode;
use crate::ids::{LogId, Offset};
use crate::input::Fault;
use crate::metadata::PartitionImage;
use crate::mutant::{self, Mutant};
use crate::output::Cut;
use crate::turn::Turn;

/// Replicas that must be left when one is set aside. That another is in sync does not say that it lives, nor that it has not rotted as well.
const COPIES_LEFT: usize = 2;

/// What for.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum MakesWay {
    /// So that another leads.
    ToFollow,
    /// To be set aside and fetched anew.
    ToBeRefilled,
}

impl Replicas {
    /// It begins to. The controller is told as if the log had failed.
    pub(super) fn make_way(&mut self, turn: &mut Turn<'_>, id: LogId, way: MakesWay) {
        let partition = self.partition_mut(id);
        partition.makes_way = Some(way);
        let (topic, number) = (partition.topic_id, partition.number);
        self.tell_offline(turn, id);
        self.resign(turn, id, ErrorCode::NotLeaderOrFollower);
        self.on_partition(turn, topic, number);
    }

    /// Takes a log that makes way as far as the metadata allows. True if it is to take no part for now.
    pub(super) fn keep_out(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        image: &PartitionImage,
    ) -> bool {
        let partition = self.partition_mut(id);
        let Some(way) = partition.makes_way else {
            return false;
        };
        let may_leave = image.isr.len() > 1 || mutant::is(Mutant::RotStopsTheLast);
        if image.isr.contains(&turn.me()) && may_leave {
            return true;
        }
        if way == MakesWay::ToBeRefilled && is_spare(turn, partition, image) {
            self.fail(turn, id, Fault::Rotten);
            return true;
        }
        partition.makes_way = None;
        self.maybe_online(id);
        if mutant::is(Mutant::RotIsRecovered) {
            self.cut(turn, id, Cut::To(Offset::MAX));
        }
        false
    }
}

/// True if all other replicas are in sync, and enough to do without this one.
pub(super) fn is_spare(turn: &Turn<'_>, partition: &Partition, image: &PartitionImage) -> bool {
    let others = image.isr.iter().filter(|id| **id != turn.me()).count();
    image.leader.is_some()
        && others == image.replicas.len() - 1
        && others >= partition.settings.min_insync_replicas
        && (others >= COPIES_LEFT || mutant::is(Mutant::RotLeavesOneCopy))
}
