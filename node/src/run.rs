//! A node's life: claim the data folder, join the metadata quorum, run the shard, let clients in.

use std::collections::BTreeSet;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use highwater_core::wire::Uuid;
use highwater_core::wire::generated::create_topics_request::CreatableTopic;
use highwater_core::{Advertised, Boot, BrokerId, Config, Node};
use highwater_raft::{Identity, RaftConfig};
use tokio::sync::{Mutex, mpsc, oneshot};

use crate::config::descriptors::Descriptors;
use crate::config::settings::{Settings, SettingsError, everywhere, split};
use crate::embedded::Embedded;
use crate::io::store::Store;
use crate::io::{clock, entropy, net, process, task};
use crate::monitoring::{self, Look, Others, View};
use crate::network::connection_limits::ConnectionLimits;
use crate::network::listeners::Listeners;
use crate::network::{initial_topics, security};
use crate::peers::{Addresses, Arrivals, FrameEvent, FrameLines, Peers};
use crate::quorum::{Channels, Quorum, older_cluster, preflight, voter_directory};
use crate::runtime::Sender;
use crate::runtime::time::within;
use crate::shard::{Event, Own, Shard};
use crate::storage::bookmark::Bookmark;
use crate::storage::claim::{self, Claimed};
use crate::storage::incarnations::Incarnations;
use crate::storage::{self, Storage};
use crate::telemetry::counts::Counts;
use crate::tiering::Remote;
use crate::transport::NetworkThreads;

/// How often a node that is not ready says why.
const STILL_WAITING: Duration = Duration::from_secs(10);

/// How long a single node with a `cluster.id` listens for that cluster before it founds it.
const FOUNDING_DELAY: Duration = Duration::from_secs(2);

/// Runs a node until it is told to stop. `ready` is called with the addresses, a comma between them, once clients are let in.
///
/// # Errors
/// If it cannot start, or cannot go on; the text says why and what to do.
pub async fn run(settings: Settings, ready: impl FnOnce(&str)) -> io::Result<()> {
    run_and_notify(settings, None, ready).await
}

/// Runs a node inside another program, until the future is dropped. Unlike [`run`], it installs no signal handlers.
///
/// `started` is called once the node has bound its listeners, before it has joined the cluster. `ready` is called as in [`run`].
/// Dropping the future does not stop the node's tasks and threads: use `run_scoped` of `highwater-io-real` for that.
///
/// # Errors
/// As [`run`].
pub async fn run_embedded(
    settings: Settings,
    started: impl FnOnce(Embedded) + Send + 'static,
    ready: impl FnOnce(&str),
) -> io::Result<()> {
    run_and_notify(settings, Some(Box::new(started)), ready).await
}

type Embedder = Box<dyn FnOnce(Embedded) + Send>;

async fn run_and_notify(
    settings: Settings,
    embedder: Option<Embedder>,
    ready: impl FnOnce(&str),
) -> io::Result<()> {
    let (sender, addresses) = oneshot::channel();
    let mut node = boxed_node(settings, embedder, sender);
    tokio::select! {
        biased;
        Ok(addresses) = addresses => ready(&addresses),
        ended = &mut node => return ended,
    }
    node.await
}

/// Returns the node's future with its type erased. rustc compiles a future in the crate that polls it, so without this function
/// every caller of [`run`] would compile the whole node again, at the caller's opt-level.
#[inline(never)]
fn boxed_node(
    settings: Settings,
    embedder: Option<Embedder>,
    ready: oneshot::Sender<String>,
) -> Pin<Box<dyn Future<Output = io::Result<()>> + Send>> {
    Box::pin(run_node(settings, embedder, ready))
}

async fn run_node(
    settings: Settings,
    embedder: Option<Embedder>,
    ready: oneshot::Sender<String>,
) -> io::Result<()> {
    let network_threads = Some(settings.network_threads).filter(|threads| *threads > 1);
    let descriptors = Descriptors::share(process::descriptors(), settings.open_files)
        .without_threads(2 * network_threads.unwrap_or(0));
    // Who starts a node twice is not helped by another port. The folder is claimed later: wrong addresses are to leave none behind.
    claim::check_free(&settings.data).await?;
    preflight(&settings).await?;
    let store = open_store(&settings)?;
    let (bound, advertised) = bind(&settings).await?;
    announce(&settings, &bound, &advertised, descriptors);
    let brokers_bound = bind_peer_listener(&settings).await?;
    let brokers_address = brokers_bound
        .as_ref()
        .map(net::Bound::local_addr)
        .transpose()?;
    let metrics_bound = match &settings.metrics_listen {
        Some(address) => {
            split(address).map_err(invalid)?;
            Some(door(address).await?)
        }
        None => None,
    };
    // Nodes have their own threads, so that no heartbeat waits behind clients' handshakes and responses.
    let peer_threads = NetworkThreads::start("peer", &settings);
    let addresses = Addresses::new(settings.config.broker.0, &settings.voters)
        .with_security(settings.security.peers.clone(), peer_threads.clone())
        .with_connect_timeout(Duration::from_millis(settings.connect_timeout_ms.into()));
    // Before the claim, after which an older release no longer opens the directory.
    older_cluster::check(&settings, &addresses).await?;
    let mut claimed = claim::claim(&settings.data, settings.config.broker.0).await?;
    let directory = voter_directory(&settings.data, Uuid(claimed.directory)).await?;
    let identity = brokers_address
        .and_then(|bound| settings.peer_address(bound.port()))
        .map(|address| Identity {
            directory,
            address,
            is_controller: settings.is_controller,
        });
    let peer_address = identity.as_ref().map(|me| me.address.clone());
    let (events, inbox) = mpsc::unbounded_channel();
    let (quorum_in, core) = mpsc::unbounded_channel();
    let (serving_in, serving) = oneshot::channel();
    let options = storage::Options::new(&settings, descriptors.files);
    let mut storage = Storage::new(options, Sender::new(&events, Event::Storage));
    storage.set_found(std::mem::take(&mut claimed.folders));
    // Before the metadata log, so that the segments are complete even if a corrupt one stops the start.
    storage.replay_journal().await?;
    let mut quorum = Quorum::open(
        &settings.data,
        raft_config(&settings, identity),
        settings.metadata_batch_stores,
    )
    .await?;
    if !settings.config.may_found_cluster {
        quorum.forbid_founding()?;
    }
    let addresses = addresses.with_cluster_id(quorum.cluster_id());
    // The answer to a fetch may exceed what was asked for by a batch.
    let answer_bytes = settings
        .config
        .replica_fetch_response_max_bytes
        .saturating_mul(2);
    let answer_bytes = answer_bytes.max(settings.max_request_bytes);
    let call_limit = Duration::from_millis(u64::from(settings.replica_socket_timeout_ms));
    let attempts = addresses.attempts.clone();
    let (arrivals, mut frames) = Arrivals::new(addresses.clone());
    let lines = FrameLines::new(&addresses, &arrivals);
    let others = Others::new(addresses.clone(), answer_bytes);
    let peers = Peers::new(
        addresses.clone(),
        answer_bytes,
        call_limit,
        Sender::new(&events, Event::Peers),
    );
    let limit_cap = std::num::NonZero::new(2).filter(|_| crate::io::buggify("small-limits"));
    let boot = boot_facts(&claimed);
    let incarnations = Incarnations::begin(&settings.data, Uuid(boot.incarnation)).await?;
    let bookmark = Bookmark::read(&settings.data).await;
    let node = Node::start(
        config(&settings, advertised),
        boot,
        incarnations.earlier(),
        limit_cap,
    )
    .after_bookmarks(bookmark.reached(), bookmark.is_put_back)
    .after_recovery(bookmark.recovered_at());
    let sync_times = storage.sync_times();
    let guests = ConnectionLimits::new(settings.max_connections.clone(), descriptors.connections);
    let remote = Remote::new(
        store.clone(),
        &settings.remote,
        settings.config.max_decompressed_batch_bytes,
        Sender::new(&events, Event::Tiering),
    );
    remote.check(settings.config.broker);
    let own = Own {
        remote,
        incarnations,
        bookmark,
        events: Sender::new(&events, Event::Core),
        settings: settings.clone(),
        guests: guests.clone(),
        descriptors,
    };
    let shard = Shard::new(node, inbox, storage, peers, quorum_in, serving_in, own);
    let (registered, counts) = (shard.registered(), shard.counts());
    let doors = Listeners::new(
        &settings,
        guests,
        shard.unsent(),
        shard.topics(),
        Sender::new(&events, Event::Network),
    )
    .with_counts(Arc::clone(&counts))
    .with_security(
        shard.policy(),
        NetworkThreads::start("network", &settings),
        peer_threads,
    );
    let must_listen =
        quorum.would_found() && settings.config.cluster_id.is_some() && brokers_bound.is_some();
    let mut meet = std::pin::pin!(meet(brokers_bound, doors.clone(), arrivals));
    if must_listen {
        tokio::select! {
            biased;
            error = &mut meet => return Err(error),
            checked = check_no_cluster_calls(&mut frames) => checked?,
        }
    }
    let quorum = quorum.start(Channels {
        core,
        frames,
        lines,
        addresses,
        events: Sender::new(&events, Event::Quorum),
        counts: Arc::clone(&counts),
    });
    let refreshers = security::refresh(&settings.security);
    let stopper = match embedder {
        None => Some(task::spawn(stop_when_told(
            events.clone(),
            Arc::clone(&counts),
        ))),
        Some(started) => {
            started(Embedded {
                brokers_address,
                events: events.clone(),
            });
            None
        }
    };
    let view = View {
        node: settings.config.broker.0,
        data: settings.data.clone(),
        descriptors: descriptors.all,
        scrub_bytes_per_second: settings.scrub_bytes_per_second,
        counts: Arc::clone(&counts),
        sync_times,
        store,
        shard: Sender::new(&events, Event::Look),
        others: Mutex::new(others),
        tls: settings.security.metrics.clone(),
        are_metrics_local: settings.security.are_metrics_local,
    };
    let _operators = monitoring::serve(metrics_bound, view).await?;
    let serve = async {
        let causes = || attempts.describe(peer_address.as_deref().unwrap_or_default());
        if served(serving, &registered, &settings, causes)
            .await
            .is_err()
        {
            return std::future::pending().await;
        }
        // Before clients are let in, because a producer would create a missing topic with the defaults.
        let requests = Sender::new(&events, Event::Network);
        let missing = missing_topics(&settings, &Sender::new(&events, Event::Look)).await;
        if settings.config.is_broker
            && let Err(error) = initial_topics::create(&settings, &requests, missing.clone()).await
        {
            return error;
        }
        let (bound, addresses): (Vec<_>, Vec<_>) = bound.into_iter().unzip();
        let listeners = bound.into_iter().map(net::Bound::listen).collect();
        let listeners: Vec<net::Listener> = match listeners {
            Ok(listeners) => listeners,
            Err::<_, io::Error>(error) => return error,
        };
        counts.open.store(true, Ordering::Relaxed);
        if !settings.config.is_broker {
            _ = ready.send(peer_address.unwrap_or_default());
            // The brokers may wait for this node to be ready.
            if let Err(error) = initial_topics::create(&settings, &requests, missing).await {
                return error;
            }
            return std::future::pending().await;
        }
        _ = ready.send(addresses.join(","));
        doors.clients(listeners).await
    };
    // A task: before it turns from its tasks to the future that it was started with, the runtime asks the kernel for news.
    let (end, ended) = oneshot::channel();
    let shard_task = task::spawn(async move { _ = end.send(shard.run().await) });
    let ended = tokio::select! {
        biased;
        Ok(ended) = ended => ended.map_err(io::Error::other),
        error = meet => Err(error),
        error = serve => Err(error),
    };
    shard_task.abort();
    quorum.abort();
    refreshers.iter().for_each(task::Handle::abort);
    if let Some(stopper) = stopper {
        stopper.abort();
    }
    if let Some(epoch) = ended? {
        note_stop(&settings, epoch).await;
    }
    Ok(())
}

/// Waits for [`FOUNDING_DELAY`], and fails if a node that has a cluster sends a Raft message meanwhile. This node is then a member that has
/// lost its disk, and whose settings still name only itself.
async fn check_no_cluster_calls(frames: &mut mpsc::Receiver<FrameEvent>) -> io::Result<()> {
    let called = async {
        while let Some(event) = frames.recv().await {
            if let FrameEvent::Arrived(from, frame) = event
                && highwater_raft::is_from_member(from, frame)
            {
                return from;
            }
        }
        std::future::pending().await
    };
    tokio::select! {
        biased;
        from = called => Err(io::Error::other(format!(
            "this node has an empty data directory and names no other controller, but node {from} knows it as a member of an existing \
             cluster: set controller.quorum.bootstrap.servers to that cluster's controllers; see docs/cluster-changes.md#replace-a-disk"
        ))),
        () = clock::sleep(FOUNDING_DELAY) => Ok(()),
    }
}

/// Returns the object store, if this node is a broker and has one.
fn open_store(settings: &Settings) -> io::Result<Option<Store>> {
    let is_needed = settings.config.has_remote_storage && settings.config.is_broker;
    let store = is_needed.then(|| settings.open_store()).transpose();
    store.map_err(|error| io::Error::new(error.kind(), format!("remote.log.storage.url: {error}")))
}

fn invalid(error: SettingsError) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, error)
}

/// Takes an address.
async fn door(address: &str) -> io::Result<net::Bound> {
    net::bind(address)
        .await
        .map_err(|error| match error.kind() {
            io::ErrorKind::AddrInUse => {
                let text = format!(
                    "{error}: stop the process that uses this address, or choose another port"
                );
                io::Error::new(error.kind(), text)
            }
            _ => error,
        })
}

/// Binds the listener for other nodes. A single node needs none, so it starts without it if it must.
async fn bind_peer_listener(settings: &Settings) -> io::Result<Option<net::Bound>> {
    let Some(address) = &settings.brokers_listen else {
        return Ok(None);
    };
    match door(address).await {
        Err(error) if settings.is_standalone() && settings.config.is_broker => {
            tracing::warn!(event = "controller_listener_unavailable", %error, "cannot bind the controller listener, so no other node can join");
            Ok(None)
        }
        bound => bound.map(Some),
    }
}

/// Takes the addresses of all listeners for clients: each with its text, and what clients are told.
async fn bind(settings: &Settings) -> io::Result<(Vec<(net::Bound, String)>, Vec<Advertised>)> {
    let mut bound = Vec::new();
    let mut advertised = Vec::new();
    for listener in &settings.listeners {
        let listen = everywhere(&listener.listen);
        let (host, _) = split(&listen).map_err(invalid)?;
        let door = door(&listener.listen).await?;
        let port = door.local_addr()?.port();
        let told = settings.advertised(listener, port).map_err(invalid)?;
        advertised.push(Advertised {
            listener: listener.name.clone(),
            host: told.0,
            port: told.1,
        });
        bound.push((door, format!("{host}:{port}")));
    }
    Ok((bound, advertised))
}

/// Writes down that the node stopped in an orderly way, if the disk takes that in: it stops all the same.
async fn note_stop(settings: &Settings, epoch: i64) {
    // The marker takes two fsyncs: the file and its directory.
    let limit = 2 * Duration::from_millis(settings.config.log_flush_timeout_ms.into());
    if let Err(error) = within(limit, claim::stopped(&settings.data, epoch)).await {
        tracing::warn!(event = "clean_shutdown_marker_failed", %error, "failed to write the clean shutdown marker; the next start will recover as after a crash");
    }
}

/// Lets other brokers in from the very start: what a node needs to become ready may have to come from them.
async fn meet(bound: Option<net::Bound>, doors: Listeners, arrivals: Arrivals) -> io::Error {
    match bound.map(net::Bound::listen) {
        Some(Ok(listener)) => doors.brokers(listener, Some(arrivals)).await,
        Some(Err(error)) => error,
        None => std::future::pending().await,
    }
}

/// What is worth knowing of a start, in one line.
fn announce(
    settings: &Settings,
    bound: &[(net::Bound, String)],
    advertised: &[Advertised],
    descriptors: Descriptors,
) {
    let listen: Vec<&str> = bound.iter().map(|(_, at)| at.as_str()).collect();
    let told = |at: &Advertised| format!("{}://{}:{}", at.listener, at.host, at.port);
    let told: Vec<String> = advertised.iter().map(told).collect();
    tracing::info!(
        event = "node_starting",
        version = env!("CARGO_PKG_VERSION"),
        node = settings.config.broker.0,
        data = %settings.data.display(),
        listen = listen.join(","),
        advertised = told.join(","),
        brokers = settings.brokers_listen.as_deref().unwrap_or("none"),
        metrics = settings.metrics_listen.as_deref().unwrap_or("none"),
        flush = ?settings.config.flush,
        descriptors = descriptors.all,
        "starting"
    );
    if descriptors.are_few() {
        tracing::warn!(
            event = "fd_limit_low",
            descriptors = descriptors.all,
            connections = descriptors.connections,
            "the file descriptor limit is low, which limits client connections and open segments; see docs/troubleshooting.md#too-many-open-files"
        );
    }
}

/// Returns the topics of `KAFKA_CREATE_TOPICS` that the node's metadata lacks. ACLs may forbid even the request for one that exists.
async fn missing_topics(settings: &Settings, shard: &Sender<Look>) -> Vec<CreatableTopic> {
    let (mut topics, (done, result)) = (settings.initial_topics.clone(), oneshot::channel());
    if topics.is_empty() {
        return topics;
    }
    _ = shard.send(Look(Box::new(move |node, _| {
        topics.retain(|topic| !node.image().topics.contains_key(&topic.name));
        _ = done.send(topics);
    })));
    // The shard reports why it has stopped.
    result.await.unwrap_or_default()
}

/// Waits until clients may be let in, and says now and then what is missing.
async fn served(
    mut serving: oneshot::Receiver<()>,
    registered: &AtomicBool,
    settings: &Settings,
    causes: impl Fn() -> String,
) -> Result<(), oneshot::error::RecvError> {
    loop {
        tokio::select! {
            biased;
            served = &mut serving => return served,
            () = clock::sleep(STILL_WAITING) => {}
        }
        if registered.load(Ordering::Relaxed) {
            tracing::info!(event = "awaiting_recovery", "not ready: recovering logs");
            continue;
        }
        let voters = settings.voters.iter();
        let voters: Vec<String> = voters
            .map(|(id, at)| format!("{id}@{at}"))
            .chain(settings.bootstrap_servers.iter().cloned())
            .collect();
        let peers = &settings.security.peers;
        let hint = if peers.tls.is_some() || peers.sasl.is_some() {
            ". The controllers also connect to this node, so it must accept their credentials and have them in super.users"
        } else {
            ""
        };
        tracing::warn!(
            event = "awaiting_quorum",
            voters = voters.join(","),
            attempts = causes(),
            "not ready: waiting for the voters to elect a controller{hint}; see docs/troubleshooting.md#no-active-controller"
        );
    }
}

async fn stop_when_told(events: mpsc::UnboundedSender<Event>, counts: Arc<Counts>) {
    process::terminated().await;
    counts.open.store(false, Ordering::Relaxed);
    tracing::info!(
        event = "node_stopping",
        "starting controlled shutdown; send the signal again to exit immediately"
    );
    let _ = events.send(Event::Stop);
    process::terminated_again().await;
    let why = "received a second signal; exiting without a controlled shutdown".to_owned();
    let _ = events.send(Event::Fatal(why));
}

fn config(settings: &Settings, advertised: Vec<Advertised>) -> Config {
    Config {
        advertised,
        log_dir: settings.data.display().to_string(),
        settings: crate::config::properties::in_force(settings),
        ..settings.config.clone()
    }
}

/// A node that is told of no other node is the only voter.
fn raft_config(settings: &Settings, identity: Option<Identity>) -> RaftConfig {
    let me = BrokerId(settings.config.broker.0);
    let voters: BTreeSet<_> = settings.voters.keys().copied().map(BrokerId).collect();
    let voters = if settings.is_standalone() {
        BTreeSet::from([me])
    } else {
        voters
    };
    // A voter stands for election once it has heard of no leader for the lease, which is the longest election timeout, and
    // one such timeout more: altogether within `controller.quorum.election.timeout.ms`.
    let silence = Duration::from_millis(settings.election_timeout_ms.max(100).into());
    RaftConfig {
        identity,
        bootstrap_servers: settings.bootstrap_servers.clone(),
        heartbeat: silence / 10,
        election_min: silence / 4,
        election_max: silence / 2,
        snapshot_entries: settings.metadata_snapshot_entries,
        store_patience: Duration::from_millis(settings.config.log_flush_timeout_ms.into()),
        request_timeout: Duration::from_millis(settings.quorum_request_timeout_ms.into()),
        frame_bytes: settings.metadata_frame_bytes,
        ..RaftConfig::new(me, voters, entropy::u64())
    }
}

fn boot_facts(claimed: &Claimed) -> Boot {
    Boot {
        incarnation: entropy::bytes16(),
        new_cluster_id: entropy::bytes16(),
        directory: claimed.directory,
        stopped_epoch: claimed.stopped_epoch,
    }
}
