//! The last reader of a topic.

use std::time::Duration;

use highwater_core::invariant::history::Violation;
use highwater_io_sim::clock;

use super::find_leader;
use crate::client::Client;
use crate::topic::Scan;

/// How long after the last write every transaction must have ended.
const ENDS: Duration = Duration::from_secs(30);

/// Reads each partition until that gives the right table. One read is not enough: it can see a value, and then miss its tombstone because
/// compaction removes both meanwhile.
pub(crate) async fn read_all(mut client: Client) {
    for partition in 0..client.topic.partition_count() {
        let deadline = clock::mono() + ENDS;
        loop {
            let is_last = clock::mono() > deadline;
            let checked = match scan(&mut client, partition).await {
                Some(scan) => client.topic.contents().check_final(partition, &scan),
                None => Err(Violation {
                    property: "hanging-transaction",
                    what: format!(
                        "a read of partition {partition} does not reach the high watermark"
                    ),
                }),
            };
            client.world.got_on();
            if checked.is_ok() || is_last {
                client.check(checked);
                break;
            }
            clock::sleep(Duration::from_millis(500)).await;
        }
    }
}

/// Reads from the log start to the high watermark, or returns `None`.
pub(crate) async fn scan(client: &mut Client, partition: i32) -> Option<Scan> {
    let (leader, name) = (
        find_leader(client, partition).await?,
        client.topic.name.clone(),
    );
    let start = client.start(partition).await.ok()?.ok()?;
    let end = client.log_end(&leader, &name, partition).await?;
    let mut scan = Scan {
        offsets: start..start,
        rows: Vec::new(),
        is_read_committed: true,
    };
    loop {
        let data = client
            .read_committed(&leader, (&name, partition), scan.offsets.end)
            .await
            .ok()?;
        let more = client.decode(
            data.records,
            scan.offsets.end,
            data.aborted_transactions,
            true,
        );
        client.world.note(format_args!(
            "{} reads {:?} of {name}-{partition}, code {}",
            client.name, more.offsets, data.error_code
        ));
        client.on_read(partition, more.clone());
        scan.rows.extend(more.rows);
        scan.offsets.end = more.offsets.end;
        if data.error_code == 0 && scan.offsets.end >= data.high_watermark.max(end) {
            return Some(scan);
        }
        if more.offsets.is_empty() {
            return None;
        }
        client.world.got_on();
    }
}
