//! LIVE: nobody waits for what is there already, and every mark is where it may be. What one part forgets to tell another shows
//! here at once, and not only to a client whose patience ends.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;

use crate::coordinator::Machine;
use crate::handlers::is_still_idle;
use crate::ids::ReqId;
use crate::node::Node;
use crate::replica::Partition;
use crate::security::{Access, Operation, Resource};
use crate::time::TimerId;
use crate::turn::{MarkKind, Parked};

/// # Errors
/// Who waits in vain, or what should have moved.
pub(super) fn in_vain(node: &Node) -> Result<(), String> {
    marks_have_moved(node)?;
    marks_are_told(node)?;
    followers_are_told(node)?;
    idle_partitions_have_no_news(node)?;
    changed_partitions_are_watched(node)?;
    metadata_is_told(node)?;
    owners_know_their_requests(node)?;
    node.check_share_fetches()?;
    timers_have_reasons(node)?;
    syncs_are_watched(node)?;
    replication_waits_end(node)?;
    offline_logs_are_out_of_use(node)
}

/// A leader's high watermark is at the end of what is committed: nothing else would move it before the next record comes.
fn marks_have_moved(node: &Node) -> Result<(), String> {
    let me = node.broker_id();
    let behind = |partition: &&Partition| partition.may_commit(me).is_some();
    match node.partitions().find(behind) {
        Some(partition) => Err(format!(
            "{}: the high watermark is {}, but could advance to {:?}",
            partition.folder(),
            partition.hw(),
            partition.may_commit(me)
        )),
        None => Ok(()),
    }
}

/// Replies that wait for a log wait for what it has not reached.
fn marks_are_told(node: &Node) -> Result<(), String> {
    for mark in node.park().marks() {
        let Some(partition) = node.replicas().table().get(mark.log) else {
            return Err(format!(
                "a response waits for {mark:?} of a log that no longer exists"
            ));
        };
        let reached = match mark.kind {
            MarkKind::Stored => partition.stored(),
            MarkKind::Committed => partition.hw(),
            MarkKind::Deleted => partition.low_watermark(node.broker_id()),
        };
        if mark.end <= reached {
            let folder = partition.folder();
            return Err(format!(
                "{folder}: a response waits for {mark:?}, but the log has reached {reached}"
            ));
        }
    }
    Ok(())
}

/// What a follower asks for stands where there is nothing to read for it.
fn followers_are_told(node: &Node) -> Result<(), String> {
    let replicas = node.replicas().table();
    for ((topic, number), asked) in node.replicas().leading().sessions().unchanged() {
        let log = replicas.local(node.image(), topic, number);
        let partition = log.ok().and_then(|log| replicas.get(log));
        let leading = partition.and_then(|partition| Some((partition, partition.leading()?)));
        if let Some((partition, (leader, log))) = leading
            && asked.partition_max_bytes > 0
            && asked.current_leader_epoch == leader.epoch
            && (log.start()..log.written()).contains(&asked.fetch_offset)
        {
            return Err(format!(
                "{}: a follower's fetch waits at {}, but the log is written up to {}",
                partition.folder(),
                asked.fetch_offset,
                log.written()
            ));
        }
    }
    Ok(())
}

/// A fetch does not look at the idle partitions of a consumer's session, so it would never report their records, offsets or errors.
fn idle_partitions_have_no_news(node: &Node) -> Result<(), String> {
    // Such a node still applies metadata, but answers no request.
    if node.is_replaced {
        return Ok(());
    }
    let config = node.static_config();
    for idle @ (view, log, one) in node.fetch_sessions().idle() {
        let access = Access::new(
            config.authorizer.as_ref(),
            node.security(),
            &view.client.identity,
            &view.client.host,
        );
        let may_read = |partition: &Partition| {
            access.allows(Operation::Read, Resource::Topic, &partition.topic)
        };
        if !node.partition(log).is_some_and(may_read)
            || !is_still_idle(node.image(), config, node.replicas(), idle)
        {
            return Err(format!(
                "a consumer's session misses a change of {log:?}: {one:?}"
            ));
        }
    }
    Ok(())
}

/// An incremental fetch that waits watches the logs of all changed partitions of its session. Otherwise records would not wake it.
fn changed_partitions_are_watched(node: &Node) -> Result<(), String> {
    let (image, replicas) = (node.image(), node.replicas().table());
    for id in node.parked() {
        let Some(Parked::Fetch {
            version, request, ..
        }) = node.park().peek(id)
        else {
            continue;
        };
        let changed = node.fetch_sessions().changed(id, request.session_epoch);
        for one in changed.into_iter().flatten() {
            let topic = image.resolve(*version >= 13, &one.topic, one.topic_id);
            if let Ok(log) = replicas.local_for_fetch(image, topic, one.asked.partition, None)
                && !node.park().watching(log).contains(&id)
            {
                return Err(format!(
                    "request {id:?} is pending, but does not watch {one:?}"
                ));
            }
        }
    }
    Ok(())
}

/// Requests that wait for topics, or for logs to open, wait for what is not there.
fn metadata_is_told(node: &Node) -> Result<(), String> {
    let is_there = |until: &&crate::turn::Until| until.is_in(node.image());
    if let Some(until) = node.park().untils().find(is_there) {
        return Err(format!(
            "a request waits for {until:?}, which the metadata already has"
        ));
    }
    let opens = |id: &crate::ids::LogId| {
        let partition = node.replicas().table().get(*id);
        partition.is_some_and(Partition::opens_soon)
    };
    match node.park().opens().find(|id| !opens(id)) {
        Some(id) => Err(format!(
            "a request waits for log {id:?}, which does not open soon"
        )),
        None => Ok(()),
    }
}

/// A member's request is known to its group, and a search has a read. Otherwise nothing would end them.
fn owners_know_their_requests(node: &Node) -> Result<(), String> {
    let members = BTreeSet::from_iter(node.coordinators().flat_map(|one| one.state.awaited()));
    let is_forgotten = |id: &ReqId| match node.park().peek(*id) {
        Some(Parked::Member { .. }) => !members.contains(id),
        Some(Parked::Search(searching)) => !searching.is_reading(node.reader()),
        _ => false,
    };
    match node.parked().find(is_forgotten) {
        Some(id) => Err(format!(
            "request {id:?} is pending, but no operation will complete it"
        )),
        None => Ok(()),
    }
}

/// A timer runs for something that there is: one that was forgotten would stay, or fire for who comes next.
fn timers_have_reasons(node: &Node) -> Result<(), String> {
    let groups = node.coordinators();
    let groups = groups.flat_map(|one| one.state.timers(one.log));
    let transactions = node.transactions();
    let transactions = transactions.flat_map(|one| one.state.timers(one.log));
    let coordinators: BTreeSet<TimerId> = groups.chain(transactions).collect();
    let has_reason = |timer: &TimerId| match timer {
        TimerId::Park(id) => node.park().peek(*id).is_some(),
        TimerId::Flush(log) => {
            let partition = node.replicas().table().get(*log);
            partition.is_some_and(|partition| partition.awaits_sync() || partition.is_opening())
        }
        of_any => of_any.coordinator().is_none() || coordinators.contains(of_any),
    };
    match node.armed().find(|timer| !has_reason(timer)) {
        Some(timer) => Err(format!("timer {timer:?} is set, but nothing needs it")),
        None => Ok(()),
    }
}

/// If a sync does not end, that is noticed.
fn syncs_are_watched(node: &Node) -> Result<(), String> {
    let is_watched = |partition: &Partition| {
        let timer = TimerId::Flush(partition.id);
        partition.is_suspended() || node.due(&timer).is_some()
    };
    let mut waits = node.partitions().filter(|one| one.awaits_sync());
    match waits.find(|partition| !is_watched(partition)) {
        Some(partition) => Err(format!(
            "{}: an fsync is pending without a timeout",
            partition.folder()
        )),
        None => Ok(()),
    }
}

/// A timer ends each hold of a high watermark, and each wait of a follower's Fetch for its disk or a throttle.
fn replication_waits_end(node: &Node) -> Result<(), String> {
    let wakes = |timer| matches!(timer, TimerId::Backpressure | TimerId::Fetch(_));
    if node.replicas().is_fetch_waiting() && !node.armed().any(wakes) {
        return Err("a follower waits to fetch, without a timer".into());
    }
    for partition in node.partitions() {
        let mut joining = partition
            .leading()
            .into_iter()
            .flat_map(|(leader, _)| leader.joining());
        if let Some(id) = joining.find(|id| node.due(&TimerId::Join(partition.id, *id)).is_none()) {
            let folder = partition.folder();
            return Err(format!(
                "{folder}: broker {id} is joining without a timeout"
            ));
        }
    }
    Ok(())
}

/// The controller is told of no log that can be used: others would lead for no reason.
fn offline_logs_are_out_of_use(node: &Node) -> Result<(), String> {
    let mut offline = node.replicas().offline();
    match offline.find(|partition| !partition.is_offline()) {
        Some(partition) => Err(format!(
            "{} is online, but is reported as offline",
            partition.folder()
        )),
        None => Ok(()),
    }
}
