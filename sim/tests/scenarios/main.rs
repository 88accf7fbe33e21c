//! Scripted scenarios on simulated clusters.
#![cfg(madsim)]

mod corruption;
mod deletion;
mod forks;
mod histories;
mod index_files;
mod moves;
mod overload;
mod put_back;
#[allow(dead_code, reason = "the second tier uses the rest")]
mod roles;
mod security;
mod stores;
mod tiering;
