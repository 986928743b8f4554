//! COPY: bulk rows between a table or query and the client, in text, csv or binary form.

mod binary;
mod fields;
mod from;
mod insert;
mod lines;
mod named_columns;
mod options;
mod out;
mod place;
mod search;
mod skipped_rows;
mod target_table;

use crate::common::sink::RowSink;
use crate::resolve::statement_context::statement_view;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use crate::transaction::key_lines::KeyLines;
use ::functions::Charset;
use base::BoxFuture;
use grammar::ast::{CopySource, CopyStatement, CopyTarget, SetExpr};
pub(crate) use insert::whole_row_plan;
use options::CopyOptions;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// Runs COPY; the command tag.
#[inline(never)]
pub(crate) fn run<'a>(
    shared: &'a Arc<SessionState>,
    tx: &'a mut Transaction,
    statement: &'a CopyStatement,
    sql: &'a str,
    sink: &'a mut dyn RowSink,
) -> BoxFuture<'a, SqlResult<String>> {
    Box::pin(async move {
        let CopyStatement { source, to, target, options, condition } = statement;

        check_places(source, target)?;

        let condition = condition.as_ref().map(ToString::to_string);
        let condition = condition.as_deref();
        if *to && condition.is_some() {
            let message = "WHERE clause not allowed with COPY TO";
            return Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
        }

        let encoding = shared.guc.lock().show("client_encoding")?;
        let options =
            CopyOptions::of(options, Charset::named(&encoding), shared.postgres_version())?;
        options.check_direction(*to)?;

        let view = Arc::new(statement_view(shared, Some(tx)));
        let count = match (source, to) {
            (source, true) => out::copy_out(shared, tx, &view, source, &options, sql, sink).await?,
            (CopySource::Table { table_name, columns }, false) => {
                let columns = (columns.as_slice(), options.default.is_some());
                let target =
                    target_table::Target::new(shared, tx, &view, table_name, columns, condition)
                        .await?;
                options.check_columns(&target.table, &target.positions)?;
                tx.copied_keys = Some(Box::new(KeyLines::new(&target.table.name)));
                let count = from::copy_in(shared, tx, target, &options, sink).await;

                // Outside of a block it is the commit that checks the keys.
                if tx.has_run {
                    tx.copied_keys = None;
                }
                count?
            }
            (CopySource::Query(_), false) => {
                return Err(SqlError::new(
                    sqlstate::SYNTAX_ERROR,
                    "COPY query is only allowed with TO",
                ));
            }
        };
        Ok(format!("COPY {count}"))
    })
}

fn check_places(source: &CopySource, target: &CopyTarget) -> SqlResult<()> {
    if matches!(source, CopySource::Query(query) if creates_table(&query.body)) {
        return Err(SqlError::not_supported("COPY (SELECT INTO) is not supported"));
    }

    match target {
        CopyTarget::Client => Ok(()),
        // Each node has files of its own, so a path on the server means little.
        CopyTarget::File(_) | CopyTarget::Program(_) => Err(SqlError::new(
            sqlstate::INSUFFICIENT_PRIVILEGE,
            "COPY with a file or program on the server is not supported",
        )
        .with_hint("Use COPY FROM STDIN or TO STDOUT; psql's \\copy reads and writes files.")),
    }
}

/// Whether a query is a SELECT INTO. INTO stands in the first of several SELECTs.
pub fn creates_table(mut query: &SetExpr) -> bool {
    loop {
        query = match query {
            SetExpr::Select(select) => return select.into.is_some(),
            SetExpr::SetOperation { left, .. } => left,
            SetExpr::Query(inner) => &inner.body,
            _ => return false,
        };
    }
}
