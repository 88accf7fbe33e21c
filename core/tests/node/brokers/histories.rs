//! Directories that differ from what the metadata or another broker expects, and which of them have lost something.

use highwater_core::wire::Uuid;
use highwater_core::{Note, Notice};

use super::*;

/// The directory of [`OTHER`], and the incarnation of its first process.
const FIRST: Uuid = Uuid([7; 16]);

/// Returns the metadata of a backup, after its restore, and a bookmark of the history that has followed the backup.
///
/// Both brokers have the topic `both`, and each has one partition of `single`.
fn restored_metadata() -> (Alone, String) {
    let (mut original, ..) = controller();
    original.create_topic("both", 1, 2);
    original.create_topic("single", 2, 1);
    let restored = original.restart();
    for name in ["a", "b", "c", "d", "e", "f"] {
        original.create_topic(name, 1, 1);
    }
    (restored, original.node.image().bookmark().unwrap())
}

/// Registers a process of [`OTHER`] on a directory that lists one `earlier` process. Returns true if the controller reports a loss.
fn returns(alone: &mut Alone, incarnation: u8, earlier: Uuid, bookmark: &str) -> bool {
    if alone.node.image().is_alive(OTHER) {
        alone.fire(TimerId::BrokerSession(OTHER));
    }
    (alone.noted, alone.notices) = (Vec::new(), Vec::new());
    let mut register = || {
        alone.register_as(OTHER, |request| {
            request.incarnation_id = Uuid([incarnation; 16]);
            request.previous_incarnations = vec![earlier];
            request.bookmarks = vec![bookmark.into()];
        })
    };
    // The first request may be a delayed one.
    assert!(register() == 0 || register() == 0);
    let mut singles = alone.node.image().topics["single"].partitions.iter();
    let reports = [
        singles.any(PartitionImage::has_restarted_empty),
        (alone.noted).contains(&Note::DataLost { broker: OTHER }),
        (alone.notices.iter()).any(|it| matches!(it, Notice::OutdatedDirectory { .. })),
    ];
    assert_eq!(reports, [reports[0]; 3]);
    reports[0]
}

#[test]
fn a_directory_that_is_newer_than_the_metadata_is_no_old_copy() {
    for is_newer in [false, true] {
        let (mut alone, later) = restored_metadata();
        let own = alone.node.image().bookmark().unwrap();
        let bookmark = if is_newer { later } else { own };
        assert_eq!(returns(&mut alone, 9, Uuid([8; 16]), &bookmark), !is_newer);
        let singles = &alone.node.image().topics["single"].partitions;
        assert!(singles.iter().any(|it| it.leader == Some(OTHER)));
    }
}

#[test]
fn a_newer_directory_does_not_lead_by_an_outdated_isr() {
    let (mut alone, later) = restored_metadata();
    crate::waits::change(&mut alone, 0, &[OTHER], Some(OTHER));
    // It does not lead after another restart either.
    for incarnation in [9, 10] {
        let earlier = Uuid([incarnation - 1; 16]);
        assert!(!returns(&mut alone, incarnation, earlier, &later));
        let partition = image(&alone, 0);
        assert_eq!((partition.leader, partition.isr), (None, vec![]));
    }
}

#[test]
fn a_directory_of_another_history_is_an_old_copy_if_the_broker_has_run_since() {
    let (mut alone, later) = restored_metadata();
    let own = alone.node.image().bookmark().unwrap();
    assert!(!returns(&mut alone, 20, FIRST, &own));
    assert!(returns(&mut alone, 9, Uuid([8; 16]), &later));
}
