//! Copies the partition `events-0` to `mirror-0` with rskafka.

use std::error::Error;
use std::time::Duration;

use rskafka::client::ClientBuilder;
use rskafka::client::partition::{Compression, OffsetAt, PartitionClient, UnknownTopicHandling};
use tokio::time::timeout;

/// The header in which a copy has the offset of its original.
const SOURCE_OFFSET: &str = "source-offset";

/// rskafka has no request timeout, so without this it would wait for ever on a broker that has lost power.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Continues after the last copy. rskafka's producer is not idempotent, so a retry can duplicate a record.
pub async fn mirror(bootstrap_servers: String) -> Result<(), Box<dyn Error>> {
    let (source, target, mut next) = timeout(TIMEOUT, connect(&bootstrap_servers)).await??;
    loop {
        let (fetched, _) = timeout(TIMEOUT, source.fetch_records(next, 1..1 << 20, 500)).await??;
        for mut original in fetched {
            original
                .record
                .headers
                .insert(SOURCE_OFFSET.to_owned(), original.offset.to_string().into());
            timeout(
                TIMEOUT,
                target.produce(vec![original.record], Compression::NoCompression),
            )
            .await??;
            next = original.offset + 1;
        }
    }
}

/// Returns the source, the target, and the next offset to copy.
async fn connect(
    bootstrap_servers: &str,
) -> Result<(PartitionClient, PartitionClient, i64), Box<dyn Error>> {
    let client = ClientBuilder::new(bootstrap_servers.split(',').map(str::to_owned).collect())
        .build()
        .await?;
    let source = client
        .partition_client("events", 0, UnknownTopicHandling::Retry)
        .await?;
    let target = client
        .partition_client("mirror", 0, UnknownTopicHandling::Retry)
        .await?;
    let end = target.get_offset(OffsetAt::Latest).await?;
    if end == 0 {
        return Ok((source, target, 0));
    }
    let (copies, _) = target.fetch_records(end - 1, 1..1 << 20, 500).await?;
    let offset = copies
        .last()
        .and_then(|copy| copy.record.headers.get(SOURCE_OFFSET))
        .ok_or("the last copy has no source offset")?;
    let next = str::from_utf8(offset)?.parse::<i64>()? + 1;
    Ok((source, target, next))
}
