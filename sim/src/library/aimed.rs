//! Carries out the aimed faults of `highwater_testkit` on simulated processes.

use std::time::Duration;

use highwater_client::Whom;
use highwater_io_sim::{clock, entropy, fault};
use highwater_testkit::{Action, Aim, Episode, Leave, Operation, Schedule, Timing};
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

use crate::library::cluster::{Cluster, Machine, Status, lock};
use crate::library::{draw, timeline};

/// How long a fault waits for its step.
const STEP_WAIT: Duration = Duration::from_secs(1);
/// The same for a fault that has few turns. A relay or a batch takes its step only now and then.
const RARE_STEP_WAIT: Duration = Duration::from_secs(3);
const TAKEOVER: Duration = Duration::from_secs(10);
const RECOVERY: Duration = Duration::from_secs(3);

/// A typical test feeds only a few records a second.
const DWELL: Duration = Duration::from_millis(1_200);

/// The share of the faults that come from the rest of the schedule, and not from its essential part.
const REST_PERCENT: u64 = 10;

/// A schedule of these families has at least this many turns. The spare ones go to [`Family::Process`], so that a short schedule is not
/// repeated in every seed.
const MIN_WORK_TURNS: usize = 8;
const MIN_OUTAGE_TURNS: usize = 4;

/// Each family has its own schedule. In one schedule, the default seeds would try too few of the faults that lose records.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Family {
    /// Signals, and faults of Kafka requests.
    #[default]
    Process,
    /// One piece of work is slow or fails, while the process goes on.
    Work,
    /// A step fails for all processes. It comes last, because a later restart would revive a task that it has ended.
    Outage,
}

/// Aims the fault at position `turn` of a process's schedule, and runs it to its end.
pub(crate) async fn run(
    cluster: &Cluster,
    index: usize,
    (family, turn): (Family, u32),
    delay: Duration,
) {
    let Some(aim) = choose(cluster, index, family, turn as usize) else {
        return;
    };
    *lock(&cluster.shared.unfinished) += 1;
    let mut timing = Timing::new(delay, TAKEOVER, RECOVERY);
    timing.dwell = DWELL;
    let (waker, struck) = oneshot::channel();
    let ticket = {
        let mut observer = lock(&cluster.shared.observer);
        let ticket = observer
            .application
            .arm(aim, Some(index), timing, entropy::u64());
        observer.instances[index].armed = Some((ticket, waker));
        ticket
    };
    let wait = if family == Family::Process {
        STEP_WAIT
    } else {
        RARE_STEP_WAIT
    };
    let _ = madsim::time::timeout(wait, struck).await;
    let episode = lock(&cluster.shared.observer).application.disarm(ticket);
    if let Some(episode) = episode {
        run_episode(
            cluster,
            episode,
            (family == Family::Outage).then_some(delay),
        )
        .await;
    }
    *lock(&cluster.shared.unfinished) -= 1;
}

fn choose(cluster: &Cluster, index: usize, family: Family, turn: usize) -> Option<Aim> {
    let application = &lock(&cluster.shared.observer).application;
    // One order for all seeds, because the turn already depends on the seed.
    let (schedule, points) = (Schedule::new(0), application.points(Some(index)));
    let mut aims = schedule.aims(&points);
    let min_turns = match family {
        Family::Process => {
            let is_essential = !draw::percent(REST_PERCENT);
            aims.retain(|aim| aim.is_essential() == is_essential);
            1
        }
        Family::Work => {
            let others =
                std::mem::replace(&mut aims, schedule.with_loss_faults(true).aims(&points));
            aims.retain(|aim| match aim.action {
                Action::Outage => false,
                Action::KillAtEarlyCommit => application.early_commits(index..index + 1) > 0,
                _ => !others.contains(aim),
            });
            MIN_WORK_TURNS
        }
        Family::Outage => {
            aims = Schedule::shared_outages(&points);
            MIN_OUTAGE_TURNS
        }
    };
    aims.get(turn % aims.len().max(min_turns)).cloned()
}

async fn run_episode(cluster: &Cluster, mut episode: Episode, duration: Option<Duration>) {
    let (index, observer) = (episode.instance(), &cluster.shared.observer);
    let process = lock(&cluster.shared.processes)[index].clone();
    *lock(&cluster.shared.random_faults) += 1;
    lock(observer).struck += 1;
    let words = episode.aim().describe(&process.name);
    timeline::fault(match duration {
        Some(duration) => format!("{words}, for {} s", duration.as_secs()),
        None => words,
    });
    // A process that has finished its work by itself stays down.
    let mut has_stopped_it = false;
    loop {
        let Some(operation) = episode.next(&mut lock(observer).application, clock::mono()) else {
            break;
        };
        match operation {
            Operation::Kill => {
                has_stopped_it |= !process.is_down();
                kill(&process);
                expire_dead(cluster, index).await;
            }
            Operation::Terminate => {
                has_stopped_it |= !process.is_down();
                let handles_sigterm = lock(observer).instances[index].handles_sigterm;
                if handles_sigterm {
                    fault::terminate(process.id())
                } else {
                    kill(&process)
                }
            }
            Operation::Start
                if process.is_down()
                    && (has_stopped_it || process.status() != Status::Exited(Ok(()))) =>
            {
                process.restart()
            }
            Operation::Pause => process.pause(),
            Operation::Resume => process.resume(),
            Operation::Release => lock(observer).release(index),
            Operation::Reset => lock(observer).reset(index),
            Operation::Disconnect => lock(observer).disconnect(index),
            Operation::Sleep(duration) => clock::sleep(duration).await,
            other => expire(cluster, &other).await,
        }
    }
    episode.end(&mut lock(observer).application);
}

fn kill(process: &Machine) {
    if !process.is_down() {
        process.kill();
    }
}

/// Ends the sessions and the transactions of a process that is down. The brokers' timeouts would take longer than a typical test's
/// faults last.
pub(crate) async fn expire_dead(cluster: &Cluster, index: usize) {
    let operations = std::mem::take(&mut lock(&cluster.shared.observer).instances[index].expiry);
    for operation in &operations {
        expire(cluster, operation).await;
    }
}

/// Errors are ignored: the member has already left, or else the broker's own timeout has the same effect later.
async fn expire(cluster: &Cluster, operation: &Operation) {
    let mut client = cluster.client();
    match operation {
        Operation::AbortTransaction(id) => drop(
            client
                .transactional_producer(id, Duration::from_secs(1))
                .await,
        ),
        Operation::ExpireSession(member) => {
            let coordinator = Whom::Coordinator(&member.group);
            match member.leave() {
                Leave::Classic(request) => drop(
                    client
                        .ask(coordinator, "", &request, |response| {
                            (response.error_code, None)
                        })
                        .await,
                ),
                Leave::Consumer(request) => drop(
                    client
                        .ask(coordinator, "", &request, |response| {
                            (response.error_code, None)
                        })
                        .await,
                ),
                Leave::Share(request) => drop(
                    client
                        .ask(coordinator, "", &request, |response| {
                            (response.error_code, None)
                        })
                        .await,
                ),
                Leave::Streams(request) => drop(
                    client
                        .ask(coordinator, "", &*request, |response| {
                            (response.error_code, None)
                        })
                        .await,
                ),
                _ => {}
            }
        }
        _ => {}
    }
}
