//! What tests need to see of the cache.

use super::*;

impl OpenFiles {
    pub(in crate::storage) fn len(&self) -> usize {
        self.cache.entries().by_key.len()
    }

    pub(in crate::storage) fn contains(&self, key: Key) -> bool {
        self.cache.entries().by_key.contains_key(&key)
    }
}

/// A handle that cannot be opened.
impl Default for LazyFile {
    fn default() -> Self {
        let log = OpenLog::new(LogId(0), PathBuf::new());
        OpenFiles::new(1).handle(SegmentId::new(0), &log)
    }
}

impl From<File> for OpenSegment {
    fn from(file: File) -> Self {
        Self::new(SegmentId::new(0), file, Arc::default())
    }
}

impl From<File> for LazyFile {
    fn from(file: File) -> Self {
        Self {
            file: OnceCell::from(OpenSegment::from(file)),
            ..Self::default()
        }
    }
}
