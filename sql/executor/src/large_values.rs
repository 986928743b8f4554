//! Fetches the large values of stored rows, which must precede their decoding (`docs/design/storage.md#large-values`).

use crate::errors::ExecResult;
use base::chunks::{has_references, total_bytes};
use base::layout::table_of;
use base::{BoxFuture, Key, Span};
use bytes::Bytes;
use futures::future::{Either, Ready, ready};
use plan::batch::add_slots;
use plan::physical::{Scan, WriteTarget};
use schema::large_values::{chunks_of, inline, references, with_deferred_values};
use schema::{ColumnId, stored_columns};
use std::collections::BTreeSet;
use txn::{Txn, TxnScan, TxnScanPage};

/// Bytes of large values that are fetched at a time.
pub(crate) const PORTION_BYTES: usize = 16 << 20;

/// Ready at once, without an allocation, if no row has references.
pub type Resolution<'a> = Either<Ready<ExecResult<()>>, BoxFuture<'a, ExecResult<()>>>;

/// Puts the values of some columns in place of their references.
pub fn resolve<'a>(
    storage: u32,
    rows: impl IntoIterator<Item = &'a mut Bytes>,
    columns: impl FnOnce() -> Vec<ColumnId>,
    txn: &'a mut Txn,
) -> Resolution<'a> {
    let rows: Vec<_> = rows.into_iter().filter(|row| has_references(row)).collect();
    match rows.is_empty() {
        true => Either::Left(ready(Ok(()))),
        false => Either::Right(fetch(storage, rows, columns(), txn)),
    }
}

#[inline(never)]
fn fetch<'a>(
    storage: u32,
    mut rows: Vec<&'a mut Bytes>,
    columns: Vec<ColumnId>,
    txn: &'a mut Txn,
) -> BoxFuture<'a, ExecResult<()>> {
    Box::pin(async move {
        let (mut chunks, mut places, mut bytes) = (Vec::new(), Vec::new(), 0);
        for at in 0..rows.len() {
            let own = chunks_of(storage, &rows[at][..], &columns)?;
            places.extend((!own.is_empty()).then(|| (at, chunks.len()..chunks.len() + own.len())));
            bytes += total_bytes(&own);
            chunks.extend(own);

            if bytes >= PORTION_BYTES || bytes > 0 && at + 1 == rows.len() {
                types::memory::need(std::mem::take(&mut bytes)).map_err(types::SqlError::from)?;
                let values = txn.get_chunks(&chunks).await?;
                for (at, own) in places.drain(..) {
                    *rows[at] = inline(&rows[at][..], &columns, &values[own])?;
                }
                chunks.clear();
            }
        }
        Ok(())
    })
}

/// One page of a forward scan over rows, with the values of some columns.
pub fn scan<'a>(
    request: TxnScan,
    columns: Vec<ColumnId>,
    txn: &'a mut Txn,
) -> BoxFuture<'a, ExecResult<TxnScanPage>> {
    Box::pin(async move {
        let Span { start, end } = request.span.clone();
        let mut page = txn.scan(request).await?;
        shorten(&mut page, end, &columns)?;
        let storage = table_of(&start).unwrap_or_default();
        resolve(storage, values_of(&mut page.rows), || columns, txn).await?;
        Ok(page)
    })
}

/// Ends a page of a forward scan up to `end` where its large values would take too much memory.
pub fn shorten(page: &mut TxnScanPage, end: Key, columns: &[ColumnId]) -> ExecResult<()> {
    let count = portion(&page.rows, columns)?;
    if let Some((next, _)) = page.rows.drain(count..).next() {
        page.resume = Some(Span::new(next, end));
    }
    Ok(())
}

/// How many of some rows may be resolved together; one at least.
pub(crate) fn portion(rows: &[(Key, Bytes)], columns: &[ColumnId]) -> ExecResult<usize> {
    let mut bytes = 0;
    for (at, (_, row)) in rows.iter().enumerate().filter(|(_, (_, row))| has_references(row)) {
        let wanted = references(row)?.into_iter().filter(|own| columns.contains(&own.column));
        bytes += wanted.map(|own| own.bytes).sum::<usize>();
        if bytes >= PORTION_BYTES {
            return Ok(at + 1);
        }
    }
    Ok(rows.len())
}

pub fn values_of(rows: &mut [(Key, Bytes)]) -> impl Iterator<Item = &mut Bytes> {
    rows.iter_mut().map(|(_, value)| value)
}

/// The columns whose values a scan needs.
pub(crate) fn read_by(scan: &Scan) -> Vec<ColumnId> {
    scan.columns.iter().filter(|own| !own.is_deferred).map(|own| own.id).collect()
}

/// True if a scan cannot decode a row as it is.
pub(crate) fn needs_chunks(scan: &Scan, row: &[u8]) -> bool {
    has_references(row) && !chunks_of(0, row, &read_by(scan)).is_ok_and(|own| own.is_empty())
}

/// [`resolve`] for the rows of a scan.
pub(crate) fn resolve_scanned<'a>(
    scan: &Scan,
    rows: impl IntoIterator<Item = &'a mut Bytes>,
    txn: &'a mut Txn,
) -> Resolution<'a> {
    resolve(scan.table.storage_id, rows, || read_by(scan), txn)
}

/// [`resolve`] for what indexes and foreign keys look at. Other large values are deferred.
pub(crate) async fn resolve_constrained(
    target: &WriteTarget,
    rows: &mut [Option<Bytes>],
    txn: &mut Txn,
) -> ExecResult<()> {
    resolve_only(target, || constrained(target), rows, txn).await
}

/// [`resolve`] for rows that an update of the `assigned` positions replaces. The `unread` columns are deferred,
/// unless this table needs them: a partition may have keys, checks and triggers of its own.
pub(crate) async fn resolve_replaced(
    target: &WriteTarget,
    (assigned, unread): (&[usize], &[String]),
    rows: &mut [Option<Bytes>],
    txn: &mut Txn,
) -> ExecResult<()> {
    resolve_only(target, || read_by_update(target, assigned, unread), rows, txn).await
}

fn read_by_update(target: &WriteTarget, assigned: &[usize], unread: &[String]) -> Vec<ColumnId> {
    let table = &target.table;
    let mut read: BTreeSet<usize> =
        table.key.iter().filter_map(|key| table.position(key.column)).collect();
    let partition_keys = target.memberships.iter().flat_map(|level| &level.key);
    partition_keys.for_each(|expr| add_slots(expr, &mut read));

    // Chunks move with their row's key or partition.
    let mut written = assigned.iter().chain(target.generated.iter().map(|(at, _)| at));
    let needs_all = written.any(|at| read.contains(at))
        || target.triggers.is_some()
        || target.seen_by.is_some()
        || target.published_in.is_some();

    (target.generated.iter().map(|(_, expr)| expr))
        .chain(target.checks.iter().chain(&target.view_checks).map(|(_, expr)| expr))
        .chain(target.policy_checks.iter().map(|check| &check.condition))
        .for_each(|expr| add_slots(expr, &mut read));
    let columns = table.columns.iter().enumerate().filter(|(at, own)| {
        table.has_values(own) && (needs_all || read.contains(at) || !unread.contains(&own.name))
    });
    columns.map(|(_, own)| own.id).chain(constrained(target)).collect()
}

async fn resolve_only(
    target: &WriteTarget,
    columns: impl FnOnce() -> Vec<ColumnId>,
    rows: &mut [Option<Bytes>],
    txn: &mut Txn,
) -> ExecResult<()> {
    resolve(target.table.storage_id, rows.iter_mut().flatten(), columns, txn).await?;
    for row in rows.iter_mut().flatten().filter(|row| has_references(row)) {
        *row = with_deferred_values(target.table.storage_id, row, |_| true)?.into_owned().into();
    }
    Ok(())
}

fn constrained(target: &WriteTarget) -> Vec<ColumnId> {
    let (table, mut positions) = (&target.table, BTreeSet::new());
    target.predicates.iter().for_each(|(_, expr)| add_slots(expr, &mut positions));
    let indexed = table
        .indexes
        .iter()
        .flat_map(|index| stored_columns(table, index).chain(table.key_sources(index)));
    let referencing = target.parents.iter().flat_map(|parent| parent.key.columns.iter().copied());
    positions.iter().map(|at| table.columns[*at].id).chain(indexed).chain(referencing).collect()
}
