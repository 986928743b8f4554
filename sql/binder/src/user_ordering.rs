//! Types that a function of a user puts in order: `CREATE OPERATOR CLASS … DEFAULT FOR TYPE t USING btree`.
//!
//! Sorts and groups compare the bytes of values. For such a type they get other values to compare. The session asks
//! the function, and has for each value a key that stands in its order ([`ORDER_KEY`]), and the first value that is
//! equal to it ([`ORDER_VALUE`]).
//!
//! A few built-in types need other sort keys too, because their stored keys do not have the order of their operators.

use crate::Binder;
use crate::make::{add_columns, function_call, oid_constant};
use functions::Volatility;
use plan::catalog_view::{HostFunction, TypeOrder};
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{Aggregation, LogicalPlan, SetOpKind, SortKey};
use plan::walk::each_rel;
use std::sync::Arc;
use types::{Oid, SqlType, oid};

/// The session's function for a key.
pub const ORDER_KEY: &str = "order_key";
/// The session's function for an equal value.
pub const ORDER_VALUE: &str = "order_value";

impl Binder<'_> {
    /// Makes a statement follow these functions where it sorts, groups or compares.
    pub(crate) fn apply_user_orderings(&mut self, rel: &mut LogicalPlan) {
        // Most statements have no value of such a type.
        if self.has_user_ordering.get() {
            each_rel(rel, &mut |rel| self.follow_in(rel));
        }
    }

    fn follow_in(&mut self, rel: &mut LogicalPlan) {
        match rel {
            LogicalPlan::Sort { input, keys } => self.sort_by_keys(input, keys),
            LogicalPlan::Distinct { input, on } => {
                for column in on {
                    let key = self.order_key(&self.column_expr(*column));
                    if let Some(key) = key {
                        *column = self.computed_below(input, key);
                    }
                }
            }
            LogicalPlan::Aggregate(aggregation) => self.follow_in_groups(aggregation),
            LogicalPlan::Window { calls, .. } => {
                for call in calls {
                    let keys = call.order.iter_mut().map(|key| &mut key.expr);
                    let keys = keys.chain(&mut call.partition);
                    keys.for_each(|key| self.replace(key, Self::order_key));
                }
            }
            // UNION ALL compares nothing.
            LogicalPlan::SetOp(op) if !(op.all && op.kind == SetOpKind::Union) => {
                self.equal_values(&mut op.left, &mut op.left_columns);
                self.equal_values(&mut op.right, &mut op.right_columns);
            }
            _ => {}
        }
    }

    fn follow_in_groups(&mut self, aggregation: &mut Aggregation) {
        // The group shows one of its values: the first one.
        for (_, group) in &mut aggregation.groups {
            self.replace(group, Self::order_value);
        }
        for (_, call) in &mut aggregation.calls {
            if call.distinct {
                call.args.iter_mut().for_each(|arg| self.replace(arg, Self::order_value));
            }
            let keys = call.order.iter_mut().map(|key| &mut key.expr);
            keys.for_each(|key| self.replace(key, Self::order_key));
        }
    }

    fn sort_by_keys(&mut self, input: &mut LogicalPlan, keys: &mut [SortKey]) {
        for key in keys {
            if let Some(order) = self.order_key(&key.expr) {
                let column = self.computed_below(input, order);
                key.expr = self.column_expr(column);
            }
        }
    }

    fn equal_values(&mut self, input: &mut LogicalPlan, columns: &mut [ColId]) {
        for column in columns {
            let value = self.order_value(&self.column_expr(*column));
            if let Some(value) = value {
                *column = self.computed_below(input, value);
            }
        }
    }

    fn replace(&self, expr: &mut Expr, by: fn(&Self, &Expr) -> Option<Expr>) {
        if let Some(other) = by(self, expr) {
            *expr = other;
        }
    }

    /// Adds a column to the rows of an operator.
    fn computed_below(&mut self, input: &mut LogicalPlan, value: Expr) -> ColId {
        let column = self.new_column("?order?", value.ty);
        add_columns(input, vec![(column, value)]);
        column
    }

    fn order_key(&self, expr: &Expr) -> Option<Expr> {
        if self.needs_sortable(expr.ty) {
            return Some(function_call(&functions::SORTABLE, vec![expr.clone()], expr.ty));
        }
        let compare = self.comparison_of(expr.ty).or_else(|| self.cube_comparison(expr.ty))?;
        Some(ordered(expr, compare, ORDER_KEY, SqlType::BYTEA))
    }

    /// Notes that values of a type are sorted.
    pub(crate) fn note_sorted(&self, ty: SqlType) {
        if types::base_oid(ty.oid) == oid::CUBE || self.needs_sortable(ty) {
            self.has_user_ordering.set(true);
        }
    }

    /// See [`functions::SORTABLE`]. A sort knows a plain `xid8` by itself.
    fn needs_sortable(&self, ty: SqlType) -> bool {
        let is_special = |own: Oid| {
            matches!(own, oid::XID8 | oid::XID8_ARRAY | oid::OIDVECTOR | oid::OIDVECTOR_ARRAY)
        };
        let has_special = |own: SqlType| types::has_part(own.oid, &is_special);
        match types::base_oid(ty.oid) {
            oid::XID8 => false,
            oid::RECORD => self
                .row_type(ty)
                .is_some_and(|row| row.fields.iter().any(|own| has_special(own.ty))),
            _ => has_special(ty),
        }
    }

    /// No key can have the order of cubes of different dimensions, so the extension's function is asked.
    fn cube_comparison(&self, ty: SqlType) -> Option<Oid> {
        if types::base_oid(ty.oid) != oid::CUBE {
            return None;
        }
        self.context.catalog.cube_comparison()
    }

    fn order_value(&self, expr: &Expr) -> Option<Expr> {
        Some(ordered(expr, self.comparison_of(expr.ty)?, ORDER_VALUE, expr.ty))
    }

    /// The function that compares values of a type.
    fn comparison_of(&self, ty: SqlType) -> Option<Oid> {
        match self.type_order(ty) {
            TypeOrder::Written(function) => Some(function),
            _ => None,
        }
    }

    /// How values of a type are compared. Those of a domain are values of what it is made of.
    pub(crate) fn type_order(&self, ty: SqlType) -> TypeOrder {
        let ty = types::plain_type(ty).oid;
        match ty > types::BUILT_IN_MAX {
            true => self.context.catalog.type_order(ty),
            false => TypeOrder::Usual,
        }
    }
}

/// A call of one of the session's functions.
fn ordered(expr: &Expr, compare: Oid, name: &str, returns: SqlType) -> Expr {
    let function = HostFunction {
        volatility: Volatility::Stable,
        ..HostFunction::new("sharddb", name, &[expr.ty.oid, oid::OID], returns)
    };
    let args = vec![expr.clone(), oid_constant(compare)];
    Expr::new(ExprKind::Host(Arc::new(function), args), returns)
}
