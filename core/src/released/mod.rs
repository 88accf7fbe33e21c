//! The paths of release 0.3.0.

pub mod api;
pub mod metadata;
pub mod observe;
