//! The last result of an expensive read. However many pages ask for it, one read runs at a time.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use highwater_io_real::clock;
use tokio::sync::watch;
use tokio::task::spawn_local;

use super::api::ApiError;
use crate::out::{collect_warnings, warn};

/// A result is used for this long, or for as long as `REST_FACTOR` such reads would take, so that a large cluster is not read all the time.
const MIN_FRESH: Duration = Duration::from_secs(2);
const REST_FACTOR: u32 = 5;
const MAX_FRESH: Duration = Duration::from_secs(10);

/// How long a page waits for a new result before it takes the previous one, and how long if an action has outdated that one.
const MAX_WAIT: Duration = Duration::from_millis(300);
const MAX_WAIT_AFTER_ACTION: Duration = Duration::from_millis(500);

/// A result that is older is not shown while a new one is read.
const MAX_STALE: Duration = Duration::from_secs(60);

/// A read is overdue after twice the time of the previous one, within these limits.
const MIN_OVERDUE: Duration = Duration::from_secs(5);
const MAX_OVERDUE: Duration = Duration::from_secs(15);

pub(super) struct Loaded<T> {
    pub(super) value: Rc<T>,
    pub(super) age: Duration,
    /// True if a newer result should be there by now, so that no verdict may rest on this one.
    pub(super) is_overdue: bool,
}

struct Entry<T> {
    result: Result<Rc<T>, ApiError>,
    warnings: Vec<String>,
    began: Duration,
    ended: Duration,
}

impl<T> Entry<T> {
    fn is_overdue(&self, loading_since: Option<Duration>, now: Duration) -> bool {
        let limit = ((self.ended - self.began) * 2).clamp(MIN_OVERDUE, MAX_OVERDUE);
        // While no page is open, nothing starts the next read.
        let due = self.ended + MAX_FRESH;
        now > loading_since.map_or(due, |since| since.min(due)) + limit
    }
}

pub(super) struct Cache<T> {
    entry: watch::Sender<Option<Entry<T>>>,
    /// When the read in progress began.
    loading_since: Rc<Cell<Option<Duration>>>,
    /// A read that began earlier may lack the effect of an action.
    valid_from: Cell<Duration>,
}

impl<T> Default for Cache<T> {
    fn default() -> Self {
        Self {
            entry: watch::Sender::new(None),
            loading_since: Rc::default(),
            valid_from: Cell::default(),
        }
    }
}

impl<T: 'static> Cache<T> {
    pub(super) fn invalidate(&self) {
        self.valid_from.set(clock::mono());
    }

    pub(super) fn last(&self) -> Option<Rc<T>> {
        self.entry.borrow().as_ref()?.result.clone().ok()
    }

    /// Returns a recent result, and repeats its warnings. `load` runs only if the last result is old.
    pub(super) async fn get(
        &self,
        load: impl Future<Output = Result<T, ApiError>> + 'static,
    ) -> Result<Loaded<T>, ApiError> {
        let (mut changes, mut load) = (self.entry.subscribe(), Some(load));
        let (asked, valid_from) = (clock::mono(), self.valid_from.get());
        loop {
            let times = changes
                .borrow_and_update()
                .as_ref()
                .map(|entry| (entry.began, entry.ended));
            let usable = times.filter(|(_, ended)| asked < *ended + MAX_STALE);
            let current = usable.filter(|(began, _)| *began >= valid_from);
            let is_fresh = current.is_some_and(|(began, ended)| {
                asked < ended + ((ended - began) * REST_FACTOR).clamp(MIN_FRESH, MAX_FRESH)
            });
            let wait = if current.is_some() {
                MAX_WAIT
            } else {
                MAX_WAIT_AFTER_ACTION
            };
            if is_fresh {
                break;
            }
            if let Some(load) = load.take_if(|_| self.loading_since.get().is_none()) {
                self.start(load);
            }
            tokio::select! {
                biased;
                _ = changes.changed() => {}
                () = clock::sleep_until(asked + wait), if usable.is_some() => break,
            }
        }
        let entry = self.entry.borrow();
        let entry = entry.as_ref().ok_or_else(ApiError::internal)?;
        entry.warnings.iter().for_each(|warning| warn(warning));
        Ok(Loaded {
            value: entry.result.clone()?,
            age: clock::mono().saturating_sub(entry.ended),
            is_overdue: entry.is_overdue(self.loading_since.get(), clock::mono()),
        })
    }

    fn start(&self, load: impl Future<Output = Result<T, ApiError>> + 'static) {
        let (entry, loading_since, began) = (
            self.entry.clone(),
            Rc::clone(&self.loading_since),
            clock::mono(),
        );
        loading_since.set(Some(began));
        // The read has a task of its own, so that even its panic leaves a result.
        let read = spawn_local(collect_warnings(load));
        spawn_local(async move {
            let (result, warnings) = read
                .await
                .unwrap_or_else(|_| (Err(ApiError::internal()), Vec::new()));
            loading_since.set(None);
            entry.send_replace(Some(Entry {
                result: result.map(Rc::new),
                warnings,
                began,
                ended: clock::mono(),
            }));
        });
    }
}

#[cfg(test)]
mod tests {
    use highwater_io_real::process;
    use tokio::sync::oneshot;
    use tokio::task::LocalSet;

    use super::*;

    #[test]
    fn one_read_serves_all_pages_unless_an_action_came_after_its_start() {
        process::run(LocalSet::new().run_until(async {
            let (cache, (finish, finished)) = (Cache::default(), oneshot::channel());
            let after_action = async {
                cache.invalidate();
                finish.send(1).unwrap();
                cache.get(async { Ok(3) }).await
            };
            let (first, second, third) = tokio::join!(
                biased;
                cache.get(async { Ok(finished.await.unwrap()) }),
                cache.get(async { Ok(2) }),
                after_action
            );
            assert_eq!(
                [first, second, third].map(|one| *one.unwrap().value),
                [1, 1, 3]
            );
            cache.invalidate();
            let previous = cache.get(std::future::pending()).await.unwrap();
            assert!(*previous.value == 3 && previous.age >= MAX_WAIT_AFTER_ACTION);
        }));
    }

    #[test]
    fn a_result_is_overdue_if_the_next_read_is_slow_or_late() {
        let at = Duration::from_secs;
        let entry = Entry {
            result: Ok(Rc::new(())),
            warnings: Vec::new(),
            began: at(0),
            ended: at(1),
        };
        assert!(!entry.is_overdue(None, at(3)) && !entry.is_overdue(Some(at(4)), at(8)));
        assert!(entry.is_overdue(Some(at(4)), at(10)) && entry.is_overdue(Some(at(50)), at(50)));
    }
}
