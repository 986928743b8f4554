//! Rows and index entries for storage that DDL has made. No trigger runs for them, and DDL validates constraints itself.

use super::inserter::Inserter;
use super::row::know_entries;
use super::row_writer::{Destination, RowWriter};
use crate::Context;
use crate::errors::ExecResult;
use crate::owner::TxnOwner;
use crate::state::{Cx, State};
use plan::Plan;
use plan::physical::{Op, WriteTarget};
use schema::layout::IndexEntry;
use schema::{Index, IndexState, Table};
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
        Ok(FillWriter { target, state: State::new(plan, Arc::new([]), context), writer })
    }

    /// Writes a row with its entries. It gets a new row id, if the table has those.
    pub async fn write(&mut self, row: Vec<Datum>, txn: &mut dyn TxnOwner) -> ExecResult<()> {
        self.writer.row = row;
        let to = Destination::table(Inserter::new(&self.target));
        self.writer.write(&to, &mut Cx { txn, state: &mut self.state }).await
    }

    /// Writes the entries of a row that stays where it is.
    pub async fn index(&mut self, row: &[Datum], txn: &mut dyn TxnOwner) -> ExecResult<()> {
        know_entries(&self.target, row, &mut Cx { txn, state: &mut self.state }).await?;
        let env = self.state.env();
        let row = super::unstored::filled(&self.target, row, &env)?;
        Ok(self.writer.changes.insert_entries(&self.target, &row, &env)?)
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
