//! Lets the simulator recover some logs from a copy of a disk.

use std::io;
use std::path::Path;

use highwater_core::Fault;
use highwater_core::recovery::Recovered;
use highwater_core::wire::Uuid;

use super::{journal, open};

const PIECE_BYTES: u32 = 1 << 20;

/// Replays the journal, and opens the logs with these directories and topic ids, as a start does.
///
/// # Errors
/// If the disk fails.
pub async fn recover_logs(
    data: &Path,
    logs: &[(&str, Uuid)],
) -> io::Result<Vec<Result<Recovered, Fault>>> {
    let (unreplayed, mut results) = (journal::replay(data, PIECE_BYTES).await?, Vec::new());
    for &(directory, topic_id) in logs {
        unreplayed.retry(&data.join(directory)).await?;
        let opened = open::open(data, directory, topic_id, PIECE_BYTES).await?;
        results.push(opened.map(|opened| opened.recovered));
    }
    Ok(results)
}
