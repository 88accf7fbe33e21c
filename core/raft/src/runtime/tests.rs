use std::cell::RefCell;
use std::rc::Rc;

use highwater_core::Time;
use openraft::async_runtime::{
    Mpsc as _, MpscReceiver as _, MpscSender as _, MpscWeakSender as _, Mutex as _, Watch as _,
    WatchReceiver as _,
};

use super::*;

type Suite = openraft::rt::testing::Suite<Runtime>;

const MOMENT: Duration = Duration::from_millis(1);

/// Runs a task to its end, and lets time pass whenever all wait. No timer may be left.
pub(crate) fn run(task: impl Future<Output = ()> + 'static) {
    let executor = Executor::new(1, Time::from_micros(1_000_000).into());
    let mut ended = executor.within(|| Runtime::spawn(task));
    executor.run();
    while futures_util::FutureExt::now_or_never(&mut ended).is_none() {
        executor.advance(executor.deadline().expect("somebody is to be woken"));
        executor.run();
    }
    assert_eq!(executor.deadline(), None);
}

#[test]
fn time_is_as_openraft_expects_it() {
    run(async {
        Suite::test_instant_arithmetic().await;
        Suite::test_sleep().await;
        Suite::test_timeout().await;
        Suite::test_timeout_at().await;
    });
}

#[test]
fn channels_are_as_openraft_expects_them() {
    run(async {
        Suite::test_mpsc_recv_empty().await;
        Suite::test_mpsc_recv_channel_closed().await;
        Suite::test_mpsc_weak_sender_wont_prevent_channel_close().await;
        Suite::test_mpsc_weak_sender_upgrade().await;
        Suite::test_mpsc_send_to_closed_channel().await;
        Suite::test_mpsc_backpressure().await;
        Suite::test_watch_send_error_no_receiver().await;
        Suite::test_watch_send_if_modified().await;
        Suite::test_watch_changed_marks_as_seen().await;
        Suite::test_watch_borrow_and_update_marks_seen().await;
        Suite::test_watch_multiple_receivers().await;
        Suite::test_watch_subscribe().await;
        Suite::test_oneshot_drop_tx().await;
        Suite::test_oneshot_send_to_dropped_rx().await;
    });
}

#[test]
fn who_finds_a_channel_full_is_let_in_in_turn_or_told_that_it_is_closed() {
    run(async {
        let (sender, mut receiver) = mpsc::Mpsc::channel(1);
        let send = |number: u8| {
            let sender = sender.clone();
            Runtime::spawn(async move { sender.send(number).await.is_ok() })
        };
        let sent = [0, 1, 2, 3].map(send);
        for number in 0..2 {
            Runtime::sleep(MOMENT).await;
            assert_eq!(receiver.recv().await, Some(number));
        }
        Runtime::sleep(MOMENT).await;
        drop(receiver);
        for (sent, taken) in sent.into_iter().zip([true, true, true, false]) {
            assert_eq!(sent.await.ok(), Some(taken));
        }
    });
}

/// That is how the tasks of a leader end when it is none any more.
#[test]
fn who_waits_is_told_when_the_last_sender_is_gone() {
    run(async {
        let (sender, mut receiver) = mpsc::Mpsc::channel::<()>(1);
        let (teller, mut watcher) = watch::Watch::channel(());
        let weak = sender.downgrade();
        let last = (weak.upgrade(), teller.clone());
        let received = Runtime::spawn(async move { (receiver.recv().await, receiver) });
        let watched = Runtime::spawn(async move { watcher.changed().await.is_ok() });
        drop((sender, teller));
        Runtime::sleep(MOMENT).await;
        drop(last);
        let (received, _receiver) = received.await.expect("it ends");
        assert_eq!((received, watched.await.ok()), (None, Some(false)));
        assert!(weak.upgrade().is_none());
    });
}

#[test]
fn who_waits_for_a_lock_gets_it_in_turn() {
    run(async {
        let (lock, order) = (
            Rc::new(mutex::Mutex::new(())),
            Rc::new(RefCell::new(Vec::new())),
        );
        let hold = |number: u8| {
            let (lock, order) = (lock.clone(), order.clone());
            Runtime::spawn(async move {
                let _held = lock.lock().await;
                order.borrow_mut().push(number);
                Runtime::sleep(MOMENT).await;
                order.borrow_mut().push(number);
            })
        };
        for held in [0, 1, 2].map(hold) {
            held.await.expect("it ends");
        }
        assert_eq!(order.take(), [0, 0, 1, 1, 2, 2]);
    });
}
