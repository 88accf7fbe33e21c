//! Whole nodes on simulated machines: one program, for each more would be compiled anew.
#![cfg(madsim)]

mod compacted;
mod crowds;
mod damaged;
mod failing;
mod lacking;
mod stopping;
mod unclean;
mod waiting;
mod world;
