//! What a shard does with each row of a writing fragment, by the same code as a session.

use super::is_transient;
use crate::write::changes::Changes;
use crate::write::row::completed;
use base::Key;
use base::api::WriteOp;
use base::api::write_scan::RowWrite;
use base::chunks::has_references;
use plan::batch::Batch;
use plan::eval::{BatchRow, Env, eval_condition, eval_row};
use plan::expr::Expr;
use plan::physical::WriteTarget;
use schema::Table;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::tuple::{put_sized, put_varint};
use types::{Datum, SqlError, SqlResult};

/// Larger rows are left to the session, whose transaction keeps the history of large intents within a log entry.
const VALUE_BYTES_MAX: usize = 16 << 10;
const ENTRIES_BYTES_MAX: usize = 256 << 10;

/// New rows may be far larger than the old ones.
const OUTPUT_BYTES_MAX: usize = 2 << 20;

/// An UPDATE or DELETE of one table. Expressions are over the new row by position, unless they say otherwise.
pub(crate) struct RowProgram {
    /// Without the indexes that stay as they are.
    pub(crate) table: Table,
    /// The slots of the scan that make up the input.
    pub(crate) emit: Vec<usize>,
    /// The input's slots with the old row.
    pub(crate) old: Vec<Option<usize>>,
    pub(crate) is_update: bool,
    /// Over the input's slots.
    pub(crate) assignments: Vec<(usize, Expr)>,
    pub(crate) generated: Vec<(usize, Expr)>,
    /// These must not be false, and the conditions of views and policies must be true.
    pub(crate) checks: Vec<Expr>,
    pub(crate) conditions: Vec<Expr>,
    /// By the ids of their indexes.
    pub(crate) predicates: Vec<(usize, Expr)>,
}

impl RowProgram {
    pub(crate) fn exprs_mut(&mut self) -> impl Iterator<Item = &mut Expr> {
        let numbered =
            self.assignments.iter_mut().chain(&mut self.generated).chain(&mut self.predicates);
        numbered.map(|(_, expr)| expr).chain(&mut self.checks).chain(&mut self.conditions)
    }

    /// The [`RowWrite`]s for rows with all slots of the scan. The last one is the key. `left`: rows for the session.
    pub(crate) fn run(
        self,
        rows: &Batch,
        left: &BTreeSet<Key>,
        env: &Env<'_>,
    ) -> SqlResult<Vec<u8>> {
        let (input, is_update) = (rows.project(&self.emit), self.is_update);
        let target = WriteTarget {
            table: Arc::new(self.table),
            schema: String::new(),
            generated: self.generated,
            checks: self.checks.into_iter().map(|check| (String::new(), check)).collect(),
            memberships: Vec::new(),
            view_checks: Vec::new(),
            policy_checks: Vec::new(),
            predicates: self.predicates.into_iter().map(|(id, expr)| (id as u16, expr)).collect(),
            parents: Vec::new(),
            children: Vec::new(),
            triggers: None,
            seen_by: None,
            published_in: None,
        };

        // False if the row is left, or a view or a policy refuses it.
        let (mut old, mut new) = (Vec::<Datum>::new(), Vec::<Datum>::new());
        let mut change = |changes: &mut Changes, key: Key, row: usize| -> SqlResult<bool> {
            if left.contains(&key) {
                return Ok(false);
            }
            old.clear();
            old.extend(
                self.old.iter().map(|slot| slot.map_or(Datum::Null, |slot| input.get(slot, row))),
            );
            if !is_update {
                return changes.delete(&target, (key, None), &old, env).map(|()| true);
            }

            new.clone_from(&old);
            for (position, expr) in &self.assignments {
                new[*position] = eval_row(expr, &BatchRow { batch: &input, row }, env)?;
            }
            completed(&target, &mut new, env)?;
            for condition in &self.conditions {
                if !eval_condition(condition, &new[..], env)? {
                    return Ok(false);
                }
            }
            changes.update(&target, (key, None), &old, &new, env).map(|()| true)
        };

        let (mut changes, mut entries, mut out, mut bytes) =
            (Changes::default(), Vec::new(), Vec::new(), 0);
        for row in 0..rows.rows {
            let key = rows.key_at(rows.columns.len() - 1, row);
            let key = key.ok_or_else(|| SqlError::internal("a row without its key"))?;
            if bytes >= OUTPUT_BYTES_MAX {
                RowWrite::put(&mut out, &key, None, &[]);
                break;
            }

            // The session reports an error, if it also occurs on the row's newest version.
            let is_valid = match change(&mut changes, key.clone(), row) {
                Err(error) if is_transient(&error) => return Err(error),
                changed => changed.unwrap_or(false),
            };
            let op = take_row(&mut changes, &key, &mut entries);
            bytes += key.len() + op.value_len() + entries.len();

            let is_small = op.value_len() < VALUE_BYTES_MAX
                && entries.len() <= ENTRIES_BYTES_MAX
                && !matches!(&op, WriteOp::Put(row) if has_references(&row.0));
            match is_valid && is_small && (op == WriteOp::Delete) != is_update {
                true => RowWrite::put(&mut out, &key, Some(&op), &entries),
                false => RowWrite::put(&mut out, &key, Some(&WriteOp::Check), &[]),
            }
        }
        Ok(out)
    }
}

/// Takes the write of a row, and those of its entries: each a key and a value with their lengths. The value is empty
/// for a deletion, and has one more byte in front otherwise.
fn take_row(changes: &mut Changes, row: &Key, entries: &mut Vec<u8>) -> WriteOp {
    let mut op = WriteOp::Check;
    entries.clear();
    changes.drain(|key, value| {
        if key == *row {
            op = value.map_or(WriteOp::Delete, |value| WriteOp::Put(value.into()));
            return;
        }
        put_sized(entries, &key);
        put_varint(entries, value.as_ref().map_or(0, |value| 1 + value.len() as u64));
        if let Some(value) = value {
            entries.push(0);
            entries.extend_from_slice(&value);
        }
    });
    op
}
