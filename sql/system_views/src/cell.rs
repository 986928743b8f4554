//! Values of columns.

use catalog::{Column, Setting, Table};
use sql::common::values::vector;
use std::sync::Arc;
use types::{Array, Datum, Oid, oid};

/// What a column has in rows that do not set it.
pub(super) fn empty(table: &Table, column: &Column) -> Datum {
    // A monitor would take 0 for a measurement.
    if table.name.starts_with("pg_stat_") || table.name.starts_with("pg_statio_") {
        return Datum::Null;
    }

    // The catalogs of PostgreSQL mostly have 0 and false where others have NULL.
    match column.ty.oid {
        oid::BOOL => Datum::Bool(false),
        oid::INT2 => Datum::Int2(0),
        oid::INT4 => Datum::Int4(0),
        oid::INT8 => Datum::Int8(0),
        oid::FLOAT4 => Datum::Float4(0.0),
        oid::FLOAT8 => Datum::Float8(0.0),
        oid::NUMERIC => Datum::Numeric(Arc::new(types::Numeric::ZERO)),
        oid::OID | oid::REGPROC | oid::XID => Datum::Oid(0),
        _ if !column.is_not_null => Datum::Null,
        oid::CHAR => Datum::Char(0),
        oid::NAME | oid::TEXT => text(""),
        oid::INT2VECTOR => vector(oid::INT2, Vec::new()),
        oid::OIDVECTOR => vector(oid::OID, Vec::new()),
        _ => Datum::Null,
    }
}

pub(super) fn text(value: impl AsRef<str>) -> Datum {
    Datum::Text(value.as_ref().into())
}

pub(super) fn opt_text(value: Option<impl AsRef<str>>) -> Datum {
    value.map_or(Datum::Null, text)
}

pub(super) fn id(value: Oid) -> Datum {
    Datum::Oid(value)
}

pub(super) fn int2(value: i16) -> Datum {
    Datum::Int2(value)
}

pub(super) fn int4(value: impl TryInto<i32>) -> Datum {
    Datum::Int4(value.try_into().unwrap_or(i32::MAX))
}

pub(super) fn int8(value: impl TryInto<i64>) -> Datum {
    Datum::Int8(value.try_into().unwrap_or(i64::MAX))
}

pub(super) fn yes(value: bool) -> Datum {
    Datum::Bool(value)
}

/// A value of the type `"char"`.
pub(super) fn letter(value: char) -> Datum {
    Datum::Char(value as u8)
}

/// `YES` or `NO`, as the information schema says it.
pub(super) fn yes_no(value: bool) -> Datum {
    text(if value { "YES" } else { "NO" })
}

pub(super) fn array(element: Oid, values: Vec<Datum>) -> Datum {
    Datum::Array(Arc::new(Array::one_dimensional(element, values)))
}

/// An array; NULL without any values.
pub(super) fn array_or_null(element: Oid, values: Vec<Datum>) -> Datum {
    if values.is_empty() { Datum::Null } else { array(element, values) }
}

/// An array of texts; NULL without any.
pub(super) fn texts(values: &[impl AsRef<str>]) -> Datum {
    array_or_null(oid::TEXT, values.iter().map(text).collect())
}

/// Settings as an array of `name=value`; NULL without any.
pub(super) fn assignments<'s>(settings: impl IntoIterator<Item = &'s Setting>) -> Datum {
    let shown = |setting: &Setting| text(assignment(&setting.name, &setting.value));
    array_or_null(oid::TEXT, settings.into_iter().map(shown).collect())
}

/// `name=value`. Releases have stored lists of names without their quotes. Those that are empty or have blanks get
/// them back: pg_dump would make a SET without a value of such a list.
pub(super) fn assignment(name: &str, value: &str) -> String {
    let needs_quotes = |item: &str| item.is_empty() || item.contains(char::is_whitespace);
    let items = || value.split(',').map(str::trim);
    if !sql::state::guc::has_names(name) || value.contains('"') || !items().any(needs_quotes) {
        return format!("{name}={value}");
    }

    let shown =
        |item: &str| if needs_quotes(item) { format!("\"{item}\"") } else { item.to_owned() };
    format!("{name}={}", items().map(shown).collect::<Vec<_>>().join(", "))
}

/// Milliseconds since 1970 as a timestamptz.
pub(super) fn moment(millis: u64) -> Datum {
    Datum::Timestamptz(millis as i64 * 1000 - 946_684_800_000_000)
}

#[cfg(test)]
mod tests {
    use super::assignment;

    #[test]
    fn stored_lists_get_their_quotes_back() {
        assert_eq!(assignment("search_path", ""), r#"search_path="""#);
        assert_eq!(assignment("search_path", ", a, B c"), r#"search_path="", a, "B c""#);
        assert_eq!(assignment("search_path", r#"a,"b, c""#), r#"search_path=a,"b, c""#);
        assert_eq!(assignment("application_name", "a b"), "application_name=a b");
    }
}
