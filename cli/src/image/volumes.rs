//! Finds the volume on which the user expects the data.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};

/// The image's own data directory. The image declares it as a volume, so it has an anonymous one unless the user mounts another.
pub(super) const OWN: &str = "/var/lib/highwater";

/// The data directories of Confluent's, Bitnami's and Apache's images. `deploy/kafka-layout` creates them.
const KAFKA_DIRECTORIES: [&str; 4] = [
    "/var/lib/kafka/data",
    "/bitnami/kafka/data",
    "/tmp/kraft-combined-logs",
    "/tmp/kafka-logs",
];

/// Mounts at or below these paths are not meant for data.
const NOT_FOR_DATA: [&str; 8] = [
    "/proc",
    "/sys",
    "/dev",
    "/run",
    "/var/run",
    "/var/log",
    "/etc",
    "/mnt/shared/config",
];

/// A container with a read-only root has mounts here. They attract no data, although Apache's directories are in /tmp.
const SCRATCH: [&str; 2] = ["/tmp", "/var/tmp"];

/// What a volume holds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Content {
    Nothing,
    /// Kafka's or Highwater's.
    BrokerData,
    /// Such as scripts or certificates.
    OtherFiles,
}

/// Returns true for what an empty volume may have, such as `.gitkeep`.
pub(super) fn is_placeholder(name: &OsStr) -> bool {
    name == "lost+found" || name.as_encoded_bytes().starts_with(b".")
}

/// Looks three levels deep, as far as Bitnami's data is below its volume. A directory that cannot be read counts as empty.
pub(super) fn content(volume: &Path) -> Content {
    /// A volume may be a large tree of the host.
    const MAX_ENTRIES: usize = 1000;
    let (mut found, mut level) = (Content::Nothing, vec![volume.to_owned()]);
    for _ in 0..3 {
        let entries = (level.iter())
            .flat_map(|directory| std::fs::read_dir(directory).into_iter().flatten().flatten());
        let entries = entries.filter(|entry| !is_placeholder(&entry.file_name()));
        let has_marker = |directory: &PathBuf| {
            ["meta.properties", "highwater.data"]
                .iter()
                .any(|name| directory.join(name).exists())
        };
        if level.iter().any(has_marker) {
            return Content::BrokerData;
        }
        let (directories, files): (Vec<_>, Vec<_>) = entries
            .take(MAX_ENTRIES)
            .map(|entry| entry.path())
            .partition(|path| path.is_dir());
        if !files.is_empty() {
            found = Content::OtherFiles;
        }
        level = directories;
    }
    if level.is_empty() {
        found
    } else {
        Content::OtherFiles
    }
}

struct Volume {
    target: PathBuf,
    /// `docker compose down` and `up` replace such a volume.
    is_anonymous: bool,
    is_scratch: bool,
    is_writable: bool,
}

pub(super) struct Volumes(Vec<Volume>);

impl Volumes {
    pub(super) fn read() -> Self {
        let table = std::fs::read("/proc/self/mountinfo").unwrap_or_default();
        let mut volumes = Self::parse(&String::from_utf8_lossy(&table));
        volumes.0.retain(|volume| {
            volume
                .target
                .metadata()
                .map_or(true, |found| found.is_dir())
        });
        volumes
    }

    /// See proc_pid_mountinfo(5).
    fn parse(table: &str) -> Self {
        let volume = |line: &str| {
            let mut fields = line.split(' ').skip(3);
            let (source, target, options) = (fields.next()?, fields.next()?, fields.next()?);
            // Docker, Podman and containerd name an anonymous volume with 64 hexadecimal digits.
            let name = source.trim_end_matches("/_data").rsplit('/').next();
            let is_scratch = SCRATCH.contains(&target);
            (target != "/" && !(is_scratch && line.contains(" - tmpfs "))).then(|| Volume {
                target: target.replace("\\040", " ").into(),
                is_anonymous: name.is_some_and(|name| {
                    name.len() == 64 && name.bytes().all(|byte| byte.is_ascii_hexdigit())
                }),
                is_scratch,
                is_writable: options.starts_with("rw"),
            })
        };
        Self(table.lines().filter_map(volume).collect())
    }

    fn named_volume_of(&self, directory: &Path) -> Option<&Volume> {
        let above = self
            .0
            .iter()
            .filter(|volume| directory.starts_with(&volume.target));
        above
            .max_by_key(|volume| volume.target.as_os_str().len())
            .filter(|volume| !volume.is_anonymous)
    }

    /// Returns the directory that has Highwater's data, or else the first that is on a volume of the user's.
    pub(super) fn choose(
        &self,
        log_dir: Option<&str>,
        has_data: impl Fn(&str) -> bool,
    ) -> Result<String, String> {
        let mut candidates = Vec::from_iter(log_dir);
        // Not every engine's anonymous volumes can be recognised, so a mount at our own path is the weakest sign.
        let usual = KAFKA_DIRECTORIES.into_iter().chain([OWN]);
        candidates.extend(usual.filter(|usual| log_dir.map(Path::new) != Some(Path::new(usual))));
        let chosen = match Vec::from_iter(
            candidates
                .iter()
                .copied()
                .filter(|directory| has_data(directory)),
        )[..]
        {
            [] => candidates
                .into_iter()
                .find(|directory| {
                    self.named_volume_of(Path::new(directory))
                        .is_some_and(|volume| !volume.is_scratch)
                })
                .unwrap_or(OWN),
            [only] => only,
            [first, second, ..] => {
                return Err(format!(
                    "both {first} and {second} have Highwater's data: set KAFKA_LOG_DIRS to the current one"
                ));
            }
        };
        Ok(chosen.to_owned())
    }

    /// Leaves out the volume of a `file://` object store, which is in use.
    pub(super) fn forget_store(&mut self, url: &str) {
        if let Some(directory) = url.strip_prefix("file://") {
            // The data may be on the same volume.
            let used = self
                .0
                .iter_mut()
                .filter(|volume| Path::new(directory).starts_with(&volume.target));
            used.for_each(|volume| volume.is_writable = false);
        }
    }

    /// Returns the volumes beside `data` that may be meant for it.
    fn unused(&self, data: &Path) -> impl Iterator<Item = &Volume> {
        let is_safe = self.named_volume_of(data).is_some();
        self.0.iter().filter(move |volume| {
            let target = &volume.target;
            let may_be_for_data =
                volume.is_writable && !NOT_FOR_DATA.iter().any(|path| target.starts_with(path));
            !volume.is_anonymous
                && !data.starts_with(target)
                && may_be_for_data
                && (volume.has_data_path() || !is_safe)
        })
    }

    /// Returns a warning if `data` is beside a volume that may be meant for it.
    pub(super) fn warning(&self, data: &Path) -> Option<String> {
        let unused = Vec::from_iter(self.unused(data));
        Some(self.describe(data, &unused)? + "; see docs/containers.md#volumes")
    }

    /// As [`Self::warning`], but not for a volume that only supplies files.
    pub(super) fn refusal(
        &self,
        data: &Path,
        content: impl Fn(&Path) -> Content,
    ) -> Option<String> {
        let is_at_risk = self.named_volume_of(data).is_none();
        let is_for_data = |volume: &&Volume| {
            is_at_risk && volume.has_data_path() || content(&volume.target) != Content::OtherFiles
        };
        let unused = Vec::from_iter(self.unused(data).filter(is_for_data));
        Some(format!(
            "{}: set KAFKA_LOG_DIRS={}, or, if the volume is not for the records, remove it or mount it read-only; \
             see docs/containers.md#volumes",
            self.describe(data, &unused)?,
            unused[0].target.display()
        ))
    }

    fn describe(&self, data: &Path, unused: &[&Volume]) -> Option<String> {
        let targets = Vec::from_iter(unused.iter().map(|volume| volume.target.to_string_lossy()))
            .join(" or ");
        let risk = match self.named_volume_of(data) {
            Some(_) => "",
            None => ", so removing the container loses the records",
        };
        (!unused.is_empty()).then(|| {
            format!(
                "the data directory {} is not on the volume at {targets}{risk}",
                data.display()
            )
        })
    }
}

impl Volume {
    /// Returns true if Kafka's images keep their data below this path, or if its name says so.
    fn has_data_path(&self) -> bool {
        let name = self
            .target
            .file_name()
            .unwrap_or_default()
            .to_string_lossy();
        let is_kafkas = KAFKA_DIRECTORIES
            .iter()
            .any(|directory| Path::new(directory).starts_with(&self.target));
        is_kafkas && !self.is_scratch
            || [
                "data",
                "kafka",
                "kafka-data",
                "kafka-logs",
                "kraft-combined-logs",
            ]
            .contains(&&*name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A container with the image's anonymous volume, and then with named volumes at `targets`.
    fn container(targets: &[&str]) -> Volumes {
        let mut table = format!(
            "1 0 0:1 / / rw - overlay overlay rw\n2 1 0:2 / /dev/shm rw - tmpfs shm rw\n3 1 0:3 / /tmp rw - tmpfs tmpfs rw\n\
             4 1 8:1 /certs /certs ro,relatime - ext4 /dev/sda rw\n5 1 8:1 /volumes/{}/_data {OWN} rw - ext4 /dev/sda rw\n",
            "a1".repeat(32)
        );
        for target in targets {
            table += &format!(
                "6 1 8:1 /volumes/shop_kafka/_data {target} rw,relatime - ext4 /dev/sda rw\n"
            );
        }
        Volumes::parse(&table)
    }

    #[test]
    fn new_data_goes_to_the_mounted_volume() {
        for (target, log_dir, expected) in [
            ("/etc/kafka/secrets", None, OWN),
            (OWN, Some("/data"), OWN),
            ("/data", Some("/data/logs"), "/data/logs"),
            ("/var/lib/kafka", None, "/var/lib/kafka/data"),
            ("/var/lib/kafka/data", None, "/var/lib/kafka/data"),
            ("/bitnami", None, "/bitnami/kafka/data"),
            ("/bitnami/kafka", None, "/bitnami/kafka/data"),
            ("/tmp/kafka-logs", None, "/tmp/kafka-logs"),
        ] {
            let volumes = container(&[target]);
            assert_eq!(volumes.choose(log_dir, |_| false).as_deref(), Ok(expected));
            assert_eq!(volumes.warning(Path::new(expected)), None, "{target}");
        }
    }

    #[test]
    fn existing_data_wins_unless_there_are_two_copies() {
        let volumes = container(&["/var/lib/kafka/data"]);
        assert_eq!(
            volumes
                .choose(Some(OWN), |directory| directory == OWN)
                .as_deref(),
            Ok(OWN)
        );
        let both = volumes.choose(None, |directory| directory.starts_with("/var"));
        assert!(both.expect_err("ambiguous").contains("KAFKA_LOG_DIRS"));
    }

    #[test]
    fn only_a_volume_that_supplies_files_may_stay_unused() {
        for (targets, found, is_refused) in [
            (&["/store"][..], Content::Nothing, true),
            (&["/store"], Content::BrokerData, true),
            (&["/scripts"], Content::OtherFiles, false),
            (&["/kafka"], Content::OtherFiles, true),
            (&["/var/log/kafka"], Content::Nothing, false),
            // An engine's anonymous volume may look like a named one.
            (&[OWN, "/kafka/data"], Content::Nothing, true),
            (&[OWN, "/backups"], Content::Nothing, false),
            (&[OWN, "/data"], Content::OtherFiles, false),
        ] {
            let refusal = container(targets).refusal(Path::new(OWN), |_| found);
            let cure = format!("KAFKA_LOG_DIRS={},", targets[targets.len() - 1]);
            assert_eq!(
                refusal.map(|why| why.contains(&cure)),
                is_refused.then_some(true),
                "{targets:?}"
            );
        }
        let mut volumes = container(&["/store"]);
        volumes.forget_store("file:///store/objects");
        assert_eq!(volumes.refusal(Path::new(OWN), |_| Content::Nothing), None);
    }

    #[test]
    fn a_volume_is_known_by_its_files() {
        for (files, expected) in [
            (".gitkeep lost+found/1 data/.lock", Content::Nothing),
            ("run.sh", Content::OtherFiles),
            ("README kafka/data/meta.properties", Content::BrokerData),
        ] {
            let volume = tempfile::tempdir().expect("writable");
            for file in files.split(' ').map(|file| volume.path().join(file)) {
                std::fs::create_dir_all(file.parent().expect("absolute")).expect("writable");
                std::fs::write(file, "").expect("writable");
            }
            assert_eq!(content(volume.path()), expected, "{files}");
        }
    }

    #[test]
    fn data_beside_a_volume_causes_a_warning() {
        for (target, data) in [
            ("/var/lib/kafka/data", OWN),
            ("/kafka", OWN),
            ("/tmp", OWN),
            ("/var/lib/kafka/data", "/tmp/logs"),
            (OWN, "/tmp/logs"),
        ] {
            let warning = container(&[target]).warning(Path::new(data)).expect(target);
            assert!(
                warning.contains(&format!("at {target}, so removing")),
                "{warning}"
            );
        }
        assert_eq!(
            container(&[OWN, "/backups", "/tmp"]).warning(Path::new(OWN)),
            None
        );
        assert_eq!(
            container(&["/scripts", "/tmp"]).warning(Path::new("/tmp/kafka-logs")),
            None
        );
    }
}
