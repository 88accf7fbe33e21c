//! Finds the volume on which the user expects the data.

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
const NOT_FOR_DATA: [&str; 7] = [
    "/proc",
    "/sys",
    "/dev",
    "/run",
    "/var/run",
    "/etc",
    "/mnt/shared/config",
];

/// A container with a read-only root has mounts here. They attract no data, although Apache's directories are in /tmp.
const SCRATCH: [&str; 2] = ["/tmp", "/var/tmp"];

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
        volumes.0.retain(|volume| !volume.target.is_file());
        volumes
    }

    /// See proc_pid_mountinfo(5).
    fn parse(table: &str) -> Self {
        let volume = |line: &str| {
            let mut fields = line.split(' ').skip(3);
            let (source, target, options) = (fields.next()?, fields.next()?, fields.next()?);
            // Docker and Podman name an anonymous volume with 64 hexadecimal digits.
            let name = source
                .strip_suffix("/_data")
                .and_then(|path| path.rsplit('/').next());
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

    /// Returns a warning if `data` is beside a volume that may be meant for it.
    pub(super) fn warning(&self, data: &Path) -> Option<String> {
        let is_safe = self.named_volume_of(data).is_some();
        let unused = self.0.iter().filter(|volume| {
            let target = &volume.target;
            let is_kafkas = KAFKA_DIRECTORIES
                .iter()
                .any(|directory| Path::new(directory).starts_with(target));
            let may_be_for_data =
                volume.is_writable && !NOT_FOR_DATA.iter().any(|path| target.starts_with(path));
            !volume.is_anonymous
                && !data.starts_with(target)
                && may_be_for_data
                && (is_kafkas && !volume.is_scratch || !is_safe)
        });
        let unused =
            Vec::from_iter(unused.map(|volume| volume.target.to_string_lossy())).join(" or ");
        let risk = if is_safe {
            ""
        } else {
            ", so removing the container loses the records"
        };
        (!unused.is_empty()).then(|| {
            format!("the data directory {} is not on the volume at {unused}{risk}; see docs/containers.md#volumes", data.display())
        })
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
