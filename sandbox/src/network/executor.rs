//! A thread with a runtime, on which blocking callers run futures.

use std::io;
use std::sync::mpsc;
use std::thread::{self, JoinHandle};

use highwater_io_real::process;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

/// The caller's own runtime is never used, so blocking its only thread cannot stall the sandbox.
#[derive(Debug)]
pub(super) struct Executor {
    handle: Handle,
    thread: Option<(oneshot::Sender<()>, JoinHandle<()>)>,
}

impl Executor {
    pub(super) fn start() -> io::Result<Self> {
        let (stop, stopped) = oneshot::channel();
        let (report, started) = mpsc::channel();
        let run = move || {
            let ended = process::run_scoped(async {
                let _ = report.send(Ok(Handle::current()));
                let _ = stopped.await;
            });
            if let Err(error) = ended {
                let _ = report.send(Err(error));
            }
        };
        let thread = thread::Builder::new()
            .name("sandbox-network".to_owned())
            .spawn(run)?;
        Ok(Self {
            handle: started.recv().map_err(io::Error::other)??,
            thread: Some((stop, thread)),
        })
    }

    /// Runs `future` on the executor's thread, and blocks until it ends.
    pub(super) fn run<T: Send + 'static>(
        &self,
        future: impl Future<Output = io::Result<T>> + Send + 'static,
    ) -> io::Result<T> {
        // A channel of std, because those of tokio panic when they block inside a runtime.
        let (send, result) = mpsc::channel();
        self.handle
            .spawn(async move { _ = send.send(future.await) });
        result.recv().map_err(io::Error::other)?
    }
}

impl Drop for Executor {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.thread.take() {
            drop(stop);
            let _ = thread.join();
        }
    }
}
