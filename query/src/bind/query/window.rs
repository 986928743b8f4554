//! Window functions.

use super::Clause;
use crate::bind::Binder;
use crate::bind::expr::aggregate::{OverRows, value_of};
use crate::bind::expr::call_name::{CallName, is_aggregate};
use crate::bind::make_expr::is_among;
use crate::bind::scope::{Scope, fold};
use crate::plan::expr::Expr;
use crate::plan::rel::{AggregateCall, SortKey, WindowCall, WindowFunction};
use crate::plan::same::same_expr;
use crate::print::tree::{Form, FrameForm};
use grammar::node::partition_of;
use sqlparser::ast::{self, Spanned, WindowType};
use types::{SqlResult, SqlType, sqlstate};

/// A function with its arguments, FILTER and type.
type Called = (WindowFunction, Vec<Expr>, Option<Expr>, SqlType);

impl Binder<'_> {
    pub fn window_call(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        over: &WindowType,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let clause = self.clause();
        if !clause.allows_windows() {
            let code = match clause {
                Clause::AggregateArgument => sqlstate::GROUPING_ERROR,
                _ => sqlstate::WINDOWING_ERROR,
            };
            return Err(self.error_at(name.span, code, misplaced(clause)));
        }

        // A window function may not stand in the arguments of another one: the clause tells them
        // so.
        let bound =
            self.in_clause(Clause::WindowArgument, |b| b.window_parts(call, name, over, scope));
        let frame = frame_form(&self.window_spec(over)?);

        let (bound, over_rows) = bound?;
        let (column, ty) = (bound.column, bound.ty);
        self.record_form(column, || Form::Window {
            call: bound.clone(),
            name: name.name.clone(),
            window: match over {
                WindowType::NamedWindow(window) => Some(fold(window)),
                WindowType::WindowSpec(_) => None,
            },
            frame,
        });

        // An operator of the plan computes the call. The expression reads the column of its result.
        if let Some(level) = self.levels.last_mut() {
            level.windows.push(bound);
        }
        Ok(value_of(Expr::column(column, ty), over_rows))
    }

    /// What the plan computes for the call, and what is left to do for an aggregate.
    fn window_parts(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        over: &WindowType,
        scope: &Scope<'_>,
    ) -> SqlResult<(WindowCall, OverRows)> {
        let (called, over_rows) = self.window_function(call, name, scope)?;
        let (function, args, filter, ty) = called;

        // Functions that return sets are allowed in PARTITION BY and ORDER BY, not in arguments.
        self.enter(Clause::WindowKeys);
        let spec = self.window_spec(over)?;
        let (partition_by, exclude) = partition_of(&spec);
        let partition = self.partition_keys(partition_by, scope)?;
        let order = self.window_order(&spec.order_by, scope)?;
        self.enter(Clause::WindowArgument);
        let frame = self.frame(spec.window_frame.as_ref(), exclude, &order, scope)?;
        let column = self.new_column(&name.name, ty);
        let call = WindowCall { column, function, args, filter, partition, order, frame, ty };
        Ok((call, over_rows))
    }

    /// The function of the call with its arguments, FILTER and type, and what is left to do for an
    /// aggregate.
    fn window_function(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        scope: &Scope<'_>,
    ) -> SqlResult<(Called, OverRows)> {
        // Aggregates are window functions too: `sum(a) OVER ()`.
        let is_written = self.is_written_aggregate(name);
        if !is_written && !is_aggregate(call, name) {
            let (function, args, ty) = self.pure_window(call, name, scope)?;
            return Ok(((function, args, None, ty), None));
        }

        let (aggregate, over_rows) = self.aggregate_parts(call, name, is_written, scope)?;
        if let Some(message) = refused_over(call, &name.name, &aggregate) {
            return Err(self.error_at(name.span, sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        let function = WindowFunction::Aggregate(aggregate.function);
        Ok(((function, aggregate.args, aggregate.filter, aggregate.ty), over_rows))
    }

    fn partition_keys(
        &mut self,
        partition_by: &[ast::Expr],
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<Expr>> {
        let mut partition = Vec::with_capacity(partition_by.len());
        for expr in partition_by {
            let bound = self.expr(expr, scope)?;
            self.check_equality(bound.ty, expr.span())?;
            partition.push(self.decided(bound)?);
        }
        Ok(partition)
    }

    fn window_order(
        &mut self,
        order_by: &[ast::OrderByExpr],
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<SortKey>> {
        let mut order: Vec<SortKey> = Vec::with_capacity(order_by.len());
        for item in order_by {
            let key = self.sort_item(item, scope)?;

            // PostgreSQL drops a key that repeats another one. This matters to RANGE with an
            // offset, which allows a single key.
            if !order.iter().any(|known| same_expr(&known.expr, &key.expr)) {
                order.push(key);
            }
        }
        Ok(order)
    }
}

/// Why an aggregate is refused with OVER: PostgreSQL looks at the rows of a window in the window's order alone.
fn refused_over(call: &ast::Function, name: &str, aggregate: &AggregateCall) -> Option<String> {
    Some(if !call.within_group.is_empty() {
        format!("OVER is not supported for ordered-set aggregate {name}")
    } else if aggregate.distinct {
        "DISTINCT is not implemented for window functions".to_owned()
    } else if !aggregate.order.is_empty() {
        "aggregate ORDER BY is not implemented for window functions".to_owned()
    } else {
        return None;
    })
}

/// Why a window function may not stand in a clause.
fn misplaced(clause: Clause) -> String {
    match clause {
        Clause::WindowArgument => "window function calls cannot be nested".to_owned(),
        Clause::AggregateArgument => {
            "aggregate function calls cannot contain window function calls".to_owned()
        }
        other => format!("window functions are not allowed in {}", other.words()),
    }
}

/// How the frame of a window was written.
fn frame_form(spec: &ast::WindowSpec) -> FrameForm {
    match spec.window_frame {
        None => FrameForm::Default,
        Some(ast::WindowFrame { end_bound: None, .. }) => FrameForm::Start,
        Some(_) => FrameForm::Between,
    }
}

/// The windows in the order in which PostgreSQL computes them. The last one leaves the rows in its own
/// order, in which they come where nothing else sorts them.
///
/// What is sorted by has a number: first the items of ORDER BY, then those of GROUP BY, then those of the
/// windows. A window with a higher number comes first, and of two that begin alike the longer one.
pub(super) fn in_order(mut windows: Vec<WindowCall>, sorted: Vec<Expr>) -> Vec<WindowCall> {
    let mut known: Vec<Expr> = Vec::with_capacity(sorted.len());
    let windows_by = windows.iter().flat_map(|call| {
        call.order.iter().map(|key| &key.expr).chain(&call.partition).cloned().collect::<Vec<_>>()
    });
    for expr in sorted.into_iter().chain(windows_by) {
        if !is_among(&expr, &known) {
            known.push(expr);
        }
    }

    let number = |expr: &Expr| known.iter().position(|other| same_expr(other, expr));
    let rank = |call: &WindowCall| {
        // Rows are sorted by the partition as by ascending keys.
        let mut rank: Vec<_> =
            call.partition.iter().map(|expr| (number(expr), false, false)).collect();
        for key in &call.order {
            let item = (number(&key.expr), key.desc, key.nulls_first);
            if !rank.contains(&item) {
                rank.push(item);
            }
        }
        rank
    };

    windows.sort_by_cached_key(|call| std::cmp::Reverse(rank(call)));
    windows
}
