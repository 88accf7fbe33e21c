//! Linux: directory watches. The kernel queues an event before the call that caused it returns.

use std::fs;
use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;

use rustix::fs::inotify::{self, CreateFlags, Reader, WatchFlags};
use rustix::fs::{AtFlags, CWD, Statx, StatxFlags, fstatfs, statx};
use rustix::io::Errno;

use crate::disk::File;

/// The file systems that only this kernel changes: ext4, XFS, Btrfs, ZFS, F2FS and tmpfs. overlayfs reports no change of its layers.
pub(super) const LOCAL_FILE_SYSTEMS: [u32; 6] = [
    0xef53,
    0x5846_5342,
    0x9123_683e,
    0x2fc1_2fc1,
    0xf2f5_2010,
    0x0102_1994,
];

const FLAGS: WatchFlags = WatchFlags::DELETE
    .union(WatchFlags::MOVE)
    .union(WatchFlags::MOVE_SELF)
    .union(WatchFlags::DONT_FOLLOW)
    .union(WatchFlags::ONLYDIR);

#[derive(Debug)]
pub(crate) struct Watches {
    inotify: OwnedFd,
    /// The highest watch descriptor. The kernel counts them up from 1.
    count: u64,
    max_count: u64,
}

impl Watches {
    pub(crate) fn open() -> Option<Self> {
        let limit = fs::read_to_string("/proc/sys/fs/inotify/max_user_watches").ok()?;
        Some(Self {
            inotify: inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK).ok()?,
            count: 0,
            // The user's other processes share the limit.
            max_count: limit.trim().parse::<u64>().ok()? / 4,
        })
    }

    pub(crate) fn add(&mut self, file: &File) -> Option<u64> {
        if self.count >= self.max_count
            || !LOCAL_FILE_SYSTEMS.contains(&(fstatfs(file).ok()?.f_type as u32))
        {
            return None;
        }
        let watch = inotify::add_watch(&self.inotify, file.path().parent()?, FLAGS).ok()?;
        let watch = u64::try_from(watch).ok()?;
        self.count = self.count.max(watch);
        // Compared only now, so that no change falls between the comparison and the watch.
        let named = statx(CWD, file.path(), AtFlags::SYMLINK_NOFOLLOW, StatxFlags::INO).ok()?;
        let opened = statx(file, c"", AtFlags::EMPTY_PATH, StatxFlags::INO).ok()?;
        let identity = |it: Statx| (it.stx_dev_major, it.stx_dev_minor, it.stx_ino);
        (identity(named) == identity(opened)).then_some(watch)
    }

    pub(crate) fn changes(&self) -> Option<Vec<u64>> {
        let mut buffer = [MaybeUninit::uninit(); 4096];
        let (mut events, mut changed) = (Reader::new(&self.inotify, &mut buffer), Vec::new());
        loop {
            match events.next() {
                // An overflow of the queue has the descriptor -1.
                Ok(event) => changed.push(u64::try_from(event.wd()).ok()?),
                Err(error) => return (error == Errno::AGAIN).then_some(changed),
            }
        }
    }
}
