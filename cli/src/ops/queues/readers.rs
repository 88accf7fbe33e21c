//! Finds the other groups that read a queue's topics.

use highwater_client::{Client, Error};

use super::PROGRESS_SUFFIX;
use crate::ops::groups::{self, GROUP_ID_NOT_FOUND};
use crate::ops::lag::{self, PartitionLag};

pub(super) struct Readers {
    /// Each group with its partitions in those topics.
    pub(super) groups: Vec<(String, Vec<PartitionLag>)>,
    /// False if some groups may be missing, because they have no coordinator.
    pub(super) is_complete: bool,
}

/// Returns the groups that have offsets or assigned partitions in `topics`, except the queue's own.
pub(super) async fn find(
    client: &mut Client,
    queue: &str,
    topics: &[String],
) -> Result<Readers, Error> {
    let (listing, mut found) = (groups::list(client).await?, Vec::new());
    for groups::Listed { name, .. } in listing.groups {
        if name.strip_suffix(PROGRESS_SUFFIX).unwrap_or(&name) == queue {
            continue;
        }
        let mut partitions = match lag::read(client, &name).await {
            Err(error) if error.code() == Some(GROUP_ID_NOT_FOUND) => continue,
            group => group?.partitions,
        };
        partitions.retain(|one| topics.contains(&one.topic));
        if !partitions.is_empty() {
            found.push((name, partitions));
        }
    }
    Ok(Readers {
        groups: found,
        is_complete: listing.is_complete,
    })
}
