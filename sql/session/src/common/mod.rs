//! What all tiers share and what knows no session: the types of the connection's API, names, quoting.

pub(crate) mod api;
pub(crate) mod checksum;
pub(crate) mod firing;
pub(crate) mod missing;
pub(crate) mod names;
pub(crate) mod quote;
pub(crate) mod sink;
pub(crate) mod tokens;
pub(crate) mod values;
