//! Scripted scenarios on simulated clusters.
#![cfg(madsim)]

mod backfill;
mod corruption;
mod default_replicas;
mod deletion;
mod forks;
mod histories;
mod index_files;
mod lost_objects;
mod moves;
mod overload;
mod put_back;
#[allow(dead_code, reason = "the second tier uses the rest")]
mod roles;
mod security;
mod stores;
mod tiering;
