//! A proxy between the clients and one node, which delays whole requests.
//!
//! TCP hides late and duplicate packets from a broker. A request arrives late only if the client
//! has abandoned its connection and retried on another, so that is what the proxy provokes.

use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::thread;
use std::time::Duration;

use crate::Result;
use crate::admin::{read_frame, write_frame};

#[derive(Default)]
pub(crate) struct Proxy {
    delay_ms: AtomicU64,
    requests: AtomicU64,
    overtaken: AtomicU64,
}

/// Whether the protocol lets a broker recognise a late copy of this request.
///
/// Produce has sequence numbers, and EndTxn has an epoch per transaction from version 5 (KIP-890).
/// A late OffsetCommit or an older EndTxn (KAFKA-17754) does harm on every correct broker.
fn may_be_overtaken(request: &[u8]) -> bool {
    matches!(request, [0, 0, ..] | [0, 26, 0, 5..=255, ..])
}

impl Proxy {
    pub(crate) fn start(listener: TcpListener, broker: SocketAddr) -> Arc<Self> {
        let proxy = Arc::new(Self::default());
        let shared = Arc::clone(&proxy);
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let proxy = Arc::clone(&shared);
                // An error closes the connection, which is all that the client needs to know.
                thread::spawn(move || proxy.serve(client, broker));
            }
        });
        proxy
    }

    pub(crate) fn delay(&self, milliseconds: u64) {
        self.delay_ms.store(milliseconds, Relaxed);
    }

    /// Ends the delay, and returns the number of requests that a retry could overtake.
    pub(crate) fn heal(&self) -> u64 {
        self.delay(0);
        self.overtaken.swap(0, Relaxed)
    }

    fn serve(&self, mut client: TcpStream, broker: SocketAddr) -> Result<()> {
        let mut broker = TcpStream::connect_timeout(&broker, Duration::from_secs(5))?;
        client.set_nodelay(true)?;
        broker.set_nodelay(true)?;
        let (mut from, mut to) = (broker.try_clone()?, client.try_clone()?);
        thread::spawn(move || {
            while read_frame(&mut from)
                .is_ok_and(|response| write_frame(&mut to, &response).is_ok())
            {}
            to.shutdown(Shutdown::Both)
        });
        while let Ok(request) = read_frame(&mut client) {
            let delay = Duration::from_millis(self.delay_ms.load(Relaxed));
            if !delay.is_zero() && self.requests.fetch_add(1, Relaxed).is_multiple_of(3) {
                if may_be_overtaken(&request) {
                    self.overtaken.fetch_add(1, Relaxed);
                    client.shutdown(Shutdown::Both)?;
                }
                thread::sleep(delay);
            }
            write_frame(&mut broker, &request)?;
        }
        Ok(broker.shutdown(Shutdown::Write)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_produce_reaches_the_broker_although_its_client_was_disconnected() {
        let [broker, front] = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        let mut client = TcpStream::connect(front.local_addr().unwrap()).unwrap();
        let proxy = Proxy::start(front, broker.local_addr().unwrap());
        proxy.delay(1);
        let produce = [0, 0, 0, 9, 42];
        write_frame(&mut client, &produce).unwrap();
        assert!(read_frame(&mut client).is_err());
        assert_eq!(
            read_frame(&mut broker.accept().unwrap().0).unwrap(),
            produce
        );
        assert_eq!(proxy.heal(), 1);
    }

    #[test]
    fn only_requests_that_a_broker_can_fence_are_overtaken() {
        assert!(may_be_overtaken(&[0, 26, 0, 5]));
        assert!(!may_be_overtaken(&[0, 26, 0, 4]));
        assert!(!may_be_overtaken(&[0, 8, 0, 9]));
    }
}
