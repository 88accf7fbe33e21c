//! The door for those who run the node: what it does, and whether it is well. It has a thread of its own, so that it can tell
//! when the node's is stuck, and so that no client waits while thousands of partitions are written down.

mod format;
mod health;
mod http;
mod lag;
mod others;
mod page;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use highwater_core::Node;
use highwater_security::tls::Tls;
use tokio::sync::{Mutex, oneshot};

use crate::io::{net, task};
use crate::runtime::Sender;
use crate::runtime::time::within;
use crate::storage::Storage;
use crate::telemetry::counts::{Counts, Times};
pub(crate) use others::Others;

/// A shard that does not answer for so long is stuck.
const STUCK: Duration = Duration::from_secs(5);

/// A function that the shard calls between two inputs.
pub(crate) struct Look(pub(crate) Box<Inspect>);

type Inspect = dyn FnOnce(&Node, &Storage) + Send;

impl fmt::Debug for Look {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Look")
    }
}

/// What operators are shown the node by.
#[derive(Debug)]
pub(crate) struct View {
    /// The node's id.
    pub(crate) node: i32,
    /// Its data folder.
    pub(crate) data: PathBuf,
    /// Descriptors that it may have open.
    pub(crate) descriptors: u64,
    /// Not 0.
    pub(crate) scrub_bytes_per_second: u32,
    pub(crate) counts: Arc<Counts>,
    pub(crate) sync_times: Arc<Times>,
    pub(crate) store: Option<crate::io::store::Store>,
    pub(crate) shard: Sender<Look>,
    /// One scrape at a time asks them.
    pub(crate) others: Mutex<Others>,
    /// Set if the endpoint serves HTTPS.
    pub(crate) tls: Option<Arc<Tls>>,
    /// `/metrics` is served only on 127.0.0.1 and ::1.
    pub(crate) are_metrics_local: bool,
}

/// The door, which is open until this is dropped.
#[derive(Debug)]
pub(crate) struct Open(task::Handle);

impl Drop for Open {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// Serves operators, if there is an address for them.
///
/// # Errors
/// If another process listens there.
pub(crate) async fn serve(bound: Option<net::Bound>, view: View) -> io::Result<Option<Open>> {
    let Some(bound) = bound else {
        return Ok(None);
    };
    let (told, listens) = oneshot::channel();
    let handle = task::spawn_pinned("operators", move || async move {
        let listener = match bound.listen() {
            Ok(listener) => listener,
            Err(error) => {
                let _ = told.send(Err(error));
                return;
            }
        };
        let _ = told.send(Ok(()));
        let error = http::serve(listener, view).await;
        tracing::error!(event = "metrics_server_failed", %error, "the metrics HTTP server has stopped");
    });
    let open = Open(handle);
    listens.await.map_err(io::Error::other)??;
    Ok(Some(open))
}

impl View {
    /// Looks at the node, between two turns of its shard. A look must be short: everybody waits for it.
    ///
    /// # Errors
    /// If the shard is stuck, or has stopped.
    async fn look<T: Send + 'static>(
        &self,
        look: impl FnOnce(&Node) -> T + Send + 'static,
    ) -> io::Result<T> {
        self.look_with_storage(|node, _| look(node)).await
    }

    async fn look_with_storage<T: Send + 'static>(
        &self,
        look: impl FnOnce(&Node, &Storage) -> T + Send + 'static,
    ) -> io::Result<T> {
        let (told, seen) = oneshot::channel();
        let look = Look(Box::new(move |node, storage| {
            let _ = told.send(look(node, storage));
        }));
        let stopped = || io::Error::other("the node has stopped");
        let sent = self.shard.send(look);
        sent.map_err(|_| stopped())?;
        within(STUCK, async { seen.await.map_err(|_| stopped()) }).await
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::format::Format;
    use super::*;
    use crate::io::process;
    use crate::peers::Addresses;

    fn view() -> (View, tokio::sync::mpsc::UnboundedReceiver<Look>) {
        let (shard, inbox) = Sender::channel();
        let view = View {
            store: None,
            node: 1,
            data: PathBuf::new(),
            descriptors: 0,
            scrub_bytes_per_second: 1,
            counts: Arc::new(Counts::new()),
            sync_times: Arc::default(),
            shard,
            others: Mutex::new(Others::new(Addresses::new(1, &BTreeMap::new()), 1)),
            tls: None,
            are_metrics_local: false,
        };
        (view, inbox)
    }

    #[test]
    fn who_says_nothing_keeps_nobody_from_asking() {
        process::run(async {
            let bound = net::bind("127.0.0.1:0").await.expect("an address");
            let address = bound.local_addr().expect("an address").to_string();
            let (view, _inbox) = view();
            let _open = serve(Some(bound), view).await.expect("it is served");
            let mut silent = Vec::new();
            for _ in 0..http::LIMITS.max_connections {
                silent.push(net::connect(&address).await.expect("a connection"));
            }
            let (mut reader, mut writer) = net::connect(&address).await.expect("a connection");
            let asked = writer.write_all(b"GET /x HTTP/1.1\r\n\r\n", false).await;
            asked.expect("it is heard");
            let mut answer = bytes::BytesMut::with_capacity(100);
            let read = within(Duration::from_secs(1), reader.read(&mut answer)).await;
            assert!(read.is_ok_and(|bytes| bytes > 0), "others say nothing");
        });
    }

    #[test]
    #[cfg(all(target_os = "linux", not(simulated)))]
    fn local_metrics_are_served_only_on_localhost() {
        process::run(async {
            for (host, path, status) in [
                ("127.0.0.2", "/metrics", "403"),
                // The others reach the shard, which has stopped.
                ("127.0.0.1", "/metrics", "503"),
                ("127.0.0.2", "/health", "503"),
                ("127.0.0.2", "/ready", "503"),
            ] {
                let bound = net::bind(&format!("{host}:0")).await.expect("an address");
                let address = bound.local_addr().expect("an address").to_string();
                let view = View {
                    are_metrics_local: true,
                    ..view().0
                };
                let _open = serve(Some(bound), view).await.expect("it is served");
                let (mut reader, mut writer) = net::connect(&address).await.expect("a connection");
                let request = format!("GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n");
                writer
                    .write_all(request.as_bytes(), false)
                    .await
                    .expect("it is read");
                let mut response = bytes::BytesMut::with_capacity(4096);
                while reader.read(&mut response).await.expect("no reset") > 0 {}
                assert_eq!(&response[9..12], status.as_bytes(), "{host}{path}");
            }
        });
    }

    #[test]
    fn a_node_that_is_stuck_is_neither_alive_nor_ready() {
        process::run(async {
            let (view, inbox) = view();
            let (health, metrics) = tokio::join!(view.health(), view.metrics(Format::Either));
            assert_eq!(health.status(), 503, "{health:?}");
            assert_eq!(metrics.status(), 503, "{metrics:?}");
            drop(inbox);
            let ready = view.ready().await.into_body();
            assert!(ready.contains("does not accept clients"), "{ready:?}");
            assert!(ready.contains("has stopped"), "{ready:?}");
        });
    }
}
