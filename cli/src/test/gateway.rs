//! The proxy between the instances and the brokers, and the record of what passes through it.
//!
//! Each instance has its own port for each broker, so a connection's port says which instance it belongs to.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::BytesMut;
use highwater_io_real::net::{self, Listener, Reader, Writer};
use highwater_io_real::{clock, task};
use highwater_sandbox::Sandbox;
use highwater_testkit::timeline::{Kind, Role, Timeline};
use highwater_testkit::{Application, Conversation, Direction, Event, Forward, quoted};
use tokio::sync::watch;

use super::cause::{History, Step};
use super::codec::Codec;
use super::file::Program;
use super::{NODES, Options};
use crate::out::Failure;

/// The first bytes of a TLS handshake.
const CLIENT_HELLO: [u8; 2] = [0x16, 0x03];

const READ_BYTES: usize = 16 << 10;

/// The bytes that are buffered behind a request that a fault holds back.
const MAX_READ_AHEAD: usize = 8 << 20;

/// A lane of the timeline.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Lane {
    Node(i32),
    Instance(usize),
    Test,
}

/// Counts the commands for an instance's connections.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Gate {
    pub(super) releases: u64,
    pub(super) resets: u64,
    pub(super) disconnects: u64,
}

/// The network side of an instance.
#[derive(Debug)]
pub(super) struct Endpoint {
    pub(super) bootstrap: String,
    /// A free port for the instance itself to listen on.
    pub(super) port: u16,
    /// The security protocol that it has tried, which the brokers do not offer.
    pub(super) security: Option<&'static str>,
    /// The connections that the instance has not closed.
    pub(super) connections: usize,
    /// When it last sent anything.
    pub(super) last_request: Option<Duration>,
    pub(super) gate: watch::Sender<Gate>,
}

#[derive(Debug)]
pub(super) struct State {
    pub(super) application: Application,
    pub(super) timeline: Timeline<Lane>,
    pub(super) endpoints: Vec<Endpoint>,
    pub(super) history: History,
}

#[derive(Clone, Debug)]
pub(super) struct Gateway {
    state: Arc<Mutex<State>>,
    started: Duration,
}

/// The two ends of a connection.
#[derive(Clone, Copy)]
struct Route {
    instance: usize,
    node: i32,
    broker: SocketAddr,
}

struct Connection {
    route: Route,
    conversation: Mutex<Conversation>,
    /// False once the instance has closed it.
    is_open: AtomicBool,
}

/// Appends to `buffer`. Returns 0 at the end of the stream, and `None` if the connection is broken.
async fn read(reader: &mut Reader, buffer: &mut BytesMut) -> Option<usize> {
    buffer.reserve(READ_BYTES);
    reader.read(buffer).await.ok()
}

impl Gateway {
    pub(super) async fn start(
        options: &Options,
        sandbox: &Sandbox,
        codec: Arc<Codec>,
    ) -> Result<Self, Failure> {
        let tables = Vec::from_iter(
            options
                .details
                .keys()
                .filter(|topic| options.is_lookup(topic))
                .cloned(),
        );
        let identify = move |topic: &str, record: &_| {
            codec
                .id(topic, record)
                .filter(|_| tables.iter().all(|table| table != topic))
        };
        let failed = |error| Failure::Said(format!("cannot open a port: {error}"));
        // They stay open until all ports are chosen, so that no port is chosen twice.
        let mut reserved = Vec::new();
        let mut state = State {
            application: Application::new(identify, true),
            timeline: Timeline::default(),
            endpoints: Vec::new(),
            history: History::default(),
        };
        state.timeline.add_lane(Lane::Test, "test", Role::Client);
        (1..=NODES).for_each(|node| {
            state
                .timeline
                .add_lane(Lane::Node(node), &format!("node {node}"), Role::Node)
        });
        let gateway = Self {
            state: Arc::new(Mutex::new(state)),
            started: clock::mono(),
        };
        for instance in 0..options.instances() {
            let (mut ports, mut addresses) = (BTreeMap::new(), Vec::new());
            for node in 1..=NODES {
                let route = Route {
                    instance,
                    node,
                    broker: sandbox.address(node)?,
                };
                let address = gateway.listen(route).await.map_err(failed)?;
                ports.insert(route.broker.port().into(), address.port().into());
                addresses.push(address.to_string());
            }
            let (own, listener) = crate::sandbox::listen(None).await.map_err(failed)?;
            reserved.push(listener);
            let mut state = gateway.state();
            state
                .application
                .add_instance(&options.instance_name(instance), ports);
            state.timeline.add_lane(
                Lane::Instance(instance),
                &options.instance_name(instance),
                Role::Client,
            );
            state.endpoints.push(Endpoint {
                bootstrap: addresses.join(","),
                port: own.port(),
                security: None,
                connections: 0,
                last_request: None,
                gate: watch::Sender::default(),
            });
        }
        Ok(gateway)
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the time since the test began.
    pub(super) fn now(&self) -> Duration {
        clock::mono() - self.started
    }

    pub(super) fn has_requests(&self) -> bool {
        !self.state().application.points(None).is_empty()
    }

    pub(super) fn count_instances(&self, counts: impl Fn(&Application, usize) -> bool) -> usize {
        let state = self.state();
        (0..state.endpoints.len())
            .filter(|index| counts(&state.application, *index))
            .count()
    }

    pub(super) fn has_connected(&self, program: &Program) -> bool {
        self.count_instances(|application, index| {
            program.indexes.contains(&index) && !application.points(Some(index)).is_empty()
        }) > 0
    }

    /// Estimates how many input records the program has processed, from what it has committed or written.
    pub(super) fn processed(&self, options: &Options) -> usize {
        let application = &self.state().application;
        let committed = options.inputs().filter_map(|(topic, _)| {
            let groups = application.committed().values().map(|offsets| {
                let offsets = offsets.iter().filter(|((name, _), _)| name == topic);
                offsets
                    .map(|(_, offset)| (*offset).max(0) as usize)
                    .fold(0, usize::saturating_add)
            });
            groups.max()
        });
        let written = options
            .writes
            .iter()
            .filter_map(|(topic, _)| application.sent().get(topic));
        committed
            .fold(0, usize::saturating_add)
            .max(written.map(BTreeMap::len).sum())
    }

    /// Adds a line to the story of an input record.
    pub(super) fn note_input(&self, id: &[u8], text: &str) {
        self.note(Lane::Test, Kind::Note, format!("{} {text}", quoted(id)));
    }

    pub(super) fn note(&self, lane: Lane, kind: Kind, text: String) {
        self.state()
            .timeline
            .push(self.now(), lane, kind, None, text);
    }

    async fn listen(&self, route: Route) -> io::Result<SocketAddr> {
        let bound = net::bind("127.0.0.1:0").await?;
        let address = bound.local_addr()?;
        task::spawn(self.clone().accept(bound.listen()?, route));
        Ok(address)
    }

    async fn accept(self, mut listener: Listener, route: Route) {
        while let Ok((reader, writer, _)) = listener.accept().await {
            task::spawn(self.clone().relay(reader, writer, route));
        }
    }

    async fn relay(self, reader: Reader, writer: Writer, route: Route) {
        let mut gate = self.state().endpoints[route.instance].gate.subscribe();
        let disconnects = gate.borrow().disconnects;
        let Ok((broker_reader, broker_writer)) = net::connect(&route.broker.to_string()).await
        else {
            return;
        };
        let connection = Connection {
            route,
            conversation: Mutex::default(),
            is_open: AtomicBool::new(true),
        };
        self.state().endpoints[route.instance].connections += 1;
        let requests = async {
            self.pump(&connection, Direction::ToBroker, reader, broker_writer)
                .await?;
            // A client that has closed its sending half still gets its responses.
            self.on_closed(&connection);
            std::future::pending::<Option<()>>().await
        };
        tokio::select! {
            biased;
            _ = gate.wait_for(|gate| gate.disconnects != disconnects) => {}
            _ = requests => {}
            _ = self.pump(&connection, Direction::ToClient, broker_reader, writer) => {}
        }
        self.on_closed(&connection);
    }

    fn on_closed(&self, connection: &Connection) {
        self.state().endpoints[connection.route.instance].connections -=
            usize::from(connection.is_open.swap(false, Ordering::Relaxed));
    }

    /// Forwards one direction until its end. Returns `None` if the whole connection must close.
    async fn pump(
        &self,
        connection: &Connection,
        direction: Direction,
        mut reader: Reader,
        mut writer: Writer,
    ) -> Option<()> {
        let (mut buffer, mut gate) = (
            BytesMut::new(),
            self.state().endpoints[connection.route.instance]
                .gate
                .subscribe(),
        );
        if direction == Direction::ToBroker
            && read(&mut reader, &mut buffer).await? > 0
            && buffer.starts_with(&CLIENT_HELLO)
        {
            self.state().endpoints[connection.route.instance].security = Some("TLS");
        }
        while !buffer.is_empty() || read(&mut reader, &mut buffer).await? > 0 {
            let before = *gate.borrow();
            for forward in self.observe(connection, direction, &buffer.split()) {
                if forward.is_held {
                    // A process that exits meanwhile must be seen to have closed the connection.
                    let read_ahead = async {
                        while direction == Direction::ToBroker && buffer.len() < MAX_READ_AHEAD {
                            if !matches!(read(&mut reader, &mut buffer).await, Some(1..)) {
                                self.on_closed(connection);
                                break;
                            }
                        }
                        std::future::pending().await
                    };
                    let is_released = tokio::select! {
                        biased;
                        after = gate.wait_for(|gate| (gate.releases, gate.resets) != (before.releases, before.resets)) => after.ok()?.resets == before.resets,
                        never = read_ahead => never,
                    };
                    is_released.then_some(())?;
                }
                writer.write_all(&forward.bytes, false).await.ok()?;
            }
        }
        Some(())
    }

    fn observe(
        &self,
        Connection {
            route,
            conversation,
            ..
        }: &Connection,
        direction: Direction,
        bytes: &[u8],
    ) -> Vec<Forward> {
        let (now, state) = (self.now(), &mut *self.state());
        let conversation = &mut conversation.lock().unwrap_or_else(PoisonError::into_inner);
        let mut forwards =
            state
                .application
                .relay(route.instance, conversation, direction, bytes, now);
        let (instance, node) = (Lane::Instance(route.instance), Lane::Node(route.node));
        let (kind, from, to) = if direction == Direction::ToBroker {
            (Kind::Request, instance, node)
        } else {
            (Kind::Response, node, instance)
        };
        if kind == Kind::Request {
            state.endpoints[route.instance].last_request = Some(now);
        }
        for forward in &mut forwards {
            if let Some(text) = forward.description.take() {
                if text.starts_with("SaslHandshake") {
                    state.endpoints[route.instance].security = Some("SASL");
                }
                state.timeline.push(
                    now,
                    to,
                    kind,
                    Some((from, now)),
                    if forward.is_held {
                        text + " (held back by a fault)"
                    } else {
                        text
                    },
                );
            }
        }
        for note in state.application.take_notes() {
            state.timeline.push(
                now,
                Lane::Instance(note.instance),
                Kind::Note,
                None,
                note.to_string(),
            );
            if matches!(note.event, Event::Rejected(_))
                && state.application.is_faulted(note.instance)
            {
                let written = || state.application.sent().keys().cloned().collect();
                state
                    .history
                    .topics_before_rejection
                    .get_or_insert_with(written);
            }
            state.history.steps.entry(note.id).or_default().push(Step {
                time: now,
                instance: note.instance,
                topic: note.topic,
                event: note.event,
            });
        }
        forwards
    }
}
