//! How many connections clients may have: `max.connections`, `max.connections.per.ip`, and its overrides.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;

use crate::config::settings::MaxConnections;

/// Who has connections.
#[derive(Clone, Debug)]
pub(crate) struct ConnectionLimits {
    house: Arc<Mutex<House>>,
    /// Somebody has gone, or more may come.
    left: Arc<Notify>,
}

#[derive(Debug)]
struct House {
    limits: MaxConnections,
    /// Connections for which there are descriptors.
    room: usize,
    open: u32,
    of: BTreeMap<IpAddr, Guest>,
}

#[derive(Debug, Default)]
struct Guest {
    connections: u32,
    /// It was said that it has too many.
    told: bool,
}

/// One more connection of an address, until this is dropped.
#[derive(Debug)]
pub(crate) struct Seat {
    guests: ConnectionLimits,
    address: IpAddr,
}

/// One more connection of them all, until this is dropped.
#[derive(Debug)]
pub(crate) struct Place(ConnectionLimits);

impl ConnectionLimits {
    /// `room`: connections for which there are descriptors.
    pub(crate) fn new(limits: MaxConnections, room: usize) -> Self {
        let house = House {
            limits,
            room,
            open: 0,
            of: BTreeMap::new(),
        };
        Self {
            house: Arc::new(Mutex::new(house)),
            left: Arc::default(),
        }
    }

    /// From now on so many may come. Who is there stays.
    pub(crate) fn limit(&self, to: MaxConnections) {
        self.house().limits = to;
        self.left.notify_waiters();
    }

    /// Lets one more connection in; `None` if its address has as many as it may.
    pub(crate) fn enter(&self, address: IpAddr) -> Option<Seat> {
        // A listener for both versions shows those of the older one in the newer's clothes.
        let address = address.to_canonical();
        let house = &mut *self.house();
        let limits = &house.limits;
        let most = *limits.of.get(&address).unwrap_or(&limits.of_address);
        if most == 0 {
            // Nothing is kept of who is never let in.
            return None;
        }
        let guest = house.of.entry(address).or_default();
        if guest.connections < most {
            guest.connections += 1;
            let guests = self.clone();
            return Some(Seat { guests, address });
        }
        if !std::mem::replace(&mut guest.told, true) {
            tracing::warn!(event = "connection_limit_per_ip", %address, most, "address reached max.connections.per.ip; closing its new connections");
        }
        None
    }

    /// A place for one more connection, once there is one. Who comes after whoever waits does so in the kernel's queue.
    pub(crate) async fn place(&self) -> Place {
        let mut told = false;
        loop {
            // Before it is looked, so that nobody goes unheard in between.
            let left = self.left.notified();
            if let Some(place) = self.free_place() {
                return place;
            }
            if !std::mem::replace(&mut told, true) {
                tracing::warn!(
                    event = "connection_limit",
                    "reached max.connections or the file descriptor limit; new connections wait; see docs/troubleshooting.md#too-many-open-files"
                );
            }
            left.await;
        }
    }

    pub(crate) fn free_place(&self) -> Option<Place> {
        let mut house = self.house();
        let most = house.room.min(house.limits.all as usize);
        ((house.open as usize) < most).then(|| {
            house.open += 1;
            Place(self.clone())
        })
    }

    fn house(&self) -> MutexGuard<'_, House> {
        self.house.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Seat {
    fn drop(&mut self) {
        let mut house = self.guests.house();
        if let Some(guest) = house.of.get_mut(&self.address) {
            guest.connections -= 1;
            if guest.connections == 0 {
                house.of.remove(&self.address);
            }
        }
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.0.house().open -= 1;
        self.0.left.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_address_has_its_own_number() {
        let address = |text: &str| text.parse::<IpAddr>().expect("an address");
        let limits = MaxConnections {
            of_address: 1,
            of: BTreeMap::from([(address("10.0.0.2"), 2), (address("10.0.0.3"), 0)]),
            ..MaxConnections::default()
        };
        let guests = ConnectionLimits::new(limits.clone(), 9);
        let enter = |text: &str| guests.enter(address(text));
        let first = enter("10.0.0.1").expect("the first");
        assert!(enter("10.0.0.1").is_none());
        let seats = [enter("10.0.0.2"), enter("::ffff:10.0.0.2")];
        assert!(seats.iter().all(Option::is_some) && enter("10.0.0.2").is_none());
        drop(first);
        let first = enter("10.0.0.1").expect("it has gone");
        assert!(enter("10.0.0.3").is_none());
        guests.limit(MaxConnections {
            of_address: 2,
            ..limits
        });
        assert!(enter("10.0.0.1").is_some(), "more may come now");
        drop((first, seats));
        assert!(
            guests.house().of.is_empty(),
            "nothing is kept of who is gone"
        );
    }

    #[test]
    fn who_finds_no_place_waits_until_there_is_one() {
        let only = |all| MaxConnections {
            all,
            ..MaxConnections::default()
        };
        let guests = ConnectionLimits::new(only(1), 9);
        let first = guests.free_place().expect("the first");
        let mut second = std::pin::pin!(guests.place());
        let mut context = std::task::Context::from_waker(std::task::Waker::noop());
        assert!(second.as_mut().poll(&mut context).is_pending());
        drop(first);
        let second = second.as_mut().poll(&mut context);
        assert!(second.is_ready(), "the first has gone");
        let mut third = std::pin::pin!(guests.place());
        assert!(third.as_mut().poll(&mut context).is_pending());
        guests.limit(only(2));
        assert!(
            third.as_mut().poll(&mut context).is_ready(),
            "there is room for two"
        );
    }
}
