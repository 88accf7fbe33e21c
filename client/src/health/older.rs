//! Reads the frozen reports of a broker without DescribeFindings, such as one that an upgrade has yet to reach.

use highwater_core::finding::Kind;
use highwater_core::health::{
    COMMIT_MARKERS, DEFAULTS, LAST_COMMITS, LATER_METADATA, PENDING_OFFSETS, PLAIN_REPORTS,
    QUARANTINED_REPLICAS, ROLLED_BACK, STORE, UNRECOVERED,
};
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::describe_configs_request::DescribeConfigsResource;
use highwater_core::wire::generated::describe_findings_response::{
    BrokerDefault, BrokerFinding, DescribedCopy, ExpectedMarker, ExpectedRecord, LastCommit,
    PendingOffset,
};
use highwater_core::wire::generated::{DescribeConfigsRequest, DescribeFindingsResponse};

use crate::admin::brokers::BROKER_RESOURCE;
use crate::{Client, Error, Whom};

const OTHER_REPORTS: [&str; 7] = [
    COMMIT_MARKERS,
    DEFAULTS,
    LAST_COMMITS,
    PENDING_OFFSETS,
    QUARANTINED_REPLICAS,
    STORE,
    UNRECOVERED,
];

pub(super) async fn read(
    client: &mut Client,
    broker: i32,
    what: &str,
) -> Result<DescribeFindingsResponse, Error> {
    let keys = PLAIN_REPORTS
        .map(|(name, _)| name)
        .into_iter()
        .chain(OTHER_REPORTS);
    let request = DescribeConfigsRequest {
        resources: vec![DescribeConfigsResource {
            resource_type: BROKER_RESOURCE,
            resource_name: broker.to_string().into(),
            configuration_keys: Some(keys.map(Into::into).collect()),
        }],
        ..DescribeConfigsRequest::default()
    };
    let asked = client.ask(Whom::Broker(broker), what, &request, |response| {
        let result = response.results.first();
        result.map_or((-1, None), |one| {
            (one.error_code, one.error_message.clone())
        })
    });
    let mut response = DescribeFindingsResponse::default();
    for config in asked.await?.results.into_iter().flat_map(|one| one.configs) {
        add(
            &mut response,
            broker,
            &config.name,
            config.value.as_deref().unwrap_or_default(),
        );
    }
    Ok(response)
}

pub(super) fn add(response: &mut DescribeFindingsResponse, broker: i32, report: &str, list: &str) {
    for entry in list.split_terminator(',') {
        // That includes the entry `more`.
        response.is_truncated |= add_entry(response, broker, report, entry).is_none();
    }
}

fn add_entry(
    response: &mut DescribeFindingsResponse,
    broker: i32,
    report: &str,
    entry: &str,
) -> Option<()> {
    let fields = Vec::from_iter(entry.split(':'));
    let mut find = |kind: Kind, subject: &str| {
        response.findings.push(BrokerFinding {
            kind: kind.name().into(),
            subject: subject.into(),
            ..BrokerFinding::default()
        });
    };
    match (report, &fields[..]) {
        (STORE, ["failing"]) => find(Kind::FailingStore, &broker.to_string()),
        (STORE, ["wrong"]) => find(Kind::WrongStore, &broker.to_string()),
        (STORE, ["behind"]) => find(Kind::LaterHistory, &broker.to_string()),
        (STORE, ["original"]) => response.is_original = true,
        (STORE, _) => response.store_id = entry.strip_prefix("id=")?.into(),
        (UNRECOVERED, _) => match (
            entry.strip_prefix(LATER_METADATA),
            entry.strip_suffix(ROLLED_BACK),
        ) {
            (Some(node), _) => find(Kind::LaterMetadata, node.strip_prefix('@')?),
            (None, Some(subject)) => find(Kind::RolledBack, subject),
            (None, None) => find(Kind::UnrecoveredCopy, entry),
        },
        (DEFAULTS, _) => {
            let (key, value) = entry.split_once('=')?;
            response.defaults.push(BrokerDefault {
                key: key.into(),
                value: value.into(),
            });
        }
        (QUARANTINED_REPLICAS, &[name, id, partition, offset, epoch, tier, ref crc @ ..]) => {
            response.copies.push(DescribedCopy {
                name: name.into(),
                bytes: -1,
                topic_id: Uuid::parse(id)?,
                partition: partition.parse().ok()?,
                committed: vec![ExpectedRecord {
                    offset: offset.parse().ok()?,
                    leader_epoch: epoch.parse().ok()?,
                    is_remote: tier == "r",
                    crc: crc.first().and_then(|crc| crc.parse().ok()).unwrap_or(-1),
                }],
                ..DescribedCopy::default()
            })
        }
        (LAST_COMMITS, &[topic, partition, producer, epoch]) => {
            response.last_commits.push(LastCommit {
                topic: topic.into(),
                partition: partition.parse().ok()?,
                producer_id: producer.parse().ok()?,
                producer_epoch: epoch.parse().ok()?,
            })
        }
        (COMMIT_MARKERS, &[id, partition, offset, epoch, producer]) => {
            response.commit_markers.push(ExpectedMarker {
                topic_id: Uuid::parse(id)?,
                partition: partition.parse().ok()?,
                offset: offset.parse().ok()?,
                leader_epoch: epoch.parse().ok()?,
                producer_id: producer.parse().ok()?,
            })
        }
        (PENDING_OFFSETS, &[topic, partition, offset, ref group @ ..]) => {
            response.pending_offsets.push(PendingOffset {
                group_id: group.join(":").into(),
                topic: topic.into(),
                partition: partition.parse().ok()?,
                offset: offset.parse().ok()?,
            })
        }
        _ => find(
            PLAIN_REPORTS.iter().find(|(name, _)| *name == report)?.1,
            entry,
        ),
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_with_several_fields_are_typed() {
        let (mut response, id) = (DescribeFindingsResponse::default(), Uuid([7; 16]));
        add(
            &mut response,
            1,
            UNRECOVERED,
            &format!("{LATER_METADATA}@4,t-0-rolled-back,t-1.x-stray"),
        );
        add(&mut response, 1, PENDING_OFFSETS, "t:0:5:a:b");
        add(
            &mut response,
            1,
            QUARANTINED_REPLICAS,
            &format!("t-2-damaged:{id}:2:9:3:r:77"),
        );
        let findings = Vec::from_iter(response.findings.iter().map(|it| (&*it.kind, &*it.subject)));
        assert_eq!(
            findings,
            [
                ("later_metadata", "4"),
                ("rolled_back", "t-0"),
                ("unrecovered_copy", "t-1.x-stray")
            ]
        );
        assert_eq!(&*response.pending_offsets[0].group_id, "a:b");
        let expected = ExpectedRecord {
            offset: 9,
            leader_epoch: 3,
            is_remote: true,
            crc: 77,
        };
        assert_eq!(
            (
                response.copies[0].topic_id,
                &response.copies[0].committed[..]
            ),
            (id, &[expected][..])
        );
        assert!(!response.is_truncated);
        add(&mut response, 1, QUARANTINED_REPLICAS, "more");
        assert!(response.is_truncated);
    }
}
