//! Assigns connections to threads.

use crate::config::settings::Settings;
use crate::io::task;
use crate::runtime::Pool;

/// The network threads. A connection stays on one, which reads, decrypts, decodes and checks its requests, and sends its responses.
#[derive(Clone, Debug, Default)]
pub(crate) struct NetworkThreads(Pool);

impl NetworkThreads {
    /// With `num.network.threads=1`, only a node with TLS has a thread: a plaintext request costs less than two thread switches.
    pub(crate) fn start(name: &'static str, settings: &Settings) -> Self {
        let is_needed = settings.network_threads > 1 || settings.security.has_tls();
        let threads = if is_needed {
            settings.network_threads.max(1)
        } else {
            0
        };
        Self(Pool::start(name, threads))
    }

    /// Returns true if [`Self::spawn`] moves such a connection to another thread.
    pub(crate) fn moves(&self, has_tls: bool) -> bool {
        self.0.len() > usize::from(!has_tls)
    }

    /// Runs a connection's task, which `make` builds from its thread's number: 0 for the main thread, and then up to `num.network.threads`.
    pub(crate) fn spawn<F>(&self, has_tls: bool, make: impl FnOnce(usize) -> F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        if self.moves(has_tls) {
            let thread = self.0.next_thread();
            self.0.spawn_on(thread, make(thread + 1));
        } else {
            task::spawn(make(0));
        }
    }
}
