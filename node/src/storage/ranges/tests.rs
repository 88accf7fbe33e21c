use std::io::IoSlice;

use bytes::Bytes;
use highwater_core::log::Unlisted;
use highwater_core::records::build::{NewRecord, Producer, batch};

use super::*;
use crate::io::disk::{self, File, Open};
use crate::io::process;
use crate::testing::temporary;

/// Writes three batches, and has them looked at: the file, and its size.
fn with_three_batches(look: impl AsyncFnOnce(OpenSegment, u64) + 'static) {
    process::run(async {
        let folder = temporary();
        disk::create_dir_all(&folder).await.expect("a folder");
        let path = folder.join("segment");
        let file = File::open(&path, Open::Create).await.expect("a file");
        let record = NewRecord {
            value: Some(Bytes::from(vec![b'v'; 2 * FAR as usize])),
            ..NewRecord::default()
        };
        let mut size = 0;
        for offset in 0..3_i64 {
            let written = batch(std::slice::from_ref(&record), Producer::NONE).placed(offset, 0);
            let done = file.write_at(size, &[IoSlice::new(&written)]).await;
            done.expect("room");
            size += written.len() as u64;
        }
        look(file.into(), size).await;
        let _ = disk::remove_dir_all(&folder).await;
    });
}

/// To read these offsets and more of a log.
fn plan(log: u32, from: i64, bound: u64) -> ReadPlan {
    ReadPlan {
        log: LogId(log),
        segment: SegmentId::new(0),
        from,
        near: 0,
        jump: 0,
        bound,
        limit: 3,
        max_bytes: u32::MAX,
        at_least_one: true,
        skips_holes: false,
        continues: false,
        is_throttled: false,
        unlisted: Unlisted::default(),
    }
}

impl Ranges {
    /// What plans without holes come to.
    async fn ranges<'a>(
        &mut self,
        plans: &[ReadPlan],
        file_of: impl Fn(usize) -> &'a OpenSegment,
        max_bytes: u32,
    ) -> io::Result<Vec<Option<Range>>> {
        let found = self
            .resolve(plans, |at| Some(file_of(at)), Default::default(), max_bytes)
            .await?
            .into_iter();
        Ok(found.map(|extent| Some(extent?.range)).collect())
    }
}

/// KIP-74.
#[test]
fn all_partitions_together_bring_no_more_than_was_asked_for() {
    with_three_batches(async |file, size| {
        let plans = [plan(1, 0, size), plan(2, 0, size)];
        let most = size as u32 / 3 * 2;
        let found = Ranges::default().ranges(&plans, |_| &file, most).await;
        let found = found.expect("it is read");
        assert_eq!(
            found.iter().flatten().map(Range::len).collect::<Vec<_>>(),
            [most.into(), 0]
        );
    });
}

/// After a restart the nearest place that is known may be megabytes away.
#[test]
fn a_reader_goes_on_where_its_last_answer_ended() {
    with_three_batches(async |file, size| {
        let plan = |from| plan(1, from, size);
        let mut ranges = Ranges::default();
        let first = ranges
            .ranges(&[plan(0)], |_| &file, 1)
            .await
            .expect("it is read")[0]
            .expect("it is there");
        assert_eq!(first.end, size / 3);
        // Who looks from the start on finds nothing now.
        let done = file
            .file()
            .write_at(0, &[IoSlice::new(&[0; HEADER_LEN])])
            .await;
        done.expect("room");
        let next = ranges
            .ranges(&[plan(1)], |_| &file, 1)
            .await
            .expect("it is read")[0]
            .expect("it is there");
        assert_eq!((next.start, next.end), (first.end, 2 * first.end));
        // The next batch is not what is asked for.
        let elsewhere = ranges
            .ranges(&[plan(1)], |_| &file, 1)
            .await
            .expect("it is read")[0];
        assert_eq!(elsewhere, None);
    });
}

#[test]
fn a_log_is_named_if_its_device_is_at_fault() {
    let place = Unreadable::at(&plan(7, 0, 1));
    let blamed = |error| Unreadable::blamed(&place.blame(error));
    let [device, connection] = [5, 104].map(io::Error::from_raw_os_error);
    assert_eq!(blamed(device), Some(place));
    assert_eq!(blamed(io::ErrorKind::UnexpectedEof.into()), Some(place));
    assert_eq!(blamed(connection), None);
}

#[test]
fn of_a_file_that_lost_its_end_only_the_rest_is_promised() {
    with_three_batches(async |file, size| {
        file.file().set_len(size / 2).await.expect("a file");
        let plans = [2, 1, 0].map(|from| ReadPlan {
            jump: size,
            ..plan(from as u32, from, size)
        });
        let found = Ranges::default().ranges(&plans, |_| &file, u32::MAX).await;
        let (start, end) = (0, size / 3);
        assert_eq!(
            found.expect("it is read"),
            [None, None, Some(Range { start, end })]
        );
    });
}

/// The answer has told its length: what came next would be taken for records.
#[test]
fn what_a_file_has_lost_since_it_was_promised_is_an_error() {
    with_three_batches(async |file, size| {
        let plans = [plan(1, 0, size)];
        let found = Ranges::default()
            .resolve(&plans, |_| Some(&file), Default::default(), u32::MAX)
            .await;
        let extent = found.expect("it is read").remove(0).expect("it is there");
        file.file().set_len(size - 1).await.expect("it is cut");
        let copied = extent.copy(&file, extent.range, &mut BytesMut::new()).await;
        let error = copied.expect_err("a byte is missing");
        assert_eq!(error.kind(), io::ErrorKind::UnexpectedEof);
    });
}

#[test]
fn where_the_last_answer_ended_counts_for_nothing_once_other_batches_are_there() {
    with_three_batches(async |file, size| {
        let mut ranges = Ranges::default();
        let mut found = async |from| {
            let plans = [plan(1, from, size)];
            let found = ranges.ranges(&plans, |_| &file, 1).await;
            found.expect("it is read")[0]
        };
        found(0).await.expect("it is there");
        let small = |offset| batch(&[NewRecord::default()], Producer::NONE).placed(offset, 0);
        let other = [small(0), small(1), vec![0; size as usize].into()].concat();
        let done = file.file().write_at(0, &[IoSlice::new(&other)]).await;
        done.expect("room");
        let start = found(1).await.map(|range| range.start);
        assert_eq!(start, Some(small(0).len() as u64));
    });
}

#[cfg(simulated)]
#[test]
fn a_device_that_gives_nothing_of_a_partition_fails_no_whole_answer() {
    with_three_batches(async |file, size| {
        crate::testing::ail(|disk| disk.read_fail_per_million = 1_000_000);
        let plans = [plan(1, 0, size)];
        let found = Ranges::default().ranges(&plans, |_| &file, 1).await;
        assert_eq!(found.expect("the others are answered"), [None]);
    });
}

#[test]
fn no_file_is_read_once_the_response_is_full() {
    with_three_batches(async |file, size| {
        for (misfits, is_read) in [(MAX_MISFITS - 1, true), (MAX_MISFITS, false)] {
            let mut plans = vec![plan(1, 0, size); 1 + misfits];
            // The file lacks this offset, so a read reports it as damaged.
            plans.push(plan(2, 3, size));
            let found = Ranges::default()
                .ranges(&plans, |_| &file, size as u32 / 2)
                .await;
            assert_eq!(found.expect("it is read").contains(&None), is_read);
        }
    });
}

#[test]
fn a_batch_that_has_passed_before_is_verified_again() {
    use highwater_core::log::{Log, Roll, Segments};
    with_three_batches(async |file, size| {
        let mut log = Log::new(
            0,
            Default::default(),
            Default::default(),
            Default::default(),
            Segments::starting_at(0),
        );
        for _ in 0..3 {
            log.append(
                &batch(&[NewRecord::default()], Producer::NONE),
                0,
                Roll::at(u32::MAX),
            );
        }
        let intact_batches = async |limit| {
            let plans = [ReadPlan {
                limit,
                ..plan(1, 0, size)
            }];
            let scrub = log.scrub_for(&plans[0]).expect("the segment");
            let checks = [(
                0,
                Lookup {
                    check: Some(scrub),
                    ..Lookup::default()
                },
            )]
            .into();
            let found = Ranges::default()
                .resolve(&plans, |_| Some(&file), checks, u32::MAX)
                .await;
            found.expect("it is read").remove(0).expect("a batch").len() / (size / 3)
        };
        assert_eq!(intact_batches(2).await, 2);
        file.file()
            .write_at(size / 2, &[IoSlice::new(b"?")])
            .await
            .expect("room");
        assert_eq!(intact_batches(2).await, 1);
        assert_eq!(intact_batches(3).await, 1);
    });
}

#[test]
fn a_plan_continues_only_one_that_has_reached_its_end_and_shares_its_limit() {
    with_three_batches(async |file, size| {
        let batch = size / 3;
        for (batches, expected) in [
            (2, [Some(2), None, None]),
            (4, [Some(3), Some(1), None]),
            (9, [Some(3), Some(3), Some(3)]),
        ] {
            let plans = [false, true, true].map(|continues| ReadPlan {
                max_bytes: (batches * batch) as u32,
                at_least_one: !continues,
                continues,
                ..plan(1, 0, size)
            });
            let found = Ranges::default().ranges(&plans, |_| &file, u32::MAX).await;
            let found = found.expect("it is read").into_iter();
            assert_eq!(
                Vec::from_iter(found.map(|it| Some(it?.len() / batch))),
                expected
            );
        }
    });
}
