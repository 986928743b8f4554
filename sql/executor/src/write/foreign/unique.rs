//! UNIQUE … DEFERRABLE: two rows may have the same key for a while. So the index holds both, and once
//! everything is written each key that was written has to be that of one row.

use super::keys::{has_values, key_columns, prefix, shown_values, values_of};
use super::unreferenced::may_have_rows;
use super::{Event, QueueRun};
use crate::errors::ExecResult;
use crate::kv::first_rows;
use crate::op::RowKeys;
use crate::state::Cx;
use crate::write::table_error;
use base::codec::put_null;
use base::{Key, Span};
use plan::eval::values::has_null;
use plan::physical::WriteTarget;
use schema::descriptor::{Index, Table};
use std::collections::BTreeMap;
use std::sync::Arc;
use txn::ViewScope;
use types::{Datum, SqlError, sqlstate};

/// Notes the keys of rows that were written. Each row comes with the one that it replaces, if there is one:
/// a key that stays as it was has nothing to answer for.
pub(super) fn note_keys<'r>(
    target: &Arc<WriteTarget>,
    rows: impl Iterator<Item = (Option<&'r [Datum]>, &'r [Datum])> + Clone,
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    let table = &target.table;

    // The store checks all other unique indexes by their keys.
    for index in table.indexes.iter().filter(|index| index.promises_unique() && !index.is_unique) {
        let columns = key_columns(index);
        let mut keys = BTreeMap::new();
        for (old, row) in rows.clone() {
            let values = values_of(table, &columns, row);
            let is_old = old.is_some_and(|old| has_values(table, &columns, old, &values));

            // NULLs differ from each other, unless the constraint says otherwise.
            if !is_old && (index.nulls_not_distinct || !has_null(&values)) {
                keys.insert(prefix(table, index, &values)?, values);
            }
        }

        if keys.is_empty() {
            continue;
        }

        let event = Event::Single { target: target.clone(), index: index.id, keys };
        let is_deferred = cx.state.host.is_deferred(index.timing());
        cx.state.references.note(event, is_deferred);
    }

    Ok(())
}

impl QueueRun<'_> {
    /// A transaction that writes such a key locks a place behind it that no entry takes, and looks for other entries
    /// in the newest state. So of two transactions one sees the other's row.
    pub(super) async fn check_single(
        &mut self,
        target: &WriteTarget,
        index: u16,
        keys: BTreeMap<Vec<u8>, Vec<Datum>>,
    ) -> ExecResult<()> {
        let Some(index) = target.table.index(index) else { return Ok(()) };

        // The keys that cannot be deferred come first. Whoever holds one may still have to make this check.
        self.txn.check_inserts().await?;
        let places = keys.keys().map(|prefix| place_behind(&target.table, prefix));
        self.txn.hold(places.collect()).await?;
        let mut latest = ViewScope::latest(&mut *self).await?;

        let (prefixes, values): (Vec<_>, Vec<_>) = keys.into_iter().unzip();
        let spans = prefixes.into_iter().map(|prefix| Span::prefix(prefix.into())).enumerate();
        for (at, span) in may_have_rows(spans.collect(), 2, latest.txn).await? {
            if latest.has_two_rows(&target.table, span).await? {
                return Err(latest.not_single(target, index, &values[at]).into());
            }
        }
        Ok(())
    }

    /// True if a span has two entries that no other transaction is about to take away.
    async fn has_two_rows(&mut self, table: &Table, span: Span) -> ExecResult<bool> {
        let mut awaited = Vec::new();
        loop {
            let entries = first_rows(self.txn, span.clone(), 2).await?;
            if entries.len() < 2 {
                return Ok(false);
            }

            let (mut finder, mut has_waited) = (RowKeys::new(table), false);
            for (_, entry) in &entries {
                has_waited |=
                    self.await_writer(finder.row_key(table, entry)?, &mut awaited).await?;
            }
            if !has_waited {
                return Ok(true);
            }
        }
    }

    fn not_single(&self, target: &WriteTarget, index: &Index, values: &[Datum]) -> SqlError {
        let key = shown_values(&target.table, &key_columns(index), values, &self.settings);
        let message = format!("duplicate key value violates unique constraint \"{}\"", index.name);
        table_error(target, sqlstate::UNIQUE_VIOLATION, message)
            .with_detail(format!("Key {key} already exists."))
            .with_constraint(index.name.clone())
    }
}

/// The place of an entry whose row has NULL for its key: there is none.
fn place_behind(table: &Table, prefix: &[u8]) -> Key {
    let mut out = prefix.to_vec();
    table.key.iter().for_each(|key| put_null(&mut out, key.direction));
    out.into()
}
