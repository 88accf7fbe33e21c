//! A timer with sub-millisecond precision.
//!
//! Tokio rounds a sleep up to whole milliseconds. Latency is measured from the scheduled time, so that rounding would be reported as
//! the broker's, and can exceed its real latency many times. A thread's timed wait is not rounded, and does not spin.

use std::collections::VecDeque;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::time::Duration;
use std::{io, thread};

use highwater_io_real::clock;
use tokio::sync::oneshot;

type Alarm = (Duration, oneshot::Sender<()>);

/// The handle of the timer thread, which ends when this is dropped.
pub(super) struct Timer(Sender<Alarm>);

impl Timer {
    pub(super) fn start() -> io::Result<Self> {
        let (sender, receiver) = mpsc::channel();
        thread::Builder::new()
            .name("timer".to_owned())
            .spawn(move || serve(&receiver))?;
        Ok(Self(sender))
    }

    /// Waits until [`clock::mono`] reaches `deadline`.
    pub(super) async fn sleep_until(&self, deadline: Duration) {
        if deadline > clock::mono() {
            let (sender, fired) = oneshot::channel();
            self.0.send((deadline, sender)).expect("the timer runs");
            fired.await.expect("the timer runs");
        }
    }
}

fn serve(requests: &Receiver<Alarm>) {
    // Sorted by deadline.
    let mut alarms = VecDeque::<Alarm>::new();
    loop {
        let now = clock::mono();
        while let Some((_, sender)) = alarms.pop_front_if(|(deadline, _)| *deadline <= now) {
            // The sleep may have been cancelled.
            let _ = sender.send(());
        }
        let wait = alarms.front().map_or(Duration::MAX, |(deadline, _)| {
            deadline.saturating_sub(clock::mono())
        });
        match requests.recv_timeout(wait) {
            Ok(alarm) => alarms.insert(alarms.partition_point(|other| other.0 <= alarm.0), alarm),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sleep_is_not_early_and_does_not_wait_for_a_later_one() {
        let timer = Timer::start().unwrap();
        let soon = clock::mono() + Duration::from_millis(5);
        highwater_io_real::process::run(async {
            tokio::select! {
                biased;
                () = timer.sleep_until(soon + Duration::from_secs(120)) => panic!("the later sleep ended first"),
                () = timer.sleep_until(soon) => assert!(clock::mono() >= soon),
            }
        });
    }
}
