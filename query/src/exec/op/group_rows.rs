//! What DISTINCT and ORDER BY of one aggregate keep of the rows of all groups.

use crate::exec::blocks::{BLOCK_ITEMS, KeyList};
use crate::exec::chains::Chains;
use crate::exec::group_table::GroupTable;
use crate::exec::sorting;
use functions::vector::Vector;
use functions::{FunctionEnv, NoEnv, change_apart};
use types::size_limits::LARGE_BYTES;
use types::{Datum, SqlResult, SqlType};

/// Bytes of the number of its group, behind each key in [`GroupRows::seen`].
const GROUP_BYTES: usize = size_of::<u32>();

/// It holds a few large allocations, however many rows and groups there are.
#[derive(Default)]
pub(super) struct GroupRows {
    /// For DISTINCT: the keys that each group has met.
    seen: GroupTable,
    /// The groups of the rows that wait until they can be sorted.
    chains: Chains,
    /// Their arguments: a column for each of them in each block.
    blocks: Vec<Vec<Vector>>,
    /// Their sort keys.
    keys: KeyList,
}

impl GroupRows {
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
    pub(super) fn push(
        &mut self,
        group: usize,
        key: Vec<u8>,
        values: Vec<Datum>,
        types: &[SqlType],
    ) -> SqlResult<()> {
        let block = self.keys.len() / BLOCK_ITEMS;
        if block == self.blocks.len() {
            self.blocks.push(types.iter().map(|ty| Vector::for_type(ty.oid, 0)).collect());
        }

        self.blocks[block].iter_mut().zip(values).for_each(|(column, value)| column.push(value));
        self.chains.push(group);

        if key.len() < LARGE_BYTES {
            self.keys.push(&key);
            return Ok(());
        }
        change_apart(&NoEnv, &mut self.keys, move |keys| {
            keys.push(&key);
            Ok(())
        })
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
        let mut rows = Vec::with_capacity(self.chains.rows(group).count());
        for row in self.chains.rows(group) {
            if rows.len() % BLOCK_ITEMS == BLOCK_ITEMS - 1 {
                session.interrupted().map_or(Ok(()), Err)?;
            }
            rows.push((self.key(row), row));
        }
        let key_bytes = rows.iter().map(|(key, _)| key.len()).sum();
        sorting::sort(rows, key_bytes, session)
    }

    /// The sort key of a row.
    pub(super) fn key(&self, row: usize) -> &[u8] {
        self.keys.get(row)
    }

    /// The arguments of a row.
    pub(super) fn values(&self, row: usize) -> Vec<Datum> {
        self.blocks[row / BLOCK_ITEMS].iter().map(|column| column.get(row % BLOCK_ITEMS)).collect()
    }
}
