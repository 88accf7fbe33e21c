//! Finds the other groups that read a queue's topics.

use highwater_client::{Client, Error};

use super::PROGRESS_SUFFIX;
use crate::ops::groups;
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
    let (mut listing, mut found) = (groups::list(client).await?, Vec::new());
    (listing.groups)
        .retain(|one| one.name.strip_suffix(PROGRESS_SUFFIX).unwrap_or(&one.name) != queue);
    for mut group in lag::read_listed(client, &listing.groups).await? {
        group.partitions.retain(|one| topics.contains(&one.topic));
        if !group.partitions.is_empty() {
            found.push((group.name, group.partitions));
        }
    }
    Ok(Readers {
        groups: found,
        is_complete: listing.is_complete,
    })
}
