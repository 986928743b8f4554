//! INTERSECT and EXCEPT: how often each row comes on the right side.

use super::once::{Compared, put_key};
use crate::exec::batch::Batch;
use crate::exec::errors::ExecResult;
use crate::exec::group_table::GroupTable;
use crate::exec::spill::{Divider, Others, Part};
use crate::exec::state::State;
use crate::plan::rel::SetOpKind;
use types::SqlResult;

/// Bytes of an entry beside its key.
const ENTRY_BYTES: usize = 56;

/// Rows by their keys.
pub(super) struct Counts {
    keys: GroupTable,
    /// By the number of the key.
    entries: Vec<Entry>,
    /// Their bytes, and how many of these are charged.
    held: usize,
    charged: usize,
    /// How often the rows were divided before.
    level: u32,
    /// Once there is no room for further keys: left and right rows that have them.
    others: Option<(Divider, Divider)>,
}

#[derive(Clone, Copy, Default)]
struct Entry {
    /// How often the row comes on the right side. With ALL, those that have met a left row do not count.
    right: u64,
    /// Without ALL: the row was given out.
    is_given: bool,
}

/// Where a row is counted.
enum Place<'a> {
    Here(&'a mut Entry),
    /// It has no entry and needs none.
    Absent,
    /// There is no room for it now.
    Later,
}

impl Counts {
    pub(super) fn new(level: u32) -> Counts {
        let (keys, entries) = (GroupTable::default(), Vec::new());
        Counts { keys, entries, held: 0, charged: 0, level, others: None }
    }

    /// Counts right rows.
    pub(super) async fn add_right(
        &mut self,
        batch: &Batch,
        compared: Compared<'_>,
        state: &mut State,
    ) -> ExecResult<()> {
        let mut others = Others::default();
        let mut key = Vec::new();
        for row in 0..batch.rows {
            match self.place(batch, row, compared, true, &mut key)? {
                Place::Here(entry) => entry.right += 1,
                Place::Absent => {}
                Place::Later => others.add(row, &key),
            }
        }

        // These rows are counted together with the left rows of their part.
        if let Some((_, right)) = &mut self.others {
            others.write(batch, right).await?;
        }
        self.hold(state).await
    }

    /// The left rows that belong to the result, as far as that is known now.
    pub(super) async fn kept(
        &mut self,
        batch: &Batch,
        compared: Compared<'_>,
        (kind, all): (SetOpKind, bool),
        state: &mut State,
    ) -> ExecResult<Batch> {
        let (mut kept, mut others) = (Vec::new(), Others::default());
        // Rows that are only on the left side are remembered where they are given out once.
        let is_except = kind == SetOpKind::Except;
        let adds = is_except && !all;
        let mut key = Vec::new();
        for row in 0..batch.rows {
            let is_kept = match self.place(batch, row, compared, adds, &mut key)? {
                Place::Here(entry) if all => {
                    // Each row on the right stands for one equal row on the left.
                    let is_there = entry.right > 0;
                    entry.right -= u64::from(is_there);
                    is_there != is_except
                }
                Place::Here(entry) => {
                    let is_wanted = (entry.right > 0) != is_except;
                    is_wanted && !std::mem::replace(&mut entry.is_given, true)
                }
                // No right row equals it.
                Place::Absent => is_except,
                Place::Later => {
                    others.add(row, &key);
                    false
                }
            };
            if is_kept {
                kept.push(row as u32);
            }
        }

        if let Some((left, _)) = &mut self.others {
            others.write(batch, left).await?;
        }
        self.hold(state).await?;
        Ok(batch.gather(&kept))
    }

    /// Finds a row, whose key is in `key` then. `adds`: one that is not there gets an entry.
    fn place(
        &mut self,
        batch: &Batch,
        row: usize,
        compared: Compared<'_>,
        adds: bool,
        key: &mut Vec<u8>,
    ) -> SqlResult<Place<'_>> {
        key.clear();
        put_key(batch, row, compared, key)?;

        let number = match self.keys.find(key) {
            Some(number) => number,
            // Equal right rows may wait too, so the row is decided together with them.
            None if self.others.is_some() => return Ok(Place::Later),
            None if !adds => return Ok(Place::Absent),
            None => {
                self.held += key.len() + ENTRY_BYTES;
                self.entries.push(Entry::default());
                self.keys.number(key).0
            }
        };
        Ok(Place::Here(&mut self.entries[number]))
    }

    /// Accounts for what is held.
    async fn hold(&mut self, state: &mut State) -> ExecResult<()> {
        state.release(std::mem::replace(&mut self.charged, self.held));
        if self.others.is_none() && state.is_short(self.held) {
            let left = Divider::create(self.level, state).await?;
            self.others = Some((left, Divider::create(self.level, state).await?));
        }
        state.charge(self.held)
    }

    /// The left and right rows that had to wait, and how often they were divided.
    pub(super) async fn finish(self, state: &mut State) -> ExecResult<Vec<(Part, Part, u32)>> {
        state.release(self.charged);
        let Some((left, right)) = self.others else { return Ok(Vec::new()) };
        let pairs = left.finish().await?.into_iter().zip(right.finish().await?);

        // A part without left rows has no result.
        let pairs = pairs.filter(|(left, _)| left.rows > 0);
        Ok(pairs.map(|(left, right)| (left, right, self.level + 1)).collect())
    }
}
