//! COPY FROM by way of INSERT, for tables whose rows cannot be written directly.

use super::named_columns::{loadable, name_list};
use super::target_table::{ROWS, Target};
use crate::common::quote;
use crate::execute::internal;
use crate::prepare::planning::{CachedPlan, plan_single};
use crate::resolve::statement_context::StatementContext;
use crate::routine::language::Transition;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use catalog::{Column, Table};
use std::sync::Arc;
use types::{Datum, SqlResult};

impl Target {
    /// One statement for all rows, so that triggers run as for any other INSERT; how many it has
    /// written.
    pub(super) async fn insert_gathered(
        &self,
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
        rows: Vec<Vec<Datum>>,
    ) -> SqlResult<u64> {
        let (view, sql) = self.gathered_insert(rows);
        let written = internal::query(shared, tx, &view, &sql).await?;
        Ok(written.len() as u64)
    }

    /// The statement, and where it finds the rows.
    pub(super) fn gathered_insert(&self, rows: Vec<Vec<Datum>>) -> (Arc<StatementContext>, String) {
        let columns = self.positions.iter().map(|at| &self.table.columns[*at]);

        // The query reads the rows as a table in memory.
        let fields = columns.map(|column| (column.name.clone(), column.ty)).collect();
        let view = Arc::new(self.view.with_tables(Transition::of_rows(ROWS, fields, rows)));

        let names = name_list(&self.table, &self.positions);
        let target = view.display_name(self.table.oid);
        let source = match &self.condition {
            Some(condition) => {
                let (rows, name) = (self.whole_rows(&names), quote::identifier(&self.table.name));
                format!("({rows}) AS {name} WHERE {condition}")
            }
            None => format!("\"{ROWS}\""),
        };

        // As in PostgreSQL, COPY stores the given values of identity columns, even with GENERATED
        // ALWAYS.
        let list = if names.is_empty() { String::new() } else { format!("({names})") };
        let sql = format!(
            "INSERT INTO {target} {list} OVERRIDING SYSTEM VALUE SELECT {names} FROM {source} \
             RETURNING 1"
        );
        (view, sql)
    }

    /// The rows with all columns that a condition may read: those that the data lacks have their
    /// defaults.
    fn whole_rows(&self, names: &str) -> String {
        let lacking = loadable(&self.table).filter(|at| !self.positions.contains(at));
        let others: String = lacking.map(|at| default_output(&self.table.columns[at])).collect();
        format!("SELECT {names}{others} FROM \"{ROWS}\"")
    }
}

/// `, (0)::integer AS a`: the default of a column as a further output of a query.
fn default_output(column: &Column) -> String {
    let default = column.default.as_deref().unwrap_or("NULL");
    let ty = types::format_type(column.ty.oid, column.ty.typmod);
    format!(", ({default})::{ty} AS {}", quote::identifier(&column.name))
}

pub(super) fn insert_plan(
    shared: &Arc<SessionState>,
    view: &Arc<StatementContext>,
    table: &Table,
    positions: &[usize],
) -> SqlResult<Arc<CachedPlan>> {
    let columns: Vec<_> = positions.iter().map(|position| &table.columns[*position]).collect();
    let params: Vec<String> = (1..=columns.len()).map(|n| format!("${n}")).collect();
    let types: Vec<_> = columns.iter().map(|c| c.ty.oid).collect();

    // As in PostgreSQL, COPY gives identity columns the values of the data, even those that are
    // GENERATED ALWAYS.
    let has_identity = columns.iter().any(|c| c.identity.is_some());

    let target = view.display_name(table.oid);
    let sql = if positions.is_empty() {
        format!("INSERT INTO {target} DEFAULT VALUES")
    } else {
        format!(
            "INSERT INTO {target} ({}) {}VALUES ({})",
            name_list(table, positions),
            if has_identity { "OVERRIDING SYSTEM VALUE " } else { "" },
            params.join(", ")
        )
    };

    let statement = grammar::parse_statement(&sql)?;
    let planned = plan_single(view, &statement, &sql, &types, &shared.settings())?;
    Ok(Arc::new(planned))
}
