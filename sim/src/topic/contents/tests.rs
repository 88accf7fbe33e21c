use super::*;

/// Key, value and transaction by offset. Key 1 is written and deleted. Key 2 is written, and then by an aborted and by an undecided
/// transaction, which also writes key 3.
const LOG: [(u64, Option<usize>, usize); 6] = [
    (1, Some(1), 0),
    (2, Some(1), 0),
    (1, None, 0),
    (2, Some(1), 1),
    (2, Some(1), 2),
    (3, Some(1), 2),
];

fn row(offset: Offset) -> Row {
    let (key, len, _) = LOG[offset as usize];
    Row {
        id: Value {
            producer: 0,
            number: offset as u64,
        },
        key,
        len,
        timestamp: offset,
        deliver_at: None,
    }
}

fn contents(feature: Feature) -> Contents {
    let mut contents = Contents::new(Features::of(&[feature]), 1);
    contents.fates = vec![Fate::Committed, Fate::Abandoned, Fate::Unknown];
    for (offset, (.., transaction)) in (0..).zip(LOG) {
        contents.on_send(0, &[row(offset)], Some(transaction));
        contents.on_ack(0, offset, &[row(offset).id]).unwrap();
    }
    contents
}

#[test]
fn a_read_has_every_committed_row_that_compaction_must_keep() {
    for (feature, offsets, expected) in [
        (Feature::Transactional, &[0, 1, 2][..], None),
        (Feature::Transactional, &[1], Some("acked-survive")),
        (Feature::Transactional, &[0, 1, 2, 4], Some("acked-survive")),
        (Feature::Transactional, &[1, 0, 2], Some("offsets-grow")),
        (Feature::Compacted, &[1], None),
        (Feature::Compacted, &[4, 5], None),
        (Feature::Compacted, &[0, 1], Some("table-differs")),
        (Feature::Compacted, &[], Some("table-differs")),
        (Feature::Compacted, &[1, 3], Some("aborted-read")),
    ] {
        let mut contents = contents(feature);
        let scan = Scan {
            offsets: 0..6,
            rows: offsets.iter().map(|at| (*at, row(*at))).collect(),
            is_read_committed: true,
        };
        let checked = contents
            .on_read(0, scan.clone())
            .and_then(|()| contents.check_reads())
            .and_then(|()| contents.check_final(0, &scan));
        assert_eq!(
            checked.err().map(|violation| violation.property),
            expected,
            "{feature:?} {offsets:?}"
        );
    }
}

#[test]
fn a_final_read_may_be_the_first_to_show_the_last_row_of_a_key() {
    let mut contents = Contents::new(Features::of(&[]), 1);
    let rows = vec![(0, row(1)), (1, row(3))];
    contents.on_send(0, &[row(1), row(3)], None);
    contents.on_ack(0, 0, &[row(1).id]).unwrap();
    let scan = Scan {
        offsets: 0..2,
        rows,
        is_read_committed: true,
    };
    assert!(contents.check_final(0, &scan).is_ok());
}

#[test]
fn a_row_has_one_offset_and_the_contents_that_were_sent() {
    for (offset, row, expected) in [
        (6, row(0), "duplicate"),
        (1, row(0), "inconsistent-offsets"),
        (0, Row { key: 9, ..row(0) }, "foreign-value"),
    ] {
        assert_eq!(
            contents(Feature::Compacted)
                .place(0, offset, row)
                .unwrap_err()
                .property,
            expected
        );
    }
}

#[test]
fn only_deleted_records_may_be_missing_from_the_start_or_from_a_search() {
    let mut contents = contents(Feature::Trimmed);
    contents.on_delete_records(0, 2);
    assert!(contents.check_start(0, 2).is_ok() && contents.check_start(0, 3).is_err());
    assert!(contents.check_search(0, 6, 0, Some((2, 2))).is_ok());
    assert!(contents.check_search(0, 6, 0, Some((3, 3))).is_err());
}

#[test]
fn an_unseen_row_excuses_only_later_reads_of_a_log_that_may_have_deleted_it() {
    let check = |is_sent_first, deleted_below| {
        let mut contents = Contents::new(Features::of(&[Feature::Compacted]), 1);
        contents.on_send(0, &[row(0)], None);
        contents.on_ack(0, 0, &[row(0).id]).unwrap();
        let empty = Scan {
            offsets: 0..1,
            ..Scan::default()
        };
        if is_sent_first {
            contents.on_send(0, &[row(2)], None);
        }
        contents.on_read(0, empty).unwrap();
        if !is_sent_first {
            contents.on_send(0, &[row(2)], None);
        }
        contents.on_delete_records(0, deleted_below);
        contents.check_reads().is_ok()
    };
    assert!(check(true, 2));
    assert!(!check(false, 2));
    assert!(!check(true, 0));
}

#[test]
fn a_retry_is_a_duplicate_unless_a_replica_has_started_after_the_original() {
    for (start, is_duplicate) in [(4, true), (5, false), (9, false), (10, true)] {
        let mut contents = Contents::new(Features::of(&[]), 1);
        contents.on_send(0, &[row(1)], None);
        contents.on_ack(0, 4, &[row(1).id]).unwrap();
        contents.on_empty_start(0, start);
        let retried = contents.on_ack(0, 9, &[row(1).id]);
        assert_eq!(retried.is_err(), is_duplicate, "start {start}");
    }
}
