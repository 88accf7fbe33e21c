//! Assertions on what an application delivers from an input topic to an output topic.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use highwater_client::ConsumerRecord;
use highwater_io_sim::clock;

use crate::cluster::{Cluster, TopicReader, lock};
use crate::replay::Failure;
use crate::timeline;

/// How often the topics are read while the application catches up.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

const REPEATED: &str = "repeated input IDs";
const LOST: &str = "lost records";

type Identify = Box<dyn Fn(&ConsumerRecord) -> Option<Bytes> + Send + Sync>;

/// How often each input record must appear in the output.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Guarantee {
    /// No record is lost.
    AtLeastOnce,
    /// No record is duplicated.
    AtMostOnce,
    /// No record is lost or duplicated.
    ExactlyOnce,
}

impl fmt::Display for Guarantee {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::AtLeastOnce => "at-least-once",
            Self::AtMostOnce => "at-most-once",
            Self::ExactlyOnce => "exactly-once",
        })
    }
}

/// The details of [`Cluster::assert_delivery`], for an application that changes keys, filters records or is slow.
///
/// ```
/// use highwater_sim::{Delivery, Guarantee};
///
/// // An invoice's value is the key of its order. Orders without a value get no invoice.
/// let delivery = Delivery::new(Guarantee::ExactlyOnce, "orders", "invoices")
///     .input_id(|order| order.value.as_ref().and(order.key.clone()))
///     .output_id(|invoice| invoice.value.clone());
/// ```
#[must_use]
pub struct Delivery {
    guarantee: Guarantee,
    input: String,
    output: String,
    input_id: Identify,
    output_id: Identify,
    quiet_time: Duration,
}

impl fmt::Debug for Delivery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} from {} to {}",
            self.guarantee, self.input, self.output
        )
    }
}

/// A broken guarantee.
#[derive(Debug)]
pub(crate) struct Violation<'a> {
    kind: &'static str,
    pub(crate) what: String,
    /// The records that show it.
    evidence: Vec<&'a ConsumerRecord>,
}

/// The input and output records that have one ID.
type Matched<'a> = (Vec<&'a ConsumerRecord>, Vec<&'a ConsumerRecord>);

impl Delivery {
    /// Returns an assertion that matches input and output records by their keys.
    pub fn new(guarantee: Guarantee, input: &str, output: &str) -> Self {
        Self {
            guarantee,
            input: input.to_owned(),
            output: output.to_owned(),
            input_id: Box::new(key_of),
            output_id: Box::new(key_of),
            quiet_time: Duration::from_secs(60),
        }
    }

    /// Sets how an input record is identified. `None` means that the record needs no output.
    pub fn input_id(
        mut self,
        id: impl Fn(&ConsumerRecord) -> Option<Bytes> + Send + Sync + 'static,
    ) -> Self {
        self.input_id = Box::new(id);
        self
    }

    /// Sets how to get the input record's ID from an output record. `None` means that the record is ignored.
    pub fn output_id(
        mut self,
        id: impl Fn(&ConsumerRecord) -> Option<Bytes> + Send + Sync + 'static,
    ) -> Self {
        self.output_id = Box::new(id);
        self
    }

    /// Sets how long both topics must be without new records before the application counts as finished. The assertion waits twice as
    /// long before it reports a loss. The default is 60 s, which is longer than a consumer's default session timeout.
    pub fn quiet_time(mut self, time: Duration) -> Self {
        self.quiet_time = time;
        self
    }

    fn matched<'a>(
        &self,
        input: &'a [ConsumerRecord],
        output: &'a [ConsumerRecord],
    ) -> BTreeMap<Bytes, Matched<'a>> {
        let mut by_id: BTreeMap<Bytes, Matched<'a>> = BTreeMap::new();
        for record in input {
            if let Some(id) = (self.input_id)(record) {
                by_id.entry(id).or_default().0.push(record);
            }
        }
        for record in output {
            if let Some(id) = (self.output_id)(record) {
                by_id.entry(id).or_default().1.push(record);
            }
        }
        by_id
    }

    /// Returns true if every input record has an output record.
    pub(crate) fn is_complete(&self, input: &[ConsumerRecord], output: &[ConsumerRecord]) -> bool {
        self.matched(input, output)
            .values()
            .all(|(inputs, outputs)| outputs.len() >= inputs.len())
    }

    /// Compares the topics.
    pub(crate) fn check<'a>(
        &self,
        input: &'a [ConsumerRecord],
        output: &'a [ConsumerRecord],
    ) -> Result<(), Violation<'a>> {
        let by_id = self.matched(input, output);
        let (source, sink) = (&self.input, &self.output);
        let empty = |topic: &str| {
            let what =
                format!("{topic} has no records to compare, so the assertion would check nothing");
            Err(Violation {
                kind: "no records",
                what,
                evidence: Vec::new(),
            })
        };
        if by_id.values().all(|(inputs, _)| inputs.is_empty()) {
            return empty(source);
        }
        let classify = |(inputs, outputs): &Matched<'_>| match (inputs.len(), outputs.len()) {
            (0, _) => Some("unexpected records"),
            // A duplicate of one of them could hide the loss of another.
            (2.., _) => Some(REPEATED),
            (wanted, found) if found < wanted && self.guarantee != Guarantee::AtMostOnce => {
                Some(LOST)
            }
            (wanted, found) if found > wanted && self.guarantee != Guarantee::AtLeastOnce => {
                Some("duplicated records")
            }
            _ => None,
        };
        let wrong = || {
            by_id
                .iter()
                .filter_map(|(id, matched)| Some((classify(matched)?, id, matched)))
        };
        let Some((kind, id, (inputs, outputs))) =
            wrong().min_by_key(|(_, _, (inputs, outputs))| {
                inputs
                    .iter()
                    .chain(outputs)
                    .map(|record| record.timestamp)
                    .min()
            })
        else {
            return if by_id.values().all(|(_, outputs)| outputs.is_empty()) {
                empty(sink)
            } else {
                Ok(())
            };
        };
        let mut what = format!(
            "\"{}\" is {} but {} (wrong IDs: {} of {})",
            id[..id.len().min(100)].escape_ascii(),
            locations(source, inputs),
            locations(sink, outputs),
            wrong().count(),
            by_id.len(),
        );
        if kind == REPEATED {
            what += "; each input record needs its own ID: use unique keys, or Delivery::input_id and Delivery::output_id";
        }
        let evidence = if outputs.len() > inputs.len() {
            outputs
        } else {
            inputs
        };
        Err(Violation {
            kind,
            what,
            evidence: evidence.clone(),
        })
    }
}

fn key_of(record: &ConsumerRecord) -> Option<Bytes> {
    let place = place(record);
    assert!(
        record.key.is_some(),
        "the record at {place} has no key: identify records with Delivery::input_id and Delivery::output_id"
    );
    record.key.clone()
}

fn place(record: &ConsumerRecord) -> String {
    format!(
        "{}-{} offset {}",
        record.topic, record.partition, record.offset
    )
}

fn locations(topic: &str, records: &[&ConsumerRecord]) -> String {
    let places = Vec::from_iter(records.iter().take(3).map(|record| place(record))).join(", ");
    match records.len() {
        0 => format!("not in {topic}"),
        1 => format!("once in {topic} ({places})"),
        count => format!(
            "{count} times in {topic} ({places}{})",
            if count > 3 { ", ..." } else { "" }
        ),
    }
}

impl Cluster {
    /// Asserts that every key of `input` is in `output` at least once. See [`Self::assert_delivery`].
    pub async fn assert_at_least_once(&self, input: &str, output: &str) {
        self.assert_delivery(Delivery::new(Guarantee::AtLeastOnce, input, output))
            .await;
    }

    /// Asserts that no key of `input` is in `output` twice. See [`Self::assert_delivery`].
    pub async fn assert_at_most_once(&self, input: &str, output: &str) {
        self.assert_delivery(Delivery::new(Guarantee::AtMostOnce, input, output))
            .await;
    }

    /// Asserts that every key of `input` is in `output` exactly once. See [`Self::assert_delivery`].
    pub async fn assert_exactly_once(&self, input: &str, output: &str) {
        self.assert_delivery(Delivery::new(Guarantee::ExactlyOnce, input, output))
            .await;
    }

    /// Waits for the random faults to end, [undoes all faults](Self::recover), waits until the application has stopped writing, and
    /// compares the two topics as a `read_committed` consumer sees them.
    ///
    /// If the guarantee is broken, the seed fails and this future never completes. It also fails if an output record has no input
    /// record, if two input records have the same key or ID, or if a topic is empty.
    ///
    /// # Panics
    /// If a topic cannot be read.
    pub async fn assert_delivery(&self, delivery: Delivery) {
        assert!(
            delivery.input != delivery.output,
            "the input and the output are both {}",
            delivery.input
        );
        self.random_faults_ended().await;
        self.recover();
        let mut readers =
            [&delivery.input, &delivery.output].map(|topic| TopicReader::new(self.client(), topic));
        let (mut count, mut changed) = (0, clock::mono());
        loop {
            // The output first, so that each of its records has its input record.
            for reader in readers.iter_mut().rev() {
                reader
                    .catch_up()
                    .await
                    .unwrap_or_else(|error| panic!("cannot check {delivery:?}: {error}"));
            }
            let [input, output] = readers.each_ref().map(|reader| &reader.records);
            if input.len() + output.len() > count {
                (count, changed) = (input.len() + output.len(), clock::mono());
            }
            // Waiting cannot undo a duplicate, and an application that keeps writing them would never be quiet.
            if matches!(delivery.check(input, output), Err(violation) if violation.kind != LOST && !violation.evidence.is_empty())
            {
                break;
            }
            let quiet = clock::mono() - changed;
            if quiet >= delivery.quiet_time
                && (quiet >= 2 * delivery.quiet_time || delivery.is_complete(input, output))
            {
                break;
            }
            clock::sleep(POLL_INTERVAL.min(delivery.quiet_time)).await;
        }
        let Err(Violation {
            kind,
            mut what,
            evidence,
        }) = delivery.check(&readers[0].records, &readers[1].records)
        else {
            return;
        };
        for record in evidence.iter().take(3).filter(|_| kind != REPEATED) {
            timeline::mark_at_timestamp(
                record.timestamp,
                format!(
                    "the {} is written: {}",
                    kind.trim_end_matches('s'),
                    place(record)
                ),
            );
        }
        if let Some(error) = lock(&self.shared.last_exit)
            .as_ref()
            .filter(|_| kind == LOST || readers[1].records.is_empty())
        {
            what += &format!("; the last error of a process was {error:?}");
        }
        self.fail(Failure {
            property: format!("{} ({kind})", delivery.guarantee),
            what,
        });
        std::future::pending().await
    }
}

#[cfg(test)]
mod tests {
    use highwater_batches::Record;
    use highwater_client::Fetched;
    use highwater_core::records::Compression;
    use highwater_core::records::build::Producer;

    use super::Guarantee::{AtLeastOnce, AtMostOnce, ExactlyOnce};
    use super::*;

    /// Returns a record for each byte of `keys`.
    fn topic(keys: &str) -> Vec<ConsumerRecord> {
        let record = |key| Record {
            key: Some(vec![key].into()),
            ..Record::default()
        };
        let records = Vec::from_iter(keys.bytes().map(record));
        if records.is_empty() {
            return Vec::new();
        }
        let batches = highwater_batches::batch(&records, Producer::NONE, Compression::None);
        let fetched = Fetched {
            partition: 0,
            batches,
            end: 0,
            aborted: Vec::new(),
        };
        fetched.records("t", 0).unwrap().0
    }

    #[test]
    fn each_guarantee_allows_only_its_own_anomaly() {
        let (lost, duplicated) = (Some("lost records"), Some("duplicated records"));
        for (input, output, expected) in [
            ("abc", "cab", [None, None, None]),
            ("aab", "aba", [Some(REPEATED); 3]),
            ("abc", "ac", [lost, None, lost]),
            ("abc", "abbc", [None, duplicated, duplicated]),
            ("abc", "abcx", [Some("unexpected records"); 3]),
            ("", "", [Some("no records"); 3]),
            ("abc", "", [lost, Some("no records"), lost]),
        ] {
            let (inputs, outputs) = (topic(input), topic(output));
            let found = [AtLeastOnce, AtMostOnce, ExactlyOnce].map(|guarantee| {
                Delivery::new(guarantee, "in", "out")
                    .check(&inputs, &outputs)
                    .err()
                    .map(|error| error.kind)
            });
            assert_eq!(found, expected, "{input} to {output}");
        }
    }

    #[test]
    fn ids_can_filter_and_translate() {
        let delivery = Delivery::new(ExactlyOnce, "in", "out")
            .input_id(|record| record.key.clone().filter(|key| key != "b"))
            .output_id(|record| Some(record.key.as_ref()?.to_ascii_lowercase().into()));
        assert!(delivery.check(&topic("abc"), &topic("AC")).is_ok());
        assert!(delivery.check(&topic("abc"), &topic("A")).is_err());
    }
}
