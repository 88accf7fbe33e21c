//! The temporary directory of a sandbox.

use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::{fs, io};

/// Waits for the end of its standard input, and removes the directory in `$1`.
const CLEANER: &str = r#"trap '' INT TERM HUP; read -r line; rm -rf -- "$1""#;

/// A directory that is removed on drop, or when the process ends without dropping it.
#[derive(Debug)]
pub(crate) struct Directory {
    path: PathBuf,
    /// A shell that reads from a pipe, which the kernel closes however this process ends. A signal handler would
    /// interfere with those of the program under test, and would miss SIGKILL and `process::exit`.
    cleaner: Option<Child>,
}

impl Directory {
    pub(crate) fn create() -> io::Result<Self> {
        let created = tempfile::Builder::new()
            .prefix("highwater-sandbox-")
            .permissions(fs::Permissions::from_mode(0o700))
            .tempdir()
            .map_err(|error| {
                let text = format!("cannot create a temporary directory: {error}; set TMPDIR to a writable directory");
                io::Error::new(error.kind(), text)
            })?;
        // `drop` removes it, because that must happen before the cleaner is stopped.
        let path = created.keep();
        let cleaner = Command::new("/bin/sh")
            .args(["-c", CLEANER, "highwater-sandbox-cleaner"])
            .arg(&path)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            // Ctrl-C and test runners signal the whole process group.
            .process_group(0)
            .spawn();
        // Without a shell the directory is still removed on drop.
        let cleaner = cleaner.ok();
        Ok(Self { path, cleaner })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for Directory {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.path);
        if let Some(cleaner) = &mut self.cleaner {
            // Closing the pipe is not enough, because a forked child may hold a copy of it.
            let _ = cleaner.kill();
            let _ = cleaner.wait();
        }
    }
}
