//! What the store must hold, whichever commands are running or have been killed.
//!
//! | Property | What must hold |
//! | --- | --- |
//! | `backup-intact` | `backup verify` accepts every cut in the store. No object has had two contents. |
//! | `backup-kept` | A cut stays until an expiry finds it too old, and a later one exists. |
//! | `backup-expired` | An expiry that succeeds has removed the cuts that were too old at its start. |

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use highwater_client::backup::{self, CutName, Manifest};
use highwater_io_sim::clock;

use super::checks::Promise;
use super::store;
use crate::library::timeline;
use crate::world::World;

pub(super) struct Catalog {
    world: World,
    state: RefCell<State>,
}

#[derive(Default)]
struct State {
    /// The promise of each run, by the name of its cut.
    promises: BTreeMap<String, Promise>,
    /// The cuts that have been in the store, by name.
    cuts: BTreeMap<String, Cut>,
    /// The age of the expiry that is running.
    expiring: Option<Duration>,
    /// The expiries that have ended may have removed the cuts before this time.
    expired_before_ms: i64,
}

#[derive(Clone, Copy)]
struct Cut {
    number: u64,
    time_ms: i64,
    /// Its run has reported success.
    is_confirmed: bool,
}

impl State {
    fn add(&mut self, name: &CutName, manifest: &Manifest) -> &mut Cut {
        self.cuts.entry(name.text.clone()).or_insert(Cut {
            number: name.number,
            time_ms: manifest.time_ms,
            is_confirmed: false,
        })
    }

    /// Returns the cuts before a time, except the latest.
    fn before(&self, time_ms: i64) -> Vec<String> {
        let latest = self.cuts.values().map(|cut| cut.number).max();
        let old = self
            .cuts
            .iter()
            .filter(|(_, cut)| cut.time_ms < time_ms && Some(cut.number) < latest);
        old.map(|(name, _)| name.clone()).collect()
    }

    /// Returns the time before which an expiry may have removed cuts.
    fn expiry_limit_ms(&self) -> i64 {
        self.expired_before_ms.max(self.expiring.map_or(0, ago))
    }

    /// Returns true if a run has failed, and another one has taken its number. The store may write the manifest of the failed run after
    /// an expiry has deleted its objects.
    fn is_superseded(&self, name: &CutName) -> bool {
        let is_rival =
            |(other, cut): (&String, &Cut)| *other != name.text && cut.number == name.number;
        !self.cuts[&name.text].is_confirmed && self.cuts.iter().any(is_rival)
    }
}

fn ago(age: Duration) -> i64 {
    clock::wall_ms() - age.as_millis() as i64
}

impl Catalog {
    pub(super) fn new(world: &World) -> Self {
        Self {
            world: world.clone(),
            state: RefCell::default(),
        }
    }

    pub(super) fn on_run(&self, cut: &CutName, promise: Promise) {
        self.state
            .borrow_mut()
            .promises
            .insert(cut.text.clone(), promise);
    }

    pub(super) fn on_cut(&self, cut: &CutName, manifest: &Manifest) {
        self.state.borrow_mut().add(cut, manifest).is_confirmed = true;
    }

    pub(super) fn promise(&self, cut: &CutName) -> Promise {
        self.state.borrow().promises[&cut.text].clone()
    }

    pub(super) fn begin_expiry(&self, age: Duration) -> Expiry<'_> {
        let mut state = self.state.borrow_mut();
        state.expiring = Some(age);
        Expiry {
            catalog: self,
            due: state.before(ago(age)),
        }
    }

    /// Checks the store, and returns the cuts that can be restored.
    pub(super) async fn check(&self) -> Vec<CutName> {
        if let Some(key) =
            highwater_io_sim::store::overwritten().filter(|key| key.starts_with(store::DIRECTORY))
        {
            self.world
                .violate("backup-intact", format!("{key} has had two contents"));
        }
        let archive = store::snapshot();
        // It fails only if there is no cut.
        let results = backup::verify(&archive, None).await.unwrap_or_default();
        for (cut, _) in &results {
            let manifest = archive.manifest(cut).await.unwrap_or_default();
            self.state.borrow_mut().add(cut, &manifest);
        }
        let (mut state, mut intact) = (self.state.borrow_mut(), Vec::new());
        let expired = state.before(state.expiry_limit_ms());
        let is_listed = |name: &String| results.iter().any(|(cut, _)| cut.text == *name);
        if let Some(name) = state
            .cuts
            .keys()
            .find(|name| !is_listed(name) && !expired.contains(name))
        {
            self.world.violate(
                "backup-kept",
                format!("cut {name} is gone, but has not expired"),
            );
        }
        for (cut, result) in results {
            match result {
                Ok(()) => intact.push(cut),
                // As the manual says.
                Err(error) if state.is_superseded(&cut) => {
                    timeline::note(format_args!(
                        "backup: the operator removes {}: {error}",
                        cut.text
                    ));
                    store::remove_cut(&cut);
                    state.cuts.remove(&cut.text);
                }
                Err(error) => self.world.violate(
                    "backup-intact",
                    format!("cut {} cannot be restored: {error}", cut.text),
                ),
            }
        }
        intact
    }
}

/// An expiry that is running. It is dropped when the command ends or is killed.
pub(super) struct Expiry<'a> {
    catalog: &'a Catalog,
    due: Vec<String>,
}

impl Expiry<'_> {
    pub(super) fn check_complete(self) {
        if let Some(name) = self.due.iter().find(|name| store::has_cut(name)) {
            let what = format!("cut {name} is too old, but an expiry has left it");
            self.catalog.world.violate("backup-expired", what);
        }
    }
}

impl Drop for Expiry<'_> {
    fn drop(&mut self) {
        let mut state = self.catalog.state.borrow_mut();
        state.expired_before_ms = state.expiry_limit_ms();
        state.expiring = None;
    }
}
