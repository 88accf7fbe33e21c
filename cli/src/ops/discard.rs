//! Has brokers delete quarantined directories and the reports of losses.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use highwater_client::health::describe_findings;
use highwater_client::{Client, Error, Whom};
use highwater_core::finding::Kind;
use highwater_core::health::{LATER_METADATA, ROLLED_BACK};
use highwater_core::wire::generated::{DescribeFindingsResponse, DiscardFindingsRequest};

use crate::out::Failure;

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The command gives up on a broker after this many polls in which nothing has gone.
const MAX_IDLE_POLLS: usize = 150;

/// Takes names as `NAME@BROKER`, and returns once no broker lists them any more.
pub(crate) async fn discard(
    client: &mut Client,
    labels: impl Iterator<Item = &str>,
) -> Result<(), Failure> {
    let mut by_broker = BTreeMap::<i32, Vec<&str>>::new();
    for label in labels {
        let parsed = label
            .rsplit_once('@')
            .and_then(|(name, id)| Some((name, id.parse().ok()?)));
        let (name, broker) =
            parsed.ok_or_else(|| Failure::Said(format!("{label} is not NAME@BROKER")))?;
        by_broker.entry(broker).or_default().push(name);
    }
    for (&broker, names) in &by_broker {
        let request = DiscardFindingsRequest {
            names: names.iter().map(|name| (*name).into()).collect(),
        };
        let what = format!("broker {broker} has deleted nothing");
        match client
            .ask(Whom::Broker(broker), &what, &request, |it| {
                (it.error_code, it.error_message.clone())
            })
            .await
        {
            Err(Error::Versions { .. }) => {
                return Err(Failure::Said(format!(
                    "{what}, because that needs Highwater 0.5.0 or later: upgrade it first"
                )));
            }
            other => other?,
        };
    }
    for (broker, names) in by_broker {
        await_gone(client, broker, names).await?;
    }
    Ok(())
}

async fn await_gone(client: &mut Client, broker: i32, mut names: Vec<&str>) -> Result<(), Failure> {
    let mut idle_polls = 0;
    while let Some(&first) = names.first() {
        if idle_polls == MAX_IDLE_POLLS {
            return Err(Failure::Said(format!(
                "broker {broker} still has {first}: look for `finding_not_discarded` in its log"
            )));
        }
        highwater_client::sleep(POLL_INTERVAL).await;
        let (listed, before) = (
            listed(&describe_findings(client, broker).await?, broker),
            names.len(),
        );
        names.retain(|name| listed.contains(*name));
        idle_polls = if names.len() < before {
            0
        } else {
            idle_polls + 1
        };
    }
    Ok(())
}

fn listed(response: &DescribeFindingsResponse, broker: i32) -> BTreeSet<String> {
    let reports = response
        .findings
        .iter()
        .filter_map(|it| match Kind::parse(&it.kind)? {
            Kind::RolledBack => Some(format!("{}{ROLLED_BACK}", it.subject)),
            Kind::LaterMetadata => {
                (it.subject.parse() == Ok(broker)).then(|| LATER_METADATA.to_owned())
            }
            _ => None,
        });
    reports
        .chain(response.copies.iter().map(|copy| copy.name.to_string()))
        .collect()
}
