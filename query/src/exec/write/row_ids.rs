//! The hidden key of a table without a primary key.

use crate::exec::errors::ExecResult;
use crate::exec::state::Cx;
use catalog::Table;
use types::Datum;

/// Numbers for the hidden key of a table without a primary key.
pub(super) struct RowIds {
    position: Option<usize>,
    next: i64,
}

impl RowIds {
    /// Fresh ones for so many rows.
    pub(super) async fn of(table: &Table, count: usize, cx: &mut Cx<'_>) -> ExecResult<RowIds> {
        let position = table.row_id().and_then(|column| table.position(column.id));
        let next = match position {
            // Only a table without a primary key numbers its rows.
            Some(_) if count > 0 => {
                let host = cx.state.host.clone();
                host.row_ids(table, count as u64).await?
            }
            _ => 0,
        };
        Ok(RowIds { position, next })
    }

    /// Gives a row its number, if it needs one.
    pub(super) fn number(&mut self, row: &mut [Datum]) {
        if let Some(position) = self.position {
            row[position] = Datum::Int8(self.next);
            self.next += 1;
        }
    }
}
