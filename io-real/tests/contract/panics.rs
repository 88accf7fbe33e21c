//! A panic outside a task must unwind, although it drops the runtime and its tasks.

use highwater_io_real::{process, task};

#[test]
#[should_panic(expected = "outside a task")]
fn a_panic_beside_a_waiting_task_does_not_abort_the_process() {
    process::run(async {
        task::spawn(std::future::pending());
        task::yield_now().await;
        panic!("outside a task");
    });
}
