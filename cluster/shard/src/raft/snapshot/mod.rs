//! Snapshots: the state of a range on its way to a replica that lacks entries which the log no longer
//! holds.
//!
//! ```text
//!   leader:    send ─► reader ─► stream ──parts──► receive ─► spooler ─► install ─► exchange    :follower
//! ```

pub(crate) mod content;
pub(crate) mod exchange;
pub(crate) mod incoming;
pub(crate) mod install;
pub(crate) mod pace;
pub(crate) mod pinned;
pub(crate) mod places;
mod pump;
mod reader;
pub(crate) mod receive;
pub(crate) mod send;
mod spooler;
mod staged;
pub(crate) mod stream;
