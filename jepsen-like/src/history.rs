//! The history of a run: one JSON object per line. The checkers and the report read nothing else.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::sync::Mutex;
use std::time::Instant;

use serde::{Deserialize, Serialize};

use crate::Result;
use crate::options::Workload;

pub(crate) const FILE_NAME: &str = "history.jsonl";
pub(crate) const FORMAT: u32 = 1;
/// The offset of a write that was not acknowledged, or of a group that has committed nothing.
pub(crate) const NO_OFFSET: i64 = -1;
/// Marks the detail of a fault that found nothing to act on.
pub(crate) const NO_EFFECT: &str = "no effect:";
/// Microseconds since the start of the run, on the harness's monotonic clock.
pub(crate) type Micros = u64;
pub(crate) const SECOND: Micros = 1_000_000;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(from = "(u32, i64, i64, i64)", into = "(u32, i64, i64, i64)")]
pub(crate) struct Record {
    /// Partitions are numbered across topics: the input topic first, then the output topic.
    pub partition: u32,
    pub offset: i64,
    /// In the `txn` workload, the value of the input record that this one was made from, or 0.
    pub key: i64,
    /// Unique within a run. A negative value is a tombstone.
    pub value: i64,
}

impl From<(u32, i64, i64, i64)> for Record {
    fn from((partition, offset, key, value): (u32, i64, i64, i64)) -> Self {
        Self {
            partition,
            offset,
            key,
            value,
        }
    }
}

impl From<Record> for (u32, i64, i64, i64) {
    fn from(record: Record) -> Self {
        (record.partition, record.offset, record.key, record.value)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Function {
    Send,
    Poll,
    /// The consumer's next poll of each partition in `offsets` starts at that offset.
    Seek,
    /// The group assigned the partitions in `offsets` to this member, and no others.
    Assigned,
    Commit,
    /// The group's committed offsets were fetched.
    Committed,
    /// The application processed `reads`.
    Process,
    Txn,
    /// A transaction whose commit was requested after a successor had taken its transactional id.
    ZombieTxn,
    /// A member of the share group was given the records in `offsets`. A client library also reports them in `reads`.
    Acquire,
    /// A member of the share group acknowledged the records in `offsets` as processed.
    Accept,
    /// It asked for another delivery of them.
    Release,
    /// It gave them up as dead letters.
    Reject,
    /// The harness waited for the group to commit the last input records. For a share group, `offsets` names these records.
    Drain,
    /// A new consumer read all partitions, up to records that were written after everything else.
    FinalRead,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Outcome {
    Ok,
    /// The operation did not take effect.
    Fail,
    /// The operation may have taken effect, or may do so later.
    Unknown,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Op {
    /// One client process. A restarted client gets a new number.
    pub process: u32,
    pub f: Function,
    pub outcome: Outcome,
    pub start: Micros,
    pub end: Micros,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub writes: Vec<Record>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reads: Vec<Record>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub offsets: Vec<(u32, i64)>,
    /// Dead letters that were read, each with the partition and offset of its original.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub dead_letters: Vec<Record>,
    /// For `Acquire`: the earliest time at which the fetch of the records can have been sent. The default is `start`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fetched_after: Option<Micros>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<Box<str>>,
    /// The line of the history file, from 1.
    #[serde(skip)]
    pub line: usize,
}

impl Op {
    pub(crate) fn new(process: u32, f: Function, start: Micros) -> Self {
        let (writes, reads, offsets) = (Vec::new(), Vec::new(), Vec::new());
        let outcome = Outcome::Ok;
        Self {
            process,
            f,
            outcome,
            start,
            end: start,
            writes,
            reads,
            offsets,
            dead_letters: Vec::new(),
            fetched_after: None,
            error: None,
            line: 0,
        }
    }

    pub(crate) fn is_ok(&self) -> bool {
        self.outcome == Outcome::Ok
    }

    pub(crate) fn is_txn(&self) -> bool {
        matches!(self.f, Function::Txn | Function::ZombieTxn)
    }

    pub(crate) fn is_share(&self) -> bool {
        matches!(
            self.f,
            Function::Acquire | Function::Accept | Function::Release | Function::Reject
        )
    }

    /// Returns the writes that must survive. A send can be acknowledged in part, a transaction cannot.
    pub(crate) fn acknowledged(&self) -> impl Iterator<Item = &Record> {
        let counts = self.is_ok() || (!self.is_txn() && self.outcome == Outcome::Unknown);
        self.writes
            .iter()
            .filter(move |write| counts && write.offset != NO_OFFSET)
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Header {
    pub format: u32,
    pub workload: Workload,
    pub partitions: u32,
    /// How long the cluster may take to accept writes after the last fault is healed.
    pub recovery: Micros,
    /// Whether the share group has `share.ordering=key`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_ordered_by_key: bool,
    /// What the report says about the run: the target, the client, the seed and the settings.
    #[serde(default)]
    pub about: BTreeMap<String, String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Fault {
    pub kind: String,
    pub detail: String,
    pub start: Micros,
    pub end: Micros,
    /// Present only with `--rounds`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery: Option<Recovery>,
}

/// The result of waiting, after a fault, for complete ISRs and an acknowledged write on every input partition.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Recovery {
    /// The time since the end of the fault.
    Took(Micros),
    /// What was still wrong when the recovery time was over.
    Failed(String),
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Line {
    Start(Header),
    Op(Op),
    Fault(Fault),
    /// A broker exited although the harness had not killed it.
    Exit(String),
    /// All faults are over.
    Healed(Micros),
    End(Micros),
}

#[derive(Debug)]
pub(crate) struct History {
    pub header: Header,
    pub ops: Vec<Op>,
    pub faults: Vec<Fault>,
    pub exits: Vec<String>,
    pub healed: Micros,
    pub end: Micros,
}

impl History {
    pub(crate) fn load(directory: &Path) -> Result<Self> {
        let path = directory.join(FILE_NAME);
        let in_file = |error: &dyn std::fmt::Display| format!("{}: {error}", path.display());
        let file = File::open(&path).map_err(|error| in_file(&error))?;
        Ok(Self::parse(BufReader::new(file)).map_err(|error| in_file(&error))?)
    }

    pub(crate) fn parse(input: impl BufRead) -> Result<Self> {
        let (mut header, mut healed, mut end) = (None::<Header>, None, None);
        let (mut ops, mut faults, mut exits) = (Vec::new(), Vec::new(), Vec::new());
        let mut number = 0;
        for text in input.lines() {
            number += 1;
            let bad = |why: &str| format!("line {number}: {why}");
            let text = text.map_err(|error| bad(&error.to_string()))?;
            let line = serde_json::from_str(&text)
                .map_err(|error| bad(&error.to_string().replace(" at line 1 ", " at ")))?;
            match (line, &header) {
                _ if end.is_some() => Err(bad("nothing may follow `end`"))?,
                (Line::Start(first), None) if first.format == FORMAT => header = Some(first),
                (Line::Start(_), None) => Err(bad("this release reads only format 1"))?,
                (_, None) | (Line::Start(_), _) => Err(bad("`start` must come first, and once"))?,
                (Line::Op(mut op), Some(header)) => {
                    validate(&op, header).map_err(bad)?;
                    op.line = number;
                    op.writes.shrink_to_fit();
                    op.reads.shrink_to_fit();
                    ops.push(op);
                }
                (Line::Fault(fault), _) if fault.end < fault.start => {
                    Err(bad("the fault ends before it starts"))?
                }
                (Line::Fault(fault), _) => faults.push(fault),
                (Line::Exit(text), _) => exits.push(text),
                (Line::Healed(time), _) => healed = Some(time),
                (Line::End(_), _) if healed.is_none() => Err(bad("`healed` must precede `end`"))?,
                (Line::End(time), _) => end = Some(time),
            }
        }
        match (header, healed, end) {
            (Some(header), Some(healed), Some(end)) => Ok(Self {
                header,
                ops,
                faults,
                exits,
                healed,
                end,
            }),
            _ => Err(format!(
                "line {}: the history is truncated: `end` is missing",
                number + 1
            ))?,
        }
    }
}

fn validate(op: &Op, header: &Header) -> Result<(), &'static str> {
    if op.end < op.start {
        return Err("the operation ends before it starts");
    }
    let records = op
        .writes
        .iter()
        .chain(&op.reads)
        .chain(&op.dead_letters)
        .map(|record| record.partition);
    if records
        .chain(op.offsets.iter().map(|at| at.0))
        .any(|p| p >= header.partitions)
    {
        return Err("the operation names a partition that the run does not have");
    }
    Ok(())
}

/// Appends to a history. Lines are not buffered, so a harness that dies leaves what it saw.
pub(crate) struct Recorder {
    file: Mutex<File>,
    began: Instant,
}

impl Recorder {
    pub(crate) fn create(directory: &Path) -> Result<Self> {
        let file = Mutex::new(File::create_new(directory.join(FILE_NAME))?);
        Ok(Self {
            file,
            began: Instant::now(),
        })
    }

    pub(crate) fn now(&self) -> Micros {
        self.began.elapsed().as_micros() as Micros
    }

    pub(crate) fn write(&self, line: &Line) -> Result<()> {
        let mut text = serde_json::to_vec(line)?;
        text.push(b'\n');
        let written = crate::lock(&self.file).write_all(&text);
        Ok(written.map_err(|error| format!("cannot write the history: {error}"))?)
    }
}
