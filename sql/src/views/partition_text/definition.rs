//! The key of a partitioned table and the bounds of a partition, as statements name them.

use super::super::describe::expression;
use crate::session::quote;
use crate::session::view::SessionView;
use catalog::{
    BoundKind, BoundValue, PartitionBound, PartitionKey, PartitionKeyPart, PartitionStrategy, Table,
};
use types::{Settings, SqlType, oid};

/// What follows PARTITION BY, as `pg_get_partkeydef` prints it: `RANGE (logdate, lower(city))`.
pub(crate) fn key_text(view: &SessionView, table: &Table) -> Option<String> {
    let key = table.partition_key.as_ref()?;
    let strategy = match key.strategy {
        PartitionStrategy::Range => "RANGE",
        PartitionStrategy::List => "LIST",
        PartitionStrategy::Hash => "HASH",
    };
    let part = |part: &PartitionKeyPart| match &part.expression {
        None => quote::identifier(table.column(part.column).map_or("", |column| &column.name)),
        Some(stored) => key_expression(view, table, stored),
    };
    let parts: Vec<String> = key.parts.iter().map(part).collect();
    Some(format!("{strategy} ({})", parts.join(", ")))
}

fn key_expression(view: &SessionView, table: &Table, stored: &str) -> String {
    // Anything but a call has parentheses around it.
    let text = expression(view, stored, Some(table), false);
    let is_call = text.ends_with(')') && !text.starts_with('(');
    if is_call { text } else { format!("({text})") }
}

/// What follows PARTITION OF: `FOR VALUES FROM ('2024-01-01') TO ('2025-01-01')`.
pub(crate) fn bound_text(bound: &PartitionBound, key: &PartitionKey) -> String {
    if bound.is_default {
        return "DEFAULT".to_owned();
    }
    let list = |values| value_list(values, key);

    match key.strategy {
        PartitionStrategy::List => format!("FOR VALUES IN ({})", list(&bound.values)),
        PartitionStrategy::Range => {
            format!("FOR VALUES FROM ({}) TO ({})", list(&bound.from), list(&bound.to))
        }
        PartitionStrategy::Hash => {
            format!("FOR VALUES WITH (modulus {}, remainder {})", bound.modulus, bound.remainder)
        }
    }
}

/// The values of a bound, with commas between them.
fn value_list(values: &[BoundValue], key: &PartitionKey) -> String {
    // A list partition has many values for the only part of the key.
    let last = key.parts.last().map_or(SqlType::TEXT, |part| part.ty);
    let types = key.parts.iter().map(|part| part.ty).chain(std::iter::repeat(last));
    values.iter().zip(types).map(|(value, ty)| shown(value, ty)).collect::<Vec<_>>().join(", ")
}

/// A value of a bound without its type, which the key tells.
fn shown(value: &BoundValue, ty: SqlType) -> String {
    let text = &value.text;
    let is_number = text.starts_with(|c: char| c.is_ascii_digit());
    match value.kind {
        BoundKind::Null => "NULL".to_owned(),
        BoundKind::MinValue => "MINVALUE".to_owned(),
        BoundKind::MaxValue => "MAXVALUE".to_owned(),
        BoundKind::Value => match ty.oid {
            // PostgreSQL writes these numbers without quotes, and all other values with them.
            oid::INT4 if is_number => text.clone(),
            oid::NUMERIC if is_number && text.contains(['.', 'e', 'E']) => text.clone(),
            oid::BOOL => if text.starts_with('t') { "true" } else { "false" }.to_owned(),
            _ => quote::literal(&present(text, ty)),
        },
    }
}

/// A label of an enum may have got another name since the bound was made.
fn present(text: &str, ty: SqlType) -> String {
    let settings = Settings::default();
    match types::labels_of(ty.oid).map(|_| types::text::parse(ty, text, &settings)) {
        Some(Ok(label)) => types::text::to_string(&label, ty, &settings),
        _ => text.to_owned(),
    }
}
