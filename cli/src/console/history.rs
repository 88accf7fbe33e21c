//! The last hour of throughput and of each group's lag, in memory.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::survey::Survey;

const KEPT_SECONDS: u32 = 3600;

/// The trend is taken from this period, in which points are `FINE_SECONDS` apart. Older ones are `COARSE_SECONDS` apart.
const RECENT_SECONDS: u32 = 120;
const FINE_SECONDS: u32 = 2;
const COARSE_SECONDS: u32 = 60;

/// A group without members whose offsets move this often, at most this far apart, has consumers that assign their own partitions.
const CONSUMING_MOVES: u32 = 4;
const CONSUMING_GAP_SECONDS: u32 = 20;

/// Further groups get no history.
const MAX_GROUPS: usize = 20_000;

/// Seconds since the Unix epoch, with values that are precise enough for a chart. It has at most 128 points, which take 1 KiB.
#[derive(Default)]
pub(super) struct Series(Vec<(u32, f32)>);

#[derive(Default)]
pub(super) struct GroupHistory {
    pub(super) lag: Series,
    /// At the last sample: the sum of the group's offsets, and whether it had no members.
    last: Option<(i128, bool)>,
    /// The times of the first and the last of the recent moves that may have been resets, and their number.
    moves: (u32, u32, u32),
}

impl GroupHistory {
    fn push(&mut self, now: u32, lag: i64, position: i128, is_stopped: bool) {
        if let Some((before, was_stopped)) = self.last.replace((position, is_stopped)) {
            let (first, last, count) = self.moves;
            let is_in_a_row = now.saturating_sub(last) <= CONSUMING_GAP_SECONDS;
            let has_moved_stopped = position > before && (is_stopped || was_stopped);
            if has_moved_stopped && is_in_a_row {
                self.moves = (first, now, count.saturating_add(1));
            } else if has_moved_stopped || position < before {
                self.moves = (now, now, 1);
            }
        }
        self.lag.push(now, lag as f32);
    }

    /// Returns whether a group with this lag is catching up, and in how many seconds. A reset is no progress, so only later points count.
    pub(super) fn trend(&self, lag: Option<i64>) -> Value {
        let (first, last, count) = self.moves;
        let since = if count < CONSUMING_MOVES { last } else { first };
        self.lag.trend(lag, since)
    }
}

#[derive(Default)]
pub(super) struct History {
    pub(super) throughput: Series,
    groups: BTreeMap<String, GroupHistory>,
}

impl History {
    pub(super) fn record(&mut self, survey: &Survey, now_ms: i64) {
        let now = u32::try_from(now_ms / 1000).unwrap_or_default();
        if let Some(rate) = survey.rate().filter(|_| !survey.is_rate_partial()) {
            self.throughput.push(now, rate as f32);
        }
        if survey.has_all_groups {
            let is_listed = |name: &String| {
                survey
                    .groups
                    .binary_search_by(|group| group.name.cmp(name))
                    .is_ok()
            };
            self.groups.retain(|name, _| is_listed(name));
        }
        // A partial lag would look like progress.
        for group in survey
            .groups
            .iter()
            .filter(|group| !group.lag().is_partial())
        {
            if !self.groups.contains_key(&group.name) && self.groups.len() < MAX_GROUPS {
                self.groups
                    .insert(group.name.clone(), GroupHistory::default());
            }
            if let Some((history, lag)) = self.groups.get_mut(&group.name).zip(group.lag().exact())
            {
                history.push(now, lag, group.position, group.is_stopped);
            }
        }
    }

    pub(super) fn group(&self, name: &str) -> &GroupHistory {
        static EMPTY: GroupHistory = GroupHistory {
            lag: Series(Vec::new()),
            last: None,
            moves: (0, 0, 0),
        };
        self.groups.get(name).unwrap_or(&EMPTY)
    }
}

impl Series {
    fn push(&mut self, now: u32, value: f32) {
        self.average_aged_steps(now);
        let mut previous = None;
        self.0.retain(|&(time, _)| {
            // A point from the future was recorded before the clock was set back.
            let Some(age) = now.checked_sub(time).filter(|age| *age <= KEPT_SECONDS) else {
                return false;
            };
            let is_first_of_step =
                previous.replace(time / COARSE_SECONDS) != Some(time / COARSE_SECONDS);
            time / FINE_SECONDS != now / FINE_SECONDS && (age <= RECENT_SECONDS || is_first_of_step)
        });
        self.0.push((now, value));
    }

    /// Gives a step's first point the step's mean when it stops being recent, because only that point will be kept.
    fn average_aged_steps(&mut self, now: u32) {
        let last = self.0.last().map_or(0, |point| point.0);
        for step in self
            .0
            .chunk_by_mut(|a, b| a.0 / COARSE_SECONDS == b.0 / COARSE_SECONDS)
        {
            if (last..now).contains(&step[0].0.saturating_add(RECENT_SECONDS)) {
                step[0].1 = step.iter().map(|point| point.1).sum::<f32>() / step.len() as f32;
            }
        }
    }

    pub(super) fn to_json(&self) -> Value {
        json!(self.0)
    }

    /// Returns the change per second of a line through the recent points: 0 if it is within their noise, and `None` if they are too few.
    fn slope(&self, since: u32) -> Option<f64> {
        let end = self.0.last()?.0;
        let recent = self
            .0
            .iter()
            .filter(|(time, _)| end - time <= RECENT_SECONDS && *time >= since);
        let points =
            Vec::from_iter(recent.map(|&(time, value)| (-f64::from(end - time), f64::from(value))));
        if points.len() < 3 {
            return None;
        }
        let mean = |term: &dyn Fn(f64, f64) -> f64| {
            points.iter().map(|&(x, y)| term(x, y)).sum::<f64>() / points.len() as f64
        };
        let (mean_x, mean_y) = (mean(&|x, _| x), mean(&|_, y| y));
        let slope = mean(&|x, y| (x - mean_x) * (y - mean_y)) / mean(&|x, _| (x - mean_x).powi(2));
        // Periodic commits make the lag of a group that keeps up a sawtooth.
        let noise = mean(&|x, y| (y - mean_y - slope * (x - mean_x)).powi(2)).sqrt();
        let change = (slope * points[0].0).abs();
        Some(if change < (2.0 * noise).max(1.0) {
            0.0
        } else {
            slope
        })
    }

    fn trend(&self, lag: Option<i64>, since: u32) -> Value {
        match (lag, self.slope(since)) {
            (Some(0), _) => json!({"direction": "caught up"}),
            (None, _) | (_, None) => Value::Null,
            (Some(lag), Some(slope)) if slope < 0.0 => {
                json!({"direction": "catching up", "seconds_left": lag as f64 / -slope})
            }
            (_, Some(slope)) if slope > 0.0 => json!({"direction": "falling behind"}),
            _ => json!({"direction": "steady"}),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn series(seconds: u32, value: impl Fn(u32) -> u32) -> Series {
        let mut series = Series::default();
        (0..seconds).for_each(|time| series.push(1_000_000 + time, value(time) as f32));
        series
    }

    #[test]
    fn a_series_covers_an_hour_in_bounded_space() {
        let mut series = series(3 * KEPT_SECONDS, |time| time);
        assert!(series.0.capacity() <= 128, "{}", series.0.len());
        let span = series.0.last().unwrap().0 - series.0[0].0;
        assert!((KEPT_SECONDS - COARSE_SECONDS..=KEPT_SECONDS).contains(&span));
        series.push(5, 1.0);
        assert_eq!(series.0, [(5, 1.0)], "the clock was set back");
    }

    #[test]
    fn the_trend_ignores_the_sawtooth_of_commits() {
        let direction = |series: Series| series.trend(Some(500), 0)["direction"].clone();
        assert_eq!(direction(series(300, |time| 100 * (time % 5))), "steady");
        assert_eq!(direction(series(300, |_| 500)), "steady");
        assert_eq!(
            direction(series(300, |time| 10 * time + 100 * (time % 5))),
            "falling behind"
        );
        assert_eq!(direction(series(2, |_| 500)), Value::Null);
        let draining = series(300, |time| 3500 - 10 * time).trend(Some(500), 0);
        assert_eq!(draining["direction"], "catching up");
        assert_eq!(
            draining["seconds_left"].as_f64().map(f64::round),
            Some(50.0)
        );
    }

    #[test]
    fn a_reset_is_no_trend_but_consumers_without_a_membership_are() {
        let direction = |is_stopped, position: fn(u32) -> u32| {
            let mut history = GroupHistory::default();
            for time in (0..60).step_by(2) {
                let lag = 700 - i64::from(position(time));
                history.push(1_000_000 + time, lag, position(time).into(), is_stopped);
            }
            history.trend(Some(100))["direction"].clone()
        };
        assert_eq!(
            direction(true, |time| if time < 30 { 70 } else { 520 }),
            "steady"
        );
        assert_eq!(direction(true, |time| time / 20 * 200), "steady");
        assert_eq!(
            direction(false, |time| if time < 30 { 520 } else { 70 }),
            "steady"
        );
        assert_eq!(direction(true, |time| 10 * time), "catching up");
    }

    #[test]
    fn an_old_minute_is_shown_as_its_mean() {
        let is_dip = |time| (1_000_000 + time) % COARSE_SECONDS < FINE_SECONDS;
        let series = series(600, |time| if is_dip(time) { 0 } else { 30 });
        assert_eq!(series.0[1].1, 29.0);
    }
}
