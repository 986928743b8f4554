//! Row locks: the table of one range, and everything that a wait for a lock needs.
//!
//! ```text
//!   wait ─► table     asks for the lock; waits until its holders release it
//!     ├───► watch     reports a long wait to the deadlock detector (reporter)
//!     └───► probe     asks whether the holder still runs
//! ```

pub(crate) mod counts;
pub(crate) mod probe;
pub(crate) mod reporter;
pub(crate) mod table;
mod timeout;
pub(crate) mod wait;
pub(crate) mod watch;
