//! What ANALYZE reads: how many rows a table has, and the values of a sample of them.

use super::Part;
use super::column::Values;
use crate::execute::{internal, pins};
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::KvResult;
use catalog::layout::{RowReader, row_span};
use catalog::{Table, TableLock};
use executor::pushdown::Sample;
use std::sync::Arc;
use txn::{Txn, TxnScan};
use types::{Datum, SqlResult};

/// About how many rows a query takes. Smaller tables are read as a whole.
const SAMPLE_ROWS: u64 = 10_000;

/// Answers the number of rows and adds the values of a sample of them, a list for each part.
pub(super) async fn look(
    shared: &Arc<SessionState>,
    tx: &mut Transaction,
    view: &Arc<StatementContext>,
    table: &Arc<Table>,
    parts: &[Part],
    seen: &mut [Values],
) -> SqlResult<u64> {
    // A partitioned table has no rows of its own, and rows hold no values of other expressions than
    // those of indexes.
    let places = parts.iter().map(|part| table.position(part.column?));
    let places: Option<Vec<usize>> = places.collect();
    let Some(places) = places.filter(|_| !table.is_partitioned()) else {
        return query_rows(shared, tx, view, table, parts, seen).await;
    };

    // As for any other reader, no session may lock the table before this transaction has ended.
    pins::pin_to_read(shared, tx, table.oid, TableLock::AccessShare).await?;
    let sample = sample(&mut tx.txn, table).await;
    let sample = sample.map_err(|error| errors::from_kv(error, &view.catalog))?;

    let reader = RowReader::new(table)?;
    for value in sample.values() {
        let row = reader.read(value)?;
        places.iter().zip(&mut *seen).for_each(|(place, values)| values.add(&row[*place]));
    }
    Ok(sample.rows)
}

/// Lets the shards take rows of a table by chance.
async fn sample(txn: &mut Txn, table: &Table) -> KvResult<Sample> {
    txn.fix_snapshot().await?;
    let mut sample = Sample::default();
    let mut left = vec![row_span(table)];
    while !left.is_empty() {
        let request = TxnScan {
            span: left.remove(0),
            also: left,
            fragment: Some(sample.fragment()),
            scatter: true,
            share: true,
            ..TxnScan::default()
        };
        let page = txn.scan(request).await?;
        page.outputs.iter().try_for_each(|output| sample.add(output))?;
        left = page.resume.into_iter().chain(page.more).collect();
    }
    Ok(sample)
}

/// The same by queries, which know partitions and expressions.
async fn query_rows(
    shared: &Arc<SessionState>,
    tx: &mut Transaction,
    view: &Arc<StatementContext>,
    table: &Table,
    parts: &[Part],
    seen: &mut [Values],
) -> SqlResult<u64> {
    // Tables that inherit from it have statistics of their own. A partitioned table has no other rows.
    let only = if table.is_partitioned() { "" } else { "ONLY " };
    let source = format!("{only}{}", view.display_name(table.oid));
    let counted =
        internal::query(shared, tx, view, &format!("SELECT count(*) FROM {source}")).await?;
    let rows = match counted.first().and_then(|row| row.first()) {
        Some(Datum::Int8(count)) => u64::try_from(*count).unwrap_or_default(),
        _ => 0,
    };

    let texts: Vec<String> = parts.iter().map(|part| format!("({})", part.text)).collect();
    let mut sql = format!("SELECT {} FROM {source}", texts.join(", "));
    if rows > SAMPLE_ROWS * 2 {
        let percent = SAMPLE_ROWS as f64 * 100.0 / rows as f64;
        sql.push_str(&format!(" TABLESAMPLE BERNOULLI ({percent:.6})"));
    }

    // The values are counted as they come, so the sample is not kept.
    let mut take = |row: Vec<Datum>| {
        seen.iter_mut().zip(&row).for_each(|(values, value)| values.add(value));
    };
    internal::each_row(shared, tx, view, &sql, &mut take).await?;
    Ok(rows)
}
