//! An operator backs an exactly-once application up, expires cuts and restores them, while these commands are killed and overlap.
//!
//! The commands are those of `highwater backup` and `highwater restore`, below their arguments and their output. A restore goes to the
//! same cluster, under a prefix. [`catalog`] checks the store, and [`checks`] and [`transfers`] the restored topics.

mod catalog;
mod checks;
mod store;
mod transfers;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use highwater_client::backup::{
    self, CreateOptions, Creation, CutName, Restoration, RestoreOptions, TransactionWait,
};
use highwater_client::mirror::{Cluster, Overrides, Pace, Result};
use highwater_client::{Config, mirror_retry};
use highwater_io_sim::{clock, task};

use super::Signal;
use super::mirror::application::{Application, History};
use super::mirror::{BACKOFF, create_topics};
use crate::events;
use crate::library::{draw, timeline};
use crate::plan::Feature;
use crate::world::World;
use catalog::Catalog;
use checks::{Checker, Promise};
pub(super) use store::DIRECTORY;
use transfers::Transfers;

/// Precedes the names of the application's topics, group and transactional IDs.
const SOURCE: &str = "backup.";

pub(crate) async fn run(world: World, config: Config) {
    // The commands' futures are not `Send`.
    let (done, has_ended) = tokio::sync::oneshot::channel();
    task::spawn_pinned("backup", move || async move {
        Box::pin(operate(world, config)).await;
        _ = done.send(());
    });
    has_ended.await.expect("both tasks end with their machine");
}

async fn operate(world: World, mut config: Config) {
    config.retry_timeout = config.retry_timeout.min(Duration::from_secs(3));
    let is_compacted = create_topics(&config, SOURCE).await;
    Transfers::create_topics(&config).await;
    let mut application = Application::new(&world, &config, SOURCE, is_compacted);
    let operator = Operator {
        catalog: Catalog::new(&world),
        history: application.history.clone(),
        transfers: Transfers::default(),
        world,
        config,
        is_compacted,
    };
    let mut restores = 0;
    for _ in 0..draw::within(2..9) {
        let writing = async {
            application.run(SOURCE, draw::pick(&[1, 3, 8])).await;
            // Otherwise the cut may have to wait for a transaction's timeout.
            if draw::percent(90) {
                application.settle().await;
            }
        };
        let (before, end) = (operator.catalog.check().await, Signal::default());
        let transferring = operator.transfers.run(&operator.config, &end);
        tokio::join!(biased; Box::pin(writing), transferring, Box::pin(operator.run_round(&end)));
        // Only a restore shows whether a cut is consistent, and the final cut is made without load.
        for cut in operator.catalog.check().await {
            if draw::percent(if before.contains(&cut) { 5 } else { 70 }) {
                restores += 1;
                Box::pin(operator.check_restore(&cut, restores)).await;
            }
        }
    }
    application.settle().await;
    while !operator.command("create", operator.create()).await {}
    let age = draw_age();
    while !operator.command("expire", operator.expire(age)).await {}
    for cut in operator.catalog.check().await {
        restores += 1;
        Box::pin(operator.check_restore(&cut, restores)).await;
    }
}

fn draw_age() -> Duration {
    draw::ms(0..draw::pick(&[1, 3_000, 30_000]))
}

struct Operator {
    world: World,
    config: Config,
    catalog: Catalog,
    history: History,
    transfers: Transfers,
    is_compacted: bool,
}

impl Operator {
    /// Runs a backup, and perhaps another one and an expiry at about the same time.
    async fn run_round(&self, end: &Signal) {
        let is_drawn = async |percent| {
            let is_drawn = draw::percent(percent);
            if is_drawn {
                clock::sleep(draw::ms(1..draw::pick(&[100, 1_500]))).await;
            }
            is_drawn
        };
        let creating =
            async |percent| is_drawn(percent).await && self.command("create", self.create()).await;
        let expiring =
            async { is_drawn(50).await && self.command("expire", self.expire(draw_age())).await };
        tokio::join!(biased; creating(100), creating(20), expiring);
        end.tell();
        self.world.got_on();
    }

    /// Runs a command, kills it if it outlasts a random time, and then checks the store. Returns true if the command has succeeded.
    async fn command(&self, name: &str, work: impl Future<Output = Result<()>>) -> bool {
        let life = match draw::percent(if self.world.is_eased() { 10 } else { 35 }) {
            true => draw::ms(1..draw::pick(&[200, 1_000, 5_000])),
            // Longer than a transaction's timeout, and shorter than the check for progress allows.
            false => Duration::from_secs(25),
        };
        let result = madsim::time::timeout(life, Box::pin(work)).await;
        match &result {
            Ok(Ok(())) => self.world.got_on(),
            Ok(Err(error)) => timeline::note(format_args!("backup: {name} fails: {error}")),
            Err(_) => timeline::note(format_args!("backup: {name} is killed")),
        }
        self.catalog.check().await;
        clock::sleep(BACKOFF).await;
        matches!(result, Ok(Ok(())))
    }

    async fn connect(&self, prefix: &str) -> Result<Cluster> {
        let mut cluster = Cluster::new(&self.config, "the cluster", prefix)?;
        mirror_retry!(self.config.retry_timeout, cluster.refresh().await)?;
        Ok(cluster)
    }

    async fn create(&self) -> Result<()> {
        let promise = Promise::new(&self.history, self.transfers.confirmed());
        let options = CreateOptions {
            topics: Arc::new(|name| name.starts_with(SOURCE)),
            groups: Some(Arc::new(|name| name.starts_with(SOURCE))),
            is_full: draw::percent(20),
            // Other workloads own the ACLs and the quotas.
            has_access: false,
            transaction_wait: draw::pick(&[
                TransactionWait::FailAfter(draw::ms(1..3_000)),
                TransactionWait::LeaveOpenAfter(draw::ms(1..1_000)),
                TransactionWait::LeaveOpenAfter(Duration::from_secs(120)),
                TransactionWait::LeaveOpenAfter(Duration::from_secs(120)),
            ]),
        };
        let mut cluster = self.connect("").await?;
        cluster.pace = Pace::new(draw::percent(20).then_some(2_000));
        let creation = Creation::begin(cluster, store::open(), options).await?;
        self.catalog.on_run(creation.cut(), promise);
        let created = creation.finish().await?;
        timeline::note(format_args!(
            "backup: created {}: {:?}",
            created.cut.text, created.manifest
        ));
        self.catalog.on_cut(&created.cut, &created.manifest);
        Ok(())
    }

    async fn expire(&self, age: Duration) -> Result<()> {
        let expiry = self.catalog.begin_expiry(age);
        let (cuts, _) = backup::expire(&store::open(), age).await?;
        timeline::note(format_args!("backup: expired {cuts:?}"));
        expiry.check_complete();
        Ok(())
    }

    /// Restores a cut under a new prefix, with as many attempts as that takes, and checks the result.
    async fn check_restore(&self, cut: &CutName, number: u64) {
        let Ok(manifest) = store::snapshot().manifest(cut).await else {
            return;
        };
        let (prefix, mut left) = (
            format!("restored-{number}."),
            BTreeSet::from_iter(manifest.topics.keys().cloned()),
        );
        timeline::note(format_args!("backup: restores {} as {prefix}", cut.text));
        while !left.is_empty()
            && !self
                .command("restore", self.restore(cut, &prefix, &mut left))
                .await
        {
            // The request of an expiry that has failed may still take effect.
            if !self.catalog.check().await.contains(cut) {
                return;
            }
        }
        let mut checker = Checker::new(
            &self.world,
            &self.config,
            &self.history,
            (cut, &manifest),
            &prefix,
        );
        let promise = self.catalog.promise(cut);
        checker.check(&promise, self.is_compacted).await;
        self.transfers.check(&mut checker, &promise.transfers).await;
        events::effect(Feature::Backup);
        self.world.got_on();
    }

    /// Restores the topics that are `left`. As the manual says, it removes one from those if an earlier attempt has made it writable.
    async fn restore(
        &self,
        cut: &CutName,
        prefix: &str,
        left: &mut BTreeSet<String>,
    ) -> Result<()> {
        let (archive, topics) = (store::open(), left.clone());
        let options = RestoreOptions {
            topics: Arc::new(move |name| topics.contains(name)),
            groups: Some(Arc::new(|_| true)),
            has_prefix: true,
            rename: Vec::new(),
            durability: Overrides::default(),
            config: Vec::new(),
            acls: false,
            quotas: false,
        };
        let manifest = archive.manifest(cut).await?;
        let restoration = Restoration::prepare(&archive, (cut, manifest), options).await?;
        let result = restoration.run(&mut self.connect(prefix).await?).await;
        if let Err(error) = &result {
            let text = error.to_string();
            left.retain(|name| !text.contains(&format!("{name} exists already: leave it out")));
        }
        result.map(drop)
    }
}
