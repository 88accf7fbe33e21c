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
        pub(super) fn take_optional(&mut self, bytes: u64) -> Option<Reservation> {
            Some(Counter::default().reserve(bytes))
        }
    }
}

mod journal {
    #[derive(Debug)]
    pub(super) struct IdFile;

    impl IdFile {
        pub(super) fn new(_: &std::path::Path) -> Self {
            Self
        }
    }
}
