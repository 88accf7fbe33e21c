//! The checks that are always on stand next to what they check, and in `broker/assertions.rs`. This module has no items.
