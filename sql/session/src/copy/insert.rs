//! The INSERT that stands for a COPY FROM. It has the defaults, constraints, triggers and partitions of the table.

use super::named_columns::{loadable, name_list};
use crate::access::ServerQuery;
use crate::common::quote;
use crate::prepare::planning::{CachedPlan, plan_server_query, plan_single};
use crate::resolve::statement_context::StatementContext;
use catalog::{Oid, Table};
use std::sync::Arc;
use types::{SqlError, SqlResult};

/// The plan for [`executor::CopyWriter`]. `condition`: the text of WHERE.
pub(super) fn insert_plan(
    view: &Arc<StatementContext>,
    table: &Table,
    positions: &[usize],
    condition: Option<&str>,
) -> SqlResult<CachedPlan> {
    let params: Vec<String> = (1..=positions.len()).map(|n| format!("${n}")).collect();
    let types: Vec<Oid> = positions.iter().map(|at| table.columns[*at].ty.oid).collect();
    let (target, names) = (view.display_name(table.oid), name_list(table, positions));

    // As in PostgreSQL, identity columns get the values of the data, even with GENERATED ALWAYS.
    let mut sql = match positions {
        [] => format!("INSERT INTO {target} DEFAULT VALUES"),
        _ => format!(
            "INSERT INTO {target} ({names}) OVERRIDING SYSTEM VALUE VALUES ({})",
            params.join(", ")
        ),
    };

    if let Some(condition) = condition {
        check_condition(view, table, condition)?;
        check_readable(view, table, condition)?;
        sql += &format!(" RETURNING CASE WHEN {condition} THEN true ELSE false END");
    }

    // The privileges for the table are checked by now.
    let exempt = [table.oid];
    let query = ServerQuery::new(&sql, &exempt).with_session_names().with_params(&types);
    plan_server_query(view, query).map_err(unplaced)
}

/// The same plan for rows that bring all their values, and to which no rule applies.
pub(crate) fn whole_row_plan(view: &StatementContext, table: &Table) -> SqlResult<CachedPlan> {
    let positions: Vec<usize> = loadable(table).collect();
    insert_plan(&Arc::new(view.without_rules()), table, &positions, None)
}

/// It has the errors of a WHERE, and sees no generated or system column. What else it uses takes privileges.
fn check_condition(view: &Arc<StatementContext>, table: &Table, condition: &str) -> SqlResult<()> {
    let (mut columns, mut types) = (Vec::new(), Vec::new());
    for column in loadable(table).map(|at| &table.columns[at]) {
        types.push(column.ty.oid);
        columns.push(format!("${} AS {}", types.len(), quote::identifier(&column.name)));
    }
    let (columns, name) = (columns.join(", "), quote::identifier(&table.name));

    let sql = format!("SELECT FROM (SELECT {columns}) AS {name} WHERE {condition}");
    let statement = grammar::parse_statement(&sql)?;
    plan_single(view, &statement, &sql, &types, &view.shared.settings()).map_err(unplaced)?.check()
}

/// It takes SELECT for the columns that it names. Unlike a query, it takes none if it names none.
fn check_readable(view: &Arc<StatementContext>, table: &Table, condition: &str) -> SqlResult<()> {
    let sql = format!("SELECT FROM ONLY {} WHERE {condition}", view.display_name(table.oid));
    let statement = grammar::parse_statement(&sql)?;
    let planned =
        plan_single(view, &statement, &sql, &[], &view.shared.settings()).map_err(unplaced)?;
    let reads_columns = planned.needs.accesses().iter().any(|access| !access.read.is_empty());
    if reads_columns { planned.check() } else { Ok(()) }
}

fn unplaced(mut error: SqlError) -> SqlError {
    error.position = None;
    error
}
