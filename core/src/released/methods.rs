//! The methods of unchanged types that take or return a frozen type.

use super::metadata::{Command, Record};
use super::{Input, Output};
use crate::ids::MetaIndex;
use crate::image::{Delta, Image};
use crate::invariant::answers::Unanswered;
use crate::invariant::retold::Retold;
use crate::invariant::watch::Watch;
use crate::protocol::{Fetched, Produce};
use crate::remote::RemoteOp;
use crate::security::{Acl, ScramCredential, ScramMechanism, Security};
use crate::wire::Str;
use crate::wire::generated::{FetchResponse, ProduceRequest};

impl Image {
    /// Applies the command at `index`, which must be the next.
    ///
    /// # Panics
    /// If `index` is not the next: a gap in the metadata log is a bug of the driver.
    pub fn apply(&mut self, index: MetaIndex, command: &Command) -> Delta {
        self.apply_command(index, &command.clone().into())
    }
}

impl Security {
    /// Applies a record of an ACL, a credential or a quota, and ignores any other.
    pub fn apply(&mut self, record: &Record) {
        self.apply_record(&record.clone().into());
    }
}

impl Acl {
    /// Returns the record that adds or removes this ACL.
    pub fn record(self, removed: bool) -> Record {
        self.to_record(removed)
            .try_into()
            .expect("0.3.0 has this record")
    }
}

impl ScramCredential {
    /// Returns the record that stores this credential.
    pub fn record(&self, user: &Str, mechanism: ScramMechanism) -> Record {
        self.to_record(user, mechanism)
            .try_into()
            .expect("0.3.0 has this record")
    }
}

impl Produce {
    /// Takes a request apart and checks its batches.
    pub fn check(version: i16, request: ProduceRequest) -> Self {
        Self::from_request(version, request.into())
    }
}

impl Fetched {
    /// Takes a response apart and checks its batches.
    pub fn check(response: FetchResponse) -> Self {
        Self::from_response(response.into())
    }
}

impl RemoteOp {
    /// Returns the key of a marker and of its directory, if the driver must create that empty object and then list the directory.
    pub fn marker(&self) -> Option<(&str, &str)> {
        let Self::List(key) = self else {
            return None;
        };
        let name = key.rsplit('/').next().filter(|name| !name.is_empty())?;
        Some((key, &key[..key.len() - name.len()]))
    }
}

impl Unanswered {
    /// Notes an input that the node is about to handle.
    pub fn on_input(&mut self, input: &Input) {
        self.on_event(&input.clone().into());
    }

    /// Notes an output of the node.
    pub fn on_output(&mut self, output: &Output) {
        self.on_effect(&output.clone().into());
    }
}

impl Retold {
    /// Notes an output of the node.
    pub fn on_output(&mut self, output: &Output) {
        self.on_effect(&output.clone().into());
    }
}

impl Watch {
    /// Notes an input that the node is about to handle.
    pub fn on_input(&mut self, input: &Input) {
        self.on_event(&input.clone().into());
    }

    /// Notes an output of the node.
    pub fn on_output(&mut self, output: &Output) {
        self.on_effect(&output.clone().into());
    }
}
