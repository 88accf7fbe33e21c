//! Reloads certificates when their files change, and fetches the keys of OAUTHBEARER again. Reports a failing token endpoint.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use highwater_security::sasl::{Login, Mechanism, Validator};
use highwater_security::tls::Tls;

use crate::config::security::{Sasl, SecuritySettings};
use crate::io::{clock, task};
use crate::runtime::time::within;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Any client can name an unknown key, so that must not cause more requests to the identity provider than one in this time.
const MIN_FETCH_INTERVAL: Duration = Duration::from_secs(2);

/// How long a login waits for new keys.
const KEY_WAIT: Duration = Duration::from_secs(5);

/// Starts the tasks. The caller aborts them.
pub(crate) fn refresh(settings: &SecuritySettings) -> Vec<task::Handle> {
    let mut tasks = Vec::from_iter(
        settings
            .metrics
            .clone()
            .map(|tls| task::spawn(reload("metrics".into(), tls))),
    );
    for listener in settings.clients.values().chain([&settings.controller]) {
        let name = || Arc::clone(&listener.name);
        tasks.extend(
            listener
                .tls
                .clone()
                .map(|tls| task::spawn(reload(name(), tls))),
        );
        if let Some(sasl) = &listener.sasl
            && let Some(validator) = sasl.server.validator()
        {
            tasks.push(task::spawn(fetch_keys(
                name(),
                Arc::clone(sasl),
                Arc::clone(validator),
            )));
        }
    }
    if let Some(login) = &settings.peers.sasl
        && login.mechanism() == Mechanism::OAuthBearer
    {
        tasks.push(task::spawn(watch_token(Arc::clone(login))));
    }
    tasks
}

async fn reload(listener: Arc<str>, tls: Arc<Tls>) {
    let mut last_error = None;
    loop {
        clock::sleep(POLL_INTERVAL).await;
        let tls = Arc::clone(&tls);
        let result = task::compute(move || tls.reload()).await;
        match &result {
            Ok(true) => tracing::info!(
                event = "tls_reloaded",
                listener = &*listener,
                "reloaded the key store and the trust store"
            ),
            Err(error) if last_error.as_ref() != Some(error) => {
                tracing::error!(event = "tls_reload_failed", listener = &*listener, %error, "cannot reload the certificates; keeping the previous ones");
            }
            _ => {}
        }
        last_error = result.err();
    }
}

async fn fetch_keys(listener: Arc<str>, sasl: Arc<Sasl>, validator: Arc<Validator>) {
    let (refresh, mut fetched, mut last_error) = (&sasl.key_refresh, clock::mono(), None);
    loop {
        let is_wanted = tokio::select! {
            biased;
            () = refresh.wanted.notified() => true,
            () = clock::sleep(POLL_INTERVAL) => last_error.is_some(),
        };
        if !is_wanted && !validator.is_refresh_due(clock::mono() - fetched) {
            continue;
        }
        refresh.started.notify_waiters();
        let validator = Arc::clone(&validator);
        let result =
            task::compute(move || validator.refresh().map_err(|error| error.to_string())).await;
        refresh.has_failed.store(result.is_err(), Ordering::Relaxed);
        refresh.ended.notify_waiters();
        match &result {
            Ok(()) => fetched = clock::mono(),
            Err(error) if last_error.as_ref() != Some(error) => {
                tracing::warn!(event = "jwks_refresh_failed", listener = &*listener, %error, "cannot fetch the OAUTHBEARER keys; keeping the previous ones")
            }
            Err(_) => {}
        }
        last_error = result.err();
        clock::sleep(MIN_FETCH_INTERVAL).await;
    }
}

/// Fetches the keys if the token in a SASL message names an unknown one, as the first token after a key rotation does.
///
/// # Errors
/// If the identity provider does not supply its keys. The connection must close without a response: clients retry after that, but
/// treat a failed authentication as fatal.
pub(super) async fn await_signing_key(sasl: &Sasl, message: &[u8]) -> io::Result<()> {
    let lacks_key = || (sasl.server.validator()).is_some_and(|keys| keys.lacks_key_for(message));
    if !lacks_key() {
        return Ok(());
    }
    let refresh = &sasl.key_refresh;
    let has_failed = || refresh.has_failed.load(Ordering::Relaxed);
    let fetched = async {
        // A fetch that is already running may be older than the key. Only a later one proves that the key does not exist.
        let mut is_conclusive = false;
        loop {
            let (started, ended) = (refresh.started.notified(), refresh.ended.notified());
            if is_conclusive || has_failed() || !lacks_key() {
                return Ok(!has_failed());
            }
            refresh.wanted.notify_one();
            ended.await;
            is_conclusive = tokio::select! {
                biased;
                () = started => true,
                () = std::future::ready(()) => false,
            };
        }
    };
    match within(KEY_WAIT, fetched).await {
        Ok(true) => Ok(()),
        _ => Err(io::Error::new(
            io::ErrorKind::PermissionDenied,
            "cannot verify the token: its key id is unknown, and the identity provider's keys cannot be fetched",
        )),
    }
}

async fn watch_token(login: Arc<Login>) {
    let mut last_error = None;
    loop {
        clock::sleep(POLL_INTERVAL).await;
        let error = login.refresh_error();
        match &error {
            _ if error == last_error => {}
            Some(error) => {
                tracing::warn!(event = "token_refresh_failed", %error, "cannot get a new OAUTHBEARER token; the previous one serves until it expires")
            }
            None => tracing::info!(
                event = "token_refresh_recovered",
                "got a new OAUTHBEARER token"
            ),
        }
        last_error = error;
    }
}
