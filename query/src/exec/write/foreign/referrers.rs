//! Rows that refer to keys which are no more: looked for together, for all keys that a statement has taken away.

use super::Settling;
use super::keys::{referring_values, type_of};
use crate::exec::errors::ExecResult;
use crate::exec::hash_key;
use crate::exec::kv::Kv;
use crate::exec::rows::RowDecoder;
use crate::exec::values::has_null;
use crate::plan::physical::WriteTarget;
use crate::plan::references::ChildKey;
use base::{Span, layout};
use catalog::descriptor::{ColumnId, IndexColumn, Table};
use rustc_hash::FxHashMap;
use txn::TxnScan;
use types::{Datum, Settings, SqlResult};

/// Keys that are looked up in an index with one request.
const KEYS_AT_ONCE: usize = 16;

/// Bytes of index entries after which a request ends: a single one is enough to know.
const ENTRY_BYTES: u64 = 4 << 10;

/// A key as the columns that refer to it hold it, and its number.
type Wanted = (usize, Vec<Datum>);

impl Settling<'_> {
    /// The number of the first key that a row still refers to.
    pub(super) async fn first_referenced(
        &mut self,
        target: &WriteTarget,
        child: &ChildKey,
        keys: &[&[Datum]],
    ) -> ExecResult<Option<usize>> {
        let mut first = None;
        // The rows of a partitioned table lie in several tables, and each has its own columns.
        for (table, columns) in &child.holders {
            // With a table its references are gone.
            let Some(table) = self.host.table_now(table) else { continue };
            let referenced = (&*target.table, child.key.referenced_columns.as_slice());
            let own = (&*table, columns.as_slice());

            // Keys behind one that is referenced no longer matter.
            let keys = keys.iter().take(first.unwrap_or(keys.len())).enumerate();
            let fitting = |(at, values): (usize, &&[Datum])| {
                Some((at, referring_values(referenced, own, values, &self.settings)?))
            };
            let wanted: Vec<Wanted> = keys.filter_map(fitting).collect();
            if wanted.is_empty() {
                continue;
            }
            let found = match index_prefixes(&table, columns, &wanted)? {
                Some(spans) => first_in_index(&spans, self.txn).await?,
                None => first_in_table(&table, columns, &wanted, self.txn).await?,
            };
            first = found.or(first);
        }
        Ok(first)
    }
}

/// Where an index that begins with the columns has the entries of each key.
fn index_prefixes(
    table: &Table,
    columns: &[ColumnId],
    wanted: &[Wanted],
) -> SqlResult<Option<Vec<(usize, Span)>>> {
    let index = table
        .ordered_indexes()
        // A partial index, or one that is still being built, does not have all rows.
        .filter(|i| i.is_readable() && i.predicate.is_none())
        .map(|i| (i.id, i.columns.as_slice()))
        .chain(std::iter::once((layout::PRIMARY_INDEX, table.key.as_slice())))
        .find(|(_, own)| begins_with(own, columns));

    let Some((id, own)) = index else { return Ok(None) };
    let prefix = |(at, values): &Wanted| {
        let mut prefix = layout::index_prefix(table.storage_id, id);
        catalog::layout::put_key_prefix(table, &own[..values.len()], values, &mut prefix)?;
        Ok((*at, Span::prefix(prefix.into())))
    };
    wanted.iter().map(prefix).collect::<SqlResult<_>>().map(Some)
}

/// Whether these are the first columns of an index, in this order.
fn begins_with(index: &[IndexColumn], columns: &[ColumnId]) -> bool {
    index.len() >= columns.len() && index.iter().zip(columns).all(|(key, id)| key.column == *id)
}

async fn first_in_index(spans: &[(usize, Span)], txn: &mut dyn Kv) -> ExecResult<Option<usize>> {
    for part in spans.chunks(KEYS_AT_ONCE) {
        // Mostly there is no entry for any of them.
        if part.len() > 1 && !has_row(part.iter().map(|(_, span)| span.clone()), txn).await? {
            continue;
        }
        for (at, span) in part {
            if has_row(std::iter::once(span.clone()), txn).await? {
                return Ok(Some(*at));
            }
        }
    }
    Ok(None)
}

/// Whether there is a row in any of some spans.
async fn has_row(spans: impl Iterator<Item = Span>, txn: &mut dyn Kv) -> ExecResult<bool> {
    let mut spans: Vec<Span> = spans.collect();
    while let Some((span, also)) = spans.split_first() {
        let page = txn
            .scan(TxnScan {
                scatter: !also.is_empty(),
                also: also.to_vec(),
                limit_bytes: ENTRY_BYTES,
                ..TxnScan::forward(span.clone())
            })
            .await?;
        if !page.rows.is_empty() {
            return Ok(true);
        }
        spans = page.resume.into_iter().chain(page.more).collect();
    }
    Ok(false)
}

/// Reads the whole table once for all keys.
async fn first_in_table(
    table: &Table,
    columns: &[ColumnId],
    wanted: &[Wanted],
    txn: &mut dyn Kv,
) -> ExecResult<Option<usize>> {
    let types: Vec<_> = columns.iter().map(|column| type_of(table, *column)).collect();
    let hashed = |values: &[Datum]| hash_key::of_values(values, types.iter().copied());
    let mut numbers = FxHashMap::default();
    for (at, values) in wanted {
        numbers.insert(hashed(values)?, *at);
    }

    let mut decoder = RowDecoder::for_ids(missing_values(table, columns)?, false);
    let mut first: Option<usize> = None;
    let mut rest = Some(catalog::layout::row_span(table));
    while let Some(span) = rest.take() {
        let page = txn.scan(TxnScan::forward(span)).await?;
        for (_, row) in &page.rows {
            let values = decoder.decode(&[], row)?;
            // A key with a NULL refers to nothing.
            if has_null(values) {
                continue;
            }
            if let Some(at) = numbers.get(&hashed(values)?) {
                first = Some(first.map_or(*at, |first| first.min(*at)));
            }
        }

        // No key comes before the first one.
        if first.is_some() && first == wanted.first().map(|(at, _)| *at) {
            break;
        }
        rest = page.resume;
    }
    Ok(first)
}

/// Columns with what rows have that are older than the column.
fn missing_values(table: &Table, columns: &[ColumnId]) -> SqlResult<Vec<(ColumnId, Datum)>> {
    let settings = Settings::default();
    columns.iter().map(|id| Ok((*id, missing_value(table, *id, &settings)?))).collect()
}

fn missing_value(table: &Table, id: ColumnId, settings: &Settings) -> SqlResult<Datum> {
    let Some(column) = table.column(id) else { return Ok(Datum::Null) };
    let Some(text) = column.missing.as_deref() else { return Ok(Datum::Null) };
    types::text::parse(column.ty, text, settings)
}
