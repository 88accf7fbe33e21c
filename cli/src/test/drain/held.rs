//! Programs that hold their last offsets back until more input comes: windows, sessions, and batches by size.
//!
//! A check says by itself what such a program owes. For `--writes`, further records push the held ones out, and need no output themselves.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_core::Offset;
use highwater_io_real::clock;
use highwater_testkit::{Event, Partition};

use super::TICK;
use crate::test::Run;
use crate::test::judge::Stop;

impl Run<'_> {
    /// Returns true if the program has received all of its input, and has been idle for longer than it takes to commit.
    pub(super) fn is_holding(&self, ends: &BTreeMap<Partition, Offset>, idle: Duration) -> bool {
        if idle < self.quiet_time().max(self.commit_wait()) {
            return false;
        }
        let (feed, state) = (self.feed.state(), self.gateway.state());
        let mut last = feed
            .records
            .iter()
            .filter(|fed| ends.get(&fed.partition) == Some(&(fed.record.offset + 1)));
        last.all(|fed| {
            let delivery = Event::Delivered(fed.partition.1, fed.record.offset);
            state
                .history
                .of(&fed.id)
                .iter()
                .any(|step| step.event == delivery)
        })
    }

    /// Lets the input flow until the program has committed `ends`, or for a third of the timeout.
    pub(super) async fn push_out(
        &mut self,
        ends: &BTreeMap<Partition, Offset>,
    ) -> Result<(), Stop> {
        self.note("the program holds its last records back: writing more input");
        self.judge.owed_records = Some(self.feed.count());
        self.feed.set_flowing(true);
        self.feed.burst();
        let deadline = clock::mono() + self.options.timeout / 3;
        while self.groups.lag(ends).await? > 0 && clock::mono() < deadline {
            self.supervisor.sleep(TICK).await?;
        }
        self.feed.set_flowing(false);
        Ok(())
    }
}
