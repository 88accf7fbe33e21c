//! Tries every address of a host name. A hung broker still accepts connections, so only a response shows that an address works.

use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::task::Poll;
use std::time::Duration;

use crate::connection::within;
use crate::error::Error;
use crate::io::{clock, net};

/// How long an attempt runs before the next one starts beside it (RFC 8305).
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// Returns the addresses of `HOST:PORT`, at least one.
pub(crate) async fn resolve(address: &str, timeout: Duration) -> io::Result<Vec<String>> {
    if address.parse::<SocketAddr>().is_ok() {
        return Ok(vec![address.to_owned()]);
    }
    let found = within(timeout, net::resolve(address)).await?;
    if found.is_empty() {
        return Err(io::Error::new(
            ErrorKind::AddrNotAvailable,
            "the host name has no address",
        ));
    }
    Ok(found.iter().map(SocketAddr::to_string).collect())
}

/// Starts the attempts in order, and returns the first success. If all fail, it prefers an error from a server that has responded.
/// `attempts` must not be empty.
pub(crate) async fn first_success<T>(
    attempts: Vec<impl Future<Output = Result<T, Error>>>,
) -> Result<T, Error> {
    let (mut waiting, mut running, mut rejection) = (attempts.into_iter(), Vec::new(), None);
    loop {
        running.extend(waiting.next().map(Box::pin));
        let ended = poll_fn(|context| {
            for index in 0..running.len() {
                if let Poll::Ready(outcome) = running[index].as_mut().poll(context) {
                    drop(running.remove(index));
                    return Poll::Ready(outcome);
                }
            }
            Poll::Pending
        });
        let outcome = tokio::select! {
            biased;
            outcome = ended => outcome,
            () = clock::sleep(ATTEMPT_DELAY), if waiting.len() > 0 => continue,
        };
        match outcome {
            Ok(success) => return Ok(success),
            Err(error) if running.is_empty() && waiting.len() == 0 => {
                return Err(rejection.unwrap_or(error));
            }
            Err(Error::Unreachable { .. }) => {}
            Err(error) => rejection = Some(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use highwater_io_real::process;

    use super::*;
    use crate::link::unreachable_at;

    fn outcome(servers: &[&'static str]) -> Result<&'static str, Error> {
        let attempts = servers.iter().map(async |&server| match server {
            "hung" => std::future::pending().await,
            "down" => Err(unreachable_at(server, ErrorKind::ConnectionRefused.into())),
            "untrusted" => Err(Error::Missing(server.to_owned())),
            _ => Ok(server),
        });
        process::run(first_success(attempts.collect()))
    }

    #[test]
    fn a_hung_or_dead_address_does_not_hide_the_next() {
        assert_eq!(outcome(&["down", "hung", "untrusted", "up"]).unwrap(), "up");
    }

    #[test]
    fn a_rejection_is_reported_before_a_dead_address() {
        let error = outcome(&["down", "untrusted", "down"]).unwrap_err();
        assert_eq!(error.to_string(), "untrusted");
    }
}
