//! Tiered storage.

use std::sync::Arc;

use highwater_security::Keys;
use highwater_security::tls::{Role, Tls};

use super::values::{POSITIVE, boolean, number};
use super::{Pairs, error};
use crate::config::settings::{Settings, SettingsError};

const URL: &str = "remote.log.storage.url";

pub(super) fn settings(
    pairs: &Pairs,
    to: &mut Settings,
    warnings: &mut Vec<String>,
) -> Result<(), SettingsError> {
    let text = |key: &str| pairs.get(key).filter(|value| !value.is_empty()).cloned();
    let (id_key, secret_key) = (
        "remote.log.storage.access.key.id",
        "remote.log.storage.secret.access.key",
    );
    let location = &mut to.remote.location;
    location.url = text(URL).unwrap_or_default();
    location.endpoint = text("remote.log.storage.endpoint");
    location.region = text("remote.log.storage.region");
    location.keys = match (text(id_key), text(secret_key)) {
        (Some(_), None) => return error(format!("{id_key} needs {secret_key}")),
        (None, Some(_)) => return error(format!("{secret_key} needs {id_key}")),
        (id, secret) => id.zip(secret),
    };
    boolean(
        pairs,
        "remote.log.storage.instance.credentials",
        &mut location.allows_instance_credentials,
    )?;
    let (is_local, has_url, mut is_wanted) = (
        location.url.starts_with("file:"),
        !location.url.is_empty(),
        false,
    );
    boolean(pairs, "remote.log.storage.system.enable", &mut is_wanted)?;
    if is_wanted && !has_url {
        let why = format!(
            "remote.log.storage.system.enable=true has no effect without {URL}, so all data stays on the brokers"
        );
        // An empty URL turns the store off on purpose.
        if !pairs.contains_key(URL) {
            return error(format!("{why}: set the URL, or remove the setting"));
        }
        warnings.push(why);
    }
    if is_local && !to.is_standalone() {
        warnings.push(format!("{URL} names a directory: every broker must see the same files there, or it cannot read what the others have uploaded"));
    }
    let [trust_store, details @ ..] = ["location", "password", "type"]
        .map(|part| format!("remote.log.storage.ssl.truststore.{part}"));
    if text(&trust_store).is_some() {
        let mut own = pairs.clone();
        own.retain(|key, _| super::keys::is_known(key));
        let keys = Keys::with_prefix(&own, "remote.log.storage.");
        to.security.store = Some(Arc::new(Tls::load(&keys, Role::Client)?));
    } else if let Some(key) = details.iter().find(|key| text(key).is_some()) {
        return error(format!("{key} needs {trust_store}"));
    }
    let config = &mut to.config;
    config.has_remote_storage = has_url;
    config.has_turned_store_off = pairs.get(URL).is_some_and(String::is_empty);
    let mut interval_ms = i64::from(config.remote_task_interval_ms);
    number(
        pairs,
        "remote.log.manager.task.interval.ms",
        1..=i64::MAX,
        &mut interval_ms,
    )?;
    config.remote_task_interval_ms = interval_ms.min(i32::MAX.into()) as u32;
    for (key, into) in [
        ("remote.log.cache.bytes", &mut to.remote.cache_bytes),
        (
            "remote.log.manager.copier.thread.pool.size",
            &mut config.remote_max_uploads,
        ),
        (
            "remote.log.sweep.interval.ms",
            &mut config.remote_sweep_interval_ms,
        ),
    ] {
        number(pairs, key, POSITIVE, into)?;
    }
    for (key, min, into) in [
        (
            "log.local.retention.bytes",
            -2,
            &mut config.local_retention_bytes,
        ),
        ("log.local.retention.ms", -2, &mut config.local_retention_ms),
        ("log.remote.copy.lag.bytes", -1, &mut config.copy_lag_bytes),
        ("log.remote.copy.lag.ms", -1, &mut config.copy_lag_ms),
    ] {
        number(pairs, key, min..=i64::MAX, into)?;
    }
    number(
        pairs,
        "remote.log.delete.delay.ms",
        0..=i64::MAX,
        &mut config.remote_delete_delay_ms,
    )
}
