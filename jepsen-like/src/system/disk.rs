//! A node's disk: an ext4 image on a loop device, which can lose power, fill up and hang.

use std::fs::File;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

#[cfg(target_os = "linux")]
use nix::fcntl::posix_fallocate;
use nix::libc::{major, minor};

use super::sandbox::Sandbox;
use super::{command, output};
use crate::Result;

const IMAGE_BYTES: u64 = 512 << 20;
const FIFREEZE: u32 = 0xC004_5877;
const FITHAW: u32 = 0xC004_5878;
const EXT4_IOC_SHUTDOWN: u32 = 0x8004_587D;
const EXT4_GOING_FLAGS_NOLOGFLUSH: u32 = 2;

pub(crate) struct Disk {
    image: PathBuf,
    mount: PathBuf,
    is_frozen: bool,
}

/// Disks need Linux, but `check` and `report` do not, so the package builds elsewhere too.
#[cfg(not(target_os = "linux"))]
fn posix_fallocate(_: &File, _: i64, _: i64) -> nix::Result<()> {
    Err(nix::errno::Errno::ENOSYS)
}

/// Fails unless `file` is on a loop device whose backing file is `image`.
///
/// Shutdown, freeze and fill act on whichever file system holds the descriptor. If a mount had
/// failed, that would be the file system below the mount point.
fn verify(file: &File, image: &Path) -> Result<()> {
    let device = file.metadata()?.dev() as nix::libc::dev_t;
    let path = format!(
        "/sys/dev/block/{}:{}/loop/backing_file",
        major(device),
        minor(device)
    );
    match std::fs::read_to_string(path) {
        Ok(backing) if Path::new(backing.trim_end_matches('\n')) == image => Ok(()),
        _ => Err(format!(
            "refusing to touch a file system that is not the image {}",
            image.display()
        ))?,
    }
}

impl Disk {
    /// Makes and mounts an image. Both paths must be canonical.
    pub(crate) fn create(_: &Sandbox, image: PathBuf, mount: PathBuf) -> Result<Self> {
        File::create_new(&image)?.set_len(IMAGE_BYTES)?;
        output(command("mkfs.ext4 -q -m 0 -b 4096").arg(&image))?;
        let disk = Self {
            image,
            mount,
            is_frozen: false,
        };
        disk.mount()?;
        Ok(disk)
    }

    fn mount(&self) -> Result<()> {
        output(command("mount -o loop").arg(&self.image).arg(&self.mount))?;
        self.open().map(drop)
    }

    fn open(&self) -> Result<File> {
        let directory = File::open(&self.mount)?;
        verify(&directory, &self.image)?;
        Ok(directory)
    }

    /// Perl makes the call, because this workspace forbids unsafe Rust. It inherits the verified
    /// descriptor as stdin, so no path is resolved a second time.
    fn ioctl(&self, request: u32, argument: u32) -> Result<()> {
        let script = format!(
            r#"my $argument = pack("L", {argument}); ioctl(STDIN, {request}, $argument) or die "ioctl: $!\n""#
        );
        output(command("perl -e").arg(script).stdin(self.open()?)).map(drop)
    }

    /// Stops the file system, and discards all that has not reached the device.
    pub(crate) fn cut_power(&self) -> Result<()> {
        self.ioctl(EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH)
    }

    /// Mounts the image again, which replays its journal. No process may have a file open.
    pub(crate) fn restore_power(&self) -> Result<()> {
        output(command("umount").arg(&self.mount))?;
        self.mount()
    }

    pub(crate) fn sync(&self) -> Result<()> {
        output(command("sync -f").arg(&self.mount)).map(drop)
    }

    pub(crate) fn freeze(&mut self) -> Result<()> {
        self.ioctl(FIFREEZE, 0)?;
        self.is_frozen = true;
        Ok(())
    }

    pub(crate) fn thaw(&mut self) -> Result<()> {
        if self.is_frozen {
            self.ioctl(FITHAW, 0)?;
            self.is_frozen = false;
        }
        Ok(())
    }

    pub(crate) fn fill(&self) -> Result<()> {
        self.open()?;
        let ballast = File::create(self.mount.join("ballast"))?;
        verify(&ballast, &self.image)?;
        let (mut size, mut step) = (0, IMAGE_BYTES as i64);
        while step >= 4096 {
            match posix_fallocate(&ballast, size, step) {
                Ok(()) => size += step,
                Err(nix::errno::Errno::ENOSPC) => step /= 2,
                Err(error) => Err(format!("cannot fill the disk: {error}"))?,
            }
        }
        Ok(())
    }

    pub(crate) fn free(&self) -> Result<()> {
        Ok(std::fs::remove_file(self.mount.join("ballast"))?)
    }
}

impl Drop for Disk {
    /// A frozen file system outlives its mount namespace, and its writers cannot be killed.
    fn drop(&mut self) {
        if let Err(error) = self.thaw() {
            crate::say(&format!(
                "error: cannot thaw {}: {error}",
                self.mount.display()
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The sandbox has private mounts, which a test thread cannot get. `unshare` provides them.
    #[test]
    #[ignore = "needs root and a private mount namespace; `ci/lane jepsen power` runs it"]
    fn faults_refuse_another_image() {
        // Kept after a failure, when the images are still mounted in it.
        let root = tempfile::tempdir().unwrap().keep().canonicalize().unwrap();
        let [own, other] = ["own", "other"].map(|name| {
            std::fs::create_dir_all(root.join(name)).unwrap();
            Disk::create(
                &Sandbox::for_test(),
                root.join(format!("{name}.img")),
                root.join(name),
            )
            .unwrap()
        });
        let mut confused = Disk {
            image: own.image.clone(),
            mount: other.mount.clone(),
            is_frozen: false,
        };
        for result in [confused.cut_power(), confused.freeze(), confused.fill()] {
            assert!(result.unwrap_err().to_string().starts_with("refusing"));
        }
        std::fs::write(other.mount.join("file"), "the other image still works").unwrap();

        std::fs::write(own.mount.join("synced"), "kept").unwrap();
        own.sync().unwrap();
        std::fs::write(own.mount.join("unsynced"), "lost").unwrap();
        own.cut_power().unwrap();
        own.restore_power().unwrap();
        assert_eq!(std::fs::read(own.mount.join("synced")).unwrap(), b"kept");
        assert!(
            std::fs::read(own.mount.join("unsynced"))
                .unwrap_or_default()
                .is_empty()
        );

        own.fill().unwrap();
        assert!(std::fs::write(own.mount.join("more"), vec![1; 1 << 16]).is_err());
        own.free().unwrap();
        std::fs::write(own.mount.join("more"), vec![1; 1 << 16]).unwrap();
        output(command("umount").arg(&own.mount).arg(&other.mount)).unwrap();
        std::fs::remove_dir_all(root).unwrap();
    }
}
