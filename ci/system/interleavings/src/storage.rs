//! The node's types, and stubs of the other parts of its storage.

include!(concat!(env!("OUT_DIR"), "/modules.rs"));

mod tests;

#[derive(Debug)]
enum Completion {
    FlushDone(commit::FlushDone),
}

/// No disk here is full.
fn lack(_: &std::io::Error) -> Option<()> {
    None
}

/// Every descriptor here stays open.
mod closed_range {
    use highwater_core::SegmentId;

    use super::log_files::LogFiles;
    use super::sync_state::Fsync;

    #[derive(Clone, Copy, Debug)]
    pub(super) struct ClosedRange {
        pub(super) segment: SegmentId,
    }

    impl ClosedRange {
        pub(super) fn add(_: &mut Vec<Self>, _: SegmentId, _: u64, _: &[u8]) {}

        pub(super) async fn sync(self, _: &LogFiles, _: Option<Fsync>) -> std::io::Result<()> {
            Ok(())
        }
    }
}

mod commit {
    use super::log_files::LogFiles;

    #[derive(Debug)]
    pub(super) struct FlushDone;

    impl FlushDone {
        pub(super) fn failed(_: std::sync::Arc<LogFiles>, _: std::io::Error) -> Self {
            Self
        }
    }
}

mod free_space {
    use super::reservation::{Counter, Reservation};

    pub(super) struct FreeSpace;

    impl FreeSpace {
        pub(super) fn share_per_log(&self) -> u64 {
            0
        }

        pub(super) fn take_optional(&mut self, bytes: u64) -> Option<Reservation> {
            Some(Counter::default().reserve(bytes))
        }
    }
}

mod journal {
    pub(super) const LARGE_BATCH_BYTES: u32 = u32::MAX;

    #[derive(Debug)]
    pub(super) struct IdFile;

    impl IdFile {
        pub(super) fn new(_: &std::path::Path) -> Self {
            Self
        }
    }
}

mod rollback {
    #[derive(Debug)]
    pub(super) struct CommitPoint;
}
