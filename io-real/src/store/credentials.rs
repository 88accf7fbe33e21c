//! Keeps temporary credentials in use while their source fails. object_store fails every request once a renewal is due and fails.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use object_store::{CredentialProvider, Error, Result};

/// object_store hides when credentials expire, but renews them up to this long before. The store rejects those that have expired.
const RENEWAL_MARGIN: Duration = Duration::from_secs(300);

/// After a failure, requests do not wait for the source during this time.
const BACKOFF: Duration = Duration::from_secs(10);

type Source<C> = Arc<dyn CredentialProvider<Credential = C>>;

pub(super) struct LastGood<C> {
    source: Source<C>,
    last: Mutex<Option<Cached<C>>>,
}

struct Cached<C> {
    credential: Arc<C>,
    /// When the source last returned it. It was valid for the margin then.
    returned_at: Instant,
    failed_at: Option<Instant>,
}

impl<C: Send + Sync + 'static> LastGood<C> {
    pub(super) fn wrap(source: &Source<C>) -> Source<C> {
        Arc::new(Self {
            source: Arc::clone(source),
            last: Mutex::new(None),
        })
    }

    fn last(&self) -> MutexGuard<'_, Option<Cached<C>>> {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        last.take_if(|last| last.returned_at.elapsed() > RENEWAL_MARGIN);
        last
    }
}

impl<C> fmt::Debug for LastGood<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("LastGood")
    }
}

#[async_trait::async_trait]
impl<C: Send + Sync + 'static> CredentialProvider for LastGood<C> {
    type Credential = C;

    async fn get_credential(&self) -> Result<Arc<C>> {
        if let Some(last) = &*self.last()
            && last
                .failed_at
                .is_some_and(|latest| latest.elapsed() < BACKOFF)
        {
            return Ok(Arc::clone(&last.credential));
        }
        let result = self.source.get_credential().await;
        match (result, &mut *self.last()) {
            (Ok(credential), last) => Ok(Arc::clone(
                &last
                    .insert(Cached {
                        credential,
                        returned_at: Instant::now(),
                        failed_at: None,
                    })
                    .credential,
            )),
            (Err(_), Some(last)) => {
                last.failed_at = Some(Instant::now());
                Ok(Arc::clone(&last.credential))
            }
            (Err(error), None) => Err(Error::Generic {
                store: "credential service",
                source: error.into(),
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug)]
    struct Scripted(Mutex<Vec<Option<u8>>>);

    #[async_trait::async_trait]
    impl CredentialProvider for Scripted {
        type Credential = u8;

        async fn get_credential(&self) -> Result<Arc<u8>> {
            let next = self.0.lock().unwrap().remove(0);
            next.map(Arc::new).ok_or_else(|| Error::Generic {
                store: "S3",
                source: "503".into(),
            })
        }
    }

    #[test]
    fn the_last_credentials_serve_while_their_source_fails() {
        let source: Source<u8> = Arc::new(Scripted(Mutex::new(vec![None, Some(1), Some(2), None])));
        let source = LastGood::wrap(&source);
        let next = || crate::process::run(source.get_credential());
        assert!(
            next()
                .unwrap_err()
                .to_string()
                .contains("credential service")
        );
        assert_eq!([(); 4].map(|()| *next().unwrap()), [1, 2, 2, 2]);
    }
}
