//! Versions of everything that is stored and sent (`docs/design/upgrades.md#cluster-versions`).

use bincode::{Decode, Encode};
use std::fmt;

/// A set of stored and sent forms. It is also the format of a data directory that may hold them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct Version(pub u8);

impl Version {
    /// The first version whose nodes run beside those of the next.
    pub const FIRST: Version = Version(3);
    /// Names the forms of version 7 where old intents are read, and where meta's log is replayed.
    pub const INTEGRITY: Version = Version(7);
    /// Meta keeps one record a range. The replay of its log converts the older records at this version.
    pub const PAGED_RANGES: Version = Version(8);

    // The gates of the next release. Each has a row in `docs/design/upgrades.md#feature-gates`.
    /// `pg_reload_conf()` asks all nodes to reload.
    pub const RELOAD: Version = Version(10);
    /// Processes without certificates prove on the RPC port that they have the cluster's secret.
    pub const RPC_PROOFS: Version = Version(10);
    /// The change log of a table that must stay in its regions lies in that table's storage.
    pub const CONFINED_LOGS: Version = Version(10);
    /// Backups have the list of prepared transactions.
    pub const PREPARED_IN_BACKUPS: Version = Version(10);
    /// Row expiry waits for the triggers and foreign keys of a dump.
    pub const EXPIRY_AWAITS: Version = Version(10);
    /// A database notes whether one of its large objects has got a comment.
    pub const LARGE_OBJECT_COMMENTS: Version = Version(10);
    /// Nodes save their statistics and keep copies of each other's counters. Reports of sessions have their snapshots and query ids.
    pub const LASTING_STATISTICS: Version = Version(10);
    /// The `ctid` of an updated row has a version.
    pub const VERSIONED_TIDS: Version = Version(10);
    /// A database may map case under the collation `C`, and stem French and Turkish words, as PostgreSQL does.
    pub const REVISED_TEXT_RULES: Version = Version(10);
    /// A coordinator asks a leader whether bulk writes have to give way to short commits.
    pub const GIVING_WAY: Version = Version(10);
    /// A held ACCESS SHARE lock no longer needs a second number, which makes the DDL of release 0.3.1 wait for it.
    pub const EIGHT_LOCK_MODES: Version = Version(10);
    /// The key of a shape in a new index has the width and the height of its box.
    pub const SIZED_SHAPE_KEYS: Version = Version(10);
    /// Rows may hold a narrower integer than the type of their column.
    pub const WIDENED_INTEGERS: Version = Version(10);
    /// A fragment may take the length of a large value from its reference.
    pub const DEFERRED_LENGTHS: Version = Version(10);
    /// A subscription may be held at a position of its publisher.
    pub const HELD_SUBSCRIPTIONS: Version = Version(10);
    /// A request for row locks has a timeout for each of its waits.
    pub const TIMED_WAITS: Version = Version(10);
    /// A new leader reclaims the row locks, logs forfeits, reports waits with its term, and bars the commits that it refuses.
    pub const RECLAIMED_LOCKS: Version = Version(10);
    /// Transaction ids come from a counter in meta, and the cluster records how their transactions have ended.
    pub const COUNTED_IDS: Version = Version(10);
    /// Change logs may have messages, and slots an output plugin that needs no publication.
    pub const OUTPUT_PLUGINS: Version = Version(10);
    /// A snapshot or a slot holds back garbage collection only in its own database.
    pub const DATABASE_SAFE_POINTS: Version = Version(10);
    /// A store may hold its intents in memory, with a journal in place of their keys.
    pub const BUFFERED_INTENTS: Version = Version(10);
    /// A heartbeat has the node's CPU limit, and says whether load has delayed it.
    pub const CPU_LIMITS: Version = Version(10);

    /// The version of the previous release, which is the lowest at which a cluster serves. Forms of earlier ones are only read.
    pub const FLOOR: Version = Version(9);
    /// The highest version that this program knows.
    pub const LATEST: Version = Version(10);
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The versions at which a process takes part in a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Versions {
    /// The format of its data directory. It works with no program that knows less.
    pub min: Version,
    /// The highest that it knows.
    pub max: Version,
}

impl Versions {
    /// Those of a process without a data directory. It may ask any node, if only to learn that it is too old.
    pub const ALL: Versions = Versions { min: Version::FIRST, max: Version::LATEST };

    /// True if both can work at one version.
    pub fn overlap(self, other: Versions) -> bool {
        self.min <= other.max && other.min <= self.max
    }
}

impl fmt::Display for Versions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.min == self.max {
            true => self.min.fmt(f),
            false => write!(f, "{}-{}", self.min, self.max),
        }
    }
}
