//! SCRAM credentials (RFC 5802, KIP-554). The metadata log holds derived keys, which do not suffice to log in.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::fmt;
use core::ops::RangeInclusive;

use bytes::Bytes;
use hmac::{Hmac, KeyInit, Mac};
use sha2::{Digest as _, Sha256, Sha512};

use crate::command::Record;
use crate::wire::Str;
use crate::wire::generated::ScramCredentialRecord;

/// The iteration counts that Kafka accepts.
pub const SCRAM_ITERATIONS: RangeInclusive<i32> = 4_096..=16_384;

/// A SCRAM mechanism.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[repr(i8)]
#[allow(missing_docs, reason = "the numbers are Kafka's")]
pub enum ScramMechanism {
    Sha256 = 1,
    Sha512 = 2,
}

impl ScramMechanism {
    /// Both mechanisms.
    pub const ALL: [Self; 2] = [Self::Sha256, Self::Sha512];

    /// Returns the mechanism with this number on the wire.
    pub fn from_code(code: i8) -> Option<Self> {
        Self::ALL.into_iter().find(|one| *one as i8 == code)
    }

    /// Returns the SASL name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Sha256 => "SCRAM-SHA-256",
            Self::Sha512 => "SCRAM-SHA-512",
        }
    }

    /// Returns the length of the mechanism's hashes and keys, in bytes.
    pub fn key_len(self) -> usize {
        match self {
            Self::Sha256 => 32,
            Self::Sha512 => 64,
        }
    }

    /// RFC 5802's H.
    pub fn hash(self, bytes: &[u8]) -> Vec<u8> {
        match self {
            Self::Sha256 => Sha256::digest(bytes).to_vec(),
            Self::Sha512 => Sha512::digest(bytes).to_vec(),
        }
    }

    /// RFC 5802's HMAC.
    pub fn hmac(self, key: &[u8], message: &[u8]) -> Vec<u8> {
        fn sign<M: Mac + KeyInit>(key: &[u8], message: &[u8]) -> Vec<u8> {
            let mac = M::new_from_slice(key).expect("HMAC takes a key of any length");
            mac.chain_update(message).finalize().into_bytes().to_vec()
        }
        match self {
            Self::Sha256 => sign::<Hmac<Sha256>>(key, message),
            Self::Sha512 => sign::<Hmac<Sha512>>(key, message),
        }
    }

    /// RFC 5802's ClientKey.
    pub fn client_key(self, salted_password: &[u8]) -> Vec<u8> {
        self.hmac(salted_password, b"Client Key")
    }
}

/// What a server needs in order to check a password.
#[derive(Clone, PartialEq, Eq, Hash)]
#[allow(missing_docs, reason = "the names are RFC 5802's")]
pub struct ScramCredential {
    pub iterations: i32,
    pub salt: Bytes,
    pub stored_key: Bytes,
    pub server_key: Bytes,
}

/// Omits the keys.
impl fmt::Debug for ScramCredential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ScramCredential({} iterations)", self.iterations)
    }
}

impl ScramCredential {
    /// Derives the keys.
    pub fn derive(
        mechanism: ScramMechanism,
        salted_password: &[u8],
        salt: &[u8],
        iterations: i32,
    ) -> Self {
        Self {
            iterations,
            salt: Bytes::copy_from_slice(salt),
            stored_key: mechanism
                .hash(&mechanism.client_key(salted_password))
                .into(),
            server_key: mechanism.hmac(salted_password, b"Server Key").into(),
        }
    }

    /// Returns the record that gives this credential to a user.
    pub fn to_record(&self, user: &Str, mechanism: ScramMechanism) -> Record {
        Record::ScramCredential(ScramCredentialRecord {
            user: user.detach(),
            mechanism: mechanism as i8,
            iterations: self.iterations,
            salt: self.salt.clone(),
            stored_key: self.stored_key.clone(),
            server_key: self.server_key.clone(),
            ..ScramCredentialRecord::default()
        })
    }
}

/// All SCRAM credentials of a cluster.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ScramCredentials {
    /// No inner map is empty.
    pub(crate) users: BTreeMap<Str, BTreeMap<ScramMechanism, ScramCredential>>,
    /// The cluster has had a credential. The initial users must not come back when the last user is deleted.
    pub(crate) has_had_any: bool,
}

impl ScramCredentials {
    /// Returns a user's credential for a mechanism.
    pub fn get(&self, user: &str, mechanism: ScramMechanism) -> Option<&ScramCredential> {
        self.users.get(user)?.get(&mechanism)
    }

    /// Returns the credential of the first user, by name, who has one for a mechanism.
    pub fn first(&self, mechanism: ScramMechanism) -> Option<&ScramCredential> {
        self.users
            .values()
            .find_map(|of_user| of_user.get(&mechanism))
    }

    pub(super) fn apply(&mut self, record: &ScramCredentialRecord) {
        let Some(mechanism) = ScramMechanism::from_code(record.mechanism) else {
            return;
        };
        self.has_had_any = true;
        let of_user = self.users.entry(record.user.detach()).or_default();
        if record.removed {
            of_user.remove(&mechanism);
        } else {
            let [salt, stored_key, server_key] =
                [&record.salt, &record.stored_key, &record.server_key]
                    .map(|bytes| Bytes::copy_from_slice(bytes));
            of_user.insert(
                mechanism,
                ScramCredential {
                    iterations: record.iterations,
                    salt,
                    stored_key,
                    server_key,
                },
            );
        }
        if of_user.is_empty() {
            self.users.remove(&record.user);
        }
    }

    pub(super) fn records(&self) -> impl Iterator<Item = Record> + '_ {
        self.users.iter().flat_map(|(user, all)| {
            all.iter()
                .map(|(mechanism, credential)| credential.to_record(user, *mechanism))
        })
    }
}
