//! PostgreSQL's logical replication (`docs/replication.md`): slots, the decoding of changes, and the messages of both
//! directions. Sockets and sessions are the callers'.
//!
//! **A position in the log (LSN) is a timestamp.** A transaction commits at its timestamp and ends at the next number,
//! so a position `p` means that all commits below `p` are done. It means the same on every node and after every split.
//! The changes of a transaction have rising positions below its commit.

pub mod command;
mod decoder;
pub mod pgoutput;
pub mod plugin;
pub mod publication;
pub mod remote;
pub mod slot;
pub mod stream;
pub mod subscription;

pub use decoder::catalogs::Catalogs;
pub use decoder::net::is_backfill;
pub use decoder::{Asked, Decoded, Decoder, DecoderHost, Options};

use base::Timestamp;
use std::fmt;

/// A position in the log of this cluster, or of a publisher.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Lsn(pub u64);

impl Lsn {
    /// The position behind all commits up to a timestamp.
    pub fn behind(ts: Timestamp) -> Lsn {
        Lsn(ts.next().0)
    }

    /// The last timestamp before it.
    pub fn timestamp(self) -> Timestamp {
        Timestamp(self.0).prev()
    }

    /// Reads `16/B374D848`.
    pub fn parse(text: &str) -> Option<Lsn> {
        let (high, low) = text.split_once('/')?;
        let half = |digits| u32::from_str_radix(digits, 16).ok().map(u64::from);
        Some(Lsn(half(high)? << 32 | half(low)?))
    }
}

impl fmt::Display for Lsn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:X}/{:X}", self.0 >> 32, self.0 as u32)
    }
}

/// Microseconds from 1970 to 2000, from which the protocol counts.
pub const EPOCH_MICROS: i64 = 946_684_800_000_000;
