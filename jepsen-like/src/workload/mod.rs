//! Runs the clients of a workload beside the nemesis, and then the final phase.

mod finish;
mod roles;
mod session;
mod share;
mod txn;

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU32, AtomicU64, Ordering::SeqCst};
use std::time::{Duration, Instant};

use self::session::{Attempt, Session};
use crate::client::{Failure, Launcher};
use crate::history::{Line, Micros, NO_OFFSET, Op, Record, Recorder, SECOND};
use crate::options::{Options, Workload};
use crate::random::Random;
use crate::system::cluster::Node;
use crate::system::sandbox;
use crate::{Result, lock, nemesis};

/// What one client process does until an error or a planned crash. The number tells equal roles apart.
type Role = fn(&mut Session, &mut Random, u32) -> Attempt;

fn roles(workload: Workload) -> &'static [Role] {
    match workload {
        Workload::Queue | Workload::Compaction => &[
            roles::produce,
            roles::produce,
            roles::consume,
            roles::consume,
        ],
        Workload::AtLeastOnce | Workload::AtMostOnce => {
            &[roles::member, roles::member, roles::produce]
        }
        Workload::Txn => &[
            txn::transform,
            txn::transform,
            txn::mix,
            txn::mix,
            roles::produce,
        ],
        Workload::Share => &[
            share::member,
            share::member,
            share::direct_member,
            share::read_dead_letters,
            roles::produce,
        ],
    }
}

/// What the threads of a run share.
pub(crate) struct Context<'a> {
    pub options: &'a Options,
    pub recorder: Recorder,
    pub launcher: Launcher,
    /// The group id, and the prefix of topics and transactional ids.
    pub name: String,
    bootstrap: String,
    processes: AtomicU32,
    values: AtomicI64,
    acknowledged: AtomicU64,
    read: AtomicU64,
    /// The highest offset that the group is known to have committed, per input partition.
    committed: Vec<AtomicI64>,
    /// When the latest acknowledged write began, per input partition.
    written: Vec<AtomicU64>,
    share: Mutex<share::Progress>,
    is_healed: AtomicBool,
    is_stopped: AtomicBool,
    error: Mutex<Option<String>>,
}

impl<'a> Context<'a> {
    pub(crate) fn new(
        options: &'a Options,
        recorder: Recorder,
        launcher: Launcher,
        name: String,
        bootstrap: String,
    ) -> Self {
        Self {
            options,
            recorder,
            launcher,
            name,
            bootstrap,
            processes: 0.into(),
            values: 1.into(),
            acknowledged: 0.into(),
            read: 0.into(),
            committed: (0..options.partitions).map(|_| 0.into()).collect(),
            written: (0..options.partitions).map(|_| 0.into()).collect(),
            share: Mutex::default(),
            is_healed: false.into(),
            is_stopped: false.into(),
            error: None.into(),
        }
    }

    pub(crate) fn partitions(&self) -> u32 {
        if matches!(self.options.workload, Workload::Txn | Workload::Share) {
            2 * self.options.partitions
        } else {
            self.options.partitions
        }
    }

    pub(crate) fn topic(&self, partition: u32) -> String {
        if self.options.workload == Workload::Share && partition >= self.options.partitions {
            return format!("dlq.{}", self.name);
        }
        format!(
            "{}-{}",
            self.name,
            if partition < self.options.partitions {
                "in"
            } else {
                "out"
            }
        )
    }

    pub(crate) fn transactional_id(&self, slot: u32) -> String {
        format!("{}-{slot}", self.name)
    }

    pub(crate) fn say(&self, text: &str) {
        crate::say(&format!("{:4} s  {text}", self.recorder.now() / SECOND));
    }

    /// Returns an input partition that has acknowledged no write that began after `time`.
    pub(crate) fn unwritten_since(&self, time: Micros) -> Option<usize> {
        self.written
            .iter()
            .position(|latest| latest.load(SeqCst) <= time)
    }

    fn wire_name(&self, partition: u32) -> String {
        format!(
            "{}:{}",
            self.topic(partition),
            partition % self.options.partitions
        )
    }

    fn next_process(&self) -> u32 {
        self.processes.fetch_add(1, SeqCst)
    }

    fn new_record(&self, partition: u32, key: i64) -> Record {
        Record {
            partition,
            offset: NO_OFFSET,
            key,
            value: self.values.fetch_add(1, SeqCst),
        }
    }

    fn is_healed(&self) -> bool {
        self.is_healed.load(SeqCst)
    }

    fn is_stopped(&self) -> bool {
        self.is_stopped.load(SeqCst) || sandbox::check_interrupt().is_err()
    }

    /// Waits for the client's next turn under `--rate`, and returns whether the workload goes on.
    fn pace(&self) -> bool {
        std::thread::sleep(Duration::from_secs(1) / self.options.rate);
        !self.is_stopped()
    }

    /// Ends the run because the harness itself failed.
    fn abort(&self, error: &dyn std::fmt::Display) -> Failure {
        lock(&self.error).get_or_insert_with(|| error.to_string());
        sandbox::interrupt();
        Failure::unknown(error.to_string())
    }

    fn record(&self, mut op: Op) -> Attempt {
        op.end = self.recorder.now();
        self.acknowledged
            .fetch_add(op.acknowledged().count() as u64, SeqCst);
        self.read.fetch_add(op.reads.len() as u64, SeqCst);
        for write in op.acknowledged() {
            if let Some(latest) = self.written.get(write.partition as usize) {
                latest.fetch_max(op.start, SeqCst);
            }
        }
        for &(partition, offset) in crate::check::committed_offsets(&op) {
            if let Some(highest) = self.committed.get(partition as usize) {
                highest.fetch_max(offset, SeqCst);
            }
        }
        lock(&self.share).note(&op);
        self.recorder
            .write(&Line::Op(op))
            .map_err(|error| self.abort(&error))
    }
}

/// Keeps one role filled, with a new process after every error or crash.
fn supervise(context: &Context, role: Role, slot: u32) {
    let mut random = Random::new(context.options.seed, 2 + u64::from(slot));
    while !context.is_stopped() {
        let result = Session::open(context, false)
            .and_then(|mut session| role(&mut session, &mut random, slot));
        if let (Err(failure), false) = (result, context.is_stopped()) {
            context.say(&format!("replacing client {slot}: {}", failure.reason));
            let _ = sandbox::sleep(Duration::from_millis(500));
        }
    }
}

fn show_progress(context: &Context) {
    let mut shown = Instant::now();
    while !context.is_stopped() {
        std::thread::sleep(Duration::from_millis(100));
        if shown.elapsed() >= Duration::from_secs(5) {
            shown = Instant::now();
            context.say(&format!(
                "{} records acknowledged, {} read",
                context.acknowledged.load(SeqCst),
                context.read.load(SeqCst)
            ));
        }
    }
}

/// Stops the clients when it is dropped, so that a panic cannot leave the run waiting for them.
struct StopClients<'a>(&'a AtomicBool);

impl Drop for StopClients<'_> {
    fn drop(&mut self) {
        self.0.store(true, SeqCst);
    }
}

fn faults_and_recovery(context: &Context, nodes: &mut [Node]) -> Result<()> {
    let _stop = StopClients(&context.is_stopped);
    // Clients can take seconds to start, and a fault before the first write would test nothing.
    let deadline = Instant::now() + context.options.recovery;
    while context.acknowledged.load(SeqCst) == 0 {
        if Instant::now() > deadline {
            Err("no write was acknowledged before the first fault; see clients.log")?;
        }
        sandbox::sleep(Duration::from_millis(100))?;
    }
    nemesis::run(nodes, context)?;
    context.is_healed.store(true, SeqCst);
    context
        .recorder
        .write(&Line::Healed(context.recorder.now()))?;
    context.say("all faults are healed; waiting for recovery");
    finish::recover(context);
    Ok(())
}

pub(crate) fn run(context: &Context, nodes: &mut [Node]) -> Result<()> {
    let result = std::thread::scope(|scope| {
        for (slot, &role) in (0..).zip(roles(context.options.workload)) {
            scope.spawn(move || supervise(context, role, slot));
        }
        scope.spawn(|| show_progress(context));
        faults_and_recovery(context, nodes)
    });
    if result.is_ok() {
        context.say("reading all partitions");
        finish::final_read(context);
    }
    if let Some(error) = lock(&context.error).take() {
        Err(error)?;
    }
    result?;
    sandbox::check_interrupt()?;
    nemesis::restart(nodes, context)
}
