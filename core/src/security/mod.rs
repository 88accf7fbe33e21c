//! ACLs, SCRAM credentials and quotas: what the metadata log holds of them, and the decisions that follow.
//!
//! Nothing here authenticates. The driver establishes a client's [`Identity`], and [`Access`] decides what that client may do.

mod access;
mod acl;
mod meters;
mod quotas;
mod scram;

use alloc::sync::Arc;
use alloc::vec::Vec;

use crate::command::Record;
use crate::mutant;

pub use access::{ANONYMOUS, Access, Authorizer, Denial, Forwarder, Identity};
pub use acl::{Acl, Acls, CLUSTER_NAME, Operation, Pattern, Permission, Resource};
pub(crate) use acl::{AclFilter, is_valid_host};
pub use meters::Meters;
pub(crate) use quotas::{Entity, EntityName, EntityType};
pub use quotas::{Quota, QuotaKind, Quotas};
pub use scram::{SCRAM_ITERATIONS, ScramCredential, ScramCredentials, ScramMechanism};

/// The most ACLs, SCRAM users and quota entities that a cluster can have, of each.
pub(crate) const MAX_ENTRIES: usize = 100_000;

/// The longest name in any of them, in bytes.
pub(crate) const MAX_NAME_BYTES: usize = 1_024;

/// The security part of the metadata image. Cloning it is cheap.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
#[allow(missing_docs, reason = "the types are documented")]
pub struct Security {
    pub acls: Arc<Acls>,
    pub credentials: Arc<ScramCredentials>,
    pub quotas: Arc<Quotas>,
}

impl Security {
    /// Returns true if `other` is an unchanged clone. It does not compare contents.
    pub fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.acls, &other.acls)
            && Arc::ptr_eq(&self.credentials, &other.credentials)
            && Arc::ptr_eq(&self.quotas, &other.quotas)
    }

    /// Applies a record, if it concerns security.
    pub fn apply_record(&mut self, record: &Record) {
        match record {
            Record::Acl(record) => {
                let acl = Acl::from_record(record);
                mutant!(AclRemovalIgnored => acl = acl.filter(|_| !record.removed));
                match acl {
                    Some(acl) if record.removed => Arc::make_mut(&mut self.acls).remove(&acl),
                    Some(acl) => Arc::make_mut(&mut self.acls).insert(&acl),
                    None => {}
                }
            }
            Record::ScramCredential(record) => Arc::make_mut(&mut self.credentials).apply(record),
            Record::Quota(record) => Arc::make_mut(&mut self.quotas).apply(record),
            _ => {}
        }
    }

    /// Returns the records that build this state.
    pub(crate) fn records(&self) -> Vec<Record> {
        let acls = self.acls.iter().map(|acl| acl.to_record(false));
        acls.chain(self.credentials.records())
            .chain(self.quotas.records())
            .collect()
    }
}
