//! Named sites in the driver at which a simulation forces a rare but legal outcome, such as a late completion.

use std::collections::BTreeMap;

use crate::entropy::{self, Stream};
use crate::machine;

pub(crate) type Sites = BTreeMap<String, Site>;

#[derive(Debug)]
pub(crate) struct Site {
    per_million: u32,
    /// Each site has its own stream, so that disabling one leaves the other draws as they were.
    stream: Stream,
    fired: u64,
    is_suspended: bool,
}

/// Makes `site` fire `per_million` times in a million, on every node.
pub fn enable(site: &str, per_million: u32, stream: Stream) {
    let state = Site {
        per_million,
        stream,
        fired: 0,
        is_suspended: false,
    };
    machine::with_world(|world| world.sites.insert(site.to_owned(), state));
}

/// Stops all sites from firing.
pub fn disable_all() {
    machine::with_world(|world| {
        world
            .sites
            .values_mut()
            .for_each(|site| site.per_million = 0)
    });
}

/// Stops all sites from firing for a while, or lets them fire again.
pub fn set_suspended(is_suspended: bool) {
    machine::with_world(|world| {
        (world.sites.values_mut()).for_each(|site| site.is_suspended = is_suspended);
    });
}

/// Returns true if the caller must take its rare path now.
pub fn fires(site: &str) -> bool {
    machine::with_world(|world| {
        world.sites.get_mut(site).is_some_and(|site| {
            let fires =
                !site.is_suspended && site.stream.scope(|| entropy::chance(site.per_million));
            site.fired += u64::from(fires);
            fires
        })
    })
}

/// Returns how often `site` has fired since it was enabled.
pub fn count(site: &str) -> u64 {
    machine::with_world(|world| world.sites.get(site).map_or(0, |site| site.fired))
}
