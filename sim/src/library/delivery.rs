//! Assertions on what an application delivers from an input topic to an output topic, or to other effects.

use std::collections::BTreeSet;
use std::fmt;
use std::pin::Pin;
use std::time::Duration;

use bytes::Bytes;
use highwater_client::ConsumerRecord;
use highwater_io_sim::clock;
use highwater_testkit::delivery::{Checker, Entry, Kind, Violation};

use crate::library::cluster::{Cluster, TopicReader, lock};
use crate::library::effects::Effects;
use crate::library::replay::Failure;
use crate::library::timeline;

/// How often the topics are read while the application catches up.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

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
    /// The name of the output topic, or of the effects.
    output: String,
    effects: Option<Effects>,
    is_ordered: bool,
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

impl Delivery {
    /// Returns an assertion that matches input and output records by their keys.
    pub fn new(guarantee: Guarantee, input: &str, output: &str) -> Self {
        Self {
            guarantee,
            input: input.to_owned(),
            output: output.to_owned(),
            effects: None,
            is_ordered: false,
            input_id: Box::new(key_of),
            output_id: Box::new(key_of),
            quiet_time: Duration::from_secs(60),
        }
    }

    /// Returns an assertion that each record of `input` has the effect whose ID is the record's key.
    pub fn to_effects(guarantee: Guarantee, input: &str, effects: Effects) -> Self {
        let delivery = Self::new(guarantee, input, effects.name());
        Self {
            effects: Some(effects),
            ..delivery
        }
    }

    /// Also asserts that the outputs of each key are in the order of its input records. Keys then repeat, so identify the records
    /// with [`Self::input_id`] and [`Self::output_id`]. With at-least-once, it is enough that one output of each record is in order.
    pub fn ordered(mut self) -> Self {
        self.is_ordered = true;
        self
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

    fn outputs(&self, output: &[ConsumerRecord]) -> Vec<Entry> {
        self.effects
            .as_ref()
            .map_or_else(|| entries(output, &self.output_id), Effects::list)
    }

    /// Returns true if every input record has an output.
    pub(crate) fn is_complete(&self, input: &[ConsumerRecord], output: &[ConsumerRecord]) -> bool {
        let ids = BTreeSet::from_iter(self.outputs(output).into_iter().map(|entry| entry.id));
        entries(input, &self.input_id)
            .iter()
            .all(|entry| ids.contains(&entry.id))
    }

    pub(crate) fn check(
        &self,
        input: &[ConsumerRecord],
        output: &[ConsumerRecord],
    ) -> Result<(), Violation> {
        let mut checker = Checker::new(&self.input, &self.output);
        checker.forbids_loss = self.guarantee != Guarantee::AtMostOnce;
        checker.forbids_duplicates = self.guarantee != Guarantee::AtLeastOnce;
        checker.is_ordered = self.is_ordered;
        checker.check(&entries(input, &self.input_id), &self.outputs(output))
    }
}

fn entries(records: &[ConsumerRecord], identify: &Identify) -> Vec<Entry> {
    let entry = |record: &ConsumerRecord| {
        Some(Entry::record(
            identify(record)?,
            record.key.clone(),
            (&record.topic, record.partition, record.offset),
            record.timestamp,
        ))
    };
    records.iter().filter_map(entry).collect()
}

fn key_of(record: &ConsumerRecord) -> Option<Bytes> {
    let ConsumerRecord {
        topic,
        partition,
        offset,
        key,
        ..
    } = record;
    assert!(
        key.is_some(),
        "the record at {topic}-{partition} offset {offset} has no key: identify records with Delivery::input_id and Delivery::output_id"
    );
    key.clone()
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

    /// Asserts that every key of `input` is among the effects as often as `guarantee` says. See [`Self::assert_delivery`].
    pub async fn assert_effects(&self, guarantee: Guarantee, input: &str, effects: Effects) {
        self.assert_delivery(Delivery::to_effects(guarantee, input, effects))
            .await;
    }

    /// Waits for the random faults to end, [undoes all faults](Self::recover), waits until the application has stopped writing, and
    /// compares the two topics as a `read_committed` consumer sees them.
    ///
    /// If the guarantee is broken, the seed fails and this future never completes. It also fails if an output record has no input
    /// record, if two input records have the same key or ID, if a topic is empty, or, with aimed faults, if
    /// processes keep fencing each other because they share a transactional ID.
    ///
    /// # Panics
    /// If a topic cannot be read.
    pub async fn assert_delivery(&self, delivery: Delivery) {
        self.boxed_check(delivery).await;
    }

    /// A crate compiles each future that it awaits, unless that is behind a `dyn`. This one includes much of the client.
    fn boxed_check(&self, delivery: Delivery) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(self.check_delivery(delivery))
    }

    async fn check_delivery(&self, delivery: Delivery) {
        let has_topic = delivery.effects.is_none();
        assert!(
            !has_topic || delivery.input != delivery.output,
            "the input and the output are both {}",
            delivery.input
        );
        self.random_faults_ended().await;
        self.recover();
        let mut readers =
            [&delivery.input, &delivery.output].map(|topic| TopicReader::new(self.client(), topic));
        let (mut count, mut changed) = (0, clock::mono());
        let result = loop {
            self.check_fencing().await;
            // The output first, so that each of its records has its input record.
            let effects = delivery
                .effects
                .as_ref()
                .map_or(0, |effects| effects.list().len());
            for reader in readers.iter_mut().take(1 + usize::from(has_topic)).rev() {
                reader
                    .catch_up()
                    .await
                    .unwrap_or_else(|error| panic!("cannot check {delivery:?}: {error}"));
            }
            if delivery
                .effects
                .as_ref()
                .is_some_and(|later| later.list().len() != effects)
            {
                continue;
            }
            let [input, output] = readers.each_ref().map(|reader| &reader.records);
            if input.len() + output.len() + effects != count {
                (count, changed) = (input.len() + output.len() + effects, clock::mono());
            }
            let (result, quiet) = (delivery.check(input, output), clock::mono() - changed);
            // Waiting cannot undo a duplicate, and an application that keeps writing them would never be quiet.
            if result.as_ref().is_err_and(|violation| violation.is_final)
                || quiet >= delivery.quiet_time
                    && (quiet >= 2 * delivery.quiet_time || delivery.is_complete(input, output))
            {
                break result;
            }
            clock::sleep(POLL_INTERVAL.min(delivery.quiet_time)).await;
        };
        if let Err(violation) = result {
            self.report(&delivery, violation, &readers[0].records);
            std::future::pending().await
        }
    }

    /// Fails the seed if processes keep taking a transactional ID from each other. They lose no record, but spend their time restarting.
    async fn check_fencing(&self) {
        let warning = {
            let observer = lock(&self.shared.observer);
            observer
                .application
                .repeated_fencing()
                .filter(|_| observer.is_aiming)
        };
        if let Some(warning) = warning {
            self.fail(Failure {
                property: "processes fence each other".to_owned(),
                what: warning.message,
            });
            std::future::pending().await
        }
    }

    fn report(
        &self,
        delivery: &Delivery,
        Violation {
            kind,
            mut what,
            evidence,
            ..
        }: Violation,
        input: &[ConsumerRecord],
    ) {
        if kind == Kind::RepeatedInput {
            what += "; each input record needs its own ID: use unique keys, or Delivery::input_id and Delivery::output_id";
        } else if let Some(first) = evidence.first() {
            // The stories follow records by their keys.
            let record = input
                .iter()
                .find(|record| (delivery.input_id)(record).as_ref() == Some(&first.id));
            timeline::focus(
                record
                    .and_then(|record| record.key.as_ref())
                    .unwrap_or(&first.id),
            );
            // The timeline opens at the first mark, so the second output of a duplicate comes first.
            for entry in evidence.iter().take(3).rev() {
                timeline::mark_at_timestamp(
                    entry.timestamp,
                    format!(
                        "the {} is written: {entry}",
                        kind.to_string().trim_end_matches('s')
                    ),
                );
            }
        }
        if let Some(error) = lock(&self.shared.last_exit)
            .as_ref()
            .filter(|_| matches!(kind, Kind::Lost | Kind::Empty))
        {
            what += &format!("; the last error of a process was {error:?}");
        }
        self.fail(Failure {
            property: format!("{} ({kind})", delivery.guarantee),
            what,
        });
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
        let passes = |output| {
            [AtLeastOnce, AtMostOnce, ExactlyOnce].map(|guarantee| {
                Delivery::new(guarantee, "in", "out")
                    .check(&topic("abc"), &topic(output))
                    .is_ok()
            })
        };
        assert_eq!(
            ["cab", "ac", "abbc"].map(passes),
            [[true; 3], [false, true, false], [true, false, false]]
        );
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
