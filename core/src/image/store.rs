//! Which object store is the cluster's.

use alloc::string::String;

use super::configs::ResourceType;
use super::state::{Delta, Image};
use crate::command::Record;
use crate::remote::Marker;
use crate::wire::generated::ConfigRecord;
use crate::wire::{Str, Uuid};

/// The config of all brokers that has the id of the cluster's object store. The controller sets it, and an operator can change it.
pub const STORE_ID: &str = "remote.log.storage.id";

/// The config of all brokers that lists the clusters which this one has replaced. Later objects of those fail the health check.
pub(crate) const PREDECESSORS: &str = "remote.log.predecessors";

fn config_record(name: &'static str, value: Str) -> Record {
    Record::Config(ConfigRecord {
        resource: Str::default(),
        name: Str::from_static(name),
        value: Some(value),
        resource_type: ResourceType::Broker as i8,
    })
}

impl Image {
    pub(crate) fn store_id(&self) -> Option<Uuid> {
        let of_all_brokers = self.configs.get(&(ResourceType::Broker, Str::default()))?;
        Uuid::parse(of_all_brokers.get(STORE_ID)?.trim())
    }

    /// Returns the key of the marker that shows a store to be the cluster's, if the metadata records one.
    pub fn store_marker(&self) -> Option<String> {
        Some(Marker::Store(self.store_id()?).key(self.cluster_id?))
    }

    /// Gives a recovered image the store of the `former` one. The store then needs the new [`Self::store_marker`].
    ///
    /// If the former image records no store, one in which the recovery `has_found_objects` gets the cluster's id.
    pub fn keep_store_of(&mut self, former: &Self, has_found_objects: bool) {
        let new_id = self.cluster_id.filter(|_| has_found_objects);
        if let Some(id) = former.store_id().or(new_id) {
            self.apply_record(&Self::adopt_store(id), &mut Delta::default());
        }
    }

    /// Returns the internal ids of the replaced clusters whose objects are watched.
    pub fn predecessors(&self) -> impl Iterator<Item = Uuid> + '_ {
        let of_all_brokers = self.configs.get(&(ResourceType::Broker, Str::default()));
        let list = of_all_brokers.and_then(|configs| configs.get(PREDECESSORS));
        (list.into_iter()).flat_map(|list| list.split(',').filter_map(|id| Uuid::parse(id.trim())))
    }

    /// Records that a recovered image replaces the `former` one.
    pub fn succeed(&mut self, former: &Self) {
        let ids = former.predecessors().chain(former.cluster_id);
        let list = alloc::vec::Vec::from_iter(ids.map(|id| alloc::format!("{id}"))).join(",");
        self.apply_record(
            &config_record(PREDECESSORS, list.into()),
            &mut Delta::default(),
        );
    }

    /// Returns the record that makes the store with this id the cluster's.
    pub(crate) fn adopt_store(id: Uuid) -> Record {
        config_record(STORE_ID, alloc::format!("{id}").into())
    }

    /// Forgets what the metadata knows of the cluster's directory in the store.
    pub(super) fn forget_store(&mut self) {
        self.configs.retain(|_, configs| {
            configs.remove(STORE_ID);
            configs.remove(PREDECESSORS);
            !configs.is_empty()
        });
        self.remote.forget_dropped();
    }
}
