//! What must hold, written once and used by every driver: always on in production (`fast`), after each step
//! of models and simulations (`deep`), and over histories that clients saw (`history`)
//! or that a cluster left behind (`replicas`).

pub mod answers;
pub mod deep;
pub mod delivery;
pub mod fast;
pub mod history;
pub mod progress;
pub mod replicas;
pub mod rest;
pub mod retold;
pub mod rising;
pub mod transactions;
mod waits;
pub mod watch;
