//! What one request of an administrator has the controller decide, row by row. All of it goes into one command.

use alloc::format;
use alloc::vec::Vec;

use crate::command::Record;
use crate::error::{ErrorCode, Reject};
use crate::wire::Str;

/// Bytes that one command may have, more or less. It goes to every controller in one frame, and all that is decided later waits for it: a
/// request of a few bytes must not make one that no frame can hold.
const MOST: usize = 8 << 20;

/// The records that a request makes, up to what one command may have.
pub(crate) struct Changes {
    records: Vec<Record>,
    room: usize,
    validate_only: bool,
}

impl Changes {
    /// None yet. `validate_only`: there will not be any, for the request only asks whether there could be.
    pub(crate) fn new(validate_only: bool) -> Self {
        Self {
            records: Vec::new(),
            room: MOST,
            validate_only,
        }
    }

    /// Plans a row, and returns what its answer says. Once a row had no room, none that follows is even planned: that may be much work, too.
    pub(crate) fn plan(
        &mut self,
        plan: impl FnOnce() -> Result<Vec<Record>, Reject>,
    ) -> (i16, Option<Str>) {
        let planned = if self.room > 0 {
            plan().and_then(|records| self.hold(records))
        } else {
            Err(too_much())
        };
        match planned {
            Ok(()) => (0, None),
            Err(reject) => (reject.code.code(), reject.into_message()),
        }
    }

    fn hold(&mut self, records: Vec<Record>) -> Result<(), Reject> {
        let bytes = records.iter().map(Record::weight).sum();
        let left = self.room.checked_sub(bytes);
        self.room = left.unwrap_or(0);
        left.ok_or_else(too_much)?;
        if !self.validate_only {
            self.records.extend(records);
        }
        Ok(())
    }

    /// What is to be proposed.
    pub(crate) fn records(self) -> Vec<Record> {
        self.records
    }
}

fn too_much() -> Reject {
    let why = format!(
        "the request changes more than {} MB of metadata: split it into several requests",
        MOST >> 20
    );
    Reject::new(ErrorCode::PolicyViolation, why)
}
