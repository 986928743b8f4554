//! `sharddb.commits`: a row for each commit and table, in the order of the commits.

use super::commit_id;
use super::period::Period;
use super::reader::{ChangeReader, Window, is_below};
use crate::access::changes::ChangeAccess;
use crate::common::quote;
use crate::resolve::statement_context::StatementContext;
use base::Timestamp;
use catalog::{CatalogSnapshot, Oid, Table};
use executor::ExecResult;
use executor::spill::ResultRows;
use spill::{Cursor, RecordCursor, Sorter};
use std::collections::BTreeMap;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult};

/// Bytes of a run of the sort.
const RUN_BYTES: usize = 8 << 20;

/// A commit and a table.
type Place = (Timestamp, Oid);

/// Rows inserted, updated and deleted.
type Counts = [u64; 3];

pub(super) async fn list(view: &StatementContext, args: &[Datum]) -> ExecResult<ResultRows> {
    let access = ChangeAccess::new(view, view.role)?;
    let top = if let Datum::Oid(table) = args[2] { Some(table) } else { None };
    if let Some(table) = top.and_then(|table| view.catalog.table(table)) {
        access.check_read(table)?;
    }
    let is_listed = |catalog: &CatalogSnapshot, table: &Table| {
        top.is_none_or(|top| is_below(catalog, table, top)) && access.check_read(table).is_ok()
    };

    let period = Period::between(view, (&args[0], &args[1])).await?;
    let (mut after, mut rows) = (period.after, ResultRows::default());
    while after < period.upto {
        let window = Window::open(view, after, period.upto).await?;
        let mut sorted =
            count(&window, &is_listed).await?.finish(&**view.shared.engine.clock()).await?;
        while let Some((place, mut counts)) = sorted.peek().map(decode).transpose()? {
            sorted.feed(|_| false).await?;
            while let Some((_, more)) =
                sorted.peek().map(decode).transpose()?.filter(|(next, _)| *next == place)
            {
                counts.iter_mut().zip(more).for_each(|(sum, more)| *sum += more);
                sorted.feed(|_| false).await?;
            }

            let row = describe(&window, place, &is_listed).map(|ddl| {
                let head = [commit_id(place.0), period.time_of(place.0), Datum::Oid(place.1)];
                let counts = counts.map(|count| Datum::Int8(count as i64));
                head.into_iter().chain(counts).chain([ddl]).collect::<Vec<Datum>>()
            });
            rows.extend(row, || view.shared.limits()).await?;
        }
        after = window.upto;
    }
    Ok(rows)
}

/// Partial counts, and an empty one for each change of a table's definition.
async fn count(
    window: &Window<'_>,
    is_listed: &(dyn Fn(&CatalogSnapshot, &Table) -> bool + Sync),
) -> ExecResult<Sorter> {
    let (shared, mut sorter) = (&window.view.shared, Sorter::default());
    for commit in window.catalogs.commits() {
        for object in window.catalogs.changed(commit) {
            push(&mut sorter, (commit, *object), Counts::default());
        }
    }

    let listed = window.tables().filter(|(catalog, table)| is_listed(catalog, table));
    let tables: Vec<&Arc<Table>> = listed.map(|(_, table)| table).collect();
    let mut reader = ChangeReader::open(window, &tables).await?;
    loop {
        let mut counts: BTreeMap<Place, Counts> = BTreeMap::new();
        for (table, row) in reader.next().await? {
            let kind = usize::from(row.old.is_some()) + usize::from(row.new.is_none());
            counts.entry((row.ts, table)).or_default()[kind] += 1;
        }
        if counts.is_empty() {
            return Ok(sorter);
        }

        for (place, counts) in counts {
            push(&mut sorter, place, counts);
        }
        if sorter.bytes() >= RUN_BYTES {
            sorter.end_run(&**shared.engine.clock(), &shared.limits()).await?;
        }
    }
}

/// The column `ddl`. `None` if the object was no listed table at that time.
fn describe(
    window: &Window<'_>,
    (commit, oid): Place,
    is_listed: &dyn Fn(&CatalogSnapshot, &Table) -> bool,
) -> Option<Datum> {
    let (earlier, later) = (window.catalogs.at(commit.prev()), window.catalogs.at(commit));
    let (before, after) = (earlier.table(oid), later.table(oid));
    let (catalog, table) = after.map(|own| (later, own)).or(before.map(|own| (earlier, own)))?;
    if !window.has(catalog, table) || !is_listed(catalog, table) {
        return None;
    }

    let command = match (before, after) {
        (Some(before), Some(after)) if before.version == after.version => return Some(Datum::Null),
        (Some(before), Some(after)) if before.truncations < after.truncations => "TRUNCATE",
        (Some(_), Some(_)) => "ALTER",
        (Some(_), None) => "DROP",
        (None, _) => "CREATE",
    };
    let name = quote::qualified(&catalog.schema(table.schema)?.name, &table.name);
    Some(Datum::Text(format!("{command} {name}").into()))
}

fn push(sorter: &mut Sorter, (commit, table): Place, counts: Counts) {
    let key = [commit.0, table.into()].map(u64::to_be_bytes);
    sorter.push(key.as_flattened(), &[counts.map(u64::to_be_bytes).as_flattened()]);
}

fn decode(record: &RecordCursor) -> SqlResult<(Place, Counts)> {
    match (record.key().as_chunks::<8>().0, record.value().as_chunks::<8>().0) {
        (&[commit, table], &[inserted, updated, deleted]) => {
            let place = (Timestamp(u64::from_be_bytes(commit)), u64::from_be_bytes(table) as Oid);
            Ok((place, [inserted, updated, deleted].map(u64::from_be_bytes)))
        }
        _ => Err(SqlError::internal("a sorted count is damaged")),
    }
}
