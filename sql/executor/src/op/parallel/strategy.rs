//! Which operators of a plan tasks can run, and how the sides of each join are expected to meet.

use super::stream::{ALIGNED_INPUTS_MAX, plain_slot, scan_keys};
use crate::errors::{ExecError, ExecResult};
use crate::keys::KeySet;
use crate::one_time::Rest;
use crate::op::fragment::all_with_values;
use crate::op::hash_join::is_left_first;
use crate::op::join::returns_right;
use crate::op::key_set;
use crate::pushdown::stage::StageEncoder;
use crate::state::{Cx, State};
use base::codec::Blob;
use base::layout::table_span;
use base::{BoxFuture, Span};
use plan::Plan;
use plan::eval::Env;
use plan::expr::{Expr, ExprKind};
use plan::hints::Methods;
use plan::physical::{AggregateSlot, Awaited, HashJoin, Op, PhysicalPlan, Scan};
use plan::pushable::is_pushable;
use std::collections::{BTreeMap, BTreeSet};
use types::{Oid, SqlError, SqlResult, oid};

/// What lies deeper in a plan is a parallel join of its own.
pub(super) const DEPTH_MAX: usize = 32;

/// A task reads its spans one by one, and the gateway many at once.
const SPANS_MAX: usize = 64;

/// No inner side is sent to other nodes that is expected to be larger.
const BROADCAST_ROWS_MAX: f64 = 500_000.0;

/// On a single node, one thread hashes so many times the rows of a large join faster than all exchange both sides.
const SHARED_TABLE_FACTOR: f64 = 5.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Method {
    Broadcast,
    InPlace,
    Exchange,
    Lookup,
}

/// Operators are named by their numbers in the plan.
#[derive(Default)]
pub(super) struct Strategy {
    /// Fewer rows are few.
    pub(super) rows_min: f64,
    pub(super) nodes: usize,
    /// The operators that need no session.
    pub(super) codes: BTreeMap<usize, Blob>,
    /// Those of them whose rows tasks can compute.
    distributed: BTreeSet<usize>,
    pub(super) methods: BTreeMap<usize, Method>,
    pub(super) spans: BTreeMap<usize, Vec<Span>>,
    /// The types that occur in them.
    pub(super) types: BTreeSet<Oid>,
}

impl Strategy {
    pub(super) fn new(rows_min: u64, nodes: usize) -> Strategy {
        Strategy { rows_min: rows_min as f64, nodes, ..Strategy::default() }
    }

    pub(super) fn is_distributed(&self, node: &PhysicalPlan) -> bool {
        self.distributed.contains(&node.id)
    }

    /// Looks at an operator and at those below it.
    pub(super) fn examine<'a>(
        &'a mut self,
        node: &'a PhysicalPlan,
        depth: usize,
        cx: &'a mut Cx<'_>,
    ) -> BoxFuture<'a, ExecResult<()>> {
        Box::pin(async move {
            if depth > DEPTH_MAX || !is_portable(node, cx) {
                return Ok(());
            }
            match self.prepare(node, cx).await {
                Ok(true) => {}
                Ok(false) => return Ok(()),
                // A value that fails may never be needed. The gateway's operators find that out.
                Err(ExecError::Sql(error))
                    if matches!(&error.code.0[..2], "0A" | "21" | "22" | "23" | "3F" | "42") =>
                {
                    return Ok(());
                }
                Err(error) => return Err(error),
            }

            for input in node.inputs() {
                self.types.extend(input.types.iter().map(|ty| ty.oid));
                self.examine(input, depth + 1, cx).await?;
            }
            if self.can_distribute(node, cx.state) {
                self.distributed.insert(node.id);
            }
            cx.state.pause().await
        })
    }

    /// Computes what an operator needs from the session. False if it had better stay at the gateway.
    async fn prepare(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<bool> {
        let code = self.encode(cx, &|encoder| encoder.operator(node)).await?;
        let (condition, scan) = match &node.op {
            Op::Filter { predicate, .. } => (Some(predicate), None),
            Op::Scan(scan) => (scan.filter.as_ref(), Some(&**scan)),
            Op::LookupJoin(join) => (None, Some(&join.right)),
            _ => (None, None),
        };
        if let Some(condition) = condition
            && matches!(cx.rest_of(condition).await?, Rest::Never)
        {
            return Ok(false);
        }

        if let Op::Scan(scan) = &node.op {
            let Some(spans) = cx.evaluate(|env| spans_of(scan, env)).await? else {
                return Ok(false);
            };
            self.spans.insert(node.id, spans);
        }
        self.types
            .extend(scan.iter().flat_map(|scan| &scan.table.columns).map(|column| column.ty.oid));
        self.types.extend(node.types.iter().map(|ty| ty.oid));
        self.codes.insert(node.id, code);
        Ok(true)
    }

    /// Fails with 0A000 for an expression that needs the session for each row.
    pub(super) async fn encode(
        &mut self,
        cx: &mut Cx<'_>,
        write: &(dyn Fn(&mut StageEncoder<'_>) -> SqlResult<()> + Sync),
    ) -> ExecResult<Blob> {
        let (plan, types) = (cx.state.plan.clone(), &mut self.types);
        cx.evaluate(|env| {
            let mut bind = |expr: &Expr| bind(expr, &plan, env, types);
            let mut encoder = StageEncoder { out: Vec::new(), bind: &mut bind };
            write(&mut encoder)?;
            Ok(encoder.out.into())
        })
        .await
    }

    fn can_distribute(&mut self, node: &PhysicalPlan, state: &State) -> bool {
        let has_inputs = node.inputs().into_iter().all(|input| self.is_distributed(input));
        let is_scan =
            |node: &PhysicalPlan| !super::is_join(node) && !matches!(node.op, Op::Aggregate(_));
        match &node.op {
            Op::HashJoin(join) => {
                let method = self.method(join, state);
                self.methods.extend(method.map(|method| (node.id, method)));
                method.is_some()
            }
            // The gateway merges few groups itself.
            Op::Aggregate(plan) => {
                has_inputs && !plan.groups.is_empty() && node.rows >= self.rows_min
            }
            Op::Append { .. } => has_inputs && node.descendants().all(is_scan),
            _ => has_inputs,
        }
    }

    pub(super) fn may_broadcast(&self, join: &HashJoin) -> bool {
        self.is_distributed(&join.left) && !returns_right(join.kind)
    }

    /// `None` if the gateway joins.
    fn method(&self, join: &HashJoin, state: &State) -> Option<Method> {
        let (left, right) = (&join.left, &join.right);
        let is_large = |node: &PhysicalPlan| node.rows >= self.rows_min;
        let are_distributed = self.is_distributed(left) && self.is_distributed(right);

        // The keys of the outer rows save much work on the inner side.
        let filters_right = is_left_first(join, state) && right.descendants().any(is_large);
        let may_broadcast = self.may_broadcast(join) && !filters_right;
        let is_smaller = match self.nodes {
            1 => right.rows <= (left.rows / 2.0).max(self.rows_min * SHARED_TABLE_FACTOR),
            nodes => right.rows <= (left.rows / 2.0 / nodes as f64).min(BROADCAST_ROWS_MAX),
        };
        let mut keys = join.left_keys.iter().zip(&join.right_keys);

        // Queries count on the order of a sorted subquery, which an exchange would lose.
        let is_sorted = |node: &PhysicalPlan| match &node.op {
            Op::Scan(scan) => scan.ordered,
            op => matches!(op, Op::Sort { .. }),
        };
        let may_exchange = are_distributed || self.nodes > 1 && !left.descendants().any(is_sorted);

        if may_broadcast && !is_large(right) {
            Some(Method::Broadcast)
        } else if are_distributed
            && keys
                .any(|(a, b)| self.leads(left, plain_slot(a)) && self.leads(right, plain_slot(b)))
        {
            Some(Method::InPlace)
        } else if may_broadcast && is_smaller {
            Some(Method::Broadcast)
        } else {
            (may_exchange && is_large(right) && (is_large(left) || !filters_right))
                .then_some(Method::Exchange)
        }
    }

    /// True if a slot is expected to hold the first column of the indexes that tasks read.
    fn leads(&self, node: &PhysicalPlan, slot: Option<usize>) -> bool {
        let Some(slot) = slot else { return false };
        match &node.op {
            Op::Scan(scan) => scan_keys(scan).first().is_some_and(|slots| slots.contains(&slot)),
            Op::Filter { input, .. } => self.leads(input, Some(slot)),
            Op::Project { input, exprs } => self.leads(input, plain_slot(&exprs[slot])),
            Op::Aggregate(plan) => {
                self.leads(&plan.input, plan.groups.get(slot).and_then(plain_slot))
            }
            Op::Append { inputs, .. } => {
                inputs.len() <= ALIGNED_INPUTS_MAX
                    && inputs.iter().all(|input| self.leads(input, Some(slot)))
            }

            Op::LookupJoin(join) => {
                slot < join.left.types.len() && self.leads(&join.left, Some(slot))
            }
            Op::HashJoin(join) if self.methods.get(&node.id) != Some(&Method::Exchange) => {
                let Some(inner) = join.emit[slot].checked_sub(join.left.types.len()) else {
                    return self.leads(&join.left, Some(join.emit[slot]));
                };
                let key = join.right_keys.iter().position(|key| plain_slot(key) == Some(inner));
                self.leads(&join.left, key.and_then(|at| plain_slot(&join.left_keys[at])))
            }
            _ => false,
        }
    }
}

/// True if nothing but its expressions could keep an operator at the gateway.
fn is_portable(node: &PhysicalPlan, cx: &mut Cx<'_>) -> bool {
    // The types of a record's fields are known only from its values.
    let has_record = |node: &PhysicalPlan| {
        node.types.iter().any(|ty| matches!(ty.oid, oid::RECORD | oid::RECORD_ARRAY))
    };
    if has_record(node) || node.inputs().into_iter().any(has_record) {
        return false;
    }

    let is_plain = |call: &AggregateSlot| {
        call.function.splittable && call.order.is_empty() && call.direct.is_empty()
    };
    match &node.op {
        Op::Scan(scan) => {
            let plan = &cx.state.plan;
            let is_effect = |part: &Expr| has_effect(part, plan);
            let is_known = !scan.keys.any(&is_effect) && !scan.is_pruned_by(&is_effect);
            is_known && scan.has_all_columns() && !scan.keys.is_points() && is_shared(scan, cx)
        }
        Op::LookupJoin(join) => {
            let keys = &join.right.keys;
            keys.range.is_none()
                && keys.row.is_none()
                && keys.union.is_empty()
                && is_shared(&join.right, cx)
        }

        Op::Filter { .. } | Op::Project { .. } => true,
        Op::HashJoin(join) => join.batch_keys.is_empty() && !join.keeps_order,
        Op::Aggregate(plan) => {
            plan.sets.is_none()
                && plan.marks.is_empty()
                && plan.presorted.is_empty()
                && plan.calls.iter().all(is_plain)
        }
        Op::Append { inputs, order, .. } => {
            order.is_empty()
                && !inputs.is_empty()
                && super::is_enabled(Methods::PARALLEL_APPEND, cx.state)
        }
        _ => false,
    }
}

/// True if tasks would find the same rows as the transaction.
fn is_shared(scan: &Scan, cx: &mut Cx<'_>) -> bool {
    use plan::physical::ScanFeature::{Aggregate, Filter, Pruning};
    scan.has_only(&[Filter, Aggregate, Pruning])
        && txn::SharedSnapshot::covers(cx.txn, &table_span(scan.table.storage_id))
}

fn spans_of(scan: &Scan, env: &Env<'_>) -> SqlResult<Option<Vec<Span>>> {
    if scan.is_pruned(env)? {
        return Ok(Some(Vec::new()));
    }
    Ok(match key_set(scan, env)? {
        KeySet::Spans(spans)
            if spans.len() <= SPANS_MAX.max(scan.table.buckets(scan.index).into()) =>
        {
            Some(spans)
        }
        _ => None,
    })
}

/// True if it may show that this part of an expression is computed before any row needs it.
fn has_effect(part: &Expr, plan: &Plan) -> bool {
    let is_quiet = |awaited: &Awaited| matches!(awaited, Awaited::Query(sub) if !sub.has_effects && !sub.is_volatile);
    match part.kind {
        ExprKind::Awaited { at, once, .. } => {
            let reads_with =
                matches!(&plan.awaited[at], Awaited::Query(sub) if !sub.reads.is_empty());
            !once || reads_with || !plan.awaited.iter().all(is_quiet)
        }
        _ => plan::volatility::is_volatile(part),
    }
}

/// The expression as tasks get it. Its types are added to `types`.
fn bind(expr: &Expr, plan: &Plan, env: &Env<'_>, types: &mut BTreeSet<Oid>) -> SqlResult<Expr> {
    let refusal = || SqlError::not_supported("the expression cannot run in a parallel join");
    if !is_pushable(expr) || expr.any(&|part| has_effect(part, plan)) {
        return Err(refusal());
    }
    let bound = all_with_values(std::slice::from_ref(expr), env)?.remove(0);
    if bound.any(&|part| part.as_const().is_some_and(functions::is_huge)) {
        return Err(refusal());
    }

    bound.visit(&mut |part| {
        types.insert(part.ty.oid);
        if let ExprKind::Row(row_type, _) = &part.kind {
            types.extend(row_type.fields.iter().map(|field| field.ty.oid));
        }
    });
    Ok(bound)
}
