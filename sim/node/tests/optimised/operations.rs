//! Every operation of a log, against a plain model of what a consumer must read.
//!
//! One test draws sequences of operations. The others run one sequence again and again, and let a different file
//! operation fail in each run. Resource limits are small, so that segments, indexes, checkpoints and compaction rounds
//! end everywhere.

mod client;
mod model;

use highwater_core::FlushPolicy;
use highwater_io_sim::fault::{self, DiskError};
use highwater_node_sim::Settings;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use crate::world::{World, run};
use client::{Client, Operation, Restart};

fn small(settings: &mut Settings) {
    settings.open_files = 3;
    settings.recovery_piece_bytes = 100;
    settings.compaction_key_bytes = 400;
    let config = &mut settings.config;
    config.segment_bytes = 300;
    config.checkpoint_bytes = 400;
    config.read_back_bytes = 100;
    config.retention_ms = -1;
    config.retention_check_interval_ms = 200;
    config.compaction_check_interval_ms = 100;
    config.min_cleanable_ratio = "0".to_owned();
    config.delete_retention_ms = 0;
    config.transactions_partitions = 1;
    config.scrub_interval_ms = 2_000;
}

fn small_without_fsync(settings: &mut Settings) {
    small(settings);
    settings.config.flush = FlushPolicy::Os;
}

/// Segments are large enough for most appends to go through the journal and the log's tail.
fn threaded(settings: &mut Settings) {
    small(settings);
    (settings.network_threads, settings.io_threads) = (4, 4);
    (settings.open_files, settings.journal_bytes) = (12, 4 << 10);
    settings.config.segment_bytes = 1_200;
}

type Configure = fn(&mut Settings);

const VARIANTS: [(FlushPolicy, Configure); 3] = [
    (FlushPolicy::Sync, small),
    (FlushPolicy::Sync, threaded),
    (FlushPolicy::Os, small_without_fsync),
];

fn operation() -> impl Strategy<Value = Operation> {
    let records = prop::collection::vec((0..12u8, prop::option::weighted(0.8, 0..150usize)), 1..6);
    let configs = vec![
        ("cleanup.policy", "compact"),
        ("cleanup.policy", "compact,delete"),
        ("cleanup.policy", "delete"),
        ("compression.type", "zstd"),
        ("compression.type", "producer"),
        ("retention.bytes", "900"),
        ("retention.bytes", "-1"),
    ];
    let restarts = vec![Restart::Kill, Restart::PowerCut, Restart::Stop];
    prop_oneof![
        10 => (0..3usize, records).prop_map(|(producer, records)| Operation::Append { producer, records }),
        1 => (0..3usize).prop_map(|producer| Operation::Retry { producer }),
        5 => (1..3usize, any::<bool>()).prop_map(|(producer, commit)| Operation::End { producer, commit }),
        1 => (0..=100i64).prop_map(|percent| Operation::DeleteRecords { percent }),
        3 => prop::sample::select(configs).prop_map(|(key, value)| Operation::Configure(key, value)),
        2 => (0..1_200u64).prop_map(|ms| Operation::Wait { ms }),
        2 => prop::sample::select(restarts).prop_map(Operation::Restart),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, max_shrink_iters: 300, ..ProptestConfig::with_cases(60) })]

    #[test]
    fn a_consumer_reads_what_the_model_says_after_every_operation(
        operations in prop::collection::vec(operation(), 1..80),
        variant in 0..VARIANTS.len(),
        seed in any::<u64>(),
    ) {
        let (flush, settings) = VARIANTS[variant];
        run(seed, 1, settings, async |world: World| {
            let mut client = Client::new(&world, flush, None);
            client.create().await;
            for operation in &operations {
                client.apply(operation).await;
                client.check().await;
            }
        });
    }
}

/// A sequence with every kind of file work: appends, rolls, transaction indexes, checkpoints, compaction, deletion and recovery.
fn every_kind_of_work() -> Vec<Operation> {
    let append = |producer, key| Operation::Append {
        producer,
        records: vec![(key, Some(80)), (key + 1, Some(80)), (key + 2, None)],
    };
    let end = |commit| Operation::End {
        producer: 1,
        commit,
    };
    vec![
        append(0, 0),
        append(1, 1),
        end(false),
        append(1, 2),
        end(true),
        append(0, 0),
        Operation::Restart(Restart::PowerCut),
        Operation::Retry { producer: 0 },
        Operation::Configure("cleanup.policy", "compact,delete"),
        Operation::Wait { ms: 400 },
        append(0, 5),
        Operation::DeleteRecords { percent: 40 },
        Operation::Restart(Restart::Stop),
        append(0, 6),
    ]
}

/// Lets every `stride`th file operation fail with each error, one in each run, under each variant of the settings.
fn fail_each_operation(stride: usize) {
    for variant in 0..VARIANTS.len() {
        for error in [DiskError::Io, DiskError::NoSpace, DiskError::NoDescriptors] {
            let mut runs = (0..).step_by(stride);
            let end = runs.find(|&skipped| !survives(variant, error, skipped));
            assert!(
                end > Some(50),
                "{error:?} has only {end:?} operations to fail"
            );
        }
    }
}

/// Runs the sequence with one failure. Returns false if the sequence has too few file operations for it.
fn survives(variant: usize, error: DiskError, skipped: u64) -> bool {
    // The test harness shows this only if the test fails.
    println!("variant {variant}: {error:?} after {skipped} operations");
    let mut has_failed = false;
    let (flush, settings) = VARIANTS[variant];
    run(1, 1, settings, async |world: World| {
        fault::fail_once(world.machine(0), error, skipped);
        let mut client = Client::new(&world, flush, Some(error));
        client.create().await;
        for operation in &every_kind_of_work() {
            client.apply(operation).await;
        }
        client.check().await;
        has_failed = !fault::is_failure_pending(world.machine(0));
        client.apply(&Operation::Restart(Restart::PowerCut)).await;
        client.check().await;
    });
    has_failed
}

#[test]
fn a_failed_file_operation_loses_nothing() {
    fail_each_operation(13);
}

#[test]
#[ignore = "takes minutes; `ci/test --long errors` runs it"]
fn every_failed_file_operation_loses_nothing() {
    fail_each_operation(1);
}
