//! What a topic demands of the records inside a batch. The driver checks it, because the core does not decompress.

use super::batch::{Compression, Header};

/// What a topic demands of the records in a batch.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Demands {
    /// They are packed by this codec, whatever their producer has chosen.
    pub compression: Option<Compression>,
    /// Each has a key.
    pub keys: bool,
    /// Bytes of the whole batch, at most.
    pub max_bytes: u32,
}

impl Demands {
    /// Whether a batch must be unpacked to see if it is as it should be, or to make it so.
    pub fn concern(&self, header: &Header) -> bool {
        let codec = header.compression();
        let packed = codec != Some(Compression::None);
        self.compression.is_some_and(|wanted| codec != Some(wanted)) || (self.keys && packed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::build::{NewRecord, Producer, batch};

    #[test]
    fn what_is_packed_is_unpacked_to_look_for_keys() {
        let plain = *batch(&[NewRecord::default()], Producer::NONE).header();
        let packed = Header {
            attributes: 1,
            ..plain
        };
        for (keys, header, concerns) in [
            (true, packed, true),
            (true, plain, false),
            (false, packed, false),
        ] {
            let demands = Demands {
                compression: None,
                keys,
                max_bytes: 1000,
            };
            assert_eq!(demands.concern(&header), concerns);
        }
    }
}
