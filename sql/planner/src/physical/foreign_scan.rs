//! Foreign tables: the other server gets the needed columns, and the comparisons that mean the same everywhere.

use super::restrictions::{Restriction, Test, is_string, restrictions};
use super::{NeededColumns, PhysicalPlanner, only_needed};
use plan::expr::{ColId, Expr};
use plan::logical::HostRows;
use plan::physical::{ForeignScan, Op, PhysicalPlan, RemoteCondition};
use schema::descriptor::Table;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Datum, Oid, SqlResult, oid};

/// Types whose order depends on no collation, setting or definition.
const ORDERED: [Oid; 13] = [
    oid::BOOL,
    oid::INT2,
    oid::INT4,
    oid::INT8,
    oid::FLOAT4,
    oid::FLOAT8,
    oid::NUMERIC,
    oid::DATE,
    oid::TIME,
    oid::TIMESTAMP,
    oid::TIMESTAMPTZ,
    oid::UUID,
    oid::BYTEA,
];

impl PhysicalPlanner<'_> {
    /// The caller checks all conditions on the rows.
    pub(super) fn foreign_scan(
        &mut self,
        (table, host): (Arc<Table>, HostRows),
        conditions: &[Expr],
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let own: BTreeSet<ColId> = host.columns.iter().map(|(column, _)| *column).collect();
        let at = |id: ColId| host.columns.iter().find(|(c, _)| *c == id).map(|(_, place)| *place);
        let found = restrictions(conditions, &own, &at, &table).into_iter();
        let mut conditions: Vec<_> = found.filter_map(|found| remote(found, &table)).collect();
        for condition in &mut conditions {
            condition.values = self.exprs(std::mem::take(&mut condition.values), &[])?;
        }

        let (ids, columns) = only_needed(host.columns, needed);
        let HostRows { alias, acts_for, .. } = host;
        let scan = ForeignScan { table, alias, columns, conditions, acts_for };
        Ok(self.node(Op::ForeignScan(Box::new(scan)), ids, rows))
    }
}

fn remote(found: Restriction, table: &Table) -> Option<RemoteCondition> {
    let Restriction { position, test, is_exact, rules, .. } = found;
    let column = &table.columns[position];
    let ty = types::base_oid(column.ty.oid);
    let is_ordered = ORDERED.contains(&ty);
    if !is_exact || rules.is_some() || column.is_hidden {
        return None;
    }

    let is_array = matches!(test, Test::EqualAny(_));
    let is_null = |value: &Expr| matches!(value.as_const(), Some(Datum::Null));
    let (operator, values) = match test {
        Test::Present => ("IS NOT NULL", Vec::new()),
        Test::Same(values) if values.iter().all(is_null) => ("IS NULL", Vec::new()),
        _ if !is_ordered && !is_string(ty) => return None,
        Test::Equal(values) if !values.is_empty() => ("=", values),
        Test::EqualAny(array) => ("=", vec![array]),
        Test::Low(value, is_in) if is_ordered => (if is_in { ">=" } else { ">" }, vec![value]),
        Test::High(value, is_in) if is_ordered => (if is_in { "<=" } else { "<" }, vec![value]),
        _ => return None,
    };
    Some(RemoteCondition { position, operator, values, is_array })
}
