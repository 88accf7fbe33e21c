//! A pool with a thread for each task, which allows every interleaving of a smaller one.

pub(crate) use tokio::sync::mpsc::UnboundedSender as Sender;

#[derive(Debug)]
pub(crate) struct Pool;

impl Pool {
    pub(crate) fn spawn(&self, future: impl Future<Output = ()> + Send + 'static) {
        crate::io::task::spawn(future);
    }
}
