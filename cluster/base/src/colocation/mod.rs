//! What placement knows of tables and commits, to keep in one range what commits together
//! (`docs/design/placement.md#colocation`).

mod group;
mod value;

pub use group::{AffinitySet, CutRequest, Group, Member, with_gaps};
pub use value::{KeyForm, LeadingColumn};

use crate::codec::Since;
use crate::layout::{FIRST_USER_OID, INDEX_PREFIX_LEN, table_span};
use crate::{Key, Span, Timestamp};
use bincode::{Decode, Encode};

/// What a commit within one range costs its leader, in requests.
pub const COMMIT_COST: u32 = 2;
/// What a commit across ranges costs each of their leaders.
pub const CROSSING_COST: u32 = 4;
/// A transaction asks each further range at least once, and a request to another node costs so much more.
pub const REMOTE_COST: u32 = 2;
/// What each further range of a commit costs the nodes that do not lead it. It is fitted to the measured
/// growth of the forum (`docs/design/placement.md#dividing-a-set-for-its-writes`).
pub const FOLLOWERS_COST: u32 = 6;

/// A commit of more keys is bulk work, which gains little from a single range.
pub const SMALL_COMMIT_KEYS: usize = 128;

/// A sample keeps so much of a key.
const SAMPLED_KEY_BYTES: usize = 256;

/// The keys of the system tables.
pub fn system_span() -> Span {
    Span::new(Key::MIN, table_span(FIRST_USER_OID).start)
}

/// A table of users.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct TableKeys {
    pub oid: u32,
    pub storage: u32,
    pub database: u32,
    /// Its indexes with entries, the rows included, by their numbers. Some have no first column by which they can be cut.
    pub indexes: Vec<(u16, Option<LeadingColumn>)>,
    /// Indexes with hash buckets, which are meant to lie in many ranges.
    pub spread: Vec<u16>,
    /// Each column of a foreign key, and the one that it refers to.
    pub references: Vec<(u32, ColumnRef)>,
    pub option: TableOption,
    /// Where its database prefers to have its leaders.
    pub leader_zone: Option<String>,
    /// That whose rule it follows.
    pub tablespace: Since<9, u32>,
}

/// The table option `colocation`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub enum TableOption {
    #[default]
    Auto,
    Off,
    Group(String),
}

/// A table's OID and a column's id.
pub type ColumnRef = (u32, u32);
/// A table's OID and an index's number. Unlike a key, it outlasts TRUNCATE.
pub type IndexRef = (u32, u16);

/// What a node that serves SQL tells meta every second.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct ColocationReport {
    /// Up to here it knows the catalog.
    pub catalog_version: Timestamp,
    /// Only when meta has asked for them.
    pub tables: Option<Vec<TableKeys>>,
    pub commits: Vec<CommitSample>,
    /// Those that its open transactions have placed.
    pub new_indexes: Since<8, Vec<NewIndex>>,
    /// It goes with the tables.
    pub tablespaces: Since<9, crate::regions::TablespaceReport>,
    /// Those that its open transactions and its restores have placed.
    pub new_storages: Since<9, Vec<u32>>,
}

/// An index that the committed catalog does not show yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NewIndex {
    pub storage: u32,
    pub index: u16,
    pub key: LeadingColumn,
}

/// A small commit.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct CommitSample {
    /// For how many it stands.
    pub weight: u32,
    /// The [`outline`] of what it has written.
    pub written: Vec<Key>,
    /// The same for rows that it has only locked or referred to.
    pub checked: Vec<Key>,
}

/// An index in `sharddb.colocation`. Groups and sets are named by their first indexes.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Membership {
    pub index: IndexRef,
    pub group: Option<IndexRef>,
    pub reason: String,
    pub affinity_set: Option<IndexRef>,
}

/// For how many events of a period the one with this number stands, if it is sampled. The first 32 all are, and 16 more each
/// time their number doubles.
pub fn sample_weight(number: u64) -> Option<u32> {
    let weight = (number / 32 + 1).next_power_of_two();
    // A fixed stride could always meet the same step of a repeated transaction.
    let mixed = number.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let mixed = (mixed ^ (mixed >> 32)).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32;
    (mixed & (weight - 1) == 0).then_some(weight as u32)
}

/// Of sorted keys, the first and the last in each index. They are copied, since a key may share its memory with a large request.
pub fn outline(keys: &[&Key]) -> Vec<Key> {
    let runs = keys.chunk_by(|a, b| a.get(..INDEX_PREFIX_LEN) == b.get(..INDEX_PREFIX_LEN));
    let ends = runs.flat_map(|run| run[..1].iter().chain(run[1..].last()));
    crate::memory::uncharged(|| {
        ends.map(|key| Key::copy_from(&key[..key.len().min(SAMPLED_KEY_BYTES)])).collect()
    })
}
