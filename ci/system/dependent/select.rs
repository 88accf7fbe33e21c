//! `--cfg tokio_unstable` makes the seed decide tokio's own random choices. Highwater's workspace does not have that flag.

use std::sync::{Arc, Mutex};

use highwater_sim::Simulation;

/// Returns the choices of `select!` in each of two seeds.
fn choices() -> Vec<String> {
    let all = Arc::new(Mutex::new(Vec::new()));
    let shared = Arc::clone(&all);
    Simulation::new().nodes(1).seeds(2).run(async move |_| {
        let task = tokio::spawn(async {
            let mut choices = String::new();
            for _ in 0..64 {
                tokio::select! {
                    () = async {} => choices.push('a'),
                    () = async {} => choices.push('b'),
                }
            }
            choices
        });
        let choices = task.await.unwrap();
        shared.lock().unwrap().push(choices);
    });
    let mut all = all.lock().unwrap().clone();
    all.sort();
    all
}

#[test]
fn the_seed_decides_the_order_of_select() {
    let first = choices();
    assert_ne!(first[0], first[1]);
    assert_eq!(first, choices());
}
