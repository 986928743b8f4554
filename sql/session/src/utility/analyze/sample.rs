//! What ANALYZE reads: how many rows a table has, and the values of a sample of them.

use super::Part;
use super::blocks::BlockSample;
use super::column::Values;
use super::large_values::read_sampled;
use crate::access::ServerQuery;
use crate::execute::{internal, pins};
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::KvResult;
use bytes::Bytes;
use catalog::layout::{RowReader, row_span};
use catalog::{Table, TableLock};
use executor::pushdown::Sample;
use std::sync::Arc;
use txn::{Txn, TxnScan};
use types::{Datum, SqlResult};

/// About how many rows a query takes. Smaller tables are read as a whole.
const SAMPLE_ROWS: u64 = 10_000;

/// A query does not tell where its blocks end, so this many rows count as one.
const QUERY_BLOCK_ROWS: usize = 64;

/// Answers the number of rows and adds the values of a sample of them, a list for each part.
pub(super) async fn look(
    shared: &Arc<SessionState>,
    tx: &mut Transaction,
    view: &Arc<StatementContext>,
    table: &Arc<Table>,
    parts: &[Part],
    seen: &mut [Values],
) -> SqlResult<u64> {
    // As for any other reader, no session may lock the tables before this transaction has ended.
    let (mut leaves, mut left) = (Vec::new(), vec![table]);
    while let Some(next) = left.pop() {
        pins::pin_to_read(shared, tx, next.oid, TableLock::AccessShare).await?;
        match next.is_partitioned() {
            true => left.extend(view.catalog.children(next)),
            false => leaves.push(next),
        }
    }

    let spans: Vec<_> = leaves.iter().map(|leaf| row_span(leaf)).collect();
    let blocks = BlockSample::of(&mut tx.txn, &spans, table.oid.into()).await;
    if let Some(sample) = blocks.map_err(|error| errors::from_kv(error, &view.catalog))? {
        let places: Option<Vec<_>> =
            leaves.iter().map(|leaf| places_in(leaf, table, parts)).collect();
        let Some(places) = places else {
            return query_rows(shared, tx, view, table, parts, seen, Some(sample.rows)).await;
        };

        for block in &sample.blocks {
            let values = block.rows.iter().map(|(_, value)| value).collect();
            add_rows(&mut tx.txn, (view, leaves[block.span]), values, &places[block.span], seen)
                .await?;
            seen.iter_mut().for_each(Values::end_block);
        }
        return Ok(sample.rows);
    }

    let Some(places) = places_in(table, table, parts).filter(|_| !table.is_partitioned()) else {
        return query_rows(shared, tx, view, table, parts, seen, None).await;
    };
    let sample = sample(&mut tx.txn, table).await;
    let sample = sample.map_err(|error| errors::from_kv(error, &view.catalog))?;

    add_rows(&mut tx.txn, (view, table), sample.values().collect(), &places, seen).await?;
    Ok(sample.rows)
}

/// Where the rows of a table, or of one of its partitions, hold the parts. They have no other expressions than those of
/// their own indexes.
fn places_in(leaf: &Table, table: &Table, parts: &[Part]) -> Option<Vec<usize>> {
    let place = |part: &Part| {
        let own = table.position(part.column?)?;
        let column = &table.columns[own];
        match leaf.oid == table.oid {
            true => Some(own),
            false => leaf
                .columns
                .iter()
                .position(|its| its.name == column.name && !its.is_dropped && !its.is_hidden),
        }
    };
    parts.iter().map(place).collect()
}

async fn add_rows(
    txn: &mut Txn,
    (view, table): (&StatementContext, &Table),
    stored: Vec<&Bytes>,
    places: &[usize],
    seen: &mut [Values],
) -> SqlResult<()> {
    let reader = RowReader::new(table)?;
    for value in stored {
        let row = read_sampled(txn, (&view.catalog, table), &reader, value).await?;
        let large = catalog::large_values::references(value)?;
        for (place, values) in places.iter().zip(&mut *seen) {
            values.add(&row[*place]);
            values.large +=
                u32::from(large.iter().any(|own| own.column == table.columns[*place].id));
        }
    }
    Ok(())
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

/// The same by queries, which know partitions and expressions. A large table comes with an estimate of its rows.
async fn query_rows(
    shared: &Arc<SessionState>,
    tx: &mut Transaction,
    view: &Arc<StatementContext>,
    table: &Table,
    parts: &[Part],
    seen: &mut [Values],
    estimate: Option<u64>,
) -> SqlResult<u64> {
    // Tables that inherit from it have statistics of their own. A partitioned table has no other rows.
    let only = if table.is_partitioned() { "" } else { "ONLY " };
    let source = format!("{only}{}", view.display_name(table.oid));
    let rows = match estimate {
        Some(rows) => rows,
        None => {
            let sql = format!("SELECT count(*) FROM {source}");
            let counted =
                internal::query(shared, tx, view, ServerQuery::new(&sql, &[table.oid])).await?;
            match counted.first().and_then(|row| row.first()) {
                Some(Datum::Int8(count)) => u64::try_from(*count).unwrap_or_default(),
                _ => 0,
            }
        }
    };

    let texts: Vec<String> = parts.iter().map(|part| format!("({})", part.text)).collect();
    let mut sql = format!("SELECT {} FROM {source}", texts.join(", "));
    if rows > SAMPLE_ROWS * 2 {
        // Neighbours tell less than single rows.
        let (method, wanted) = if estimate.is_some() {
            ("SYSTEM", 2 * SAMPLE_ROWS)
        } else {
            ("BERNOULLI", SAMPLE_ROWS)
        };
        let percent = wanted as f64 * 100.0 / rows as f64;
        sql.push_str(&format!(" TABLESAMPLE {method} ({percent:.9})"));
    }

    // The values are counted as they come, so the sample is not kept.
    let mut take = |row: Vec<Datum>| {
        seen.iter_mut().zip(&row).for_each(|(values, value)| values.add(value));
    };
    internal::each_row(shared, tx, view, ServerQuery::new(&sql, &[table.oid]), &mut take).await?;
    for values in seen.iter_mut().filter(|_| estimate.is_some() && rows > SAMPLE_ROWS * 2) {
        values.block_ends.extend((QUERY_BLOCK_ROWS..values.rows.len()).step_by(QUERY_BLOCK_ROWS));
        values.end_block();
    }
    Ok(rows)
}
