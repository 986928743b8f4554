//! `sharddb.changes`: the old and the new row of each change, as values of the table's present row type.

use super::commit_id;
use super::period::Period;
use super::reader::{ChangeReader, Window, is_below};
use crate::access::changes::ChangeAccess;
use crate::audit;
use crate::resolve::statement_context::StatementContext;
use crate::routine::as_of::check_added_column;
use crate::state::past::altered_domain;
use base::{Key, Timestamp};
use bytes::Bytes;
use catalog::acl::right;
use catalog::layout::RowReader;
use catalog::{CatalogSnapshot, Object, Oid, Table, TableKind};
use executor::ExecResult;
use executor::spill::ResultRows;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use types::{Datum, Record, RowType, SqlError, SqlResult, sqlstate};

/// Makes records of stored rows.
struct Records<'a> {
    window: &'a Window<'a>,
    named: &'a Table,
    row_type: Arc<RowType>,
    /// By the table that holds the rows, its version, and that of the named one.
    layouts: BTreeMap<(Oid, u64, u64), Layout>,
    /// The catalogs whose domains were found to be those of now.
    checked: BTreeSet<u64>,
}

/// How the rows of one version of a table are read.
struct Layout {
    reader: RowReader,
    /// For each field: its position there, and what it is without one.
    fields: Vec<(Option<usize>, Datum)>,
}

pub(super) async fn list(
    view: &StatementContext,
    row_type: Oid,
    args: &[Datum],
) -> ExecResult<ResultRows> {
    let (named, row_type) = table_of_rows(view, row_type)?;
    let access = ChangeAccess::new(view, view.role)?;
    access.check_read(named)?;
    audit::log_table_access(view, named, right::SELECT)?;

    let period = match (&args[1], &args[2], &args[3]) {
        (Datum::Null, Datum::Null, Datum::Int8(id)) => Period::of_commit(view, *id).await?,
        (since, until, Datum::Null) => Period::between(view, (since, until)).await?,
        _ => return Err(invalid("give either times or a commit").into()),
    };
    let most = match args[4] {
        Datum::Int8(most) => usize::try_from(most).map_err(|_| invalid("max_rows is negative"))?,
        _ => usize::MAX,
    };

    let (mut after, mut rows) = (period.after, ResultRows::default());
    while after < period.upto && rows.count() < most {
        let window = Window::open(view, after, period.upto).await?;
        let below = window.tables().filter(|(catalog, table)| is_below(catalog, table, named.oid));
        let tables: Vec<&Arc<Table>> = below.map(|(_, table)| table).collect();
        tables.iter().try_for_each(|table| access.check_read(table))?;

        let reader = ChangeReader::open(&window, &tables).await?;
        let (row_type, layouts, checked) = (row_type.clone(), BTreeMap::new(), BTreeSet::new());
        let mut records = Records { window: &window, named, row_type, layouts, checked };
        records.list(reader, (&period, most), &mut rows).await?;
        after = window.upto;
    }
    Ok(rows)
}

fn table_of_rows(view: &StatementContext, ty: Oid) -> SqlResult<(&Table, Arc<RowType>)> {
    let table = view.catalog.object_with(ty).and_then(Table::of);
    let table = table
        .filter(|own| own.row_type == ty && own.kind == TableKind::Ordinary && !own.is_foreign());
    table.map(|own| &**own).zip(types::fields_of(ty)).ok_or_else(|| {
        let message = format!("{} is not the row type of a permanent table", types::sql_name(ty));
        SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
            .with_hint("Name the table as in sharddb.changes(NULL::orders).")
    })
}

fn invalid(message: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

/// A write trusts the type of a value, so an old one would get past a shorter length or a new constraint of a domain.
fn other_type(message: String) -> SqlError {
    SqlError::not_supported(message)
        .with_hint("Begin at a later time, or read the past with sharddb.read_at.")
}

/// Fails unless the domains of a table accept the values of the rows that it had under a catalog.
fn check_domains(view: &StatementContext, table: &Table, then: &CatalogSnapshot) -> SqlResult<()> {
    let (before, mut types) = (then.table(table.oid), Vec::new());
    for column in table.visible_columns() {
        match before.is_some_and(|before| before.column(column.id).is_none()) {
            true => check_added_column(&view.shared, column, &column.missing_value()?)?,
            false => types.push(column.ty.oid),
        }
    }

    match altered_domain((then, &view.catalog), types) {
        Some(domain) => Err(other_type(format!("domain \"{domain}\" has been altered since"))),
        None => Ok(()),
    }
}

impl Records<'_> {
    /// Adds rows until there are `most`.
    async fn list(
        &mut self,
        mut reader: ChangeReader<'_>,
        (period, most): (&Period, usize),
        rows: &mut ResultRows,
    ) -> ExecResult<()> {
        let (window, mut time) = (self.window, (Timestamp::ZERO, Datum::Null));
        loop {
            let portion = reader.next().await?;
            if portion.is_empty() {
                return Ok(());
            }

            for (table, row) in portion {
                // It may have been attached or detached in between.
                let catalog = window.catalogs.at(row.ts);
                if !catalog.table(table).is_some_and(|own| is_below(catalog, own, self.named.oid)) {
                    continue;
                }
                if time.0 != row.ts {
                    time = (row.ts, period.time_of(row.ts));
                }

                let operation = match (&row.old, &row.new) {
                    (None, _) => "INSERT",
                    (_, None) => "DELETE",
                    _ => "UPDATE",
                };
                let old = self.record(table, row.old.as_ref(), row.ts.prev()).await?;
                let new = self.record(table, row.new.as_ref(), row.ts).await?;
                let operation = Datum::Text(operation.into());
                let values = vec![commit_id(row.ts), time.1.clone(), operation, old, new];
                rows.extend([values], || window.view.shared.limits()).await?;
                if rows.count() >= most {
                    return Ok(());
                }
            }
        }
    }

    async fn record(
        &mut self,
        table: Oid,
        row: Option<&(Key, Bytes)>,
        at: Timestamp,
    ) -> ExecResult<Datum> {
        let (window, then) = (self.window, self.window.catalogs.at(at));
        let Some((row, holder)) = row.zip(then.table(table)) else { return Ok(Datum::Null) };
        if self.checked.insert(then.id()) {
            check_domains(window.view, self.named, then)?;
        }

        let version = then.table(self.named.oid).map_or(0, |named| named.version);
        let layout = match self.layouts.entry((table, holder.version, version)) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                new.insert(Layout::of(&window.view.catalog, self.named, then, holder)?)
            }
        };

        let mut values = window.values(&layout.reader, row, at).await?;
        let fields = layout.fields.iter().map(|(position, absent)| match position {
            Some(at) => std::mem::replace(&mut values[*at], Datum::Null),
            None => absent.clone(),
        });
        let record = Record { row_type: self.row_type.clone(), values: fields.collect() };
        Ok(Datum::Record(Arc::new(record)))
    }
}

impl Layout {
    fn of(
        now: &CatalogSnapshot,
        named: &Table,
        then: &CatalogSnapshot,
        holder: &Table,
    ) -> SqlResult<Layout> {
        // While the storage is the same, the present definition reads all of its rows.
        let same = now.table(holder.oid).filter(|own| own.storage_id == holder.storage_id);
        let (holder, top) = match same.filter(|own| is_below(now, own, named.oid)) {
            Some(present) => (&**present, named),
            None => (holder, then.table(named.oid).map_or(named, |own| &**own)),
        };

        // A partition has the columns of the table above it under the same names.
        let (mut fields, mut needed) = (Vec::new(), Vec::new());
        for column in named.visible_columns() {
            let stored = top.column(column.id).and_then(|own| holder.column_named(&own.name));
            if stored.is_some_and(|own| own.ty != column.ty) {
                let (column, table) = (&column.name, &named.name);
                let message = format!("column \"{column}\" of table \"{table}\" had another type");
                return Err(other_type(message));
            }
            needed.extend(stored.map(|own| own.id));
            fields.push((stored.and_then(|own| holder.position(own.id)), column.missing_value()?));
        }
        Ok(Layout { reader: RowReader::for_columns(holder, &needed)?, fields })
    }
}
