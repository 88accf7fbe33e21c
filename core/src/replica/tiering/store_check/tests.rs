use super::*;
use crate::command::{Command, LATEST_METADATA_VERSION, METADATA_VERSION};
use crate::ids::{BrokerId, MetaIndex, ProposalId};

const CLUSTER: Uuid = Uuid([1; 16]);

/// Applies an empty command, and returns the marker of that position.
fn apply(image: &mut Image, boot: u64, seq: u64) -> String {
    let broker = BrokerId(1);
    let command = Command {
        id: ProposalId { broker, boot, seq },
        term: 1,
        base: None,
        records: Vec::new(),
    };
    image.apply_command(MetaIndex(image.index.0 + 1), &command);
    image.bookmark().unwrap()
}

fn founded() -> Image {
    let mut image = Image::default();
    image.cluster_id = Some(CLUSTER);
    (image.features).insert(METADATA_VERSION.into(), LATEST_METADATA_VERSION);
    apply(&mut image, 1, 1);
    image
}

/// Lists these markers. Returns whether that stops deletions, and the markers that it reports.
fn list(check: &mut StoreCheck, image: &Image, keys: &[&String]) -> (bool, Vec<String>) {
    check.read_markers(image, keys.iter().copied().cloned().collect());
    (
        check.may_have_others(),
        check.others.iter().cloned().collect(),
    )
}

#[test]
fn checks_in_quick_succession_do_not_take_a_later_marker_for_another_history() {
    let reader = Marker::Reader(Uuid([2; 16])).key(CLUSTER);
    for (boot, seq) in [(1, 2), (2, 1)] {
        let (mut check, lagging) = (StoreCheck::default(), founded());
        let mut current = lagging.clone();
        let marker = apply(&mut current, boot, seq);
        for _ in 0..5 {
            assert_eq!(list(&mut check, &lagging, &[&marker]), (true, Vec::new()));
        }
        for _ in 0..2 {
            assert_eq!(
                list(&mut check, &lagging, &[&marker, &reader]).1,
                [&*reader]
            );
        }
        assert_eq!(list(&mut check, &current, &[&marker]), (false, Vec::new()));
    }
}

#[test]
fn a_copy_is_reported_once_the_metadata_is_known_to_be_current() {
    let (mut check, mut own) = (StoreCheck::default(), founded());
    let mut other = own.clone();
    apply(&mut own, 2, 1);
    apply(&mut other, 1, 2);
    // The other history replaces its marker between any two checks.
    for round in 0..2 * CONFIRMATIONS {
        let marker = apply(&mut other, 1, 3 + u64::from(round));
        let (stops_deletions, others) = list(&mut check, &own, &[&marker]);
        assert!(stops_deletions);
        assert_eq!(others == [marker], round >= CONFIRMATIONS);
        check.confirm(1);
    }
    assert_eq!(list(&mut check, &own, &[]), (false, Vec::new()));
}

#[test]
fn a_marker_from_before_the_remembered_runs_is_pruned_unless_it_is_known_as_a_copys() {
    let (mut check, mut image) = (StoreCheck::default(), founded());
    let copys = apply(&mut image.clone(), 2, 1);
    let mut latest = apply(&mut image, 3, 1);
    let old = latest.clone();
    assert_eq!(list(&mut check, &image, &[&copys, &old]).1, [&*copys]);
    for boot in 10..1_020 {
        latest = apply(&mut image, boot, 1);
    }
    let superseded = check.read_markers(&image, [copys.clone(), old.clone(), latest].into());
    assert_eq!((superseded, check.others), ([old].into(), [copys].into()));
}
