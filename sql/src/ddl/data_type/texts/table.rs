//! The texts of a table.

use super::parts::{of_policies, of_rules, of_triggers};
use super::{Over, Text};
use crate::ddl::matview::defining_view;
use crate::depend::{Address, CONSTRAINT, DEFAULT, RELATION};
use catalog::{Column, Index, Table};
use std::sync::Arc;

pub(super) fn of_table(table: &mut Arc<Table>) -> Vec<Text<'_>> {
    let (known, table) = (table.clone(), Arc::make_mut(table));
    let (oid, mut out) = (table.oid, Vec::new());
    for column in table.columns.iter_mut().filter(|column| !column.is_dropped) {
        of_column(&known, column, &mut out);
    }

    let mut over_table = |owners: Vec<Address>, text| {
        out.push(Text { owners, text, over: Over::Table(known.clone(), None) });
    };
    for check in &mut table.checks {
        over_table(vec![Address::new(CONSTRAINT, check.oid)], &mut check.expr);
    }
    let parts = table.partition_key.iter_mut().flat_map(|key| &mut key.parts);
    for text in parts.filter_map(|part| part.expression.as_mut()) {
        over_table(vec![Address::new(RELATION, oid)], text);
    }
    for index in table.indexes.iter_mut() {
        let owners = vec![address_of(index)];
        if let Some(text) = &mut index.predicate {
            over_table(owners, text);
        }
    }

    // Statistics go on without the part that cannot be computed any more.
    for expression in table.statistics.iter_mut().flat_map(|object| &mut object.expressions) {
        over_table(Vec::new(), &mut expression.text);
    }

    of_triggers(&mut table.triggers, &known, &mut out);
    of_policies(&mut table.policies, &mut out);
    of_rules(oid, &mut table.rules, &mut out);

    if let (Some(query), Some(view)) = (&mut table.materialized, defining_view(&known)) {
        let owners = vec![Address::new(RELATION, oid)];
        out.push(Text { owners, text: &mut query.query, over: Over::Query(Box::new(view)) });
    }
    out
}

/// The default of a column, or the expression that computes it.
fn of_column<'a>(table: &Arc<Table>, column: &'a mut Column, out: &mut Vec<Text<'a>>) {
    let (id, ty) = (column.id, column.ty);
    let default = Address::new(DEFAULT, column.default_oid);
    out.extend(Text::of_default(&mut column.default, ty, default));

    // The hidden columns hold the values of indexes on expressions.
    let Some(text) = &mut column.generated else { return };
    let owners = match column.is_hidden {
        true => table.all_indexes().filter(|i| i.has_column(id)).map(address_of).collect(),
        false => vec![Address::column(table.oid, column.attnum)],
    };
    out.push(Text { owners, text, over: Over::Table(table.clone(), Some(ty)) });
}

/// The index of a constraint goes with that.
fn address_of(index: &Index) -> Address {
    match index.is_constraint {
        true => Address::new(CONSTRAINT, index.constraint_oid),
        false => Address::new(RELATION, index.oid),
    }
}
