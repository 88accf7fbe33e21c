//! Whole nodes on simulated machines: one program, for each more would be compiled anew.
#![cfg(madsim)]

mod compacted;
mod crowds;
mod damaged;
mod failing;
mod identity;
mod lacking;
mod slow;
mod stopping;
mod unclean;
mod waiting;
mod world;
