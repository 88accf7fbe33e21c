//! Builds the client for a location.

use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::sync::Arc;

use object_store::ObjectStore;
use object_store::local::LocalFileSystem;

use super::Location;

/// See the fields of [`Store`](super::Store).
pub(super) struct Clients {
    pub(super) uploads: Arc<dyn ObjectStore>,
    pub(super) others: Arc<dyn ObjectStore>,
    pub(super) single_deletions: Option<Arc<dyn ObjectStore>>,
}

/// The clients, the prefix of their keys, and the directory of a `file://` store.
pub(super) type Connection = (Clients, String, Option<PathBuf>);

#[cfg_attr(
    not(feature = "store"),
    allow(unused_variables, reason = "a directory needs no TLS")
)]
pub(super) fn connect(
    location: &Location,
    requires_tls_config: bool,
    tls: &dyn Fn() -> Option<Box<dyn std::any::Any>>,
) -> io::Result<Connection> {
    let (scheme, rest) = location.url.split_once("://").unwrap_or_default();
    if scheme == "file" && rest.starts_with('/') {
        let created = std::fs::create_dir_all(rest).ok();
        let (store, prefix) =
            match created.and_then(|()| LocalFileSystem::new_with_prefix(rest).ok()) {
                Some(store) => (store, String::new()),
                // The volume may return. Until then each request fails, as with any store that is down.
                None => {
                    let prefix = object_store::path::Path::parse(rest).map_err(invalid)?;
                    (LocalFileSystem::new(), format!("{prefix}/"))
                }
            };
        let store: Arc<dyn ObjectStore> = Arc::new(store.with_fsync(true));
        let clients = Clients {
            uploads: Arc::clone(&store),
            others: store,
            single_deletions: None,
        };
        return Ok((clients, prefix, Some(rest.into())));
    }
    cfg_select! {
        feature = "store" => {
            let http = super::http::Connector::new(tls(), requires_tls_config)?;
            super::cloud::connect(location, &http, std::env::vars_os())
        }
        _ => Err(invalid("expected file:///directory, because this build lacks the Cargo feature `cloud`")),
    }
}

pub(super) fn invalid(error: impl ToString) -> io::Error {
    io::Error::new(ErrorKind::InvalidInput, error.to_string())
}
