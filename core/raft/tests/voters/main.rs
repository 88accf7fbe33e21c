//! Quorums of several voters, on a fake network and fake disks.

mod cluster;
mod disks;
mod hostile;
mod large;
mod quorum;
mod schedules;
mod snapshots;
