//! The first ring: cheap, about what was just touched, on in production. A node that breaks one stops:
//! unavailable rather than wrong.

use crate::ids::BrokerId;
use crate::image::{Delta, Image};
use crate::replica::Partition;
use crate::turn::Park;

/// STRUCT: the ends of a log are in order, and nobody waits for what is already reached.
pub(crate) fn partition(partition: &Partition, park: &Park) {
    let Some(log) = partition.log() else {
        return;
    };
    let (start, flushed, written, end) = (log.start(), log.flushed(), log.written(), log.end());
    let hw = partition.hw();
    assert!(
        start <= flushed && flushed <= written && written <= end && hw <= end,
        "{}: start {start}, flushed {flushed}, written {written}, hw {hw}, end {end} are out of order",
        partition.folder()
    );
    let waits_for = park.first_committed(partition.id);
    assert!(
        waits_for.is_none_or(|mark| mark > hw),
        "{}: a reply waits for {waits_for:?}, but the high watermark is {hw}",
        partition.folder()
    );
}

/// ELECT: whoever leads is in sync, and whoever is in sync is a replica. Asked of what a command has changed.
pub(crate) fn metadata(image: &Image, delta: &Delta) {
    for &(topic, number) in &delta.partitions {
        let Some(partition) = image.partition(topic, number) else {
            continue;
        };
        let is_replica = |id: &BrokerId| partition.replicas.contains(id);
        // MOVE: a reassignment removes nothing before it ends, so that it can be completed and cancelled.
        if let Some(moving) = image.reassignment(topic, number) {
            let replicas = &partition.replicas;
            assert!(
                moving.original.iter().chain(&moving.target).all(is_replica),
                "partition {number} of topic {topic}: {moving:?}, replicas {replicas:?}"
            );
        }
        let is_in_sync = |id: BrokerId| partition.isr.contains(&id);
        assert!(
            partition.isr.iter().all(is_replica) && partition.leader.is_none_or(is_in_sync),
            "partition {number} of topic {topic}: leader {:?}, in sync {:?}, replicas {:?}",
            partition.leader,
            partition.isr,
            partition.replicas
        );
    }
}
