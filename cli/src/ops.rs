//! Operations on groups, queues and configs, with typed results. The commands and the console only render them.
//!
//! Nothing here writes to standard output. A warning goes through [`crate::out::warn`], which the console collects.

pub(crate) mod configs;
pub(crate) mod figure;
pub(crate) mod groups;
pub(crate) mod lag;
pub(crate) mod queues;
pub(crate) mod reset;
pub(crate) mod share;
