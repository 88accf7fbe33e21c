//! Scripted scenarios on simulated clusters.
#![cfg(madsim)]

mod corruption;
mod deletion;
mod membership;
mod moves;
mod roles;
mod security;
mod stores;
mod tiering;
mod twins;
