//! A map that takes one word until it is first changed. Every partition has several maps, and an idle one uses none of them.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use core::fmt;
use core::hash::{Hash, Hasher};
use core::ops::{Deref, DerefMut};

/// Compares and hashes by its entries, so the model checker cannot tell whether it is allocated.
#[derive(Clone)]
#[allow(clippy::box_collection, reason = "a map takes three words")]
pub(crate) struct LazyMap<K: 'static, V: 'static>(Option<Box<BTreeMap<K, V>>>);

impl<K, V> Default for LazyMap<K, V> {
    fn default() -> Self {
        Self(None)
    }
}

impl<K, V> Deref for LazyMap<K, V> {
    type Target = BTreeMap<K, V>;

    fn deref(&self) -> &Self::Target {
        self.0.as_deref().unwrap_or(const { &BTreeMap::new() })
    }
}

impl<K, V> DerefMut for LazyMap<K, V> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        self.0.get_or_insert_default()
    }
}

impl<K: PartialEq, V: PartialEq> PartialEq for LazyMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl<K: Eq, V: Eq> Eq for LazyMap<K, V> {}

impl<K: Hash, V: Hash> Hash for LazyMap<K, V> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (**self).hash(state);
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for LazyMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_emptied_map_equals_a_new_one() {
        let mut map = LazyMap::default();
        map.insert(1, 2);
        assert_ne!(map, LazyMap::default());
        assert_eq!(map.remove(&1), Some(2));
        assert_eq!(map, LazyMap::default());
    }
}
