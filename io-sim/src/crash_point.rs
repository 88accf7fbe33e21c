//! Steps that an application marks, so that a simulation can stop it there.

use std::cell::Cell;

use tokio::sync::oneshot;

/// Gets a step's name, and returns what the caller must wait for.
type Hook = fn(&str) -> Option<oneshot::Receiver<()>>;

thread_local! {
    static HOOK: Cell<Option<Hook>> = const { Cell::new(None) };
}

/// Makes [`reach`] call `hook` in the simulation on this thread.
pub fn set_hook(hook: Hook) {
    HOOK.set(Some(hook));
}

/// Reports a step, and waits if the hook says so.
pub async fn reach(name: &str) {
    if let Some(gate) = HOOK.get().and_then(|hook| hook(name)) {
        let _ = gate.await;
    }
}
