//! The library with which applications are tested. It imports none of Highwater's own workloads and checks.

pub(crate) mod aimed;
pub(crate) mod cluster;
pub(crate) mod delivery;
pub(crate) mod draw;
pub(crate) mod effects;
pub(crate) mod random;
pub(crate) mod replay;
pub(crate) mod simulation;
pub(crate) mod summary;
pub(crate) mod timeline;
pub(crate) mod trace;
