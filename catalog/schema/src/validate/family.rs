//! A table keeps what its parents promise: queries on those read its rows too.

use super::{Invariant, Validator};
use crate::descriptor::{Column, Index, Table};
use std::collections::BTreeSet;

impl Validator<'_> {
    pub(super) fn family(&mut self, table: &Table) {
        let catalog = self.catalog;
        for parent in table.parents.iter().filter_map(|oid| catalog.table(*oid)) {
            if !parent.children.contains(&table.oid) {
                let detail = format!("table {} does not list it", parent.name);
                self.add(Invariant::ParentListsChild, 0, parent.oid, detail);
            }
            self.inherited_columns(table, parent);
            self.inherited_checks(table, parent);

            // Tables that merely inherit share neither indexes nor foreign keys.
            if parent.is_partitioned() {
                self.index_parts(table, parent);
                self.inherited_keys(table, parent);
            }
        }
    }

    fn inherited_columns(&mut self, table: &Table, parent: &Table) {
        let promise = |column: &Column| (column.refuses_nulls(), column.is_not_null);
        for column in parent.visible_columns() {
            let (rule, fault) = match table.column_named(&column.name) {
                None => (Invariant::ColumnIsInherited, "is missing here"),
                Some(own) if own.ty != column.ty => {
                    (Invariant::ColumnIsInherited, "has another type here")
                }
                // In PostgreSQL 15 only partitions have to follow: another child may have NULL there.
                Some(own) if parent.is_partitioned() && promise(own) < promise(column) => {
                    (Invariant::NotNullIsInherited, "may be NULL here")
                }
                Some(_) => continue,
            };
            let detail = format!("column {} of table {} {fault}", column.name, parent.name);
            self.add(rule, 0, column.id, detail);
        }
    }

    fn inherited_checks(&mut self, table: &Table, parent: &Table) {
        for check in parent.checks.iter().filter(|check| !check.no_inherit) {
            let own = table.checks.iter().find(|own| own.name == check.name);
            if let Some(fault) = own.map_or(Some("missing"), |own| own.weakness(check)) {
                let detail =
                    format!("check {} of table {} is {fault} here", check.name, parent.name);
                self.add(
                    Invariant::CheckIsInherited,
                    own.map_or(0, |own| own.oid),
                    check.oid,
                    detail,
                );
            }
        }
    }

    fn index_parts(&mut self, table: &Table, parent: &Table) {
        for whole in &parent.indexes {
            let own = table.part_of(whole.oid);
            let fault = match own {
                Some(own) if let Some(what) = difference((parent, whole), (table, own)) => {
                    format!("differs in {what}")
                }
                _ if !whole.is_finished() || own.is_some_and(Index::is_finished) => continue,
                Some(_) => "is valid, and its part is not".to_owned(),
                None => "is valid, and has no part here".to_owned(),
            };
            let detail = format!("index {} {fault}", whole.name);
            self.add(Invariant::IndexIsInherited, own.map_or(0, |own| own.oid), whole.oid, detail);
        }
    }

    fn inherited_keys(&mut self, table: &Table, parent: &Table) {
        // A copy only stands for another key of the parent, and the partition gets that one.
        let above: BTreeSet<_> = parent.foreign_keys.iter().map(|key| key.oid).collect();
        for key in parent.foreign_keys.iter().filter(|key| !above.contains(&key.parent)) {
            if !table.foreign_keys.iter().any(|own| own.parent == key.oid) {
                let detail =
                    format!("foreign key {} of table {} is missing here", key.name, parent.name);
                self.add(Invariant::ForeignKeyIsInherited, 0, key.oid, detail);
            }
        }
    }
}

/// In what the part of an index lets in other rows than the whole, or holds others.
fn difference(
    (parent, whole): (&Table, &Index),
    (table, own): (&Table, &Index),
) -> Option<&'static str> {
    let differences = [
        (whole.is_key() != own.is_key(), "UNIQUE"),
        (
            whole.is_key() && whole.nulls_not_distinct != own.nulls_not_distinct,
            "NULLS NOT DISTINCT",
        ),
        (whole.exclusion != own.exclusion, "its operators"),
        (whole.predicate.is_some() != own.predicate.is_some(), "WHERE"),
        (!key_names(parent, whole).eq(key_names(table, own)), "its columns"),
    ];
    differences.into_iter().find_map(|(differs, what)| differs.then_some(what))
}

/// The names of the key's columns, whose ids differ between tables; `None` for an expression.
fn key_names<'a>(table: &'a Table, index: &'a Index) -> impl Iterator<Item = Option<&'a String>> {
    let columns = index.columns.iter().map(move |key| table.column(key.column));
    columns.map(|column| column.filter(|own| !own.is_hidden).map(|own| &own.name))
}
