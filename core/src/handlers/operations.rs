//! The operations that each type of resource has, as Kafka's bits (KIP-430). [`super::authorize`] removes those that a client lacks.

/// To a topic: read, write, create, delete, alter, describe, describe and alter its configs.
pub(super) const TOPIC: i32 = 3576;

/// To a group: read, delete, describe, describe and alter its configs.
pub(super) const GROUP: i32 = 3400;

/// To the cluster: create, alter, describe, act as one of it, describe and alter configs, write idempotently.
pub(super) const CLUSTER: i32 = 8096;
