//! An orderly stop: others take over what this broker leads, and everything appended reaches stable storage.

use core::time::Duration;

use super::Gone;
use crate::effect::Effect;
use crate::ids::BrokerId;
use crate::image::PartitionImage;
use crate::replica::Replicas;
use crate::time::TimerId;
use crate::turn::Turn;

/// The longest that a stop waits for others to take over.
const HAND_OVER: Duration = Duration::from_secs(5);

/// The longest that a stop waits for another controller. It is elected within milliseconds, or later without this broker.
const YIELD: Duration = Duration::from_millis(500);

/// The broker begins to stop. True if others are to take over first: the controller must be told.
pub(crate) fn hand_over(
    turn: &mut Turn<'_>,
    replicas: &mut Replicas,
    was_registered: bool,
) -> bool {
    let waits = was_registered && has_to_hand_over(turn);
    if waits {
        turn.arm(TimerId::HandOver, HAND_OVER);
    } else {
        leave(turn, replicas);
    }
    waits
}

/// Nothing is left here that others could take over, or they did not: all that is appended gets to stable storage, and another
/// broker becomes the active controller if this one is.
pub(crate) fn leave(turn: &mut Turn<'_>, replicas: &mut Replicas) {
    replicas.take_checkpoints(turn);
    let me = turn.me();
    let brokers = turn
        .image
        .alive()
        .map(|(id, _)| id)
        .filter(|id| turn.member(*id).is_none_or(|member| member.is_voter));
    let controllers = turn
        .members
        .iter()
        .filter(|member| member.is_voter && !turn.image.brokers.contains_key(&member.id));
    let mut successors = brokers.chain(controllers.map(|member| member.id));
    if turn.is_controller() && successors.any(|id| id != me && !Gone::seems_gone(turn, id)) {
        turn.push(Effect::Yield);
        turn.arm(TimerId::Yield, YIELD);
    }
}

/// The metadata has changed, or others have gone as well: perhaps nothing is led here any more that they could take over.
pub(crate) fn maybe_handed_over(turn: &mut Turn<'_>, replicas: &mut Replicas) {
    if turn.timers.is_armed(&TimerId::HandOver) && !has_to_hand_over(turn) {
        turn.timers.disarm(&TimerId::HandOver);
        leave(turn, replicas);
    }
}

/// True if this broker leads what another of the in-sync set could lead, or counts as in sync where another leads: that one would wait for it with
/// every record.
fn has_to_hand_over(turn: &Turn<'_>) -> bool {
    let (me, image) = (turn.me(), turn.image);
    let other = |id: &BrokerId| *id != me && image.is_alive(*id) && !Gone::seems_gone(turn, *id);
    let concerned = |partition: &PartitionImage| {
        let is_led = partition.leader.is_some_and(|id| id == me || other(&id));
        is_led && partition.isr.contains(&me) && partition.isr.iter().any(other)
    };
    let mut topics = image.topics.values();
    topics.any(|topic| topic.partitions.iter().any(concerned))
}
