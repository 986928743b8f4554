//! How many reads a node has answered by itself, for the views of statistics.

use bincode::{Decode, Encode};

/// Gets, pages of scans and probes, by who has answered them. Row locks do not count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct ReadCounts {
    /// This process: as leader, under a lease, or from the copy of a table.
    pub local: u64,
    pub remote: u64,
}

impl ReadCounts {
    /// `None` without reads.
    pub fn local_share(self) -> Option<f64> {
        (self.local + self.remote > 0)
            .then(|| self.local as f64 / (self.local + self.remote) as f64)
    }

    /// The reads of a shadow session, as its gateway counts them.
    pub fn delegated(self) -> ReadCounts {
        ReadCounts { local: 0, remote: self.local + self.remote }
    }

    /// The growth of a running total.
    pub fn since(self, before: ReadCounts) -> ReadCounts {
        ReadCounts {
            local: self.local.saturating_sub(before.local),
            remote: self.remote.saturating_sub(before.remote),
        }
    }
}

impl std::ops::AddAssign for ReadCounts {
    fn add_assign(&mut self, more: ReadCounts) {
        self.local += more.local;
        self.remote += more.remote;
    }
}
