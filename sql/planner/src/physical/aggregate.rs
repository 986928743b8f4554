//! Aggregation (on the shards where it can be) and window functions.

use super::goal::{common_keys, counting_order, driven_fraction, partition_key, streaming_order};
use super::order::{may_sort, sort_slots};
use super::pushdown::push_aggregate;
use super::{NeededColumns, PhysicalPlanner};
use plan::expr::equal::same_expr;
use plan::expr::parts::read_by;
use plan::expr::{ColId, Expr, ExprKind};
use plan::hints::Methods;
use plan::logical::{
    AggregateCall, Aggregation, Frame, FrameBound, JoinKind, LogicalPlan, SortKey, WindowCall,
};
use plan::physical::*;
use plan::volatility::is_pure;
use types::SqlResult;

impl PhysicalPlanner<'_> {
    pub(super) fn aggregate(
        &mut self,
        aggregation: Aggregation,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let Aggregation { input, mut groups, mut calls, sets, marks } = aggregation;

        // Results that nothing reads are not computed, and so cannot fail.
        calls.retain(|(column, call)| {
            needed.contains(column) || call.exprs().any(Expr::has_volatile)
        });

        let mut presorted = grouped_order(&input, &groups).filter(|_| sets.is_none());
        let direct: Vec<Vec<Expr>> = calls.iter_mut().map(|(_, call)| take_direct(call)).collect();
        let mut input = *input;
        for (_, call) in &mut calls {
            let keys = call.order.iter_mut().map(|key| &mut key.expr);
            input = self.guard_args(input, &mut call.filter, call.args.iter_mut().chain(keys));
            input = self.share_keys(input, call);
        }
        let own = groups.iter_mut().map(|(_, e)| e);
        let of_calls = calls.iter_mut().flat_map(|(_, call)| call.exprs_mut());

        // Subqueries among the arguments run before the rows are grouped.
        let mut input = self.wait_below(input, own.chain(of_calls));

        if !self.allows(Methods::HASH_AGGREGATE)
            && !groups.is_empty()
            && sets.is_none()
            && may_sort(&input)
        {
            let computed = groups.iter_mut().map(|(_, e)| e).filter(|e| e.as_column().is_none());
            let below = Box::new(self.compute_below(input, computed));
            let own = below.column_set();
            let keys = groups.iter().filter(|(_, e)| e.reads_only(&own));
            let keys: Vec<SortKey> = keys.map(|(_, e)| super::goal::ascending(e.clone())).collect();
            presorted = Some(keys.clone());
            input = if keys.is_empty() { *below } else { LogicalPlan::Sort { input: below, keys } };
        }

        // The input gives only what the aggregates read.
        let mut below = read_by_groups(&groups, &calls);
        direct.iter().flatten().for_each(|arg| arg.free_columns(&mut below));
        let ends =
            (groups.is_empty() && sets.is_none()).then(|| self.extremes(&input, &calls, &below));
        let input = self.rel(ends.flatten().unwrap_or(input), &below)?;
        let presorted = sort_slots(&presorted.unwrap_or_default(), &input.columns)?;

        // The groups come first, then the aggregates, then `grouping(…)`.
        let mut columns: Vec<ColId> =
            groups.iter().map(|(c, _)| *c).chain(calls.iter().map(|(c, _)| *c)).collect();
        columns.extend(marks.iter().map(|(c, _)| *c));

        let groups = groups.into_iter().map(|(_, e)| e).collect();
        let groups = self.exprs(groups, &input.columns)?;
        let mut slots = Vec::with_capacity(calls.len());
        for ((_, call), direct) in calls.into_iter().zip(direct) {
            slots.push(self.aggregate_slot(call, direct, &input.columns)?);
        }

        let marks = marks.into_iter().map(|(_, values)| values).collect();
        let mut node =
            AggregateNode { input, groups, calls: slots, sets, marks, merges: false, presorted };
        super::host_rows::ignore_duplicates_below(&mut node);
        super::foreign_scan::push_count(&mut node.input);
        // What runs for each row looks up few rows, but those of many runs at once.
        if node.presorted.is_empty() && (self.runs.is_none() || !looks_up_few(&node.input)) {
            push_aggregate(&mut node);
        }
        Ok(self.node(Op::Aggregate(Box::new(node)), columns, rows))
    }

    /// Arguments are computed only for rows that pass the FILTER, also where they are computed ahead.
    fn guard_args<'e>(
        &mut self,
        input: LogicalPlan,
        filter: &mut Option<Expr>,
        args: impl Iterator<Item = &'e mut Expr>,
    ) -> LogicalPlan {
        let Some(filter) = filter else { return input };
        let volatile = filter.has_volatile().then_some(&mut *filter);
        let input = self.compute_below(input, volatile.into_iter());
        for arg in args.filter(|arg| arg.waits() || arg.has_volatile()) {
            let value = std::mem::replace(arg, Expr::null(arg.ty));
            arg.kind = ExprKind::Case { whens: vec![(filter.clone(), value)], otherwise: None };
        }
        input
    }

    /// A volatile argument that is sorted by has one value for both.
    fn share_keys(&mut self, mut input: LogicalPlan, call: &mut AggregateCall) -> LogicalPlan {
        for key in call.order.iter_mut().filter(|key| key.expr.has_volatile()) {
            let is_key = |arg: &&mut Expr| same_expr(arg.without_label(), key.expr.without_label());
            if let Some(arg) = call.args[call.direct..].iter_mut().find(is_key) {
                input = self.compute_below(input, std::iter::once(&mut *arg));
                key.expr = arg.clone().relabelled(key.expr.ty);
            }
        }
        input
    }

    fn aggregate_slot(
        &mut self,
        call: AggregateCall,
        direct: Vec<Expr>,
        layout: &[ColId],
    ) -> SqlResult<AggregateSlot> {
        Ok(AggregateSlot {
            function: call.function,
            args: self.exprs(call.args, layout)?,
            direct: self.exprs(direct, layout)?,
            unused_sets: call.unused_sets,
            distinct: call.distinct,
            order: self.order_exprs(call.order, layout)?,
            filter: self.optional_expr(call.filter, layout)?,
            ty: call.ty,
        })
    }

    fn order_exprs(
        &mut self,
        keys: Vec<SortKey>,
        layout: &[ColId],
    ) -> SqlResult<Vec<(Expr, bool, bool)>> {
        keys.into_iter().map(|k| Ok((self.expr(k.expr, layout)?, k.desc, k.nulls_first))).collect()
    }

    pub(super) fn window(
        &mut self,
        input: LogicalPlan,
        mut calls: Vec<WindowCall>,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        // As with aggregates, a result that nothing reads is not computed, unless its call is
        // volatile.
        calls.retain(|call| {
            needed.contains(&call.column) || call.operands().any(Expr::has_volatile)
        });
        if calls.is_empty() {
            return self.rel(input, needed);
        }

        if let Some(offsets) = self.take_offsets(&mut calls) {
            let window = LogicalPlan::Window { input: Box::new(input), calls };
            return self.lateral(
                JoinKind::Inner,
                offsets,
                window,
                Expr::and(Vec::new()),
                needed,
                rows,
            );
        }

        let is_sorted_by = |order: &[SortKey]| matches!(&input, LogicalPlan::Sort { keys, .. } if common_keys(keys, order) == order.len());
        let is_sorted = counting_order(&calls)
            .is_some_and(|order| is_sorted_by(&order) || order.is_empty() && !is_pure(&input))
            || streaming_order(&input, &calls).is_some_and(|order| is_sorted_by(&order));
        let presorted = Vec::from_iter(
            partition_key(&calls)
                .filter(|key| !is_sorted && is_sorted_by(std::slice::from_ref(key))),
        );
        let mut input = input;
        for call in calls.iter_mut().filter(|call| !has_volatile_args(call)) {
            input = self.guard_args(input, &mut call.filter, call.args.iter_mut());
        }
        let own = calls.iter_mut().flat_map(exprs_of);

        // A window looks at rows several times, but a subquery runs once for each row.
        let input = self.wait_below(input, own);

        // The input's columns come out as well, if they are needed above.
        let mut below = self.below(&input, needed);
        calls.iter().for_each(|call| note_read(call, &mut below));

        let input = self.rel(input, &below)?;

        // Calls read the columns of the input, not the values of each other.
        let layout = input.columns.clone();
        let mut columns = layout.clone();
        let mut lowered = Vec::with_capacity(calls.len());

        for call in calls {
            columns.push(call.column);
            lowered.push(self.window_node(call, &layout)?);
        }

        let presorted = sort_slots(&presorted, &layout)?;
        let op = Op::Window {
            input: Box::new(input),
            calls: lowered,
            is_sorted,
            presorted,
            run_condition: None,
        };
        Ok(self.node(op, columns, rows))
    }

    /// A volatile offset has one value for all rows and calls of its window. Gives the row of these values.
    fn take_offsets(&mut self, calls: &mut [WindowCall]) -> Option<LogicalPlan> {
        let mut known: [Vec<(Expr, ColId)>; 2] = Default::default();
        for call in calls {
            for (bound, known) in
                [&mut call.frame.start, &mut call.frame.end].into_iter().zip(&mut known)
            {
                let Some(offset) = bound.offset_mut().filter(|offset| offset.has_volatile()) else {
                    continue;
                };
                let found = known
                    .iter()
                    .find(|(other, _)| same_expr(other, offset))
                    .map(|(_, column)| *column);
                let column = found.unwrap_or_else(|| self.new_column("?column?", offset.ty));
                let value = std::mem::replace(offset, Expr::column(column, offset.ty));
                known.extend(found.is_none().then_some((value, column)));
            }
        }

        let (row, columns): (Vec<Expr>, Vec<ColId>) = known.into_iter().flatten().unzip();
        (!row.is_empty()).then(|| LogicalPlan::Values { columns, rows: vec![row] })
    }

    fn window_node(&mut self, call: WindowCall, layout: &[ColId]) -> SqlResult<WindowNode> {
        self.is_read_only &= call.user_aggregate.is_none();
        Ok(WindowNode {
            function: call.function,
            has_inverse: call.user_aggregate.as_ref().is_some_and(|own| own.has_inverse()),
            user_aggregate: call.user_aggregate.map(|own| self.add_awaited(Awaited::Call(own))),
            args: self.exprs(call.args, layout)?,
            filter: self.optional_expr(call.filter, layout)?,
            partition: self.exprs(call.partition, layout)?,
            order: self.order_exprs(call.order, layout)?,
            frame: Frame {
                exclude: call.frame.exclude,
                unit: call.frame.unit,
                start: self.bound(call.frame.start, layout)?,
                end: self.bound(call.frame.end, layout)?,
            },
            ty: call.ty,
        })
    }

    fn bound(&mut self, bound: FrameBound, layout: &[ColId]) -> SqlResult<FrameBound> {
        Ok(match bound {
            FrameBound::Preceding(e) => FrameBound::Preceding(self.expr(e, layout)?),
            FrameBound::Following(e) => FrameBound::Following(self.expr(e, layout)?),
            other => other,
        })
    }
}

/// See [`AggregateSlot::direct`].
fn take_direct(call: &mut AggregateCall) -> Vec<Expr> {
    let direct = &mut call.args[..call.direct];
    if !direct.iter().any(Expr::has_volatile) {
        return Vec::new();
    }
    direct.iter_mut().map(|arg| std::mem::replace(arg, Expr::null(arg.ty))).collect()
}

/// The grouping columns by which a pipeline is sorted.
fn grouped_order(input: &LogicalPlan, groups: &[(ColId, Expr)]) -> Option<Vec<SortKey>> {
    let LogicalPlan::Sort { keys, .. } = input else { return None };
    let is_group = |key: &&SortKey| {
        groups
            .iter()
            .any(|(_, group)| group.as_column().is_some_and(|id| key.expr.as_column() == Some(id)))
    };
    driven_fraction(input).map(|_| keys.iter().take_while(is_group).cloned().collect())
}

fn has_volatile_args(call: &WindowCall) -> bool {
    call.args.iter().chain(&call.filter).any(Expr::has_volatile)
}

/// The expressions of a call that may be computed ahead. Volatile arguments run each time the function reads them.
fn exprs_of(call: &mut WindowCall) -> impl Iterator<Item = &mut Expr> {
    let is_volatile = has_volatile_args(call);
    let bounds = [&mut call.frame.start, &mut call.frame.end];
    let offsets = bounds.into_iter().filter_map(FrameBound::offset_mut);
    let keys = call.order.iter_mut().map(|k| &mut k.expr);
    let exprs = call.args.iter_mut().chain(&mut call.filter).filter(move |_| !is_volatile);
    exprs.chain(&mut call.partition).chain(keys).chain(offsets)
}

/// The columns that groups and aggregates read.
fn read_by_groups(groups: &[(ColId, Expr)], calls: &[(ColId, AggregateCall)]) -> NeededColumns {
    let of_calls = calls.iter().flat_map(|(_, call)| call.exprs());
    read_by(groups.iter().map(|(_, group)| group).chain(of_calls))
}

/// Adds the columns that a call reads.
fn note_read(call: &WindowCall, columns: &mut NeededColumns) {
    let offsets = [&call.frame.start, &call.frame.end].into_iter().filter_map(FrameBound::offset);
    call.operands().chain(offsets).for_each(|e| e.free_columns(columns));
}

/// Whether a plan gives some of the few rows that belong to a row around it.
fn looks_up_few(node: &PhysicalPlan) -> bool {
    match &node.op {
        Op::Project { input, .. } => looks_up_few(input),
        Op::Scan(scan) => scan.looks_up_few(node.rows),
        _ => false,
    }
}
