//! Builds the client for a location.

use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::sync::Arc;

use object_store::ObjectStore;
use object_store::local::LocalFileSystem;

use super::Location;

/// The client, the prefix of its keys, and the directory of a `file://` store.
pub(super) type Connection = (Arc<dyn ObjectStore>, String, Option<PathBuf>);

pub(super) fn connect(location: &Location) -> io::Result<Connection> {
    let (scheme, rest) = location.url.split_once("://").unwrap_or_default();
    if scheme == "file" && rest.starts_with('/') {
        std::fs::create_dir_all(rest).map_err(|error| crate::named("create", rest, error))?;
        let store = LocalFileSystem::new_with_prefix(rest)
            .map_err(invalid)?
            .with_fsync(true);
        return Ok((Arc::new(store), String::new(), Some(rest.into())));
    }
    cfg_select! {
        feature = "store" => super::cloud::connect(location, std::env::vars_os()),
        _ => Err(invalid("expected file:///directory, because this build lacks the Cargo feature `cloud`")),
    }
}

pub(super) fn invalid(error: impl ToString) -> io::Error {
    io::Error::new(ErrorKind::InvalidInput, error.to_string())
}
