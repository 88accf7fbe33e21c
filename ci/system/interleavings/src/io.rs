//! Files in memory, and tasks that each have a thread.

pub(crate) async fn buggify_delay(_site: &str) {}

/// No time passes, because the scheduler may delay any thread anyway.
pub(crate) mod clock {
    use std::time::Duration;

    pub(crate) fn mono() -> Duration {
        Duration::ZERO
    }

    pub(crate) async fn sleep(_: Duration) {}

    pub(crate) async fn sleep_until(_: Duration) {}
}

pub(crate) mod task {
    use std::sync::Mutex;

    use shuttle::thread::{self, JoinHandle};

    shuttle::lazy_static! {
        static ref THREADS: Mutex<Vec<JoinHandle<()>>> = Mutex::default();
    }

    pub(crate) fn spawn(future: impl Future<Output = ()> + Send + 'static) {
        let thread = thread::spawn(|| shuttle::future::block_on(future));
        THREADS.lock().unwrap().push(thread);
    }

    /// Waits until all tasks have ended.
    pub(crate) fn join_all() {
        let next = || THREADS.lock().unwrap().pop();
        while let Some(thread) = next() {
            thread.join().unwrap();
        }
    }
}

pub(crate) mod disk {
    use std::io::{self, IoSlice};
    use std::path::Path;

    use bytes::Bytes;

    use crate::sync::{Arc, Mutex, MutexGuard};

    #[derive(Clone, Debug, Default)]
    pub(crate) struct File(Arc<Mutex<Content>>);

    #[derive(Debug, Default)]
    pub(crate) struct Content {
        pub(crate) written: Vec<u8>,
        pub(crate) durable: Vec<u8>,
        pub(crate) fails_next_write: bool,
        pub(crate) fails_next_fsync: bool,
        /// As on Linux, later fsyncs succeed without writing what the failed one has lost.
        has_lost_pages: bool,
    }

    pub(crate) enum Open {
        Write,
    }

    impl File {
        /// Files have no names, so none can be opened again.
        pub(crate) async fn open(_: &Path, _: Open) -> io::Result<Self> {
            Err(io::ErrorKind::NotFound.into())
        }

        pub(crate) fn path(&self) -> &Path {
            Path::new("")
        }

        pub(crate) fn content(&self) -> MutexGuard<'_, Content> {
            self.0.lock().unwrap()
        }

        pub(crate) fn len(&self) -> io::Result<u64> {
            Ok(self.content().written.len() as u64)
        }

        pub(crate) fn is_unlinked(&self) -> io::Result<bool> {
            Ok(false)
        }

        pub(crate) async fn allocate(&self, _position: u64, _len: u64) -> io::Result<bool> {
            Ok(true)
        }

        pub(crate) async fn read_at(&self, position: u64, len: usize) -> io::Result<Bytes> {
            let content = self.content();
            let bytes = content.written.iter().skip(position as usize).take(len);
            Ok(bytes.copied().collect())
        }

        /// Other threads can see each part before the next.
        pub(crate) async fn write_at(
            &self,
            position: u64,
            parts: &[IoSlice<'_>],
        ) -> io::Result<()> {
            let mut position = position as usize;
            for part in parts {
                let mut content = self.content();
                if std::mem::take(&mut content.fails_next_write) {
                    return Err(io::Error::other("the write has failed"));
                }
                let end = position + part.len();
                if content.written.len() < end {
                    content.written.resize(end, 0);
                }
                content.written[position..end].copy_from_slice(part);
                position = end;
            }
            Ok(())
        }

        /// Covers only the bytes that were written before it began.
        pub(crate) async fn sync(&self) -> io::Result<()> {
            let covered = self.content().written.clone();
            let mut content = self.content();
            if std::mem::take(&mut content.fails_next_fsync) {
                content.has_lost_pages = true;
                return Err(io::Error::other("the fsync has failed"));
            }
            if !content.has_lost_pages && covered.len() > content.durable.len() {
                content.durable = covered;
            }
            Ok(())
        }

        pub(crate) async fn sync_blocking(&self) -> io::Result<()> {
            self.sync().await
        }
    }
}
