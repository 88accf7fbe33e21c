//! The id of the cluster that this node belongs to. Raft frames carry it, so that a node with the data directory of
//! another cluster is rejected before Raft can mix the two metadata logs.
//!
//! The metadata log has the id too, but only a committed copy counts, and nothing is known to be committed at a start.
//! So the node keeps the id in a file beside the log.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use highwater_core::wire::Uuid;

use crate::io::{disk, task};
use crate::logs::replace;

const FILE: &str = "cluster.id";

/// The cluster id, shared by the voter and the connections. It is zero while it is unknown.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClusterId {
    id: Arc<Mutex<Uuid>>,
    path: PathBuf,
}

impl ClusterId {
    /// Reads the id from the metadata directory. A missing or corrupt file leaves it unknown.
    pub(super) async fn load(directory: &Path) -> Self {
        let path = directory.join(FILE);
        let bytes = disk::read_file(&path).await.unwrap_or_default();
        let id = str::from_utf8(&bytes).ok().and_then(parse);
        Self {
            id: Arc::new(Mutex::new(id.unwrap_or_default())),
            path,
        }
    }

    pub(crate) fn get(&self) -> Uuid {
        *self.id.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adopts the id from committed metadata, and stores it in the background. If that fails, the next start tries again.
    pub(super) fn set(&self, id: Uuid) {
        let mut known = self.id.lock().unwrap_or_else(PoisonError::into_inner);
        if std::mem::replace(&mut *known, id) == id {
            return;
        }
        let path = self.path.clone();
        task::spawn(async move {
            if let Err(error) = replace(&path, format(id).as_bytes()).await {
                tracing::warn!(event = "cluster_id_not_stored", %error, "cannot store the cluster id");
            }
        });
    }

    /// Checks the id that another voter sent.
    ///
    /// # Errors
    /// If both ids are known and differ.
    pub(crate) fn check(&self, theirs: Uuid) -> io::Result<()> {
        let ours = self.get();
        if ours == theirs || ours == Uuid::ZERO || theirs == Uuid::ZERO {
            return Ok(());
        }
        let why = format!("it belongs to cluster {theirs}, and this node to cluster {ours}");
        Err(io::Error::new(io::ErrorKind::PermissionDenied, why))
    }
}

/// The id is written twice, so that a flipped bit cannot lock the node out of its own cluster.
fn format(id: Uuid) -> String {
    format!("{id}\n{id}\n")
}

fn parse(text: &str) -> Option<Uuid> {
    let id = Uuid::parse(text.lines().next()?)?;
    (format(id) == text).then_some(id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_two_known_ids_can_differ() {
        let (ours, theirs) = (Uuid([1; 16]), Uuid([2; 16]));
        let known = ClusterId {
            id: Arc::new(Mutex::new(ours)),
            ..ClusterId::default()
        };
        assert!(known.check(theirs).is_err());
        assert!(known.check(ours).is_ok() && known.check(Uuid::ZERO).is_ok());
        assert!(ClusterId::default().check(theirs).is_ok());
    }

    #[test]
    fn a_corrupt_file_gives_no_id() {
        let text = format(Uuid([1; 16]));
        assert_eq!(parse(&text), Some(Uuid([1; 16])));
        assert_eq!(parse(&text.replacen('A', "B", 1)), None);
    }
}
