//! What each Highwater broker reports about itself.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use highwater_core::finding::{Cause, Finding, Kind};
use highwater_core::metadata::METADATA_VERSION;
use highwater_core::wire::generated::{DescribeFindingsRequest, DescribeFindingsResponse};

use super::Found;
use crate::admin::Warn;
use crate::admin::brokers::api_versions_request;
use crate::{Client, Error, Whom};

/// A broker that has just become ready lists its data directory within this many times [`BACKOFF`], unless it has many logs.
const STARTING_ATTEMPTS: usize = 10;
const BACKOFF: Duration = Duration::from_millis(100);

/// The response of each broker. That of Kafka is empty.
#[derive(Default)]
pub struct Reports {
    responses: BTreeMap<i32, DescribeFindingsResponse>,
    /// A broker has failed to respond, or knows more than it has said or than this release understands.
    pub is_incomplete: bool,
}

/// Asks one broker that has the API.
pub async fn describe_findings(
    client: &mut Client,
    broker: i32,
) -> Result<DescribeFindingsResponse, Error> {
    let (request, what) = (DescribeFindingsRequest::default(), failure(broker));
    let mut attempts = 1;
    loop {
        let asked = client.ask(Whom::Broker(broker), &what, &request, |it| {
            (it.error_code, None)
        });
        match asked.await {
            Ok(response) if response.is_starting && attempts < STARTING_ATTEMPTS => attempts += 1,
            other => return other,
        }
        crate::sleep(BACKOFF).await;
    }
}

/// Returns the empty response for Apache Kafka. Fails for an old Highwater broker, because that may have findings.
async fn without_api(client: &mut Client, broker: i32) -> Result<DescribeFindingsResponse, Error> {
    let (request, what) = (api_versions_request(), failure(broker));
    let asked = client.ask(Whom::Broker(broker), &what, &request, |it| {
        (it.error_code, None)
    });
    let features = asked.await?.supported_features;
    if features.iter().any(|it| it.name == METADATA_VERSION) {
        return Err(Error::Missing(format!(
            "the health of broker {broker} is unknown, because it is older than Highwater 0.5.0: check it with its own release's command"
        )));
    }
    Ok(DescribeFindingsResponse::default())
}

fn failure(broker: i32) -> String {
    format!("cannot check the replicas and defaults of broker {broker}")
}

impl Reports {
    /// Asks these brokers. A failure is only a warning, because the request needs DescribeConfigs on the cluster.
    pub async fn read(client: &mut Client, brokers: &[i32], warn: Warn<'_>) -> Self {
        let mut reports = Self::default();
        for &broker in brokers {
            let mut response = describe_findings(client, broker).await;
            if let Err(Error::Versions { .. }) = response {
                response = without_api(client, broker).await;
            }
            let gap = match response {
                Ok(response) => {
                    let gap = gap_in(&response).map(|why| format!("broker {broker} {why}"));
                    reports.responses.insert(broker, response);
                    gap
                }
                Err(error) => Some(error.to_string()),
            };
            reports.is_incomplete |= gap.inspect(|why| warn(why)).is_some();
        }
        reports
    }

    /// Returns the responses with their brokers' ids.
    pub fn all(&self) -> impl Iterator<Item = (i32, &DescribeFindingsResponse)> {
        self.responses
            .iter()
            .map(|(broker, response)| (*broker, response))
    }

    /// Returns true if a broker reports this finding.
    pub fn has(&self, broker: i32, kind: Kind, subject: &str) -> bool {
        let mut findings = self
            .responses
            .get(&broker)
            .into_iter()
            .flat_map(|it| &it.findings);
        findings.any(|it| *it.kind == *kind.name() && *it.subject == *subject)
    }

    /// Returns true if the broker's replica of `TOPIC-PARTITION` is corrupt or has failed.
    pub fn is_faulty(&self, partition: &str, broker: i32) -> bool {
        self.has(broker, Kind::CorruptReplica, partition)
            || self.has(broker, Kind::FailedReplica, partition)
    }

    /// Returns the brokers' findings, and what follows from comparing the brokers.
    pub(super) fn findings(&self) -> Vec<Found> {
        let mut all = Vec::new();
        // The original stays healthy beside a copy, as long as one of its brokers has run since before the copy started.
        let is_original = self.all().any(|(_, it)| it.is_original);
        for (broker, row) in self
            .all()
            .flat_map(|(id, it)| it.findings.iter().map(move |row| (id, row)))
        {
            let Some(kind) =
                Kind::parse(&row.kind).filter(|kind| !is_original || *kind != Kind::LaterHistory)
            else {
                continue;
            };
            let finding = Finding {
                cause: Cause::parse(&row.cause),
                ..Finding::new(kind, row.subject.clone())
            };
            all.push(Found::reported(
                finding.at(row.first_offset..row.end_offset),
                broker,
            ));
        }
        if all.iter().all(|it| it.kind != Kind::WrongStore) {
            all.extend(
                self.with_minority_store()
                    .map(|id| Found::new(Kind::WrongStore, id.to_string())),
            );
        }
        all.extend(
            self.differing_defaults()
                .map(|it| Found::new(Kind::DifferingDefault, it)),
        );
        all
    }

    /// Before the cluster has recorded its store, that is the store of most brokers.
    fn with_minority_store(&self) -> impl Iterator<Item = i32> {
        let mut stores = BTreeMap::<&str, Vec<i32>>::new();
        for (broker, response) in self.all().filter(|(_, it)| !it.store_id.is_empty()) {
            stores.entry(&response.store_id).or_default().push(broker);
        }
        let mut stores = Vec::from_iter(stores.into_values());
        stores.sort_by_key(Vec::len);
        stores.pop();
        stores.into_iter().flatten()
    }

    /// Returns each value of the defaults on which the brokers differ, as `KEY=VALUE@BROKER+BROKER`.
    fn differing_defaults(&self) -> impl Iterator<Item = String> {
        let mut keys = BTreeMap::<&str, BTreeMap<&str, BTreeSet<i32>>>::new();
        for (broker, response) in self.all() {
            for it in &response.defaults {
                keys.entry(&it.key)
                    .or_default()
                    .entry(&it.value)
                    .or_default()
                    .insert(broker);
            }
        }
        let differing = keys.into_iter().filter(|(_, values)| values.len() > 1);
        differing.flat_map(|(key, values)| {
            values.into_iter().map(move |(value, brokers)| {
                let brokers = Vec::from_iter(brokers.iter().map(i32::to_string));
                format!("{key}={value}@{}", brokers.join("+"))
            })
        })
    }
}

fn gap_in(response: &DescribeFindingsResponse) -> Option<String> {
    let unknown = response
        .findings
        .iter()
        .find(|it| Kind::parse(&it.kind).is_none());
    match unknown {
        Some(it) => Some(format!(
            "reports {} for {}, which only a later release of this command knows",
            it.kind, it.subject
        )),
        None if response.is_starting => {
            Some("is still opening its logs, and may have more to report".into())
        }
        None => (response.is_truncated).then(|| "has more findings than it can list".into()),
    }
}

#[cfg(test)]
mod tests {
    use highwater_core::wire::generated::describe_findings_response::{
        BrokerDefault, BrokerFinding,
    };

    use super::*;

    /// Takes the responses of the brokers 1, 2 and so on.
    fn reports(responses: impl IntoIterator<Item = DescribeFindingsResponse>) -> Reports {
        Reports {
            responses: (1..).zip(responses).collect(),
            ..Reports::default()
        }
    }

    fn response(kind: Kind, subjects: &[&str]) -> DescribeFindingsResponse {
        let findings = subjects.iter().map(|&subject| BrokerFinding {
            kind: kind.name().into(),
            subject: subject.into(),
            ..BrokerFinding::default()
        });
        DescribeFindingsResponse {
            findings: findings.collect(),
            ..DescribeFindingsResponse::default()
        }
    }

    fn labels(reports: &Reports) -> Vec<String> {
        reports.findings().iter().map(Found::label).collect()
    }

    #[test]
    fn only_defaults_with_several_values_are_listed() {
        let with_retention = |ms: &str| DescribeFindingsResponse {
            defaults: Vec::from([("flush", "sync"), ("log.retention.ms", ms)].map(
                |(key, value)| BrokerDefault {
                    key: key.into(),
                    value: value.into(),
                },
            )),
            ..DescribeFindingsResponse::default()
        };
        assert_eq!(
            labels(&reports(["-1", "5", "-1"].map(with_retention))),
            ["log.retention.ms=-1@1+3", "log.retention.ms=5@2"]
        );
    }

    #[test]
    fn a_store_is_wrong_if_its_broker_says_so_or_most_have_another() {
        let store = |id: &str, wrong: &[&str]| DescribeFindingsResponse {
            store_id: id.into(),
            ..response(Kind::WrongStore, wrong)
        };
        assert_eq!(
            labels(&reports(["a", "b", "b"].map(|id| store(id, &[])))),
            ["1"]
        );
        assert_eq!(
            labels(&reports([
                store("a", &[]),
                store("b", &["2"]),
                store("b", &["3"])
            ])),
            ["2", "3"]
        );
    }

    #[test]
    fn a_later_history_is_no_finding_beside_a_broker_that_has_seen_it_start() {
        let beside = |is_original| {
            let other = DescribeFindingsResponse {
                is_original,
                ..DescribeFindingsResponse::default()
            };
            labels(&reports([response(Kind::LaterHistory, &["1"]), other]))
        };
        assert_eq!(beside(false), ["1"]);
        assert!(beside(true).is_empty());
    }

    #[test]
    fn a_faulty_replica_is_one_of_one_broker() {
        let reports = reports([
            DescribeFindingsResponse::default(),
            response(Kind::CorruptReplica, &["t-0", "t-1"]),
        ]);
        assert_eq!(labels(&reports), ["t-0@2", "t-1@2"]);
        assert_eq!([1, 2].map(|id| reports.is_faulty("t-0", id)), [false, true]);
    }
}
