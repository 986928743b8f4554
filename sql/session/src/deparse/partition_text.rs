//! Partitions written back as SQL: keys, bounds, and the condition that the rows of a partition
//! satisfy.

use super::sql_names::with_schema;
use crate::common::quote;
use crate::resolve::statement_context::StatementContext;
use crate::resolve::stored::expression;
use catalog::{
    BoundKind, BoundValue, CatalogSnapshot, Object, OperatorClass, PartitionBound, PartitionKey,
    PartitionKeyPart, PartitionStrategy, Table,
};
use functions::PARTITION_SEED;
use grammar::utility::definition::DefinedKind;
use grammar::{column_reference, expression_reference, function_reference, renumbered};
use std::sync::Arc;
use types::{Settings, SqlType, oid};

/// The partitioned tables and partitions above a table, the nearest first, itself included.
pub fn ancestors(catalog: &CatalogSnapshot, table: &Arc<Table>) -> Vec<Arc<Table>> {
    let mut out = vec![table.clone()];
    while let Some(last) = out.last().filter(|table| table.is_partition())
        && let Some(parent) = last.parents.first().and_then(|oid| catalog.table(*oid)).cloned()
    {
        out.push(parent);
    }
    out
}

// The condition that the rows of a partition satisfy, by its own bounds and those of the tables
// above it.

/// The condition that the bounds of a partition, and of those that it lies in, put on its rows: a stored
/// expression over its columns.
pub fn stored_condition(catalog: &CatalogSnapshot, partition: &Table) -> Option<String> {
    condition(catalog, partition, false)
}

/// The same for a query of the server over the rows. It reads the same under any settings. `satisfies_hash_partition` calls no functions of users: it gets their hashes,
/// in arrays.
pub fn checked_condition(catalog: &CatalogSnapshot, partition: &Table) -> Option<String> {
    condition(catalog, partition, true)
}

fn condition(catalog: &CatalogSnapshot, partition: &Table, is_query: bool) -> Option<String> {
    let mut conditions = Vec::new();
    let mut lower = partition.clone();

    // A partition can be a partition of a partition, whose bounds hold for its rows too.
    while lower.bound.is_some() {
        let parent = catalog.table(*lower.parents.first()?)?.clone();
        conditions.extend(condition_of(catalog, &parent, &lower, (partition, is_query)));
        lower = (*parent).clone();
    }

    // PostgreSQL begins with the topmost table.
    conditions.reverse();
    (!conditions.is_empty()).then(|| conditions.join(" AND "))
}

/// The condition of one partition of a table, for a query of the server over the rows of `rows_of`.
pub fn condition_in(
    catalog: &CatalogSnapshot,
    parent: &Table,
    partition: &Table,
    rows_of: &Table,
) -> Option<String> {
    condition_of(catalog, parent, partition, (rows_of, true))
}

fn condition_of(
    catalog: &CatalogSnapshot,
    parent: &Table,
    partition: &Table,
    (rows_of, is_query): (&Table, bool),
) -> Option<String> {
    let (key, bound) = (parent.partition_key.as_ref()?, partition.bound.as_ref()?);
    let parts = key.parts.iter().map(|part| {
        let text = part_text(part, parent, (rows_of, is_query))?;
        let Some(function) = catalog.function(part.hash).filter(|_| is_query) else {
            return Some(text);
        };

        // A hash function of a user is called in the condition, and its result has to fit.
        let function = function_reference(part.hash, &function.name);
        Some(format!("ARRAY[ {function}({text}, {PARTITION_SEED}::int8)]"))
    });
    let parts: Vec<String> = parts.collect::<Option<_>>()?;
    if !bound.is_default {
        return Some(format!("({})", explicit(parent, key, &parts, bound)));
    }

    // DEFAULT holds what no other partition does.
    let others = catalog.children(parent);
    let others = others.filter_map(|other| other.bound.as_ref()).filter(|bound| !bound.is_default);
    let others: Vec<String> =
        others.map(|bound| format!("({})", explicit(parent, key, &parts, bound))).collect();
    (!others.is_empty()).then(|| format!("(NOT ({}))", others.join(" OR ")))
}

/// A part of the key over the columns of another table.
fn part_text(
    part: &PartitionKeyPart,
    parent: &Table,
    (rows_of, is_query): (&Table, bool),
) -> Option<String> {
    let there = |number: i16| number_in(rows_of, parent, number);

    // A reference to a column would make all of a query a stored text, which finds operators in any schema.
    let value = match &part.expression {
        Some(stored) if is_query => expression_reference(&renumbered(stored, there)?),
        Some(stored) => format!("({})", renumbered(stored, there)?),
        None if is_query => quote::identifier(&parent.column(part.column)?.name),
        None => column_reference(there(parent.column(part.column)?.attnum)?),
    };
    Some(match part.collation {
        0 => value,
        collation => {
            format!("({value} COLLATE {})", grammar::type_reference(collation, "collation"))
        }
    })
}

/// The number that a column of `parent` has in another table, where it has the same name.
fn number_in(table: &Table, parent: &Table, number: i16) -> Option<i16> {
    let column = parent.columns.iter().find(|column| column.attnum == number)?;
    table.column_named(&column.name).map(|column| column.attnum)
}

// The key of a partitioned table and the bounds of a partition, as statements name them.

/// What follows PARTITION BY, as `pg_get_partkeydef` prints it: `RANGE (logdate, lower(city))`.
pub fn key_text(view: &StatementContext, table: &Table) -> Option<String> {
    let key = table.partition_key.as_ref()?;
    let strategy = match key.strategy {
        PartitionStrategy::Range => "RANGE",
        PartitionStrategy::List => "LIST",
        PartitionStrategy::Hash => "HASH",
    };
    let part = |part: &PartitionKeyPart| match &part.expression {
        None => view.quoted(table.column(part.column).map_or("", |column| &column.name)),
        Some(stored) => key_expression(view, table, stored),
    };
    let parts: Vec<String> =
        key.parts.iter().map(|own| part(own) + &key_options(view, table, own)).collect();
    Some(format!("{strategy} ({})", parts.join(", ")))
}

/// The collation and the operator class of a part of the key, where they are not those of its column.
fn key_options(view: &StatementContext, table: &Table, part: &PartitionKeyPart) -> String {
    // Such a class ignores the collation, and has put `C` in its place.
    if let Some((class, _)) =
        crate::resolve::operator_class::operator_class_name(part.pattern_class)
    {
        return format!(" {class}");
    }

    let mut out = String::new();
    if part.collation != 0
        && table.column(part.column).is_none_or(|column| column.collation != part.collation)
    {
        let shown = view.shown_defined(DefinedKind::Collation, part.collation);
        out.extend(shown.map(|name| format!(" COLLATE {name}")));
    }

    if let Some(class) = hash_class(view, part) {
        out.push(' ');
        out += &match view.path.contains(&class.schema) {
            true => view.quoted(&class.name),
            false => with_schema(view, class.schema, &class.name),
        };
    }
    out
}

/// The user-defined operator class that hashes a part of the key.
pub fn hash_class<'v>(
    view: &'v StatementContext,
    part: &PartitionKeyPart,
) -> Option<&'v Arc<OperatorClass>> {
    let function = Some(part.hash).filter(|oid| *oid != 0)?;
    view.catalog
        .referencing(function)
        .filter_map(OperatorClass::of)
        .find(|class| class.hash == function)
}

fn key_expression(view: &StatementContext, table: &Table, stored: &str) -> String {
    // Anything but a call has parentheses around it.
    let text = expression(view, stored, Some(table), false);
    let is_call = text.ends_with(')') && !text.starts_with('(');
    if is_call { text } else { format!("({text})") }
}

/// What follows PARTITION OF: `FOR VALUES FROM ('2024-01-01') TO ('2025-01-01')`.
pub fn bound_text(bound: &PartitionBound, key: &PartitionKey, settings: &Settings) -> String {
    if bound.is_default {
        return "DEFAULT".to_owned();
    }
    let list = |values| value_list(values, key, settings);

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
fn value_list(values: &[BoundValue], key: &PartitionKey, settings: &Settings) -> String {
    // A list partition has many values for the only part of the key.
    let last = key.parts.last().map_or(SqlType::TEXT, |part| part.ty);
    let types = key.parts.iter().map(|part| part.ty).chain(std::iter::repeat(last));
    values
        .iter()
        .zip(types)
        .map(|(value, ty)| shown(value, ty, settings))
        .collect::<Vec<_>>()
        .join(", ")
}

/// A value of a bound without its type, which the key tells.
fn shown(value: &BoundValue, ty: SqlType, settings: &Settings) -> String {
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
            _ => binder::string_literal(&present(value, ty, settings), settings),
        },
    }
}

/// An enum may have other labels, and a composite type other fields, than when the bound was made.
fn present(value: &BoundValue, ty: SqlType, settings: &Settings) -> String {
    match value.value(ty) {
        Ok(value) => types::text::to_string(&value, ty, settings),
        Err(_) => value.text.clone(),
    }
}

// Bounds of a partition as a condition on the parts of the key.

fn explicit(
    parent: &Table,
    key: &PartitionKey,
    parts: &[String],
    bound: &PartitionBound,
) -> String {
    match key.strategy {
        // The function tells whether the hash of the key has this remainder.
        PartitionStrategy::Hash => format!(
            "satisfies_hash_partition('{}'::oid, {}, {}, {})",
            parent.oid,
            bound.modulus,
            bound.remainder,
            parts.join(", ")
        ),
        PartitionStrategy::List => in_list(&parts[0], key.parts[0].ty, bound),
        PartitionStrategy::Range => in_range(key, parts, bound),
    }
}

fn typed(value: &BoundValue, ty: SqlType) -> String {
    let text = present(value, ty, &Settings::default());
    let name = match types::is_defined(ty.oid) && ty.typmod < 0 {
        true => grammar::type_reference(ty.oid, "type"),
        false => types::format_type(ty.oid, ty.typmod),
    };
    format!("{}::{name}", quote::literal(&text))
}

/// A row with a NULL field is neither NULL nor NOT NULL, but it is a key like any other.
fn null_test(part: &str, ty: SqlType, is_null: bool) -> String {
    let test = match (types::is_row_type(types::base_oid(ty.oid)), is_null) {
        (false, true) => "IS NULL",
        (false, false) => "IS NOT NULL",
        (true, true) => "IS NOT DISTINCT FROM NULL",
        (true, false) => "IS DISTINCT FROM NULL",
    };
    format!("{part} {test}")
}

fn in_list(part: &str, ty: SqlType, bound: &PartitionBound) -> String {
    let values: Vec<String> = bound
        .values
        .iter()
        .filter(|value| value.kind == BoundKind::Value)
        .map(|value| typed(value, ty))
        .collect();

    // NULL is equal to nothing, so it needs a condition of its own.
    let has_null = values.len() < bound.values.len();
    let is_one = match values.as_slice() {
        [] => return null_test(part, ty, true),
        [value] => format!("({part} = {value})"),
        _ => format!("({part} = ANY (ARRAY[{}]))", values.join(", ")),
    };
    match has_null {
        true => format!("({}) OR {is_one}", null_test(part, ty, true)),
        false => format!("({}) AND {is_one}", null_test(part, ty, false)),
    }
}

fn in_range(key: &PartitionKey, parts: &[String], bound: &PartitionBound) -> String {
    let end = |edges: &[BoundValue], strict: &str, last: &str| {
        let pairs = parts.iter().zip(edges).zip(&key.parts);
        let pairs: Vec<(&String, Option<String>)> = pairs
            .map(|((part, edge), of)| {
                (part, (edge.kind == BoundKind::Value).then(|| typed(edge, of.ty)))
            })
            .collect();
        row_comparison(&pairs, strict, last)
    };

    // The lower bound belongs to the partition, the upper one does not.
    let are_present = parts
        .iter()
        .zip(&key.parts)
        .map(|(part, of)| format!("({})", null_test(part, of.ty, false)));
    let ends = [end(&bound.from, ">", ">="), end(&bound.to, "<", "<")];
    are_present.chain(ends.into_iter().flatten()).collect::<Vec<_>>().join(" AND ")
}

/// `(a, b) >= (1, 5)` spelt out: `(a > 1) OR ((a = 1) AND (b >= 5))`. Columns from the first one without
/// a value on do not matter.
fn row_comparison(pairs: &[(&String, Option<String>)], strict: &str, last: &str) -> Option<String> {
    let mut equal: Vec<String> = Vec::new();
    let mut ways: Vec<String> = Vec::new();
    for (at, (part, value)) in pairs.iter().enumerate() {
        let Some(value) = value else {
            // Rows that are equal so far belong to it.
            if !equal.is_empty() {
                ways.push(equal.join(" AND "));
            }
            break;
        };

        // If an earlier part differs from its bound, the later ones do not matter.
        let operator = if at + 1 == pairs.len() { last } else { strict };
        let mut way = equal.clone();
        way.push(format!("({part} {operator} {value})"));
        ways.push(way.join(" AND "));
        equal.push(format!("({part} = {value})"));
    }
    match ways.as_slice() {
        [] => None,
        [way] => Some(way.clone()),
        _ => Some(format!("(({}))", ways.join(") OR ("))),
    }
}
