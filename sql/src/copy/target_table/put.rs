//! Putting the rows of COPY FROM into the table, and the end of the load.

use super::super::place::write_error;
use super::{Target, Way};
use crate::session::planning::Planned;
use crate::session::query;
use crate::session::shared::Shared;
use crate::session::transaction::Transaction;
use std::sync::Arc;
use types::{Datum, SqlResult};

impl Target {
    /// Puts a row into the table.
    pub(in crate::copy) async fn put(
        &mut self,
        shared: &Arc<Shared>,
        tx: &mut Transaction,
        values: Vec<Datum>,
    ) -> SqlResult<()> {
        match &mut self.way {
            Way::Gathered(gathered) => gathered.push(shared, values),
            Way::Direct(direct) => {
                direct.put(shared, tx, &self.view, &self.positions, values).await
            }
            // In a box, as each row would move this large future.
            Way::Plan(planned) => Box::pin(insert(planned, shared, tx, values)).await,
        }
    }

    /// Sends rows on their way once they are many. An error may be about any of the earlier ones.
    pub(in crate::copy) async fn send(
        &mut self,
        shared: &Arc<Shared>,
        tx: &mut Transaction,
    ) -> SqlResult<()> {
        match &mut self.way {
            Way::Direct(direct) if direct.is_full() => {
                Box::pin(direct.send(shared, tx, &self.view)).await
            }
            _ => Ok(()),
        }
    }

    /// The end: unique keys are checked now unless COMMIT follows at once. The number of rows if it is
    /// not that of the data.
    pub(in crate::copy) async fn finish(
        &mut self,
        shared: &Arc<Shared>,
        tx: &mut Transaction,
    ) -> SqlResult<Option<u64>> {
        let mut written = None;

        // For a table with triggers, or with a WHERE, all rows are inserted by one statement.
        if let Way::Gathered(gathered) = &mut self.way {
            let rows = std::mem::take(gathered).rows;
            written = Some(self.insert_gathered(shared, tx, rows).await?);
        }
        if let Way::Direct(direct) = &mut self.way {
            direct.finish(shared, tx, &self.view).await?;
        }

        // A COPY outside of a block is committed at once, and the commit checks the keys.
        if tx.has_run {
            let checked = tx.txn.check_inserts().await;
            checked.map_err(|error| write_error(error, tx, &self.view))?;
        }
        Ok(written)
    }
}

/// Inserts one row by the plan.
async fn insert(
    planned: &Arc<Planned>,
    shared: &Arc<Shared>,
    tx: &mut Transaction,
    values: Vec<Datum>,
) -> SqlResult<()> {
    let mut run = planned.start_unchecked(values.into(), shared.settings());

    // The keys of all rows are checked together at the end.
    while query::next_rows_unchecked(shared, tx, &mut run).await?.is_some() {}
    Ok(())
}
