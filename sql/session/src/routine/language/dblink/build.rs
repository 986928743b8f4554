//! The functions of `dblink` that look at a local table: its primary key, and statements that copy one of its rows.

use super::super::cache::current_view;
use super::super::tablefunc::{Rows, argument, query};
use super::{Call, text};
use crate::common::missing::missing_relation;
use crate::common::quote::identifier;
use crate::foreign::literal;
use catalog::Table;
use catalog::acl::right;
use plan::CatalogView;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, oid, sqlstate};

/// The table of the first argument, and its name as SQL.
fn table(call: &mut Call<'_>) -> SqlResult<(Arc<Table>, String)> {
    let (view, name) = (current_view(call.shared, call.transaction), argument(call, 0));
    view.check_reg_schemas(oid::REGCLASS, &name)?;
    let found = view.reg_oid(oid::REGCLASS, &name).ok_or_else(|| missing_relation(None, &name))?;
    view.need_of(found, right::SELECT)?;
    let table = view.catalog.table(found).ok_or_else(|| {
        SqlError::new(sqlstate::WRONG_OBJECT_TYPE, format!("\"{name}\" is not a table"))
    })?;
    Ok((table.clone(), view.display_name(found)))
}

pub(super) fn primary_key(call: &mut Call<'_>) -> SqlResult<Rows> {
    let (table, _) = table(call)?;
    let key = table.indexes.iter().filter(|own| own.is_primary).flat_map(|own| &own.columns);
    let columns = key.filter_map(|part| table.column(part.column)).zip(1..);
    Ok(columns
        .map(|(own, at)| vec![Datum::Int4(at), Datum::Text(own.name.as_str().into())])
        .collect())
}

fn elements<'c>(call: &'c Call<'_>, at: usize) -> &'c [Datum] {
    match call.args.get(at) {
        Some(Datum::Array(array)) => &array.values,
        _ => &[],
    }
}

/// The places of the key among so many columns.
fn key(call: &Call<'_>, columns: usize) -> SqlResult<Vec<usize>> {
    let invalid = |message: String| SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message);
    let count = match call.args.get(2) {
        Some(Datum::Int4(count @ 1..)) if !elements(call, 1).is_empty() => *count as usize,
        _ => return Err(invalid("number of key attributes must be > 0".to_owned())),
    };

    let place = |number: &Datum| {
        let number = if let Datum::Int2(number) = number { *number } else { 0 };
        let place = usize::try_from(number).ok().and_then(|number| number.checked_sub(1));
        place
            .filter(|place| *place < columns)
            .ok_or_else(|| invalid(format!("invalid attribute number {number}")))
    };
    elements(call, 1).iter().take(count).map(place).collect()
}

/// The values of a key as constants; `None` for NULL.
fn constants(
    call: &Call<'_>,
    at: usize,
    count: usize,
    side: &str,
) -> SqlResult<Vec<Option<String>>> {
    if elements(call, at).len() != count {
        let message = format!("{side} key array length must match number of key attributes");
        return Err(SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, message));
    }
    let constant = |value: &Datum| match value {
        Datum::Text(text) => Some(literal(text)),
        _ => None,
    };
    Ok(elements(call, at).iter().map(constant).collect())
}

fn condition(names: &[String], key: &[usize], values: &[Option<String>]) -> String {
    let one = |(at, value): (&usize, &Option<String>)| match value {
        Some(value) => format!("{} = {value}", names[*at]),
        None => format!("{} IS NULL", names[*at]),
    };
    key.iter().zip(values).map(one).collect::<Vec<_>>().join(" AND ")
}

/// `dblink_build_sql_insert`, `_update` and `_delete`.
pub(super) async fn statement(call: &mut Call<'_>) -> SqlResult<Rows> {
    let (table, name) = table(call)?;
    let names: Vec<String> = table.visible_columns().map(|own| identifier(&own.name)).collect();
    let key = key(call, names.len())?;
    let target = constants(call, call.args.len() - 1, key.len(), "target");
    if call.body() == "dblink_build_sql_delete" {
        return Ok(text(&format!(
            "DELETE FROM {name} WHERE {}",
            condition(&names, &key, &target?)
        )));
    }

    let (source, target) = (constants(call, 3, key.len(), "source")?, target?);
    let found = format!("SELECT * FROM {name} WHERE {} LIMIT 2", condition(&names, &key, &source));
    let sql = format!("SELECT *, pg_catalog.count(*) OVER () FROM ({found}) found");
    let mut values = only_row(call, &sql).await?;
    for (at, value) in key.iter().zip(&target) {
        values[*at] = value.clone().unwrap_or("NULL".to_owned());
    }

    if call.body() == "dblink_build_sql_insert" {
        let (names, values) = (names.join(","), values.join(","));
        return Ok(text(&format!("INSERT INTO {name}({names}) VALUES({values})")));
    }
    let set: Vec<_> =
        names.iter().zip(values).map(|(own, value)| format!("{own} = {value}")).collect();
    let condition = condition(&names, &key, &target);
    Ok(text(&format!("UPDATE {name} SET {} WHERE {condition}", set.join(", "))))
}

/// Its values as constants. A function for one value gets only the first row, so the last column counts them.
async fn only_row(call: &mut Call<'_>, sql: &str) -> SqlResult<Vec<String>> {
    let ((types, rows), settings) = (query(call, sql).await?, call.shared.settings());
    let Some([row @ .., Datum::Int8(1)]) = rows.first().map(Vec::as_slice) else {
        let message = match rows.is_empty() {
            true => "source row not found",
            false => "source criteria matched more than one record",
        };
        return Err(SqlError::new(sqlstate::CARDINALITY_VIOLATION, message));
    };

    let constant = |(value, ty): (&Datum, types::SqlType)| match value {
        Datum::Null => "NULL".to_owned(),
        value => literal(&types::text::to_string(value, ty, &settings)),
    };
    Ok(row.iter().zip(types).map(constant).collect())
}
