//! What all tiers share and what knows no session: the types of the connection's API, names, quoting.

pub mod api;
pub mod checksum;
pub mod expiry;
pub mod expiry_awaits;
pub mod missing;
pub mod names;
pub mod place;
pub mod quote;
pub(crate) mod sink;
pub(crate) mod tag;
pub(crate) mod tokens;
pub mod values;
