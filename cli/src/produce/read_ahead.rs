//! Passes records from the thread that reads the input to the sender: in blocks, and with a limit in bytes.

use std::fmt;
use std::sync::Arc;

use highwater_batches::Record;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

/// The memory of the records that wait for the sender. A larger record waits alone.
pub(super) const READ_AHEAD_BYTES: usize = 4 << 20;

const BLOCK_BYTES: usize = 512 << 10;

/// Where a record came from, for error messages.
#[derive(Clone, Copy, Debug)]
pub(super) struct Origin {
    pub(super) source: &'static str,
    pub(super) line: u64,
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, line {}", self.source, self.line)
    }
}

#[derive(Debug)]
pub(super) struct Entry {
    pub(super) record: Record,
    pub(super) partition: Option<i32>,
    pub(super) origin: Origin,
}

/// Returns an upper bound on a record's encoded size.
pub(super) fn max_size(record: &Record) -> usize {
    // The attributes byte, a 10-byte timestamp delta, and five varints of up to 5 bytes.
    const FIXED: usize = 36;
    let len = |bytes: Option<&[u8]>| bytes.map_or(0, <[u8]>::len);
    let mut size = FIXED + len(record.key.as_deref()) + len(record.value.as_deref());
    for header in &record.headers {
        size += 10 + header.name.len() + len(header.value.as_deref());
    }
    size
}

impl Entry {
    /// Returns about the bytes that the entry takes in memory.
    pub(super) fn memory(&self) -> usize {
        size_of::<Self>() + size_of_val(&*self.record.headers) + max_size(&self.record)
    }
}

type Block = Result<(Vec<Entry>, OwnedSemaphorePermit), String>;

/// Must be called on the runtime.
pub(super) fn channel() -> (Writer, Entries) {
    let (sender, blocks) = mpsc::unbounded_channel();
    let writer = Writer {
        sender,
        runtime: Handle::current(),
        memory: Arc::new(Semaphore::new(READ_AHEAD_BYTES)),
        block: Vec::new(),
        bytes: 0,
    };
    let entries = Entries {
        blocks,
        current: Vec::new().into_iter(),
    };
    (writer, entries)
}

/// The end of the input's thread. Its calls block while the limit is reached.
pub(super) struct Writer {
    sender: mpsc::UnboundedSender<Block>,
    runtime: Handle,
    /// One permit for each byte.
    memory: Arc<Semaphore>,
    block: Vec<Entry>,
    bytes: usize,
}

impl Writer {
    pub(super) fn push(&mut self, entry: Entry) -> Result<(), String> {
        self.bytes += entry.memory();
        self.block.push(entry);
        match self.bytes < BLOCK_BYTES {
            true => Ok(()),
            false => self.flush(),
        }
    }

    /// Passes on the records so far. Call it before a read that may block.
    pub(super) fn flush(&mut self) -> Result<(), String> {
        if self.block.is_empty() {
            return Ok(());
        }
        let stopped = || "the producer has stopped".to_owned();
        let bytes = std::mem::take(&mut self.bytes).min(READ_AHEAD_BYTES);
        let permit = Arc::clone(&self.memory).acquire_many_owned(bytes as u32);
        let permit = self.runtime.block_on(permit).map_err(|_| stopped())?;
        let next = Vec::with_capacity(self.block.len());
        let block = std::mem::replace(&mut self.block, next);
        self.sender.send(Ok((block, permit))).map_err(|_| stopped())
    }

    /// Passes on the records so far, and then the error that has ended the input, if there is one.
    pub(super) fn finish(mut self, outcome: Result<(), String>) {
        if let (Ok(()), Err(why)) = (self.flush(), outcome) {
            // The sender may have failed first.
            let _ = self.sender.send(Err(why));
        }
    }
}

/// Records in input order. An error is the last item.
pub(super) struct Entries {
    blocks: mpsc::UnboundedReceiver<Block>,
    current: std::vec::IntoIter<Entry>,
}

impl Entries {
    /// Waits for the next item. Returns `None` at the end of the input.
    pub(super) async fn next(&mut self) -> Option<Result<Entry, String>> {
        if let Some(entry) = self.current.next() {
            return Some(Ok(entry));
        }
        let block = self.blocks.recv().await?;
        self.begin(block)
    }

    /// Returns the next item if it has arrived.
    pub(super) fn try_next(&mut self) -> Option<Result<Entry, String>> {
        if let Some(entry) = self.current.next() {
            return Some(Ok(entry));
        }
        let block = self.blocks.try_recv().ok()?;
        self.begin(block)
    }

    fn begin(&mut self, block: Block) -> Option<Result<Entry, String>> {
        match block {
            Ok((entries, _permit)) => self.current = entries.into_iter(),
            Err(why) => return Some(Err(why)),
        }
        self.current.next().map(Ok)
    }
}

#[cfg(test)]
mod tests {
    use highwater_io_real::process;

    use super::*;

    #[test]
    fn the_limit_counts_bytes_and_an_error_comes_last() {
        process::run(async {
            let (mut writer, mut entries) = channel();
            let entry = |line| Entry {
                record: Record {
                    value: Some(vec![0; READ_AHEAD_BYTES].into()),
                    ..Record::default()
                },
                partition: None,
                origin: Origin { source: "", line },
            };
            std::thread::spawn(move || {
                (0..3).for_each(|line| writer.push(entry(line)).unwrap());
                writer.finish(Err("bad".to_owned()));
            });
            for line in 0..3 {
                // While a block has its permit, no other can follow it.
                let (block, _permit) = entries.blocks.recv().await.unwrap().unwrap();
                assert_eq!((block.len(), block[0].origin.line), (1, line));
                assert!(line == 2 || entries.blocks.is_empty());
            }
            assert_eq!(entries.next().await.unwrap().unwrap_err(), "bad");
            assert!(entries.next().await.is_none());
        });
    }
}
