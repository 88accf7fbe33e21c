//! Listings for safety checks. ACLs shorten a listing without notice, so a check first compares it with the broker's own count.

use std::time::Duration;

use highwater_core::health::{TOPIC_COUNT, TRANSACTION_COUNT};
use highwater_core::metadata::ResourceType;
use highwater_core::wire::generated::describe_configs_request::DescribeConfigsResource;
use highwater_core::wire::generated::{DescribeConfigsRequest, ListTransactionsRequest};

use super::Warn;
use crate::{Client, Error, Topic, Whom};

/// The listing may come from a broker that lags.
const ATTEMPTS: usize = 5;
const BACKOFF: Duration = Duration::from_millis(200);

/// Returns all topics, or fails if the user may not see some.
pub async fn topics(client: &mut Client, warn: Warn<'_>) -> Result<Vec<Topic>, Error> {
    let list = async |client: &mut Client| super::topics::every(client).await;
    complete(client, None, (TOPIC_COUNT, "topics"), list, warn).await
}

/// Fails if the user may not see some transactional IDs.
pub async fn check_transactions(client: &mut Client, warn: Warn<'_>) -> Result<(), Error> {
    for broker in client.brokers().await? {
        let list = async |client: &mut Client| {
            let what = format!("cannot list the transactions of broker {broker}");
            let request = ListTransactionsRequest::default();
            let asked = client.ask(Whom::Broker(broker), &what, &request, |response| {
                (response.error_code, None)
            });
            Ok(asked.await?.transaction_states)
        };
        complete(
            client,
            Some(broker),
            (TRANSACTION_COUNT, "transactional IDs"),
            list,
            warn,
        )
        .await?;
    }
    Ok(())
}

async fn complete<T>(
    client: &mut Client,
    broker: Option<i32>,
    (report, what): (&'static str, &str),
    list: impl AsyncFn(&mut Client) -> Result<Vec<T>, Error>,
    warn: Warn<'_>,
) -> Result<Vec<T>, Error> {
    for _ in 0..ATTEMPTS {
        let before = count(client, broker, (report, what)).await?;
        let listed = list(client).await?;
        let Some((before, after)) = before.zip(count(client, broker, (report, what)).await?) else {
            warn(&format!(
                "the brokers do not report their number of {what}, so this check misses any that ACLs hide"
            ));
            return Ok(listed);
        };
        if (before.min(after)..=before.max(after)).contains(&listed.len()) {
            return Ok(listed);
        }
        crate::sleep(BACKOFF).await;
    }
    Err(Error::Missing(format!(
        "ACLs hide some {what} from this user: the check needs Describe on all of them"
    )))
}

/// Asks `broker`, or else the first broker that responds. Kafka reports no count.
async fn count(
    client: &mut Client,
    broker: Option<i32>,
    (report, what): (&'static str, &str),
) -> Result<Option<usize>, Error> {
    let brokers = match broker {
        Some(broker) => vec![broker],
        None => client.brokers().await?,
    };
    let mut why = "no broker is live".to_owned();
    for broker in brokers {
        let request = DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
                resource_type: ResourceType::Broker as i8,
                resource_name: broker.to_string().into(),
                configuration_keys: Some(vec![report.into()]),
            }],
            ..DescribeConfigsRequest::default()
        };
        match client.once(Whom::Broker(broker), &request).await {
            Ok(response) => match response
                .results
                .first()
                .filter(|result| result.error_code == 0)
            {
                Some(result) => {
                    return Ok(
                        (result.configs.first()).and_then(|row| row.value.as_ref()?.parse().ok())
                    );
                }
                None => "the user needs DescribeConfigs on the cluster".clone_into(&mut why),
            },
            Err(error) => why = error.to_string(),
        }
    }
    Err(Error::Missing(format!(
        "cannot tell whether ACLs hide any {what}: {why}"
    )))
}
