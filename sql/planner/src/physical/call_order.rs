//! Writes whose calls have to alternate with those of their input.
//!
//! A write takes its input in batches. But in `INSERT INTO t (previous) VALUES (lastval()), (lastval())` the second call
//! has to see the serial default of the first row.

use super::pace::exprs_of;
use functions::Volatility;
use plan::expr::{Callee, Expr, ExprKind};
use plan::physical::{Awaited, ConflictNode, Op, PhysicalPlan, RowReturning, WriteTarget};
use schema::TriggerTiming;
use std::collections::BTreeMap;
use std::mem::take;
use std::sync::Arc;
use types::{Datum, Oid};

/// What calls share.
#[derive(Clone, Copy, PartialEq)]
enum Subject {
    /// `None` may be any.
    Sequence(Option<Oid>),
    Settings,
}

#[derive(Clone, Copy, PartialEq)]
struct Call {
    subject: Subject,
    reads: bool,
    changes: bool,
}

impl Call {
    /// Whether their results depend on which comes first.
    fn conflicts(&self, other: &Call) -> bool {
        let is_shared = match (self.subject, other.subject) {
            (Subject::Sequence(a), Subject::Sequence(b)) => a.is_none() || b.is_none() || a == b,
            (a, b) => a == b,
        };
        is_shared && (self.changes || other.changes)
    }
}

/// True if a write of the plan has to finish each row before its input makes the next one.
pub(super) fn needs_single_rows(root: &PhysicalPlan, awaited: &[Awaited]) -> bool {
    root.descendants().any(|node| {
        let (node, returning) = below_projections(node);
        let Some(write) = Write::of(node) else { return false };
        if write.input.is_single_row() {
            return false;
        }

        let before = calls_in(input_exprs(write.input, root, awaited), awaited);
        let own = calls_in(write.exprs, awaited);
        if write.has_triggers && before.iter().any(|call| call.changes)
            || before.iter().any(|a| own.iter().any(|b| a.conflicts(b)))
        {
            return true;
        }

        let updating = calls_in(write.conflict.map_or(Vec::new(), updating_exprs), awaited);
        let earlier = || before.iter().chain(&own).chain(&updating);
        let mut after = calls_in(returning, awaited).into_iter();
        if after.any(|a| write.has_triggers || earlier().any(|b| a.conflicts(b))) {
            return true;
        }

        // Single rows cost an upsert a round trip each. It does not pay them only to draw its values in another order.
        let mut updating = updating.iter().filter(|call| call.subject != Subject::Settings);
        updating.any(|a| before.iter().chain(&own).any(|b| a.conflicts(b) && (a.reads || b.reads)))
    })
}

/// Hands each RETURNING whose calls depend on their moment to its write, in a plan that goes row by row.
pub(super) fn move_returning(
    root: &mut PhysicalPlan,
    awaited: &[Awaited],
) -> BTreeMap<usize, Arc<RowReturning>> {
    let (mut moved, mut left) = (BTreeMap::new(), vec![root]);
    while let Some(node) = left.pop() {
        let (write, exprs) = below_projections(node);
        let is_timed = |part: &Expr| match &part.kind {
            ExprKind::Awaited { at, .. } => awaited[*at].is_volatile(),
            _ => call_of(part, awaited).is_some(),
        };
        if Write::of(write).is_none() || !exprs.iter().any(|expr| expr.any(&is_timed)) {
            left.extend(node.inputs_mut());
            continue;
        }

        let (types, columns) = (take(&mut node.types), take(&mut node.columns));
        let mut projections = Vec::new();
        while let Op::Project { input, exprs } = &mut node.op {
            projections.insert(0, take(exprs));
            *node = std::mem::replace(input, PhysicalPlan::empty());
        }
        moved.insert(node.id, Arc::new(RowReturning { width: node.types.len(), projections }));
        (node.types, node.columns) = (types, columns);
    }
    moved
}

/// The first operator that is no projection, and the expressions of those above it.
fn below_projections(mut node: &PhysicalPlan) -> (&PhysicalPlan, Vec<&Expr>) {
    let mut all = Vec::new();
    while let Op::Project { input, exprs } = &node.op {
        all.extend(exprs);
        node = input;
    }
    (node, all)
}

struct Write<'p> {
    input: &'p PhysicalPlan,
    /// What it computes for a row.
    exprs: Vec<&'p Expr>,
    conflict: Option<&'p ConflictNode>,
    /// Code runs before a row is written, and may call anything.
    has_triggers: bool,
}

impl<'p> Write<'p> {
    fn of(node: &'p PhysicalPlan) -> Option<Write<'p>> {
        let (target, input, exprs) = match &node.op {
            Op::Insert(insert) => (&insert.target, &insert.input, insert.values.iter().collect()),
            Op::Update(update) => {
                let exprs = update.assignments.iter().map(|(_, value)| value);
                (&update.target, &update.input, exprs.collect())
            }
            Op::Delete(delete) => (&delete.target, &delete.input, Vec::new()),
            Op::Merge(merge) => {
                let conditions = merge.clauses.iter().flat_map(|when| &when.condition);
                let actions = merge.clauses.iter().flat_map(|when| when.action.exprs());
                (&merge.target, &merge.input, conditions.chain(actions).collect())
            }
            _ => return None,
        };

        let mut write = Write { input, exprs, conflict: None, has_triggers: has_triggers(target) };
        if let Op::Insert(insert) = &node.op {
            write.conflict = insert.conflict.as_ref();
            for leaf in insert.routes.iter().flat_map(|routes| &routes.samples) {
                write.conflict = write.conflict.or(leaf.conflict.as_ref());
                write.has_triggers |= has_triggers(&leaf.target);
            }
        }
        if let Op::Merge(merge) = &node.op {
            let mut holders = merge.spread.iter().flat_map(|spread| &spread.holders);
            write.has_triggers |= holders.any(|own| has_triggers(&own.target));
        }
        Some(write)
    }
}

fn has_triggers(target: &WriteTarget) -> bool {
    let mut triggers = target.triggers.iter().flat_map(|triggers| &triggers.list);
    triggers.any(|(trigger, _)| trigger.is_for_rows && trigger.timing != TriggerTiming::After)
}

fn updating_exprs(conflict: &ConflictNode) -> Vec<&Expr> {
    let Some((assignments, condition)) = &conflict.update else { return Vec::new() };
    assignments.iter().map(|(_, value)| value).chain(condition).collect()
}

/// What may be computed while an input makes its rows: also by WITH queries and subqueries.
fn input_exprs<'p>(
    input: &'p PhysicalPlan,
    root: &'p PhysicalPlan,
    awaited: &'p [Awaited],
) -> Vec<&'p Expr> {
    let reads_with = input.descendants().any(|node| matches!(node.op, Op::CteScan { .. }));
    let mut nodes: Vec<_> = if reads_with { root } else { input }.descendants().collect();
    for awaited in awaited {
        if let Awaited::Query(sub) = awaited {
            nodes.extend(sub.node.descendants());
        }
    }
    nodes.into_iter().flat_map(exprs_of).collect()
}

/// The distinct calls.
fn calls_in(exprs: Vec<&Expr>, awaited: &[Awaited]) -> Vec<Call> {
    let mut calls = Vec::new();
    for expr in exprs {
        expr.visit(&mut |part| {
            if let Some(call) = call_of(part, awaited).filter(|call| !calls.contains(call)) {
                calls.push(call);
            }
        });
    }
    calls
}

fn call_of(expr: &Expr, awaited: &[Awaited]) -> Option<Call> {
    let (name, subject) = match &expr.kind {
        ExprKind::Call(Callee::Function(function), _) => (function.name, Subject::Settings),
        ExprKind::Awaited { at, args, .. } => {
            let Awaited::Call(function) = awaited.get(*at)? else { return None };
            if function.code.is_some() || function.volatility != Volatility::Volatile {
                return None;
            }
            let sequence = match args.first().map(|arg| &arg.kind) {
                Some(ExprKind::Const(Datum::Oid(sequence))) => Some(*sequence),
                _ => None,
            };
            (&*function.name, Subject::Sequence(sequence))
        }
        _ => return None,
    };

    let (reads, changes) = match name {
        "currval" | "lastval" | "current_setting" | "current_user" => (true, false),
        "nextval" | "set_config" => (false, true),
        "setval" => (true, true),
        _ => return None,
    };
    Some(Call { subject, reads, changes })
}
