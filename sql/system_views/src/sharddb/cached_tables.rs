//! `sharddb.cached_tables`: the tables that each node reads from a copy of its own.

use super::ranges::named_table;
use crate::cell::{int8, moment, opt_text};
use crate::source::{Items, ScanRequest, source};
use base::{BoxFuture, NodeId, Timestamp};
use sql::monitor::{Answer, Question, gather};
use sql::resolve::statement_context::StatementContext;
use types::SqlResult;

source! {
    "cached_tables", Items::Later(rows), |found: Row, view| {
        node_id => int8(found.0.0),
        database_name => {
            let schema = view.catalog.table_by_storage(found.1.0).and_then(|table| view.catalog.schema(table.schema));
            let database = schema.and_then(|schema| view.catalog.database(schema.database));
            opt_text(database.map(|database| &database.name))
        },
        schema_name => {
            let schema = named_table(view, found.1.0).and_then(|table| view.catalog.schema(table.schema));
            opt_text(schema.map(|schema| &schema.name))
        },
        table_name => opt_text(named_table(view, found.1.0).map(|table| &table.name)),
        since => moment(found.1.1.millis()),
        bytes => int8(found.1.2),
        hits => int8(found.1.3),
    }
}

type Row = (NodeId, (u32, Timestamp, u64, u64));

fn rows<'a>(view: &'a StatementContext, _: &ScanRequest<'_>) -> BoxFuture<'a, SqlResult<Vec<Row>>> {
    let of_node = |(node, answer)| match answer {
        Answer::CachedTables(tables) => tables.into_iter().map(|table| (node, table)).collect(),
        _ => Vec::new(),
    };
    Box::pin(async move {
        Ok(gather(&view.shared, Question::CachedTables)
            .await
            .into_iter()
            .flat_map(of_node)
            .collect())
    })
}
