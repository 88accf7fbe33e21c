//! One listening port in front of a node.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use highwater_io_real::net::{self, Bound};
use highwater_io_real::{clock, task};
use tokio::sync::{mpsc, oneshot, watch};

use super::relay::Relay;
use super::rules::{Link, Rules};

/// The pause before another attempt to bind.
const RETRY: Duration = Duration::from_millis(10);
const ATTEMPTS: usize = 200;

/// The node's address, or `None` while it is down, and where to report that the proxy has switched to it.
type Command = (Option<SocketAddr>, oneshot::Sender<io::Result<()>>);

/// A port that keeps its number while the node behind it is killed and restarted.
#[derive(Clone, Debug)]
pub(super) struct Proxy {
    pub(super) address: SocketAddr,
    commands: mpsc::UnboundedSender<Command>,
}

impl Proxy {
    /// Reserves `port`, or a free port for 0. Connections are refused until the proxy has a target.
    pub(super) async fn bind(
        link: Link,
        port: u16,
        rules: watch::Sender<Rules>,
    ) -> io::Result<Self> {
        let bound = net::bind(&format!("127.0.0.1:{port}")).await?;
        let address = bound.local_addr()?;
        let (commands, received) = mpsc::unbounded_channel();
        task::spawn(serve(bound, address, link, rules, received));
        Ok(Self { address, commands })
    }

    /// Relays new connections to `target`. With `None` they are refused, as by a host whose broker is down.
    pub(super) async fn set_target(&self, target: Option<SocketAddr>) -> io::Result<()> {
        let (done, result) = oneshot::channel();
        let _ = self.commands.send((target, done));
        result.await.map_err(io::Error::other)?
    }
}

async fn serve(
    bound: Bound,
    address: SocketAddr,
    link: Link,
    rules: watch::Sender<Rules>,
    mut commands: mpsc::UnboundedReceiver<Command>,
) {
    // A socket that is bound and not listening refuses connections, and keeps other programs from getting the port.
    let mut reserved = Some(bound);
    let mut open = None;
    loop {
        let accept = async {
            let Some((listener, target)): &mut Option<(net::Listener, _)> = &mut open else {
                return std::future::pending().await;
            };
            while let Ok((reader, writer, _)) = listener.accept().await {
                task::spawn(Relay::new(link, rules.clone()).run(reader, writer, *target));
            }
            std::future::pending().await
        };
        let command = tokio::select! {
            biased;
            command = commands.recv() => command,
            never = accept => never,
        };
        let Some((target, done)) = command else {
            return;
        };
        open = None;
        let switch = async {
            let bound = match reserved.take() {
                Some(bound) => bound,
                None => rebind(address).await?,
            };
            match target {
                Some(target) => open = Some((bound.listen()?, target)),
                None => reserved = Some(bound),
            }
            Ok(())
        };
        let _ = done.send(switch.await);
    }
}

/// Binds the address of a listener that was just closed. It retries because a child process that another thread is
/// starting holds a copy of the listener until it calls exec.
async fn rebind(address: SocketAddr) -> io::Result<Bound> {
    let address = address.to_string();
    for _ in 1..ATTEMPTS {
        match net::bind(&address).await {
            Ok(bound) => return Ok(bound),
            Err(_) => clock::sleep(RETRY).await,
        }
    }
    net::bind(&address).await
}
