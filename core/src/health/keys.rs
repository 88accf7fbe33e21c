//! The read-only configs of a broker that the command line reads. DescribeConfigs returns one only if the request names it, so other
//! tools never see it.

use alloc::string::ToString;

use super::{TOPIC_COUNT, TRANSACTION_COUNT, VERSION};
use crate::coordinator::{Coordinators, Transactions};
use crate::image::Image;
use crate::wire::Str;

/// Returns the value of the key with this name, or `None` if there is no such key.
pub(crate) fn value(
    image: &Image,
    transactions: &Coordinators<Transactions>,
    name: &str,
) -> Option<Str> {
    Some(match name {
        VERSION => env!("CARGO_PKG_VERSION").into(),
        TOPIC_COUNT => image.topics.len().to_string().into(),
        TRANSACTION_COUNT => {
            let counts = transactions.ready().map(|one| one.state.all.len());
            counts.sum::<usize>().to_string().into()
        }
        _ => return None,
    })
}
