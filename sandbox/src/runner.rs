//! Injects the faults of a schedule in the background.

use std::sync::Weak;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};

use crate::cluster::Cluster;
use crate::error::Error;
use crate::fault::Fault;
use crate::schedule::Step;

type Outcome = Result<Vec<Step>, Error>;

/// A schedule that is running. Dropping it has the effect of [`RunningSchedule::stop`], without the result.
#[derive(Debug)]
#[must_use = "the schedule stops when this is dropped"]
pub struct RunningSchedule {
    thread: Option<(mpsc::Sender<()>, JoinHandle<Outcome>)>,
}

impl RunningSchedule {
    /// The cluster is held weakly, so that dropping the sandbox stops it even if the schedule is still running.
    pub(crate) fn start(
        cluster: Weak<Cluster>,
        steps: impl Iterator<Item = Step> + Send + 'static,
        observer: impl FnMut(&Step, Result<(), &Error>) + Send + 'static,
    ) -> Result<Self, Error> {
        let (stop, stopped) = mpsc::channel();
        let thread = thread::Builder::new()
            .name("sandbox-schedule".to_owned())
            .spawn(move || run(&cluster, steps, observer, &stopped))?;
        Ok(Self {
            thread: Some((stop, thread)),
        })
    }

    /// Stops the schedule and returns the steps that it took. If a node is down or the network is faulty because of the schedule,
    /// the last step restarts the node or heals the network.
    ///
    /// # Errors
    /// The error of the first step that failed. The schedule continues after such a step.
    pub fn stop(mut self) -> Result<Vec<Step>, Error> {
        self.join()
    }

    fn join(&mut self) -> Outcome {
        let Some((stop, thread)) = self.thread.take() else {
            return Ok(Vec::new());
        };
        drop(stop);
        let panicked = |_| Err(Error::Failed("the schedule's observer panicked".to_owned()));
        thread.join().unwrap_or_else(panicked)
    }
}

impl Drop for RunningSchedule {
    fn drop(&mut self) {
        let _ = self.join();
    }
}

fn run(
    cluster: &Weak<Cluster>,
    steps: impl Iterator<Item = Step>,
    mut observer: impl FnMut(&Step, Result<(), &Error>),
    stopped: &mpsc::Receiver<()>,
) -> Outcome {
    let (mut taken, mut first_error) = (Vec::new(), None);
    for step in steps {
        let is_stopped = stopped.recv_timeout(step.pause) != Err(RecvTimeoutError::Timeout);
        let ends_a_fault = matches!(step.fault, Fault::Restart(_) | Fault::Heal);
        let Some(cluster) = cluster.upgrade().filter(|_| ends_a_fault || !is_stopped) else {
            break;
        };
        let result = cluster.inject(&step.fault);
        drop(cluster);
        observer(&step, result.as_ref().copied());
        first_error = first_error.or_else(|| result.err());
        taken.push(step);
    }
    first_error.map_or(Ok(taken), Err)
}
