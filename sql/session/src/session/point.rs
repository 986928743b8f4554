//! A SELECT of one row by its primary key, on the node that leads the row's range: answered where it
//! stands, without waiting. Outside of a block it needs no transaction either.

use super::Session;
use crate::common::sink::RowSink;
use crate::execute::job::Output;
use crate::execute::query::exec_error;
use crate::monitor::counters::Counter;
use crate::prepare::planning::CachedPlan;
use crate::transaction::{State, Transaction};
use executor::PointRead;
use executor::TableUse;
use plan::eval::Env;
use std::sync::Arc;
use types::{Datum, SqlResult};

impl Session {
    /// True when the statement has been answered; false: it has to go the long way.
    pub(super) fn read_point(
        &mut self,
        planned: &Arc<CachedPlan>,
        params: &Arc<[Datum]>,
        output: Output<'_>,
        alone: bool,
        sink: &mut dyn RowSink,
    ) -> SqlResult<bool> {
        // Only a query for a single row by its key can be answered here.
        let (Some(point), Some(fields)) = (PointRead::of(&planned.plan), &planned.fields) else {
            return Ok(false);
        };
        let open: Option<&Transaction> = match &self.state {
            _ if alone => None,
            State::Block(open) | State::Implicit(open) if has_locked(open, planned) => Some(open),
            _ => return Ok(false),
        };
        planned.check()?;

        if !self.may_read_point(planned)
            || open.is_some_and(|open| open.old_snapshot(&self.shared).is_some())
        {
            return Ok(false);
        }

        let mut settings = self.settings();
        settings.names = Some(types::Names(planned.view.clone()));
        let functions = &*planned.view;
        let env = Env { params, functions, ..Env::bare(&settings) };

        // Where this node cannot answer at once, the statement goes the long way.
        let Some(row) = self.row_now(&point, planned, open, &env)? else { return Ok(false) };

        // After the read, as the process may pause anywhere: DDL may have replaced the table's storage.
        if !self.engine().catalog().is_undisturbed(&planned.view.catalog) {
            return Ok(false);
        }

        tracing::trace!(target: "statement", "Session::read_point");
        self.rows = row.is_some().into();
        self.shared.count_use(TableUse::Read { scan: point.scan(), scans: 1, rows: self.rows });
        if alone {
            self.shared.count_in_database(Counter::Commits);
        }

        sink.begin_rows(fields, output.formats, &settings, output.announce);
        if let Some(row) = &row {
            sink.row(row)?;
        }
        self.send_reports(sink);
        sink.complete(if row.is_some() { "SELECT 1" } else { "SELECT 0" });
        Ok(true)
    }

    /// False when the statement may have to wait, or is to read from a follower or in the past.
    fn may_read_point(&self, planned: &CachedPlan) -> bool {
        // Another session may have locked the table.
        let has_fences = !planned.view.catalog.fences().is_empty();
        let guc = self.shared.guc.lock();
        !has_fences && !guc.derived().follower_reads && guc.derived().read_at.is_none()
    }

    /// The one row, or that there is none; `None` when this node cannot tell without waiting.
    fn row_now(
        &self,
        point: &PointRead<'_>,
        planned: &Arc<CachedPlan>,
        open: Option<&Transaction>,
        env: &Env<'_>,
    ) -> SqlResult<Option<Option<Vec<Datum>>>> {
        // Without a key there is no row, as for `id = NULL`.
        let Some(key) = point.key(env)? else { return Ok(Some(None)) };
        let found = match open {
            Some(open) => open.txn.read_now(&key),
            None => self.engine().client().read_now(&key),
        };

        match found {
            None => Ok(None),
            Some(None) => Ok(Some(None)),
            Some(Some(value)) => {
                let made = point.row(&key, &value, env);
                Ok(Some(made.map_err(|error| exec_error(error, planned))?))
            }
        }
    }
}

/// True when the transaction has used the table before. The first statement goes the long way, which
/// keeps other sessions from changing the table until the transaction ends.
fn has_locked(open: &Transaction, planned: &CachedPlan) -> bool {
    // A table that the transaction has changed may have rows that only its own snapshot shows.
    let is_unchanged = open.changes.is_empty() && open.new_storages.is_empty();
    is_unchanged && planned.read.iter().all(|(table, lock)| open.has_pinned(*table, *lock))
}
