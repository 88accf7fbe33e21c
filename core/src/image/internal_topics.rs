//! The brokers that can hold the internal topics.

use super::state::Image;

/// Counts the brokers that can get replicas.
pub(crate) fn usable_brokers(image: &Image) -> usize {
    image
        .brokers
        .keys()
        .filter(|id| !image.is_cordoned(**id))
        .count()
}
