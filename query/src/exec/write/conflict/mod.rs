//! ON CONFLICT: the keys that decide are looked at first, and what they hold stays true.

mod decide;
mod update;

use super::changes::Changes;
use super::foreign::{self, Apart};
use super::row::check_shown;
use super::triggers::Written;
use super::way::Way;
use super::written::written;
use crate::exec::errors::ExecResult;
use crate::exec::state::Cx;
use crate::plan::physical::ConflictNode;
use base::Key;
use bytes::Bytes;
use catalog::layout::RowReader;
use decide::Decision;
use std::collections::BTreeMap;
use types::{Datum, SqlResult};

/// Decides for each row between insert, update and nothing.
pub(super) struct Arbiter<'a> {
    plan: &'a Way<'a>,
    conflict: &'a ConflictNode,
    reader: RowReader,
    held: BTreeMap<Key, Held>,
    /// Rows that were updated, before and after, if anything later asks for them.
    changed: Vec<(Vec<Datum>, Vec<Datum>)>,
    keeps_changed: bool,
    /// Rows that were inserted, if triggers want to know.
    inserted: Vec<Written>,
}

#[derive(Clone)]
enum Held {
    Free,
    /// A row, or the index entry of a row.
    Taken(Bytes),
    /// Inserted or updated by this statement.
    Own,
}

impl<'a> Arbiter<'a> {
    pub(super) fn new(plan: &'a Way<'a>, conflict: &'a ConflictNode) -> SqlResult<Arbiter<'a>> {
        let reader = RowReader::new(&plan.target.table)?;
        Ok(Arbiter {
            plan,
            conflict,
            reader,
            held: BTreeMap::new(),
            changed: Vec::new(),
            keeps_changed: plan.target.is_watched() || plan.target.compares_rows(),
            inserted: Vec::new(),
        })
    }

    /// Writes the rows; answers those that were inserted or updated, each with its place. A statement may write its
    /// rows with several calls.
    pub(super) async fn run(
        &mut self,
        rows: Vec<(usize, Vec<Datum>)>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Vec<(usize, Vec<Datum>)>> {
        let mut keys = Vec::with_capacity(rows.len());
        for (_, row) in &rows {
            keys.push(self.keys(row, cx)?);
        }

        let apart = Apart::all(&self.plan.target.table, &self.conflict.indexes, cx)?;

        // All keys are looked at before the first row is written, in their own order: so two
        // statements do not wait for each other.
        self.look_at(keys.iter().flatten().cloned().collect(), cx).await?;

        // `replaced` has for each written row the place of its change among `self.changed`.
        let mut out = Vec::with_capacity(rows.len());
        let mut replaced = Vec::with_capacity(rows.len());
        let (mut changes, first_change) = (Changes::default(), self.changed.len());
        for ((place, row), keys) in rows.into_iter().zip(keys) {
            let decision = self.decide(&keys, cx).await?;
            match decision {
                Decision::Nothing => {}
                Decision::Insert if self.is_refused(&apart, &row, cx).await? => {}
                Decision::Insert => {
                    check_shown(self.plan.target, &row, cx).await?;
                    let written = self.insert(keys, row, &apart, &mut changes, cx)?;
                    out.push((place, self.told(written, false)));
                    replaced.push(None);
                }
                Decision::Update(key, old) => {
                    let at = self.changed.len();
                    let written = self.update((key, old), row, &mut changes, cx).await?;
                    if let Some(written) = written {
                        out.push((place, self.told(written, true)));
                        replaced.push(Some(at));
                    }
                }
            }
        }

        changes.lock_freed(cx).await?;
        changes.apply(cx)?;
        foreign::note_changed(self.plan.target, &self.changed[first_change..], cx);
        self.note(&out, &replaced, cx)?;
        Ok(out)
    }

    /// Notes what constraints between rows have to look at once all rows are written. `replaced`: the places of the
    /// changes that the written rows come from.
    fn note(
        &self,
        written: &[(usize, Vec<Datum>)],
        replaced: &[Option<usize>],
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        // What an updated row has kept is not checked again.
        let old = |at: Option<usize>| Some(self.changed.get(at?)?.0.as_slice());
        let rows = written.iter().zip(replaced).map(|((_, row), at)| (old(*at), row.as_slice()));
        foreign::note_written(self.plan.target, rows, cx)
    }

    /// Inserts a row that no other one is in the way of.
    fn insert(
        &mut self,
        keys: Vec<(u16, Key)>,
        row: Vec<Datum>,
        apart: &[Apart],
        changes: &mut Changes,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Vec<Datum>> {
        changes.insert(self.plan.target, &row, &cx.state.env())?;

        // EXCLUDE constraints look for rows that are written, also by this statement.
        if !apart.is_empty() {
            std::mem::take(changes).apply(cx)?;
        }
        // A later row with the same key conflicts with this one.
        self.mark(keys, Held::Own);
        if self.plan.target.is_watched() {
            self.inserted.push((None, Some(row.clone())));
        }
        Ok(row)
    }

    /// Notes what these keys hold from now on.
    fn mark(&mut self, keys: Vec<(u16, Key)>, held: Held) {
        for (_, key) in keys {
            self.held.insert(key, held.clone());
        }
    }

    /// Whether a row would break one of these constraints. DO NOTHING then leaves it out.
    async fn is_refused(
        &self,
        apart: &[Apart],
        row: &[Datum],
        cx: &mut Cx<'_>,
    ) -> ExecResult<bool> {
        for constraint in apart {
            if constraint.refuses(self.plan.target, row, cx).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// What was inserted, and what was updated.
    pub(super) fn written(self) -> (Vec<Written>, Vec<Written>) {
        (self.inserted, written(self.changed))
    }

    /// The row with its `xmax` behind it, if that is wanted: 0 unless the row was there before.
    fn told(&self, mut row: Vec<Datum>, was_there: bool) -> Vec<Datum> {
        if self.plan.tells_replaced {
            row.push(Datum::Oid(u32::from(was_there)));
        }
        row
    }
}
