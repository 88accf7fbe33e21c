//! openraft's storage suite, on the journal and the state machine.

use std::sync::Arc;
use std::time::Duration;

use highwater_core::BrokerId;
use openraft::StorageError;
use openraft::async_runtime::AsyncRuntime as _;
use openraft::testing::log::{StoreBuilder, Suite};

use super::*;
use crate::machine::Machine;
use crate::runtime::Runtime;
use crate::runtime::tests::run;

const TICK: Duration = Duration::from_millis(1);

struct Builder;

/// The task that stands in for the disk runs as long as this lives.
type Disk = Arc<()>;

impl StoreBuilder<Types, Journal, Machine, Disk> for Builder {
    async fn build(&self) -> Result<(Disk, Journal, Machine), StorageError<Types>> {
        let config = RaftConfig::new(BrokerId(1), [BrokerId(1)].into(), 1);
        let outbox = Outbox::default();
        let journal = Journal::new(
            Saved::default(),
            &config,
            highwater_core::Time::from_micros(0).into(),
            outbox.clone(),
        );
        let machine = Machine::new(journal.clone(), outbox.clone());
        let disk = Disk::default();
        let (stores, alive) = (journal.clone(), Arc::downgrade(&disk));
        Runtime::spawn(async move {
            while alive.strong_count() > 0 {
                Runtime::sleep(TICK).await;
                let mut outputs = Vec::new();
                outbox.drain(&mut outputs);
                for output in outputs {
                    if let Effect::Store(ticket, _) | Effect::Rewrite(ticket, _) = output {
                        stores.stored(ticket, Executor::current().now());
                    }
                }
            }
        });
        Ok((disk, journal, machine))
    }
}

#[test]
fn storage_is_as_openraft_expects_it() {
    run(async {
        Suite::test_all(Builder).await.expect("no storage error");
        Runtime::sleep(2 * TICK).await;
    });
}
