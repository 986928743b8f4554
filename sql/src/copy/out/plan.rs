//! The query whose rows COPY TO sends: the one that is written, or one for the columns of a table.

use super::super::named_columns::{name_list, positions};
use super::super::options::CopyOptions;
use crate::session::names::qualified;
use crate::session::planning::{Planned, plan_single};
use crate::session::shared::Shared;
use crate::session::view::SessionView;
use catalog::{Relation, Table};
use sqlparser::ast::{CopySource, Ident, ObjectName, Statement};
use std::sync::Arc;
use types::{Settings, SqlError, SqlResult, sqlstate};

/// The query whose rows COPY sends.
pub(super) fn plan(
    shared: &Shared,
    view: &Arc<SessionView>,
    source: &CopySource,
    options: &CopyOptions,
    sql: &str,
    settings: &Settings,
) -> SqlResult<Planned> {
    match source {
        CopySource::Query(query) => {
            plan_single(view, &Statement::Query(query.clone()), sql, &[], settings)
        }
        CopySource::Table { table_name, columns } => {
            // COPY of a table sends the rows of a query for its columns.
            let select = table_query(shared, view, table_name, columns, options)?;
            let statement = grammar::parse_statement(&select)?;
            plan_single(view, &statement, &select, &[], settings)
        }
    }
}

fn table_query(
    shared: &Shared,
    view: &SessionView,
    name: &ObjectName,
    columns: &[Ident],
    options: &CopyOptions,
) -> SqlResult<String> {
    let (schema, relation) = qualified(name, &shared.database_name)?;
    let found = view.find(schema.as_deref(), &relation);
    let Some(found) = found else {
        return Err(crate::ddl::missing_relation(schema.as_deref(), &relation));
    };
    let table = readable(found)?;

    let positions = positions(table, columns)?;
    options.check_columns(table, &positions)?;
    let names = name_list(table, &positions);

    // Tables that inherit from this one have rows of their own, which PostgreSQL leaves out.
    Ok(format!("SELECT {names} FROM ONLY {}", view.display_name(table.oid)))
}

/// The table whose own rows COPY reads. The rows of other relations are those of a query.
fn readable(found: &Relation) -> SqlResult<&Arc<Table>> {
    let wrong = |message| SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message);
    let name = found.name();
    let what = match found {
        Relation::Table(table) if table.materialized.is_some() => "materialized view",
        Relation::Table(table) if table.is_partitioned() => "partitioned table",
        Relation::Table(table) => return Ok(table),
        Relation::View(_) => "view",
        Relation::Sequence(_) => {
            return Err(wrong(format!("cannot copy from sequence \"{name}\"")));
        }
        Relation::Index(..) => return Err(wrong(format!("\"{name}\" is an index"))),
    };
    Err(wrong(format!("cannot copy from {what} \"{name}\""))
        .with_hint("Try the COPY (SELECT ...) TO variant."))
}
