//! `sharddb.colocation`: which indexes of this database are kept together, by which key, and why.

use crate::cell::{opt_text, text};
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use base::colocation::{IndexRef, Membership, TableOption};
use base::layout::PRIMARY_INDEX;
use base::meta_api::{MetaRequest, MetaResponse};
use catalog::colocation::{option_of, table_keys};
use sql::resolve::statement_context::StatementContext;
use sql::state::errors;
use types::SqlResult;

source! {
    "colocation", Items::Later(memberships), |found: Membership, view| {
        schema_name => {
            let schema = view.catalog.table(found.index.0).and_then(|table| view.catalog.schema(table.schema));
            opt_text(schema.map(|schema| &schema.name))
        },
        table_name => opt_text(view.catalog.table(found.index.0).map(|table| &table.name)),
        index_name => opt_text(view.catalog.table(found.index.0).and_then(|table| Some(&table.index(found.index.1)?.name))),
        group_name => opt_text(found.group.and_then(|first| name_of(view, first)).as_ref()),
        key => opt_text(found.group.and_then(|_| key_of(view, found.index))),
        reason => text(&found.reason),
        affinity_set => opt_text(found.affinity_set.and_then(|first| name_of(view, first)).as_ref()),
    }
}

fn memberships<'a>(
    view: &'a StatementContext,
    _: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<Membership>>> {
    Box::pin(async move {
        let client = view.shared.engine.client();
        let mut tables = table_keys(&view.catalog);
        tables.retain(|table| !view.is_in_other_database(table.oid));
        let answer = client.meta(MetaRequest::Memberships(tables)).await;
        match answer.map_err(|error| errors::from_kv(error, &view.catalog))? {
            MetaResponse::Memberships(found) => Ok(found),
            _ => Ok(Vec::new()),
        }
    })
}

/// The name in the table's option, or else that of the table or secondary index.
fn name_of(view: &StatementContext, (table, index): IndexRef) -> Option<String> {
    let table = view.catalog.table(table)?;
    let name = match option_of(&view.catalog, table) {
        _ if index != PRIMARY_INDEX => &table.index(index)?.name,
        TableOption::Group(name) => return Some(name),
        _ => &table.name,
    };
    let schema = &view.catalog.schema(table.schema)?.name;
    Some(if schema == "public" { name.clone() } else { format!("{schema}.{name}") })
}

fn key_of(view: &StatementContext, (table, index): IndexRef) -> Option<&String> {
    let table = view.catalog.table(table)?;
    let columns = if index == PRIMARY_INDEX { &table.key } else { &table.index(index)?.columns };
    Some(&table.column(columns.first()?.column)?.name)
}
