//! Injects and heals each fault of the schedule.

mod reconfigure;
mod schedule;

use std::os::unix::fs::FileExt;
use std::time::Duration;

use nix::sys::signal::Signal;

pub(crate) use self::schedule::unscheduled;
use self::schedule::{Aim, schedule};
use crate::admin::Topics;
use crate::history::{Fault, Line, Micros, NO_EFFECT, Recovery, SECOND};
use crate::options::{FaultKind, name};
use crate::random::Random;
use crate::system::cluster::Node;
use crate::system::network::host;
use crate::system::sandbox::sleep;
use crate::workload::Context;
use crate::{Result, admin, say};

/// Returns the index of the node that has the role, and the role's name.
fn locate(
    aim: Aim,
    nodes: &[Node],
    context: &Context,
    random: &mut Random,
) -> (usize, &'static str) {
    let (any, partition) = (
        random.below(nodes.len() as u64) as usize,
        random.next() as usize,
    );
    let ask = |node: &Node| -> Option<(i32, &'static str)> {
        let address = node.address();
        Some(match aim {
            Aim::Leader => {
                let leaders = admin::metadata(&address, Topics::One(&context.topic(0)))
                    .ok()?
                    .leaders;
                (
                    *leaders.get(partition.checked_rem(leaders.len())?)?,
                    "a leader",
                )
            }
            Aim::Controller => (admin::controller(&address).ok()?, "the controller"),
            Aim::GroupCoordinator => (
                admin::coordinator(&address, &context.name, false).ok()?,
                "the group coordinator",
            ),
            Aim::TransactionCoordinator => (
                admin::coordinator(&address, &context.transactional_id(0), true).ok()?,
                "a transaction coordinator",
            ),
            Aim::Any | Aim::All => return None,
        })
    };
    let index = |(id, role)| Some((nodes.iter().position(|node| node.id as i32 == id)?, role));
    nodes
        .iter()
        .filter_map(ask)
        .find_map(index)
        .unwrap_or((any, "chosen at random"))
}

fn partition(nodes: &[Node], victim: usize, random: &mut Random) -> Result<String> {
    let block = |from: usize, to: usize| {
        nodes[to]
            .network
            .drop_packets(&format!("ip saddr {}", host(nodes[from].id)))
    };
    let mut others: Vec<_> = (0..nodes.len()).filter(|&other| other != victim).collect();
    let shape = random.below(4);
    let detail = match shape {
        0 => "complete".into(),
        1 => "one-way: receives nothing from other nodes".into(),
        2 => "one-way: reaches no other node".into(),
        _ => format!(
            "bridge through node {}",
            nodes[others.swap_remove(random.below(others.len() as u64) as usize)].id
        ),
    };
    for other in others {
        if shape != 2 {
            block(other, victim)?;
        }
        if shape != 1 {
            block(victim, other)?;
        }
    }
    Ok(detail)
}

/// Blocks a node's listeners. Unlike `partition`, this can cut off the clients, too.
fn firewall(node: &Node, random: &mut Random) -> Result<String> {
    let (peers, ports) = *random.pick(&[
        ("clients", "9092"),
        ("brokers", "9093-9094"),
        ("clients and brokers", "9092-9094"),
    ]);
    let direction = *random.pick(&["in", "out", "in and out"]);
    if direction != "out" {
        node.network.drop_packets(&format!("tcp dport {ports}"))?;
    }
    if direction != "in" {
        // The node's responses, and its own requests to other nodes.
        for end in ["sport", "dport"] {
            node.network
                .drop_outgoing_packets(&format!("tcp {end} {ports}"))?;
        }
    }
    Ok(format!("{peers}, {direction}"))
}

/// Flips one bit in a segment, or truncates it. `corrupt` only flips bits, and only in the workload's topics.
fn corrupt(kind: FaultKind, node: &Node, context: &Context, random: &mut Random) -> Result<String> {
    let is_damage = kind == FaultKind::Damage;
    let mut segments = Vec::new();
    for directory in std::fs::read_dir(&node.data)?.flatten() {
        let name = directory.file_name().to_string_lossy().into_owned();
        // A broker adds a suffix to a directory that it no longer reads.
        let is_workloads =
            name.starts_with(&context.name) && name.ends_with(|last: char| last.is_ascii_digit());
        if is_workloads || (is_damage && directory.path().is_dir()) {
            let files = std::fs::read_dir(directory.path())?.flatten();
            let has_data = |file: &std::fs::DirEntry| {
                file.metadata()
                    .is_ok_and(|file| file.is_file() && file.len() > 0)
            };
            segments.extend(
                files
                    .filter(has_data)
                    .map(|file| file.path())
                    .filter(|path| path.extension() == Some("log".as_ref())),
            );
        }
    }
    if segments.is_empty() {
        return Ok(format!(
            "{NO_EFFECT} there is no TOPIC-PARTITION/*.log with data"
        ));
    }
    segments.sort();
    let path = random.pick(&segments);
    let file = std::fs::File::options().read(true).write(true).open(path)?;
    let (position, mut byte) = (random.below(file.metadata()?.len()), [0]);
    let what = if is_damage && random.one_in(3) {
        file.set_len(position)?;
        "truncated at byte"
    } else {
        file.read_exact_at(&mut byte, position)?;
        file.write_all_at(&[byte[0] ^ (1 << random.below(8))], position)?;
        "byte"
    };
    file.sync_all()?;
    Ok(format!(
        "{what} {position} of {}",
        path.strip_prefix(&node.data)?.display()
    ))
}

fn inject(
    kind: FaultKind,
    victims: &mut [Node],
    context: &Context,
    random: &mut Random,
) -> Result<String> {
    if matches!(kind, FaultKind::Kill | FaultKind::Pause | FaultKind::Power) {
        // All victims stop before any dies, so that none reacts to another's death or to I/O errors.
        victims
            .iter()
            .try_for_each(|node| node.signal(Signal::SIGSTOP))?;
    }
    let mut detail = String::new();
    for node in victims {
        match kind {
            FaultKind::Pause
            | FaultKind::Partition
            | FaultKind::Membership
            | FaultKind::Reassign => {}
            FaultKind::Kill => node.kill()?,
            FaultKind::Power => {
                node.disk()?.cut_power()?;
                node.kill()?;
            }
            FaultKind::Loss => {
                let percent = *random.pick(&[10, 30, 50]);
                node.network
                    .drop_packets(&format!("numgen random mod 100 < {percent}"))?;
                detail = format!("{percent}% of packets");
            }
            FaultKind::Delay => {
                let milliseconds = 300 + random.below(2700);
                node.proxy
                    .as_ref()
                    .ok_or("the node has no proxy")?
                    .delay(milliseconds);
                detail = format!("every third request by {milliseconds} ms");
            }
            FaultKind::DiskFull => node.disk()?.fill()?,
            FaultKind::DiskHang => node.disk()?.freeze()?,
            FaultKind::Corrupt => {
                node.kill()?;
                detail = corrupt(kind, node, context, random)?;
                node.start()?;
            }
            FaultKind::Damage => {
                node.kill()?;
                detail = corrupt(kind, node, context, random)?;
            }
            FaultKind::Replace => {
                node.kill()?;
                std::fs::remove_dir_all(&node.data)?;
                std::fs::create_dir(&node.data)?;
            }
            FaultKind::Twin => node.start_twin()?,
            FaultKind::Firewall => detail = firewall(node, random)?,
            FaultKind::Clock => {
                let seconds = *random.pick(&[-7200, -600, -10, 10, 600, 7200]);
                node.set_clock(seconds)?;
                detail = format!("{seconds:+} s");
            }
        }
    }
    Ok(detail)
}

fn heal(kind: FaultKind, node: &mut Node, detail: &mut String) -> Result<()> {
    match kind {
        FaultKind::Kill
        | FaultKind::Corrupt
        | FaultKind::Damage
        | FaultKind::Replace
        | FaultKind::Membership
        | FaultKind::Reassign => Ok(()),
        FaultKind::Pause => node.signal(Signal::SIGCONT),
        FaultKind::Partition | FaultKind::Loss | FaultKind::Firewall => node.network.heal(),
        FaultKind::Delay => {
            let overtaken = node.proxy.as_ref().ok_or("the node has no proxy")?.heal();
            detail.push_str(&format!(", {overtaken} delivered after a disconnect"));
            Ok(())
        }
        FaultKind::Power => node.disk()?.restore_power(),
        FaultKind::DiskFull => node.disk()?.free(),
        FaultKind::DiskHang => node.disk()?.thaw(),
        FaultKind::Clock => node.set_clock(0),
        FaultKind::Twin => node.twin()?.kill(),
    }
}

/// Records the brokers that exited by themselves, and starts all that are down, as a supervisor would.
pub(crate) fn restart(nodes: &mut [Node], context: &Context) -> Result<()> {
    for node in nodes {
        if let Some(exit) = node.take_exit()? {
            say(&exit);
            context.recorder.write(&Line::Exit(exit))?;
        }
        node.start()?;
    }
    Ok(())
}

/// Describes what has not recovered from a fault that ended at `healed`.
fn unrecovered(nodes: &[Node], context: &Context, healed: Micros) -> Option<String> {
    let in_metadata = |node: &Node| {
        let problem = match admin::metadata(&node.address(), Topics::All) {
            Ok(found) if found.leaders.len() < context.partitions() as usize => {
                "a topic is missing".into()
            }
            Ok(found) => found.degraded?,
            Err(error) => error.to_string(),
        };
        Some(format!("in the metadata of node {}: {problem}", node.id))
    };
    match context.unwritten_since(healed) {
        Some(partition) => Some(format!("partition {partition} has acknowledged no write")),
        None => nodes.iter().find_map(in_metadata),
    }
}

fn await_recovery(nodes: &[Node], context: &Context, healed: Micros) -> Result<Recovery> {
    loop {
        let problem = unrecovered(nodes, context, healed);
        let waited = context.recorder.now() - healed;
        match problem {
            None => {
                context.say(&format!(
                    "recovered after {:.1} s",
                    waited as f64 / SECOND as f64
                ));
                return Ok(Recovery::Took(waited));
            }
            Some(problem) if Duration::from_micros(waited) > context.options.recovery => {
                return Ok(Recovery::Failed(problem));
            }
            Some(_) => sleep(Duration::from_millis(50))?,
        }
    }
}

/// Runs the whole schedule. All faults are healed when it returns without an error.
pub(crate) fn run(nodes: &mut [Node], context: &Context) -> Result<()> {
    let options = context.options;
    let mut left = options.time;
    // Corrupting several replicas could destroy every copy, which no broker can survive.
    let corruptible = Random::new(options.seed, 1).below(nodes.len().max(1) as u64) as usize;
    for step in schedule(options) {
        sleep(step.quiet)?;
        restart(nodes, context)?;
        let random = &mut Random::new(step.seed, 0);
        let (victim, role) = match step.kind {
            FaultKind::Corrupt => (corruptible, "the same every time"),
            _ => locate(step.aim, nodes, context, random),
        };
        let (mut hit, mut detail) = match step.aim {
            Aim::All => (0..nodes.len(), "all nodes".to_owned()),
            _ => (
                victim..victim + 1,
                format!("node {} ({role})", nodes[victim].id),
            ),
        };
        let (kind, start) = (name(&step.kind), context.recorder.now());
        let how = match step.kind {
            FaultKind::Partition => {
                hit = 0..nodes.len();
                partition(nodes, victim, random)?
            }
            FaultKind::Membership => reconfigure::remove_voter(nodes, victim, context, random)?,
            FaultKind::Reassign => reconfigure::reassign(nodes, victim, context, random)?,
            _ => inject(step.kind, &mut nodes[hit.clone()], context, random)?,
        };
        if !how.is_empty() {
            detail = format!("{detail}, {how}");
        }
        context.say(&format!("{kind}: {detail}"));
        sleep(step.lasts)?;
        nodes[hit]
            .iter_mut()
            .try_for_each(|node| heal(step.kind, node, &mut detail))?;
        restart(nodes, context)?;
        if step.kind == FaultKind::Membership {
            reconfigure::add_voter(nodes, victim, context)?;
        }
        let end = context.recorder.now();
        let recovery = options
            .rounds
            .map(|_| await_recovery(nodes, context, end))
            .transpose()?;
        let has_failed = matches!(recovery, Some(Recovery::Failed(_)));
        context.recorder.write(&Line::Fault(Fault {
            kind,
            detail,
            start,
            end,
            recovery,
        }))?;
        if has_failed {
            // Another fault could destroy the last intact copy.
            return restart(nodes, context);
        }
        left = left.saturating_sub(step.quiet + step.lasts);
    }
    sleep(left)?;
    restart(nodes, context)
}
