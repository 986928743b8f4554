//! Foreign tables: the other server gets the needed columns, the conditions that mean the same everywhere, and limits.
//!
//! ```text
//! WHERE a = 1 OR (b LIKE 'x%' AND f(c))      sends a = 1 OR b LIKE 'x%'
//! WHERE a > 1 ORDER BY b LIMIT 3             sends all of it
//! WHERE f(a) ORDER BY b LIMIT 3              sends nothing: the first three rows there may fail the condition here
//! ```

use super::restrictions::{
    Restriction, Test, column_of, is_known, is_same_string, is_string, restrictions,
};
use super::{NeededColumns, PhysicalPlanner, only_needed};
use crate::optimize::leaks;
use plan::expr::parts::conjuncts_of;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{HostRows, LogicalPlan};
use plan::physical::{
    ForeignScan, LimitExprs, Op, PhysicalPlan, RemoteCondition, RemoteTest, SortSlot,
};
use plan::volatility::is_volatile;
use schema::descriptor::Table;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::SqlResult;
use types::collation::Rules;

/// AND and OR are followed to this depth.
const DEPTH_MAX: usize = 8;

impl PhysicalPlanner<'_> {
    /// The caller checks all conditions on the rows.
    pub(super) fn foreign_scan(
        &mut self,
        (table, host): (Arc<Table>, HostRows),
        parts: &[Expr],
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let mut translation = Translation::new(&table, &host);
        let conditions = translation.all(parts, 0);
        let Translation { mut tests, is_complete, .. } = translation;
        for test in &mut tests {
            test.values = self.exprs(std::mem::take(&mut test.values), &[])?;
        }

        let (ids, columns) = only_needed(host.columns, needed);
        let scan = ForeignScan {
            table,
            alias: host.alias,
            columns,
            covers_filter: is_complete && !conditions.is_empty(),
            conditions,
            tests,
            first: None,
            is_counted: false,
            acts_for: host.acts_for,
        };
        Ok(self.node(Op::ForeignScan(Box::new(scan)), ids, rows))
    }
}

/// Tells a foreign scan below that only the first rows in an order are needed.
pub(super) fn push_first(node: &mut PhysicalPlan, keys: &[SortSlot], bounds: &LimitExprs) {
    match &mut node.op {
        Op::Project { input, exprs } => {
            // Below a sort, a call is made for each row.
            let has_effect =
                |e: &Expr| is_volatile(e) || matches!(e.kind, ExprKind::Awaited { .. });
            let below = |key: &SortSlot| {
                Some(SortSlot { slot: exprs[key.slot].uncast().as_slot()?, ..*key })
            };
            if !exprs.iter().any(|expr| expr.any(&has_effect))
                && let Some(keys) = keys.iter().map(below).collect::<Option<Vec<_>>>()
            {
                push_first(input, &keys, bounds);
            }
        }
        // A scan that has conditions lies right below the filter that they are from.
        Op::Filter { input, .. } => {
            if matches!(&input.op, Op::ForeignScan(scan) if scan.covers_filter) {
                push_first(input, keys, bounds);
            }
        }
        Op::ForeignScan(scan) => {
            let is_alike = |key: &SortSlot| {
                let [sorted, own] = [key.ty.oid, node.types[key.slot].oid].map(types::base_oid);
                Rules::of(key.ty.oid).is_none()
                    && ForeignScan::can_order(own)
                    && (sorted == own || is_same_string(sorted, own))
            };
            scan.first = keys.iter().all(is_alike).then(|| (keys.to_vec(), bounds.clone()));
        }
        _ => {}
    }
}

/// Tells a foreign scan without columns that all of its rows are read.
pub(super) fn push_count(node: &mut PhysicalPlan) {
    match &mut node.op {
        Op::Project { input, .. } => push_count(input),
        Op::ForeignScan(scan) => scan.is_counted = scan.columns.is_empty(),
        _ => {}
    }
}

/// True for a sort of a foreign table whose first rows the other server can find.
pub(super) fn is_remote_sort(sort: &LogicalPlan) -> bool {
    let LogicalPlan::Sort { input, keys } = sort else { return false };
    let (LogicalPlan::Rows(host), filter) = input.below_filter() else { return false };
    let Some(table) = host.foreign_table() else { return false };

    let mut translation = Translation::new(table, host);
    translation.all(&conjuncts_of(filter), 0);
    translation.is_complete
        && keys.iter().all(|key| key.rules.is_none() && ForeignScan::can_order(key.expr.ty.oid))
}

/// Turns conditions on a foreign table into those for the other server.
struct Translation<'a> {
    table: &'a Table,
    host: &'a HostRows,
    own: BTreeSet<ColId>,
    tests: Vec<RemoteTest>,
    /// Nothing was left out.
    is_complete: bool,
}

impl<'a> Translation<'a> {
    fn new(table: &'a Table, host: &'a HostRows) -> Translation<'a> {
        let own = host.columns.iter().map(|(column, _)| *column).collect();
        Translation { table, host, own, tests: Vec::new(), is_complete: true }
    }

    fn all(&mut self, parts: &[Expr], depth: usize) -> Vec<RemoteCondition> {
        parts.iter().filter_map(|part| self.condition(part, depth)).collect()
    }

    fn condition(&mut self, expr: &Expr, depth: usize) -> Option<RemoteCondition> {
        let before = self.tests.len();
        let found = match &expr.kind {
            ExprKind::And(_) | ExprKind::Or(_) if depth == DEPTH_MAX => None,
            ExprKind::And(parts) => {
                let all = self.all(parts, depth + 1);
                (!all.is_empty()).then_some(RemoteCondition::All(all))
            }
            ExprKind::Or(parts) => {
                let arms = parts.iter().map(|part| self.condition(part, depth + 1));
                arms.collect::<Option<_>>().map(RemoteCondition::Any)
            }
            _ => self.comparison(expr, depth),
        };

        if found.is_none() {
            self.tests.truncate(before);
            self.is_complete = false;
        }
        found
    }

    fn comparison(&mut self, expr: &Expr, depth: usize) -> Option<RemoteCondition> {
        let position_of = |id: ColId| self.position_of(id);
        let tests = match self.inequality_or_pattern(expr) {
            Some(test) => vec![test],
            None => tests_of(restrictions([expr], &self.own, &position_of, self.table).pop()?)?,
        };

        // All values are computed before the scan, also those in an arm of OR that no row gets to.
        let may_fail = |test: &RemoteTest| test.values.iter().any(|value| value.any(&leaks));
        if !tests.iter().all(|test| self.is_portable(test) && (depth == 0 || !may_fail(test))) {
            return None;
        }

        let first = self.tests.len();
        self.tests.extend(tests);
        let mut arms: Vec<_> = (first..self.tests.len()).map(RemoteCondition::Test).collect();
        if arms.len() > 1 { Some(RemoteCondition::Any(arms)) } else { arms.pop() }
    }

    /// The tests that no index could serve, and that are thus no [`Restriction`].
    fn inequality_or_pattern(&self, expr: &Expr) -> Option<RemoteTest> {
        let (subject, operator, values) = match (&expr.kind, expr.as_binary()) {
            (ExprKind::InList { arg, list, negated: true, .. }, _) => (&**arg, "<>", list.clone()),
            (_, Some((op, a, b))) => match op.symbol {
                "<>" if is_known(a, &self.own) => (b, "<>", vec![a.clone()]),
                "<>" => (a, "<>", vec![b.clone()]),
                "~~" => (a, "LIKE", vec![b.clone()]),
                "!~~" => (a, "NOT LIKE", vec![b.clone()]),
                _ => return None,
            },
            _ => return None,
        };

        let position = self.position_of(column_of(subject)?)?;
        let is_plain = |expr: &Expr| Rules::of(expr.ty.oid).is_none();
        (is_plain(subject) && values.iter().all(|own| is_plain(own) && is_known(own, &self.own)))
            .then_some(RemoteTest { position, operator, values, is_array: false })
    }

    fn position_of(&self, id: ColId) -> Option<usize> {
        self.host.columns.iter().find(|(column, _)| *column == id).map(|(_, place)| *place)
    }

    fn is_portable(&self, test: &RemoteTest) -> bool {
        let column = &self.table.columns[test.position];
        !column.is_hidden
            && match test.operator {
                "IS NULL" | "IS NOT NULL" => !types::is_row_type(types::base_oid(column.ty.oid)),
                "=" | "<>" => ForeignScan::can_equate(column.ty.oid) && !test.values.is_empty(),
                "LIKE" | "NOT LIKE" => is_string(types::base_oid(column.ty.oid)),
                _ => ForeignScan::can_order(column.ty.oid),
            }
    }
}

/// The tests of which one has to hold.
fn tests_of(found: Restriction) -> Option<Vec<RemoteTest>> {
    let Restriction { position, test, is_exact, rules, .. } = found;
    if !is_exact || rules.is_some() {
        return None;
    }

    let is_array = matches!(test, Test::EqualAny(_));
    let made = |operator, values| RemoteTest { position, operator, values, is_array };
    let same = |value: Expr| match value.is_null_const() {
        true => Some(made("IS NULL", Vec::new())),
        // Any other value may turn out to be NULL.
        false => value.as_const().is_some().then(|| made("=", vec![value])),
    };
    Some(vec![match test {
        Test::Same(values) => return values.into_iter().map(same).collect(),
        Test::Present => made("IS NOT NULL", Vec::new()),
        Test::Equal(values) => made("=", values),
        Test::EqualAny(array) => made("=", vec![array]),
        Test::Low(value, is_in) => made(if is_in { ">=" } else { ">" }, vec![value]),
        Test::High(value, is_in) => made(if is_in { "<=" } else { "<" }, vec![value]),
    }])
}
