//! What DISTINCT and ORDER BY of one aggregate keep of the rows of all groups.

use crate::exec::chains::Chains;
use crate::exec::group_table::GroupTable;
use crate::exec::{hash_key, sorting};
use functions::FunctionEnv;
use functions::vector::Vector;
use types::{Datum, SqlResult, SqlType};

/// Bytes of the number of its group, behind each key in [`GroupRows::seen`].
const GROUP_BYTES: usize = size_of::<u32>();

/// It holds a few large allocations, however many rows and groups there are.
pub(super) struct GroupRows {
    /// For DISTINCT: the keys that each group has met.
    seen: GroupTable,
    /// The rows that wait until they can be sorted: their groups, and their arguments.
    chains: Chains,
    columns: Vec<Vector>,
    /// Their sort keys, one behind the other, and where each one ends.
    keys: Vec<u8>,
    ends: Vec<usize>,
}

impl GroupRows {
    /// For an aggregate with arguments of these types.
    pub(super) fn new(types: &[SqlType]) -> GroupRows {
        GroupRows {
            seen: GroupTable::default(),
            chains: Chains::default(),
            columns: types.iter().map(|ty| Vector::for_type(ty.oid, 0)).collect(),
            keys: Vec::new(),
            ends: Vec::new(),
        }
    }

    /// Notes that a group has met a key. Returns true the first time.
    pub(super) fn see(&mut self, group: usize, mut key: Vec<u8>) -> bool {
        key.extend((group as u32).to_le_bytes());
        self.seen.number(&key).1
    }

    /// Each group with each key that it has met.
    pub(super) fn seen(&self) -> impl Iterator<Item = (usize, &[u8])> {
        let parts = self.seen.keys().filter_map(<[u8]>::split_last_chunk::<GROUP_BYTES>);
        parts.map(|(key, group)| (u32::from_le_bytes(*group) as usize, key))
    }

    /// Forgets which keys the groups have met.
    pub(super) fn forget_seen(&mut self) {
        self.seen = GroupTable::default();
    }

    /// Keeps a row of a group with its sort key.
    pub(super) fn push(&mut self, group: usize, key: &[u8], values: Vec<Datum>) {
        self.chains.push(group);
        self.columns.iter_mut().zip(values).for_each(|(column, value)| column.push(value));
        self.keys.extend_from_slice(key);
        self.ends.push(self.keys.len());
    }

    /// Each group with the number of each of its rows.
    pub(super) fn rows(&self) -> impl Iterator<Item = (usize, usize)> {
        let of_group = |group| self.chains.rows(group).map(move |row| (group, row));
        (0..self.chains.groups()).flat_map(of_group)
    }

    /// The keys and numbers of the rows of a group, sorted. Equal ones stay in their order.
    pub(super) fn sorted(
        &self,
        group: usize,
        session: &dyn FunctionEnv,
    ) -> SqlResult<Vec<(&[u8], usize)>> {
        sorting::sort(self.chains.rows(group).map(|row| (self.key(row), row)).collect(), session)
    }

    /// The sort key of a row.
    pub(super) fn key(&self, row: usize) -> &[u8] {
        hash_key::nth(&self.keys, &self.ends, row)
    }

    /// The arguments of a row.
    pub(super) fn values(&self, row: usize) -> Vec<Datum> {
        self.columns.iter().map(|column| column.get(row)).collect()
    }
}
