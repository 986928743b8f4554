//! Versions of everything that is stored and sent (`docs/design/upgrades.md#cluster-versions`).

use bincode::{Decode, Encode};
use std::fmt;

/// A set of stored and sent forms. It is also the format of a data directory that may hold them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct Version(pub u8);

impl Version {
    /// The first version whose nodes run beside those of the next.
    pub const FIRST: Version = Version(3);
    /// The cluster repairs, splits, merges and balances by itself, and nodes can be removed.
    pub const REPAIR: Version = Version(4);
    /// Ranges tell their changes: jobs, backups and logical replication.
    pub const FEED: Version = Version(5);
    /// Any large transaction turns its writes into intents as it goes, and readers cannot starve its commit.
    /// Row locks pass on at proposal, and the store has a log of its own. Transactions can be prepared, and the catalog has
    /// collations, objects of text search, and GiST and vector indexes with entries.
    pub const SPILL: Version = Version(6);
    /// Intents keep the strength of their locks, moved rows leave forwarding entries, and transactions log their changes of
    /// published tables.
    pub const INTEGRITY: Version = Version(7);

    // From version 8 on, each feature has a name of its own.
    /// Definitions keep the operators, functions, columns and values that they were made with.
    pub const BOUND_DEFINITIONS: Version = Version(8);
    /// Leaders report which replicas lag.
    pub const REPLICA_PROGRESS: Version = Version(8);
    /// The record of a prepared transaction names it, and an unreachable record has its own error.
    pub const NAMED_RECORDS: Version = Version(8);
    /// A continuous backup merges its layers, and a restore knows its caller.
    pub const MERGED_LAYERS: Version = Version(8);
    /// Ranges list their locks, and tell writers from transactions that only lock.
    pub const LISTED_LOCKS: Version = Version(8);
    /// Sessions report that they wait for the cluster.
    pub const REQUEST_WAITS: Version = Version(8);
    /// Followers serve reads under leases.
    pub const READ_LEASES: Version = Version(8);
    /// Ranges have non-voting replicas, and a node may hold only those.
    pub const NON_VOTERS: Version = Version(8);
    /// The leader of a sequence hands out its values in order.
    pub const ORDERED_SEQUENCES: Version = Version(8);
    /// The leader draws the timestamp of a one-phase commit.
    pub const LEADER_DRAWS: Version = Version(8);
    /// A batch also carries locks, releases and refreshes.
    pub const BATCHED_LOCKS: Version = Version(8);
    /// Statistics tell local reads from remote ones.
    pub const READ_COUNTS: Version = Version(8);
    /// A shadow session returns audited statements to their gateway.
    pub const AUDIT: Version = Version(8);
    /// Large values are stored out of line.
    pub const LARGE_VALUES: Version = Version(8);
    /// Ranges are sampled by seeks, and counts of changed rows are stored.
    pub const INCREMENTAL_MAINTENANCE: Version = Version(8);
    /// Empty spans pass from range to range without a split or a merge.
    pub const SPAN_TRANSFERS: Version = Version(8);
    /// Meta keeps one record a range, and lists ranges and spans in pages.
    pub const PAGED_RANGES: Version = Version(8);
    /// Vector indexes have two levels of centroids.
    pub const CENTROID_TREE: Version = Version(8);
    /// Expression indexes and some changes of type leave rows as they are.
    pub const DDL_WITHOUT_REWRITE: Version = Version(8);
    /// Only the first fence of a transaction needs a commit.
    pub const UNLOGGED_FENCES: Version = Version(8);
    /// Keys of `citext` and trigrams know all letters.
    pub const UNICODE_KEYS: Version = Version(8);
    /// Writers pin the partitions that they write to, so DDL on one leaves its ancestors unfenced.
    pub const PARTITION_PINS: Version = Version(8);
    /// BRIN indexes have entries.
    pub const BRIN: Version = Version(8);
    /// Statistics have the search keys of sampled rows.
    pub const SAMPLED_KEYS: Version = Version(8);
    /// Jobs run on schedules, and rows expire.
    pub const SCHEDULED_JOBS: Version = Version(8);
    /// A cluster can follow a continuous backup.
    pub const STANDBY: Version = Version(8);
    /// Columns can have the types of the extension `isn`.
    pub const ISN: Version = Version(8);

    /// Waiters for advisory locks keep their places across nodes.
    pub const ADVISORY_QUEUES: Version = Version(9);
    /// Columns of system relations have privileges of their own.
    pub const CATALOG_COLUMN_PRIVILEGES: Version = Version(9);

    /// Functions of LANGUAGE c that name the symbols of built-in extensions.
    pub const C_SYMBOLS: Version = Version(9);
    /// Privileges for the row types of tables and views.
    pub const ROW_TYPE_PRIVILEGES: Version = Version(9);
    /// A former key keeps its dropped columns.
    pub const DROPPED_KEY_COLUMNS: Version = Version(9);
    /// Rows store whether a partial index has them.
    pub const STORED_PREDICATES: Version = Version(9);
    /// Indexes keep the options of their operator classes.
    pub const CLASS_OPTIONS: Version = Version(9);
    /// Transaction ids count ticks of the oracle.
    pub const TICK_IDS: Version = Version(9);
    /// A standby keeps switches of its own.
    pub const STANDBY_SETTINGS: Version = Version(9);
    /// Tables keep parameters of expiry without a column, and the time before which no row expires.
    pub const EXPIRY_GRACE: Version = Version(9);
    /// Stores have holes, and replicas repair and compare each other.
    pub const REPLICA_REPAIR: Version = Version(9);
    /// Nodes report their delays, return their leases, and relay requests.
    pub const LASTING_FAULTS: Version = Version(9);
    /// Manifests of backups name their timelines, which the cluster records.
    pub const TIMELINES: Version = Version(9);
    /// A promotion leaves a mark, at which the old primary turns read-only.
    pub const DEMOTION: Version = Version(9);
    /// The scheduler of pg_cron keeps the failures of runs.
    pub const CRON_FAILURES: Version = Version(9);
    /// A commit takes lost locks again, and repeats the checks that rested on them.
    pub const RETAKEN_LOCKS: Version = Version(9);
    /// Garbage collection removes a run of dead rows by one range deletion.
    pub const DEAD_RUNS: Version = Version(9);
    /// Statistics count large values, fragments pass their references on, and `xmin` is made of their digests.
    pub const DEFERRED_VALUES: Version = Version(9);
    /// Nodes have regions, and tablespaces say in which of them ranges lie.
    pub const REGIONS: Version = Version(9);
    /// The cluster stores extensions in plain SQL, and an extension notes what it requires and what dumps take of it.
    pub const STORED_EXTENSIONS: Version = Version(9);
    /// Columns can have the types of PostGIS.
    pub const POSTGIS: Version = Version(9);
    /// The catalog has foreign-data wrappers, servers, user mappings and foreign tables.
    pub const FOREIGN_DATA: Version = Version(9);
    /// An aggregate keeps its SORTOP.
    pub const SORT_OPERATORS: Version = Version(9);
    /// Bindings keep the types of literals with COLLATE, and the signatures of replaced functions.
    pub const LATER_BINDINGS: Version = Version(9);
    /// A restored subscription waits for its tables.
    pub const AWAITED_REFRESH: Version = Version(9);
    /// A replication slot keeps the names of its consumer's publications.
    pub const SLOT_PUBLICATIONS: Version = Version(9);
    /// A promotion takes the oracle past the old primary's timestamps.
    pub const ORACLE_SKIPS: Version = Version(9);
    /// The worker of a subscription waits for its descriptor's lock.
    pub const SUBSCRIPTION_LOCKS: Version = Version(9);
    /// A foreign key notes its index and its firing order, an index its age, and an exclusion constraint its operators.
    pub const BOUND_CONSTRAINTS: Version = Version(9);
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
    /// The `ctid` of an updated row has a version.
    pub const VERSIONED_TIDS: Version = Version(10);
    /// A database may map case under the collation `C`, and stem French and Turkish words, as PostgreSQL does.
    pub const REVISED_TEXT_RULES: Version = Version(10);
    /// A coordinator asks a leader whether bulk writes have to give way to short commits.
    pub const GIVING_WAY: Version = Version(10);
    /// A held ACCESS SHARE lock no longer needs a second number, which makes the DDL of release 0.3.1 wait for it.
    pub const EIGHT_LOCK_MODES: Version = Version(10);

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
