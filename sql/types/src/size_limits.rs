//! From which size on work on one value must not run where it would delay a cancel request.
//!
//! | a value is | if this takes long | for example |
//! |---|---|---|
//! | large | computing with it | a regular expression, a cast, parsing it |
//! | huge | even copying, hashing or freeing it | a key, a row in a temporary file |

/// A value of so many bytes is large: it may keep a function busy for long.
pub const LARGE_BYTES: usize = 256 << 10;

/// A value of so many bytes is huge: filling this much new memory takes some milliseconds.
pub const HUGE_BYTES: usize = 4 << 20;

/// An array of so many elements is huge, however short they are.
pub const HUGE_ELEMENTS: usize = 128 << 10;
