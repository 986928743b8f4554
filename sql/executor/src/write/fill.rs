//! Rows and index entries for storage that DDL has made. No trigger runs for them, and DDL validates constraints itself.

use super::inserter::Inserter;
use super::row::{belongs, know_entries};
use super::row_writer::{Destination, RowWriter};
use super::stored_row::fits_inline;
use crate::Context;
use crate::errors::ExecResult;
use crate::owner::TxnOwner;
use crate::state::{Cx, State};
use base::Key;
use base::chunks::has_references;
use plan::Plan;
use plan::physical::{Op, WriteTarget};
use schema::layout::IndexEntry;
use schema::{Index, IndexState, RowEncoder, Table};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult};

/// What the rows are to their table.
#[derive(Clone, Copy)]
pub enum RowOrigin {
    /// They are inserted: in the change log at this place, if the table is published.
    New(Option<base::change_log::LogPlace>),
    /// It has had them before.
    Stored,
}

/// Fills a table, or some of its indexes. A row is a datum for each of the table's columns.
pub struct FillWriter {
    target: Arc<WriteTarget>,
    state: State,
    writer: RowWriter,
    encoder: RowEncoder,
}

impl FillWriter {
    /// If the table has partial indexes or unstored keys, `plan` is a DELETE from it, which has their expressions.
    pub fn new(
        (table, is_filled): (&Table, &dyn Fn(&Index) -> bool),
        origin: RowOrigin,
        plan: &Arc<Plan>,
        context: Context,
    ) -> SqlResult<FillWriter> {
        let mut table = table.clone();
        for index in table.indexes.iter_mut().filter(|index| index.is_stored()) {
            index.state =
                if is_filled(index) { IndexState::Public } else { IndexState::DeleteOnly };
        }
        let (known, computed) = match &plan.root.op {
            Op::Delete(delete) => (&delete.target.predicates[..], &delete.target.generated[..]),
            _ => (&[][..], &[][..]),
        };

        let mut generated = Vec::new();
        for (at, column) in table.columns.iter().enumerate().filter(|(_, own)| own.is_unstored) {
            if !table.is_partitioned()
                && table.secondary_indexes().any(|own| own.is_valid() && own.has_column(column.id))
            {
                let found = computed.iter().find(|(own, _)| *own == at).cloned();
                generated.push(
                    found.ok_or_else(|| {
                        SqlError::internal("an indexed expression is not planned")
                    })?,
                );
            }
        }

        let partial =
            table.secondary_indexes().filter(|own| own.is_valid() && own.predicate.is_some());
        let predicates = partial.map(|index| known.iter().find(|(id, _)| *id == index.id).cloned());
        let predicates = predicates.collect::<Option<Vec<_>>>();

        let (mut writer, mut published_in) = (RowWriter::default(), None);
        writer.is_unwatched = true;
        match origin {
            RowOrigin::New(place) => published_in = place,
            // Below all that the counter of the storage gives.
            RowOrigin::Stored => writer.own_ids = Some(i64::MIN + 1..0),
        }

        let target = Arc::new(WriteTarget {
            predicates: predicates
                .ok_or_else(|| SqlError::internal("a predicate is not planned"))?,
            table: Arc::new(table),
            published_in,
            schema: String::new(),
            generated,
            checks: Vec::new(),
            memberships: Vec::new(),
            view_checks: Vec::new(),
            policy_checks: Vec::new(),
            parents: Vec::new(),
            children: Vec::new(),
            triggers: None,
            seen_by: None,
        });
        let state = State::new(plan, Arc::new([]), context);
        Ok(FillWriter { target, state, writer, encoder: RowEncoder::default() })
    }

    /// Writes a row with its entries, and uses it up. It gets a new row id, if the table has those.
    pub async fn write(&mut self, row: &mut Vec<Datum>, txn: &mut dyn TxnOwner) -> ExecResult<()> {
        std::mem::swap(&mut self.writer.row, row);
        let to = Destination::table(Inserter::new(&self.target));
        self.writer.write(&to, &mut Cx { txn, state: &mut self.state }).await
    }

    /// The key under which a stored row can be written as it is; `None` if it has large values. `row` needs only its key.
    pub fn key_if_plain(&mut self, stored: &[u8], row: &[Datum]) -> SqlResult<Option<Key>> {
        let is_plain = !has_references(stored) && fits_inline(stored, &self.state.settings);
        is_plain.then(|| self.encoder.row_key(&self.target.table, row)).transpose()
    }

    /// Visits key, value and uniqueness of the entries of a row that is stored already.
    pub async fn index<T: TxnOwner>(
        &mut self,
        row: &[Datum],
        txn: &mut T,
        mut visit: impl FnMut((&[u8], &[u8]), bool, &mut T),
    ) -> ExecResult<()> {
        know_entries(&self.target, row, &mut Cx { txn, state: &mut self.state }).await?;
        let (env, table) = (self.state.env(), &self.target.table);
        let row = super::unstored::filled(&self.target, row, &env)?;

        for index in table.secondary_indexes().filter(|index| index.takes_entries()) {
            if belongs(&self.target, index, &row, &env)? {
                self.encoder.visit_entries(table, index, &row, |key, value, is_unique| {
                    visit((key, value), is_unique, txn)
                })?;
            }
        }
        Ok(())
    }

    /// The latest rows, as entries of the primary index, and other entries. The caller has to store them.
    pub fn take_entries(&mut self) -> impl Iterator<Item = IndexEntry> {
        self.writer.changes.take_inserted()
    }

    /// Counts and logs the rows so far as inserted.
    pub fn log(&mut self, txn: &mut dyn TxnOwner) -> ExecResult<()> {
        self.writer.changes.apply(&mut Cx { txn, state: &mut self.state })
    }
}
