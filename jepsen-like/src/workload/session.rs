//! One client process as a workload sees it: typed requests that are recorded in the history.

use std::time::Duration;

use super::Context;
use crate::client::{Client, Failure};
use crate::history::{Function, NO_OFFSET, Op, Outcome, Record};
use crate::options::GroupProtocol;

/// Longer than a fault of the default length with its failover, and shorter than the clients' delivery timeout.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(45);

/// After an error the workload replaces the client process.
pub(super) type Attempt<T = ()> = Result<T, Failure>;

pub(super) struct Session<'a> {
    pub context: &'a Context<'a>,
    pub client: Client,
    process: u32,
    /// Whether the session belongs to the final phase, which outlasts the workload's clients.
    is_final: bool,
}

fn malformed(word: &str) -> Failure {
    Failure::unknown(format!("malformed reply: {word}"))
}

impl<'a> Session<'a> {
    pub(super) fn open(context: &'a Context<'a>, is_final: bool) -> Attempt<Self> {
        let client = context
            .launcher
            .spawn()
            .map_err(|error| context.abort(&error))?;
        Ok(Self {
            context,
            client,
            process: context.next_process(),
            is_final,
        })
    }

    pub(super) fn call(&mut self, request: &str) -> Attempt<String> {
        let timeout = if self.is_final {
            self.context.options.recovery
        } else {
            let longest_fault = self
                .context
                .options
                .lasting
                .iter()
                .copied()
                .fold(0.0, f64::max);
            REQUEST_TIMEOUT + Duration::from_secs_f64(longest_fault)
        };
        self.client.call(request, timeout, &|| {
            !self.is_final && self.context.is_stopped()
        })
    }

    pub(super) fn begin(&self, f: Function) -> Op {
        Op::new(self.process, f, self.context.recorder.now())
    }

    /// Records an operation with the outcome of `result`, and returns `result`.
    pub(super) fn finish<T>(&self, mut op: Op, result: Attempt<T>) -> Attempt<T> {
        if let Err(failure) = &result {
            op.outcome = failure.outcome;
            op.error = Some(failure.reason.as_str().into());
        }
        self.context.record(op)?;
        result
    }

    /// The delivery timeout is long, because a client that gives up on a record resets its sequence
    /// numbers and may then duplicate others. The harness kills such a client instead.
    pub(super) fn create_producer(&mut self, transactional_id: Option<&str>) -> Attempt {
        let mut settings =
            "acks=all enable.idempotence=true linger.ms=0 delivery.timeout.ms=300000".to_owned();
        if let Some(id) = transactional_id {
            settings =
                format!("acks=all linger.ms=0 transactional.id={id} transaction.timeout.ms=15000");
        }
        for setting in &self.context.options.set_producer {
            settings = format!("{settings} {setting}");
        }
        self.call(&format!("producer {} {settings}", self.common_settings()))
            .map(drop)
    }

    pub(super) fn create_consumer(&mut self) -> Attempt {
        let settings = "enable.auto.commit=false auto.offset.reset=earliest isolation.level=read_committed \
                        max.poll.interval.ms=20000";
        let protocol = match self.context.options.group_protocol {
            GroupProtocol::Classic => "session.timeout.ms=6000 heartbeat.interval.ms=500",
            GroupProtocol::Consumer => "group.protocol=consumer",
        };
        self.call(&format!(
            "consumer {} group.id={} {settings} {protocol}",
            self.common_settings(),
            self.context.name
        ))
        .map(drop)
    }

    /// Creates a share consumer, and subscribes it to the input topic.
    pub(super) fn create_share_consumer(&mut self) -> Attempt {
        let (topic, group) = (self.context.topic(0), &self.context.name);
        let settings = self.common_settings();
        self.call(&format!(
            "share {topic} {settings} group.id={group} share.acknowledgement.mode=explicit"
        ))
        .map(drop)
    }

    fn common_settings(&self) -> String {
        let (servers, process) = (&self.context.bootstrap, self.process);
        format!(
            "bootstrap.servers={servers} client.id=process-{process} reconnect.backoff.max.ms=1000 metadata.max.age.ms=5000"
        )
    }

    /// Returns a request whose arguments are `TOPIC:PARTITION:OFFSET`.
    pub(super) fn with_offsets(&self, verb: &str, offsets: &[(u32, i64)]) -> String {
        offsets
            .iter()
            .fold(verb.into(), |line, &(partition, offset)| {
                format!("{line} {}:{offset}", self.context.wire_name(partition))
            })
    }

    /// Parses `TOPIC:PARTITION` and `N` numbers.
    fn parse<const N: usize>(&self, word: &str) -> Attempt<(u32, [i64; N])> {
        let index = word
            .split(':')
            .nth(1)
            .and_then(|index| index.parse::<u32>().ok());
        let step = self.context.options.partitions as usize;
        let mut candidates = (index.unwrap_or(0)..self.context.partitions()).step_by(step);
        let parsed = candidates.find_map(|partition| {
            let numbers = word
                .strip_prefix(&self.context.wire_name(partition))?
                .strip_prefix(':')?;
            let numbers: Option<Vec<i64>> = numbers
                .split(':')
                .map(|number| number.parse().ok())
                .collect();
            Some((partition, numbers?.try_into().ok()?))
        });
        parsed.ok_or_else(|| malformed(word))
    }

    /// Sends records as part of `op`, and waits for their acknowledgements.
    pub(super) fn write(&mut self, op: &mut Op, records: Vec<Record>) -> Attempt {
        let add = |line, record: &Record| {
            format!(
                "{line} {}:{}:{}",
                self.context.wire_name(record.partition),
                record.key,
                record.value
            )
        };
        let request = records.iter().fold("send".to_owned(), add);
        let first = op.writes.len();
        op.writes.extend(records);
        let reply = self.call(&request)?;
        let mut words = reply.split(' ');
        for record in &mut op.writes[first..] {
            record.offset = words
                .next()
                .and_then(|word| word.parse().ok())
                .ok_or_else(|| malformed(&reply))?;
        }
        if op.writes[first..]
            .iter()
            .any(|record| record.offset == NO_OFFSET)
        {
            return Err(Failure::unknown(words.collect::<Vec<_>>().join(" ")));
        }
        Ok(())
    }

    pub(super) fn send(&mut self, records: Vec<Record>) -> Attempt<Vec<Record>> {
        let mut op = self.begin(Function::Send);
        // An error says nothing about earlier attempts of the client, so a send never fails for certain.
        let result = self
            .write(&mut op, records)
            .map_err(|failure| Failure::unknown(failure.reason));
        let writes = op.writes.clone();
        self.finish(op, result).map(|()| writes)
    }

    /// Polls as part of `op`. A change of the assignment is recorded on its own, before `op`.
    pub(super) fn read(&mut self, op: &mut Op) -> Attempt {
        self.read_with("poll", op)
    }

    /// Like [`Self::read`], with `poll` or `acquire`.
    pub(super) fn read_with(&mut self, verb: &str, op: &mut Op) -> Attempt {
        let reply = self.call(verb)?;
        let (assignment, records) = reply
            .split_once('|')
            .map_or((None, &*reply), |(left, right)| (Some(left), right));
        if let Some(assignment) = assignment {
            let mut assigned = self.begin(Function::Assigned);
            for word in assignment.split_whitespace() {
                assigned
                    .offsets
                    .push((self.parse::<1>(&format!("{word}:0"))?.0, NO_OFFSET));
            }
            self.context.record(assigned)?;
        }
        for word in records.split_whitespace() {
            let (word, list) = match word.strip_prefix("dead=") {
                Some(word) => (word, &mut op.dead_letters),
                None => (word, &mut op.reads),
            };
            let (partition, [offset, key, value]) = self.parse(word)?;
            list.push(Record {
                partition,
                offset,
                key,
                value,
            });
        }
        Ok(())
    }

    pub(super) fn poll(&mut self) -> Attempt<Vec<Record>> {
        let mut op = self.begin(Function::Poll);
        let result = self.read(&mut op);
        if result.is_ok() && op.reads.is_empty() && op.dead_letters.is_empty() {
            return Ok(Vec::new());
        }
        let reads = op.reads.clone();
        self.finish(op, result).map(|()| reads)
    }

    /// Sends `assign`, `seek` or `commit`.
    pub(super) fn offsets_request(
        &mut self,
        f: Function,
        verb: &str,
        offsets: Vec<(u32, i64)>,
    ) -> Attempt {
        let mut op = self.begin(f);
        let result = self.call(&self.with_offsets(verb, &offsets));
        op.offsets = offsets;
        self.finish(op, result).map(drop)
    }

    pub(super) fn fetch_committed(&mut self) -> Attempt {
        let mut op = self.begin(Function::Committed);
        let all: Vec<_> = (0..self.context.options.partitions)
            .map(|partition| (partition, 0))
            .collect();
        let result = self
            .call(&self.with_offsets("committed", &all))
            .and_then(|reply| {
                let parse = |word| {
                    self.parse(word)
                        .map(|(partition, [offset])| (partition, offset))
                };
                op.offsets = reply
                    .split_whitespace()
                    .map(parse)
                    .collect::<Attempt<_>>()?;
                Ok(())
            });
        self.finish(op, result)
    }
}

/// Continues after a request that was rejected, and gives up on the client after any other error.
pub(super) fn is_accepted(result: Attempt) -> Attempt<bool> {
    match result {
        Err(failure) if failure.outcome == Outcome::Fail => Ok(false),
        result => result.map(|()| true),
    }
}
