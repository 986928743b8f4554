//! Templates of `to_char`, `to_date` and `to_timestamp`.

mod exact;
mod fields;
mod read;
mod reader;
mod scan;
mod tokens;
mod write;
mod write_date;

pub use exact::{Moment, has_zone, parse_exactly};
pub use read::{to_date, to_timestamp};
pub use write::{to_char_interval, to_char_timestamp, to_char_timestamptz};
