//! A cache with a limit in bytes. Readers of an entry that is still loading share that work.

use std::collections::BTreeMap;
use std::ops::RangeBounds;
use std::sync::Arc;

use tokio::sync::SetOnce;

/// The result of a load, once it is there. It outlives its entry's eviction.
pub(crate) type Slot<V> = Arc<SetOnce<V>>;

#[derive(Debug)]
struct Entry<V> {
    slot: Slot<V>,
    bytes: u64,
    age: u64,
    is_unread: bool,
}

/// Evicts entries that were read before those that were not, because reads are sequential. Within each kind, the oldest goes first.
#[derive(Debug)]
pub(crate) struct Cache<K, V> {
    entries: BTreeMap<K, Entry<V>>,
    /// By `(is_unread, age)`.
    by_age: BTreeMap<(bool, u64), K>,
    inserted: u64,
    capacity: u64,
    bytes: u64,
    unread_bytes: u64,
}

impl<K: Ord + Clone, V> Cache<K, V> {
    pub(crate) fn new(capacity: u64) -> Self {
        Self {
            entries: BTreeMap::new(),
            by_age: BTreeMap::new(),
            inserted: 0,
            capacity,
            bytes: 0,
            unread_bytes: 0,
        }
    }

    /// Returns the bytes of the entries that [`Self::read`] has never returned.
    pub(crate) fn unread_bytes(&self) -> u64 {
        self.unread_bytes
    }

    pub(crate) fn contains(&self, key: &K) -> bool {
        self.entries.contains_key(key)
    }

    pub(crate) fn read(&mut self, key: &K) -> Option<Slot<V>> {
        let entry = self.entries.get_mut(key)?;
        if std::mem::take(&mut entry.is_unread) {
            self.unread_bytes -= entry.bytes;
            self.by_age.remove(&(true, entry.age));
            self.by_age.insert((false, entry.age), key.clone());
        }
        Some(Arc::clone(&entry.slot))
    }

    /// Counts these entries as read, so that they are evicted first.
    pub(crate) fn abandon(&mut self, keys: impl RangeBounds<K>) {
        for key in Vec::from_iter(self.entries.range(keys).map(|(key, _)| key.clone())) {
            self.read(&key);
        }
    }

    /// Adds an entry, or replaces it. One that exceeds the capacity stays until the next is added.
    pub(crate) fn insert(&mut self, key: K, slot: Slot<V>, bytes: u64) {
        self.remove(&key);
        while self.bytes + bytes > self.capacity
            && let Some((_, oldest)) = self.by_age.pop_first()
        {
            self.remove(&oldest);
        }
        self.inserted += 1;
        self.bytes += bytes;
        self.unread_bytes += bytes;
        self.by_age.insert((true, self.inserted), key.clone());
        self.entries.insert(
            key,
            Entry {
                slot,
                bytes,
                age: self.inserted,
                is_unread: true,
            },
        );
    }

    pub(crate) fn remove(&mut self, key: &K) {
        self.read(key);
        if let Some(entry) = self.entries.remove(key) {
            self.by_age.remove(&(false, entry.age));
            self.bytes -= entry.bytes;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn read_entries_are_evicted_first_and_then_the_oldest() {
        let mut cache = Cache::<u8, ()>::new(10);
        for key in 0..5 {
            cache.insert(key, Slot::default(), 3);
            cache.read(&2);
        }
        assert_eq!(
            [0, 1, 2, 3, 4].map(|key| cache.contains(&key)),
            [false, true, false, true, true]
        );
        assert_eq!((cache.bytes, cache.unread_bytes()), (9, 9));
        cache.abandon(3..);
        cache.insert(5, Slot::default(), 3);
        assert_eq!(
            (cache.contains(&1), cache.contains(&3), cache.unread_bytes()),
            (true, false, 6)
        );
    }
}
