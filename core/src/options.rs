//! What a driver chooses for a node, beside the operator's [`Config`](crate::Config).

/// The choices of a driver. The default suits a driver that calls only [`Node::handle`](crate::Node::handle) and the timers.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// The driver calls [`Node::on_trim_ended`](crate::Node::on_trim_ended), so DeleteRecords can wait until the new log start offset
    /// is on stable storage. Otherwise a restart can undo an acknowledged deletion.
    pub reports_trims: bool,
    /// The driver creates [markers](crate::remote::RemoteOp::marker) in the object store. Otherwise the node checks neither its store
    /// nor its objects, and deletes objects without a delay.
    pub writes_markers: bool,
    /// Lowers the internal limits on concurrent reads and on batched work to this number, so that a small test reaches them.
    pub limit_cap: Option<core::num::NonZeroUsize>,
}

impl Options {
    /// Returns the value of an internal limit that is `shipped` without a cap.
    pub(crate) fn limit(self, shipped: usize) -> usize {
        self.limit_cap.map_or(shipped, |cap| shipped.min(cap.get()))
    }
}
