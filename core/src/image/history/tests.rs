use super::*;
use crate::command::{
    Command, LATEST_METADATA_VERSION, METADATA_VERSION, RECOVERY_METADATA_VERSION,
};
use crate::ids::ProposalId;
use crate::{Config, Wall};

fn apply(image: &mut Image, boot: u64, seq: u64) -> Position {
    let command = Command {
        id: ProposalId {
            broker: BrokerId(1),
            boot,
            seq,
        },
        term: 1,
        base: None,
        records: Vec::new(),
    };
    image.apply_command(MetaIndex(image.index.0 + 1), &command);
    image.position().unwrap()
}

fn place(image: &Image, at: Position) -> Place {
    let cluster_id = image.cluster_id.unwrap_or_default();
    image.place(Point { cluster_id, at })
}

fn founded() -> Image {
    let mut image = Image {
        cluster_id: Some(Uuid([1; 16])),
        ..Image::default()
    };
    (image.features).insert(METADATA_VERSION.into(), LATEST_METADATA_VERSION);
    apply(&mut image, 1, 1);
    image
}

/// Lets `runs` new controller processes commit so many commands each.
fn restart(image: &mut Image, runs: usize, commands: u64) {
    for _ in 0..runs {
        let boot = 1_000_000 + image.index.0;
        (1..=commands).for_each(|seq| _ = apply(image, boot, seq));
    }
}

fn recover(image: &mut Image, cluster: u8) {
    let config = Config::new(BrokerId(1), "localhost", 9092);
    image.recover(Uuid([cluster; 16]), true, &config, Wall(0));
}

/// Returns true if any predicate takes the point of `other` for evidence of another history.
fn is_suspected(image: &Image, other: &Image) -> bool {
    let bookmark = other.bookmark().unwrap();
    let is_same_cluster = image.cluster_id == other.cluster_id;
    image.lacks_bookmark(&bookmark)
        || image.has_never_passed(&bookmark)
        || image.is_foreign_bookmark(&bookmark)
        || image.lacks_history_of(other)
        || is_same_cluster && image.fork_among([&*bookmark].into_iter()).is_some()
}

#[test]
fn a_point_is_own_inherited_or_foreign() {
    let mut image = founded();
    let (inherited, mut original) = (image.point().unwrap(), image.clone());
    apply(&mut original, 1, 2);
    recover(&mut image, 2);
    apply(&mut image, 2, 1);
    let points = [image.point().unwrap(), inherited, original.point().unwrap()];
    assert_eq!(
        points.map(|point| image.place(point)),
        [Place::Own, Place::Inherited, Place::Foreign]
    );
}

#[test]
fn a_long_absence_is_no_rollback() {
    for (is_recovered, commands) in [(false, 1), (false, 5), (true, 1), (true, 5)] {
        let mut image = founded();
        if is_recovered {
            recover(&mut image, 2);
            apply(&mut image, 2, 1);
        }
        let absent = image.clone();
        for (runs, expected) in [(MAX_RUNS, Place::Own), (1, Place::Forgotten)] {
            restart(&mut image, runs, commands);
            assert_eq!(image.place(absent.point().unwrap()), expected);
            assert!(!is_suspected(&image, &absent) && !is_suspected(&image.history(), &absent));
            // Only a proof lets a snapshot delete replicas.
            assert_eq!(image.descends_from(&absent), expected == Place::Own);
        }
        recover(&mut image, 3);
        assert!(!is_suspected(&image, &absent));
    }
}

#[test]
fn a_busy_process_with_forgotten_runs_does_not_make_an_absence_a_rollback() {
    let mut image = founded();
    (2..=5_000).for_each(|seq| _ = apply(&mut image, 1, seq));
    apply(&mut image, 2, 1);
    let absent = image.clone();
    for seq in 1..=MAX_RUNS as u64 {
        apply(&mut image, 1, 5_000 + seq);
        apply(&mut image, 3, seq);
    }
    assert_eq!(image.place(absent.point().unwrap()), Place::Forgotten);
}

#[test]
fn a_cluster_that_has_forgotten_runs_still_notices_a_fork() {
    let mut image = founded();
    restart(&mut image, MAX_RUNS + 1, 10);
    let mut original = image.clone();
    apply(&mut original, 2, 1);
    for commands in [1, 3 * MAX_RUNS as u64] {
        restart(&mut image, 1, commands);
        let bookmark = original.bookmark().unwrap();
        assert!(image.lacks_bookmark(&bookmark) && image.is_foreign_bookmark(&bookmark));
    }
}

#[test]
fn markers_tell_a_fork_from_a_continuation() {
    let mut backup = Image::default();
    (backup.features).insert(METADATA_VERSION.into(), RECOVERY_METADATA_VERSION);
    let shared = [apply(&mut backup, 6, 1), apply(&mut backup, 7, 1)];
    let (mut original, mut copy) = (backup.clone(), backup.clone());
    let (first, second) = (apply(&mut original, 7, 2), apply(&mut original, 7, 3));
    let other = apply(&mut copy, 8, 1);
    let is_fork = |image: &Image, markers: &[Position]| {
        let keys = Vec::from_iter(
            markers
                .iter()
                .map(|at| Marker::History(*at, None).key(Uuid([1; 16]))),
        );
        image.fork_among(keys.iter().map(String::as_str)).is_some()
    };
    assert!(!is_fork(&backup, &[shared[0], shared[1], first, second]));
    assert!(
        [&backup, &copy, &original]
            .iter()
            .all(|image| is_fork(image, &[second, other]))
    );
    // The copy has not reached the store.
    assert!(is_fork(&copy, &[first]));
    // The marker without a broker's id may be from an earlier run of the same history.
    let later = Marker::History(apply(&mut original, 9, 1), Some(BrokerId(2)));
    for (marker, is_fork) in [
        (Marker::History(second, None), false),
        (Marker::History(other, Some(BrokerId(3))), true),
    ] {
        let keys = [later, marker].map(|marker| marker.key(Uuid([1; 16])));
        assert_eq!(
            backup.fork_among(keys.iter().map(String::as_str)).is_some(),
            is_fork
        );
    }
}

#[test]
fn a_copy_shares_only_the_history_before_it_was_taken() {
    let mut original = Image::default();
    original
        .features
        .insert(METADATA_VERSION.into(), RECOVERY_METADATA_VERSION);
    let shared = [apply(&mut original, 7, 1), apply(&mut original, 8, 1)];
    let mut copy = Image::decode(original.encode().unwrap()).unwrap();
    assert_eq!(copy, original);
    // The original's controller keeps running, as after a volume snapshot.
    let later = [apply(&mut original, 8, 2), apply(&mut copy, 9, 1)];
    for (image, expected) in [(original, [true, false]), (copy, [false, true])] {
        assert!(shared.iter().all(|one| place(&image, *one) == Place::Own));
        assert_eq!(later.map(|one| place(&image, one) == Place::Own), expected);
    }
}
