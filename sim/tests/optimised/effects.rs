//! The faults of a `Store` and a `Remote`.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use highwater_sim::RemoteErrorKind::{NoResponse, Unavailable};
use highwater_sim::{Fault, Remote, Simulation, Store, sleep};

const SECOND: Duration = Duration::from_secs(1);

#[test]
fn a_repeated_call_returns_its_first_data_and_an_outage_has_no_effect() {
    Simulation::new().nodes(1).seeds(1).run(async |_| {
        let (cards, store) = (Remote::new("cards"), Store::new("db", 0));
        assert_eq!(cards.call_with("a", Some("key"), || 1).await, Ok(1));
        assert_eq!(cards.call_with("a", Some("key"), || 2).await, Ok(1));
        assert_eq!(cards.query("count", || cards.ids().len()).await, Ok(1));
        cards.fail_for(SECOND);
        store.fail_for(SECOND);
        assert_eq!(cards.call("b", None).await.unwrap_err().kind(), Unavailable);
        assert_eq!(
            store
                .try_transaction("add", |sum| *sum += 1)
                .await
                .unwrap_err()
                .kind(),
            Unavailable
        );
        sleep(SECOND).await;
        assert_eq!(store.try_transaction("read", |sum| *sum).await, Ok(0));
        assert_eq!(cards.ids(), ["a"]);
    });
}

#[test]
fn seeds_draw_every_outcome_and_only_a_missing_response_hides_an_effect() {
    let seen = Arc::new(Mutex::new(BTreeSet::new()));
    let shared = Arc::clone(&seen);
    let simulation = Simulation::new()
        .nodes(1)
        .random_faults(&[Fault::Aimed], 20 * SECOND)
        .seeds(8);
    simulation.run(async move |cluster| {
        let fakes = (
            Store::new("db", ()),
            Remote::new("cards"),
            Arc::clone(&shared),
        );
        cluster.spawn("service", move |_| {
            let (store, cards, seen) = fakes.clone();
            async move {
                for _ in 0..1_000 {
                    let mut effects = [false; 2];
                    let stored = store.try_transaction("write", |()| effects[0] = true).await;
                    let charged = cards.call_with("id", None, || effects[1] = true).await;
                    for (result, has_effect) in [stored, charged].into_iter().zip(effects) {
                        let Err(error) = result else {
                            assert!(has_effect);
                            continue;
                        };
                        assert!(!has_effect || error.kind() == NoResponse);
                        seen.lock()
                            .unwrap()
                            .insert(format!("{error}, {has_effect}"));
                    }
                    sleep(SECOND / 10).await;
                }
                Ok::<_, Infallible>(())
            }
        });
        cluster.random_faults_ended().await;
    });
    let expected = [
        "cards is unavailable, false",
        "cards rejected the request, false",
        "cards throttled the request: retry after 1s, false",
        "db is unavailable, false",
        "db rejected the request, false",
        "no response from cards, false",
        "no response from cards, true",
        "no response from db, false",
        "no response from db, true",
    ];
    assert_eq!(Vec::from_iter(seen.lock().unwrap().clone()), expected);
}
