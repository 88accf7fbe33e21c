//! RETOLD: a coordinator knows what the records of its partition say, no more and no less. So whoever leads the partition next knows the same.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;

use crate::coordinator::{Coordinator, Groups, Machine, Transactions};
use crate::effect::{Append, Effect};
use crate::ids::{Epoch, LogId};
use crate::node::Node;
use crate::records::check_stored;

/// What coordinators had written, read back as whoever comes after them will read it.
#[derive(Clone, Debug, Default)]
pub struct Retold {
    groups: Said<Groups>,
    transactions: Said<Transactions>,
}

impl Retold {
    /// The node wants something.
    pub fn on_effect(&mut self, effect: &Effect) {
        if let Effect::Append(append) = effect {
            self.groups.on_append(append);
            self.transactions.on_append(append);
        }
    }

    /// Compares coordinators with what they had written, once all outputs so far were seen. Those that have just read their logs are believed.
    ///
    /// # Errors
    /// What does not hold.
    pub fn check(&mut self, node: &Node) -> Result<(), String> {
        self.groups.check(node.coordinators())?;
        self.transactions.check(node.transactions())
    }
}

/// By log: the epoch under which it is led, and what its records come to.
#[derive(Clone, Debug, Default)]
struct Said<M>(BTreeMap<LogId, (Epoch, M)>);

impl<M: Machine + Clone> Said<M> {
    fn on_append(&mut self, append: &Append) {
        if let Some((_, state)) = self.0.get_mut(&append.log) {
            let batch = append.batch.placed(append.base_offset, append.leader_epoch);
            if let Some(batch) = check_stored(&batch) {
                state.heed(&batch);
            }
        }
    }

    fn check<'a>(
        &mut self,
        coordinators: impl Iterator<Item = &'a Coordinator<M>>,
    ) -> Result<(), String>
    where
        M: 'a,
    {
        let mut before = core::mem::take(&mut self.0);
        for one in coordinators.filter(|one| one.has_read()) {
            let said = before.remove(&one.log);
            let said = said.filter(|(epoch, _)| *epoch == one.epoch);
            let (epoch, said) = said.unwrap_or_else(|| (one.epoch, one.state.clone()));
            if let Some(name) = one.state.strays(&said) {
                let topic = M::TOPIC;
                return Err(format!(
                    "the coordinator's state of {name} differs from a replay of {topic}"
                ));
            }
            self.0.insert(one.log, (epoch, said));
        }
        Ok(())
    }
}
