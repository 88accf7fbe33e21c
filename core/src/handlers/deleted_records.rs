//! Finds out whether a group that resumes has lost unread records to retention. Only the partitions' leaders know where the logs start.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::coordinator::Groups;
use crate::finding::deleted_unread;
use crate::ids::Offset;
use crate::names::folder;
use crate::notice::Notice;
use crate::turn::{Call, Turn};
use crate::wire::Str;
use crate::wire::generated::ListOffsetsResponse;

const EARLIEST: i64 = -2;

/// A group with a more recent commit has not paused. That spares the leaders a request for most rebalances and lag exporters.
const MIN_PAUSE_MS: i64 = 10_000;

/// A consumer has asked for a group's offsets.
pub(super) fn check_log_starts(turn: &mut Turn<'_>, groups: &Groups, name: &Str) {
    let is_asked = |call: &Call| matches!(call, Call::LogStarts(other, _) if other == name);
    if !groups.is_running(name) || turn.calls.any(is_asked) {
        return;
    }
    let is_unused = groups.unused_by(name, turn.config, turn.now.wall);
    let offsets = groups.offsets.get(name).into_iter().flatten();
    let paused = offsets.filter(|((topic, _), it)| {
        turn.now.wall.0.saturating_sub(it.timestamp) >= MIN_PAUSE_MS
            && it.is_position(turn.image)
            && !is_unused(topic, it)
    });
    let paused = BTreeMap::from_iter(paused.map(|(key, it)| (key.clone(), it.offset)));
    let call = |led: &BTreeMap<Str, Vec<i32>>| {
        let keys = (led.iter()).flat_map(|(topic, all)| all.iter().map(|it| (topic.clone(), *it)));
        let offsets = keys.map(|key| (key.clone(), paused[&key]));
        Call::LogStarts(name.detach(), offsets.collect())
    };
    turn.list_offsets(paused.keys().cloned(), (EARLIEST, false), call);
}

pub(crate) fn on_log_starts(
    turn: &mut Turn<'_>,
    group: &Str,
    committed: &BTreeMap<(Str, i32), Offset>,
    response: &ListOffsetsResponse,
) {
    for topic in &response.topics {
        for row in topic.partitions.iter().filter(|row| row.error_code == 0) {
            let committed = committed.get(&(topic.name.clone(), row.partition_index));
            let records = committed.map_or(0, |it| deleted_unread(*it, row.offset));
            let folder = folder(&topic.name, row.partition_index);
            if records > 0 && turn.evidence.skips.add(group, &folder, turn.now.mono) {
                let group = group.clone();
                turn.notice(Notice::GroupRecordsDeleted {
                    group,
                    folder,
                    records,
                });
            }
        }
    }
}
