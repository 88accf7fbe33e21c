//! An operator's mistakes: copies of nodes, old or empty disks, and the wrong object store.

use std::time::Duration;

use highwater_client::{Config, KafkaProducer};
use highwater_core::metadata::ResourceType;
use highwater_io_sim::fault::{self, DiskImage};
use highwater_io_sim::{clock, store};

use super::Nemesis;
use super::damage::LAST_WORDS;
use crate::events::{self, Kind};
use crate::exclusions::Exclusion;
use crate::library::cluster::{ClusterBuilder, Machine, copy_controller_address};
use crate::library::{draw, timeline};
use crate::plan::Feature;
use crate::workload::{access, tiered};
use crate::{inside, rest};

/// A drill's `remote.log.delete.delay.ms`. The two clusters need a few checks of the store to notice each other.
const DRILL_DELETE_DELAY: Duration = Duration::from_secs(3);

impl Nemesis<'_> {
    /// Makes one mistake in a healthy cluster, and undoes it.
    pub(crate) async fn make_mistake(&self) {
        if !self.prepare_damage().await {
            return;
        }
        let node = self.victim();
        let prefers_drill = self.plan.has(Feature::Tiered) && draw::percent(50);
        let can_roll_back = self.plan.has(Feature::Roles)
            && self.plan.survives_disk_loss()
            && self.plan.min_insync_replicas > 1;
        match draw::below(4) {
            _ if can_roll_back && draw::percent(40) => self.roll_back_last_member().await,
            _ if prefers_drill || self.cluster.nodes.len() == 1 => self.run_drill().await,
            0 => self.run_drill().await,
            1 if self.plan.survives_disk_loss() => self.restore_old_copy(node).await,
            2 if self.plan.survives_disk_loss() => self.start_unmounted(node).await,
            _ => self.run_twin(node).await,
        }
        if let Err(what) = self.settled(&self.all()).await {
            self.world.violate("settles", what);
        }
    }

    /// Starts a copy of a running node at another address, with the node's settings.
    async fn run_twin(&self, node: &Machine) {
        timeline::fault(format!("start a copy of {}", node.name));
        let twin = start_copy(self.plan.builder(), node);
        clock::sleep(draw::ms(3_000..8_000)).await;
        let has_served = twin.is_ready() && self.world.is_broker(&node.address());
        twin.kill();
        if has_served || self.cluster.nodes.iter().any(Machine::is_down) {
            let what = format!("a copy of {} has taken its place", node.name);
            self.world.violate("twin-refused", what);
        }
        events::cover(Kind::TwinRefused);
    }

    /// Starts a copy of all nodes that names only its own controllers, but has the original's object store. It gets records of its own.
    async fn run_drill(&self) {
        timeline::fault("start a copy of the whole cluster".to_owned());
        let uses_bootstrap_servers = draw::percent(50);
        let delay_ms = DRILL_DELETE_DELAY.as_millis().to_string();
        let builder = self.plan.builder().set(tiered::DELETE_DELAY, &delay_ms);
        let builder = builder.configure(move |settings| {
            settings.brokers_advertise = None;
            for (id, address) in &mut settings.voters {
                *address = copy_controller_address(*id);
            }
            if uses_bootstrap_servers && settings.voters.len() > 1 {
                settings.bootstrap_servers =
                    std::mem::take(&mut settings.voters).into_values().collect();
            }
        });
        let start = |node| start_copy(builder.clone(), node);
        let copies = Vec::from_iter(self.cluster.nodes.iter().map(start));
        let ready = rest::comes_about(async || match copies.iter().find(|copy| !copy.is_ready()) {
            Some(copy) => Err(format!("{} does not become ready", copy.name)),
            None => Ok(()),
        });
        match ready.await {
            Ok(()) => self.write_to(&copies[0]).await,
            Err(what) => self.world.violate("moved-cluster-starts", what),
        }
        copies.iter().for_each(Machine::kill);
        clock::sleep(LAST_WORDS).await;
        // As the runbook says. The original may have adopted a store id that the copy has created.
        let written = copies.iter().flat_map(|copy| store::written_by(copy.id()));
        for key in written.filter(|key| !key.contains("/markers/store.")) {
            store::replace(&key, None);
        }
        events::cover(Kind::DrillEnded);
    }

    /// Produces to a copy of the cluster for long enough that it could delete objects.
    async fn write_to(&self, copy: &Machine) {
        let mut config = Config::new(&copy.address());
        if self.plan.has(Feature::Sasl) {
            config.security = access::login();
        }
        let topics = Vec::from_iter(self.world.topics.iter().map(|topic| topic.name.clone()));
        let writing = self.asker().spawn(async move {
            let mut producer = KafkaProducer::new(&config).expect("the address is valid");
            loop {
                _ = producer
                    .send(&draw::pick(&topics), "drill", vec![0; 200])
                    .await;
                clock::sleep(Duration::from_millis(200)).await;
            }
        });
        let is_tiered = self.plan.has(Feature::Tiered);
        clock::sleep(DRILL_DELETE_DELAY * if is_tiered { 3 } else { 1 }).await;
        writing.abort();
    }

    /// Takes a backup of one node, and restores it a while later.
    async fn restore_old_copy(&self, node: &Machine) {
        timeline::fault(format!("back {} up, and restore it later", node.name));
        self.stop(node).await;
        let backup = fault::copy_disk(node.id());
        node.restart();
        clock::sleep(draw::ms(1..5_000)).await;
        if self.swap_disk(node, &backup).await.is_some() {
            self.set_back.borrow_mut().insert(node.broker);
            events::cover(Kind::OldCopyRestored);
        }
    }

    /// Takes a snapshot of a running broker, and restores it once the broker has been the last one alive.
    async fn roll_back_last_member(&self) {
        self.restore_min_isr().await;
        let mut others = self.all();
        others.retain(|node| !self.plan.is_controller(node.broker));
        let node = others.swap_remove(draw::below(others.len() as u64) as usize);
        timeline::fault(format!(
            "stop all brokers, {} last, and restore its snapshot",
            node.name
        ));
        let snapshot = fault::copy_disk(node.id());
        clock::sleep(draw::ms(1..3_000)).await;
        for other in &others {
            self.stop(other).await;
        }
        clock::sleep(Duration::from_millis(self.plan.session_ms.into()) + LAST_WORDS).await;
        self.stop(node).await;
        clock::sleep(LAST_WORDS).await;
        self.deeds.borrow_mut().damages += 1;
        self.set_back.borrow_mut().insert(node.broker);
        fault::restore_disk(node.id(), &snapshot);
        others.iter().for_each(|other| other.restart());
        // A broker that is fenced and stays down for another session timeout is not waited for.
        let ready =
            rest::comes_about(
                async || match others.iter().find(|other| !other.is_ready()) {
                    Some(other) => Err(format!("{} does not become ready", other.name)),
                    None => Ok(()),
                },
            );
        if let Err(what) = ready.await {
            self.world.violate("settles", what);
        }
        node.restart();
        events::cover(Kind::OldCopyRestored);
    }

    /// Undoes a topic's lower `min.insync.replicas`. With 1, the last ISR member has the only copy that is known to be complete.
    async fn restore_min_isr(&self) {
        let name = "administrator".to_owned();
        let mut client = rest::client(&self.world, name, &self.all(), Duration::from_secs(2));
        let min_isr = self.plan.min_insync_replicas.to_string();
        let restoring = self.asker().spawn(async move {
            for topic in client.world.topics.clone().iter() {
                if topic.has(Feature::Reconfigured) {
                    let (kind, key) = (ResourceType::Topic, "min.insync.replicas");
                    client.set_config(kind, &topic.name, key, &min_isr).await;
                }
            }
        });
        restoring.await.expect("no fault hits a client's machine");
    }

    /// Starts a node without its volume, and mounts the volume again a while later.
    async fn start_unmounted(&self, node: &Machine) {
        timeline::fault(format!(
            "start {} without its volume for a while",
            node.name
        ));
        if let Some(volume) = self.swap_disk(node, &DiskImage::default()).await {
            events::on_disk_replaced(node.id());
            clock::sleep(draw::ms(1..5_000)).await;
            if self.swap_disk(node, &volume).await.is_some() {
                events::cover(Kind::VolumeMountedAgain);
            }
        }
    }

    /// Restarts a node on another disk, and returns the former one. Returns `None` if that disk cannot be spared.
    async fn swap_disk(&self, node: &Machine, disk: &DiskImage) -> Option<DiskImage> {
        if !self.prepare_damage().await {
            return None;
        }
        self.stop(node).await;
        clock::sleep(LAST_WORDS).await;
        let mut others = self.all();
        others.retain(|other| other.id() != node.id());
        let is_needed = Exclusion::LossOfLastCopy.applies_if(self.is_needed(node).await)
            || Exclusion::VoterRolledBack.applies_if(!self.is_majority(&others));
        let former = (!is_needed).then(|| fault::copy_disk(node.id()));
        if former.is_some() {
            if Exclusion::VoterRolledBack.applies_if(self.plan.is_controller(node.broker))
                && let Err(what) = inside::await_controller(&self.world, &others).await
            {
                self.world.violate("settles", what);
            }
            self.deeds.borrow_mut().damages += 1;
            fault::restore_disk(node.id(), disk);
        }
        node.restart();
        former
    }

    /// Restarts a node with an object store of its own, as when a shared volume is not mounted, or with the right one again.
    pub(super) fn give_wrong_store(&self, node: &Machine) {
        // Before its first upload a cluster has no store yet, so none is wrong.
        if !store::objects().keys().any(|key| key.ends_with(".segment")) {
            return;
        }
        if store::set_private(node.id(), true) {
            store::set_private(node.id(), false);
        }
        self.kill(node);
    }

    /// Deletes each object as soon as it is uploaded, as a wrong lifecycle rule would.
    pub(super) fn empty_store(&self) {
        store::set_expiring_suffix(Some(".segment"));
        self.undo_after(draw::ms(500..5_000), || store::set_expiring_suffix(None));
    }
}

/// Starts a node's present disk on a new machine, which the seed's checks do not observe.
fn start_copy(builder: ClusterBuilder, node: &Machine) -> Machine {
    let builder = builder.configure(|settings| settings.witness = None);
    let copy = builder.start_copy(node.broker);
    events::ignore(copy.id());
    fault::restore_disk(copy.id(), &fault::copy_disk(node.id()));
    copy
}
