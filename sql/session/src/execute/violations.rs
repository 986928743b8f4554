//! Queries for the stored rows that violate a constraint. Each returns their keys as texts.

use crate::common::quote;
use crate::resolve::statement_context::StatementContext;
use crate::transaction::exclusion::{elements, query_operators};
use crate::transaction::referential::compared;
use catalog::{Collation, Column, ColumnId, ForeignKey, Index, Table};

/// The condition under which a row `c` of a table refers to a row `p`.
pub fn matching_keys(
    view: &StatementContext,
    table: &Table,
    key: &ForeignKey,
    parent: &Table,
) -> String {
    let own = quoted_names(table, &key.columns).into_iter().map(|name| format!("c.{name}"));
    let own = compared(own, table, key, parent);
    let mut other = quoted_names(parent, &key.referenced_columns);

    // Two collations would conflict. The referenced one is deterministic, so bytes decide.
    let pairs = key
        .columns
        .iter()
        .zip(&key.referenced_columns)
        .map(|(a, b)| table.column(*a).zip(parent.column(*b)));
    let collation = |column: &Column| view.effective_collation(column.collation, column.ty.oid);
    for (name, pair) in other.iter_mut().zip(pairs) {
        if pair.is_some_and(|(a, b)| collation(b) != 0 && collation(a) != collation(b)) {
            name.push_str(" COLLATE pg_catalog.\"C\"");
        }
    }
    let pairs = own.iter().zip(other).enumerate().map(|(at, (a, b))| {
        let operator = if key.has_period && at + 1 == own.len() { "&&" } else { "=" };
        format!("p.{b} {operator} {a}")
    });
    pairs.collect::<Vec<_>>().join(" AND ")
}

/// The rows that have no parent row.
pub fn orphan_rows(
    view: &StatementContext,
    table: &Table,
    key: &ForeignKey,
    parent: &Table,
) -> String {
    let (own, other) =
        (quoted_names(table, &key.columns), quoted_names(parent, &key.referenced_columns));
    let parents = format!(
        "FROM {}{} p WHERE {}",
        only_keyword(parent),
        view.display_name(parent.oid),
        matching_keys(view, table, key, parent)
    );
    let is_orphan = match own.last().zip(other.last()).filter(|_| key.has_period) {
        Some((own, other)) => {
            format!("(c.{own} <@ (SELECT pg_catalog.range_agg(p.{other}) {parents})) IS NOT TRUE")
        }
        None => format!("NOT EXISTS (SELECT 1 {parents})"),
    };

    // A row with NULL in its key refers to nothing. No LIMIT: the planner would count on an early row and look up each
    // parent, but mostly there is none.
    format!(
        "SELECT {} FROM ONLY {} c WHERE {} AND {is_orphan}",
        list(&own, ", ", |name| format!("c.{name}::text")),
        view.display_name(table.oid),
        list(&own, " AND ", |name| format!("c.{name} IS NOT NULL")),
    )
}

/// With MATCH FULL: the rows whose key is NULL in some columns, but not in all.
pub fn mixed_nulls(view: &StatementContext, table: &Table, key: &ForeignKey) -> Option<String> {
    let names = quoted_names(table, &key.columns);
    (key.match_full && names.len() > 1).then(|| {
        format!(
            "SELECT {} FROM {}{} WHERE ({}) AND NOT ({})",
            list(&names, ", ", |name| format!("{name}::text")),
            only_keyword(table),
            view.display_name(table.oid),
            list(&names, " OR ", |name| format!("{name} IS NULL")),
            list(&names, " AND ", |name| format!("{name} IS NULL"))
        )
    })
}

/// The keys of a unique index that several rows have.
pub(crate) fn duplicate_keys(view: &StatementContext, table: &Table, index: &Index) -> String {
    let (rows, names) = indexed_rows(view, table, index);
    let present = can_conflict(index, &names);

    // The index's collation says which texts are equal, not that of the column.
    let keys = names.iter().zip(&index.columns).map(|(name, key)| {
        let collation = view.catalog.get::<Collation>(key.collation);
        match collation.and_then(|own| Some((view.catalog.schema(own.schema)?, own))) {
            Some((schema, own)) => {
                format!("({name} COLLATE {})", quote::qualified(&schema.name, &own.name))
            }
            None if key.collation != 0 => format!("({name} COLLATE pg_catalog.\"C\")"),
            None => name.clone(),
        }
    });
    let keys: Vec<String> = keys.collect();
    format!(
        "SELECT {} FROM {rows} r WHERE {present} GROUP BY {} HAVING pg_catalog.count(*) > 1",
        list(&keys, ", ", |key| format!("{key}::text")),
        keys.join(", ")
    )
}

/// The keys of a unique index that would be equal if its `citext` ignored the case of all letters. `None` if it does, or
/// if the index has no such column.
pub(crate) fn keys_differing_in_case(
    view: &StatementContext,
    table: &Table,
    index: &Index,
) -> Option<String> {
    let folds_only_ascii = |key: &catalog::IndexColumn| {
        table
            .column(key.column)
            .is_some_and(|own| types::base_oid(own.ty.oid) == types::oid::CITEXT)
    };
    if !index.is_unique || !index.columns.iter().any(folds_only_ascii) {
        return None;
    }

    let (rows, names) = indexed_rows(view, table, index);
    let folded = names.iter().zip(&index.columns).map(|(name, key)| match folds_only_ascii(key) {
        true => format!("pg_catalog.lower({name}::text COLLATE pg_catalog.\"C.utf8\")"),
        false => name.clone(),
    });
    let folded = folded.collect::<Vec<_>>().join(", ");
    Some(format!(
        "SELECT {} FROM (SELECT *, pg_catalog.count(*) OVER (PARTITION BY {folded}) AS spellings FROM {rows} r WHERE {}) r \
         WHERE spellings > 1 ORDER BY {folded}",
        list(&names, ", ", |name| format!("{name}::text")),
        can_conflict(index, &names),
    ))
}

/// The condition for the keys that a unique index compares.
fn can_conflict(index: &Index, names: &[String]) -> String {
    match index.nulls_not_distinct {
        true => "true".to_owned(),
        false => list(names, " AND ", |name| format!("{name} IS NOT NULL")),
    }
}

/// The rows that an exclusion constraint forbids, each with a row that it conflicts with.
pub fn conflicting_rows(view: &StatementContext, table: &Table, index: &Index) -> String {
    let (rows, names) = indexed_rows(view, table, index);

    // A join compares all pairs that the equalities leave. The index finds the partners of each row.
    if index.is_readable() && index.exclusion.iter().any(|operator| operator != "=") {
        let elements = elements(table, index);
        let tests = elements.iter().zip(query_operators(view, table, index)).zip(&names);
        let tests: Vec<String> = tests
            .map(|((element, operator), name)| format!("{element} {operator} a.{name}"))
            .collect();
        return format!(
            "SELECT {}, b.* FROM {rows} a, LATERAL (SELECT {} FROM ONLY {} other WHERE ({}) AND {} AND ctid::text <> a.place LIMIT 1) b",
            list(&names, ", ", |name| format!("a.{name}::text")),
            list(&elements, ", ", |element| format!("{element}::text")),
            view.display_name(table.oid),
            predicate(index),
            tests.join(" AND ")
        );
    }

    // Two rows conflict only if all operators hold for them. A row does not conflict with itself.
    let conflicts = names
        .iter()
        .zip(query_operators(view, table, index))
        .map(|(name, operator)| format!("a.{name} {operator} b.{name}"));
    format!(
        "SELECT {}, {} FROM {rows} a JOIN {rows} b ON {} AND a.place <> b.place",
        list(&names, ", ", |name| format!("a.{name}::text")),
        list(&names, ", ", |name| format!("b.{name}::text")),
        conflicts.collect::<Vec<_>>().join(" AND ")
    )
}

/// A query that has a row if [`conflicting_rows`] has one, at the cost of a sort; `None` unless ranges must not overlap.
/// If any two ranges of a sorted list overlap, two neighbours do.
pub fn overlapping_neighbours(
    view: &StatementContext,
    table: &Table,
    index: &Index,
) -> Option<String> {
    let (rows, names) = indexed_rows(view, table, index);
    let (mut equal, mut range) = (Vec::new(), None);
    for (at, (key, name)) in index.columns.iter().zip(&names).enumerate() {
        let ty = types::base_oid(table.column(key.column)?.ty.oid);
        let is_range = types::subtype_of(ty).is_some();
        let is_sortable = ty == types::oid::UUID
            || types::type_by_oid(ty).is_some_and(|info| "BDENST".contains(info.category));

        // Any other operator is assumed to hold, and one of users may mean anything.
        match (index.exclusion.get(at)?.as_str(), index.exclusion_operators.get(at)) {
            ("=", Some(0)) if is_sortable => equal.push(name.as_str()),
            ("&&", Some(0)) if is_range => range = Some(name),
            _ => {}
        }
    }

    let range = range?;
    let groups = if equal.is_empty() {
        String::new()
    } else {
        format!("PARTITION BY {} ", equal.join(", "))
    };
    Some(format!(
        "SELECT 1 FROM (SELECT {range} AS own, pg_catalog.lag({range}) OVER ({groups}ORDER BY {range}) AS previous FROM {rows} a) b WHERE own && previous"
    ))
}

/// A subquery for the rows that belong to an index, and the names that it gives to the parts of their keys.
fn indexed_rows(view: &StatementContext, table: &Table, index: &Index) -> (String, Vec<String>) {
    let elements = elements(table, index);
    let names: Vec<String> = (0..elements.len()).map(|at| format!("c{at}")).collect();
    let named: Vec<String> =
        elements.iter().zip(&names).map(|(key, name)| format!("{key} AS {name}")).collect();
    let condition = predicate(index);

    let (named, only, table) =
        (named.join(", "), only_keyword(table), view.display_name(table.oid));
    (format!("(SELECT ctid::text AS place, {named} FROM {only}{table} WHERE {condition})"), names)
}

fn predicate(index: &Index) -> String {
    index.predicate.as_deref().map_or("true".to_owned(), grammar::expression_reference)
}

fn list(names: &[String], separator: &str, text: impl Fn(&String) -> String) -> String {
    names.iter().map(text).collect::<Vec<_>>().join(separator)
}

/// Names of columns as SQL writes them.
pub fn quoted_names(table: &Table, columns: &[ColumnId]) -> Vec<String> {
    columns
        .iter()
        .filter_map(|id| table.column(*id))
        .map(|column| quote::identifier(&column.name))
        .collect()
}

/// What stands before the name of a table in a query for the rows that its keys are about.
pub fn only_keyword(table: &Table) -> &'static str {
    // The rows of a partitioned table are in its partitions, while other children have keys of their own.
    if table.is_partitioned() { "" } else { "ONLY " }
}
