//! Looks up host names, and remembers their addresses for an outage of the name servers.

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// Beyond this many names, a new one replaces another.
const MAX_NAMES: usize = 4096;

/// EAI_AGAIN in glibc and in musl. The standard library keeps only the text.
const TEMPORARY: [&str; 2] = ["Temporary failure in name resolution", "Try again"];

/// How long a lookup of a known name may take. The resolver waits longer for a silent server than callers wait for a connection.
const MAX_WAIT: Duration = Duration::from_secs(2);

type Known = BTreeMap<String, Vec<SocketAddr>>;

pub(super) async fn look_up(address: &str) -> io::Result<Vec<SocketAddr>> {
    static KNOWN: Mutex<Known> = Mutex::new(BTreeMap::new());
    if let Ok(literal) = address.parse() {
        return Ok(vec![literal]);
    }
    let known = || KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    let (last, name) = (known().get(address).cloned(), address.to_owned());
    // A slow answer still serves the next caller.
    let lookup = crate::blocking::run(move || {
        let found = name.to_socket_addrs().map(Vec::from_iter);
        or_last_known(&mut known(), &name, found)
    });
    match last {
        Some(last) => tokio::time::timeout(MAX_WAIT, lookup)
            .await
            .unwrap_or(Ok(last)),
        None => lookup.await,
    }
}

/// A name that no longer exists is forgotten, because another host may get its address.
fn or_last_known(
    known: &mut Known,
    name: &str,
    found: io::Result<Vec<SocketAddr>>,
) -> io::Result<Vec<SocketAddr>> {
    let last = known.remove(name);
    let addresses = found.or_else(|error| {
        let is_temporary = TEMPORARY
            .iter()
            .any(|text| error.to_string().ends_with(text));
        last.filter(|_| is_temporary).ok_or(error)
    })?;
    if known.len() == MAX_NAMES {
        known.pop_first();
    }
    known.insert(name.to_owned(), addresses.clone());
    Ok(addresses)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_outlast_an_outage_but_not_their_name() {
        let (known, addresses) = (&mut Known::new(), vec![([127, 0, 0, 1], 1).into()]);
        or_last_known(known, "a:1", Ok(addresses.clone())).unwrap();
        let mut fail = |why| or_last_known(known, "a:1", Err(io::Error::other(why))).ok();
        assert_eq!(fail(TEMPORARY[0]), Some(addresses));
        assert_eq!(fail("Name or service not known"), None);
        assert_eq!(fail(TEMPORARY[0]), None);
    }
}
