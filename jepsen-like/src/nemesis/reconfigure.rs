//! The faults that an operator causes: changes of the voters, and reassignments.

use std::time::{Duration, Instant};

use crate::Result;
use crate::admin::{self, Topics};
use crate::random::Random;
use crate::system::cluster::Node;
use crate::system::network::host;
use crate::system::sandbox::sleep;
use crate::workload::Context;

/// Repeats `request` on each node in turn, because the cluster may still be recovering from the previous fault.
fn retry(
    what: &str,
    nodes: &[Node],
    context: &Context,
    mut request: impl FnMut(&str) -> Result<()>,
) -> Result<()> {
    let began = Instant::now();
    for node in nodes.iter().cycle() {
        match request(&node.address()) {
            Ok(()) => break,
            Err(error) if began.elapsed() > context.options.recovery => {
                Err(format!("cannot {what}: {error}"))?
            }
            Err(_) => sleep(Duration::from_millis(200))?,
        }
    }
    Ok(())
}

/// Removes the victim from the voters. Half of the time it is then killed, so that it returns with a stale membership.
pub(super) fn remove_voter(
    nodes: &mut [Node],
    victim: usize,
    context: &Context,
    random: &mut Random,
) -> Result<String> {
    let id = nodes[victim].id as i32;
    retry("remove a voter", nodes, context, |address| {
        admin::remove_voter(address, id)
    })?;
    if random.one_in(2) {
        nodes[victim].kill()?;
        return Ok("removed from the voters, and killed".into());
    }
    Ok("removed from the voters".into())
}

pub(super) fn add_voter(nodes: &[Node], victim: usize, context: &Context) -> Result<()> {
    let id = nodes[victim].id;
    retry("add a voter", nodes, context, |address| {
        admin::add_voter(address, id as i32, &host(id))
    })
}

/// Starts the moves and does not wait for them. Half of the time the victim is killed while they run.
pub(super) fn reassign(
    nodes: &mut [Node],
    victim: usize,
    context: &Context,
    random: &mut Random,
) -> Result<String> {
    let topics = [
        context.topic(0),
        "__consumer_offsets".into(),
        "__transaction_state".into(),
    ];
    let mut moved = Vec::new();
    retry("reassign partitions", nodes, context, |address| {
        moved.clear();
        // An internal topic exists only if the workload uses it.
        for (index, topic) in topics.iter().enumerate() {
            let partitions = match admin::metadata(address, Topics::One(topic)) {
                Err(_) if index > 0 => continue,
                found => found?.leaders.len(),
            };
            let mut draw = |_| {
                let mut ids = Vec::from_iter(nodes.iter().map(|node| node.id as i32));
                Vec::from_iter(
                    (0..nodes.len().min(3))
                        .map(|_| ids.swap_remove(random.below(ids.len() as u64) as usize)),
                )
            };
            admin::reassign(
                address,
                topic,
                &Vec::from_iter((0..partitions).map(&mut draw)),
            )?;
            moved.push(topic.as_str());
        }
        Ok(())
    })?;
    let moved = moved.join(", ");
    if random.one_in(2) {
        nodes[victim].kill()?;
        return Ok(format!("killed while {moved} move"));
    }
    Ok(format!("unharmed while {moved} move"))
}
