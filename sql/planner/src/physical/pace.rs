//! Which operators give their rows one at a time.
//!
//! PostgreSQL pulls single rows through a plan, and effects show that: row locks, and calls such as `nextval`. So an operator
//! with an effect gets single rows if one above it may stop early, or has a call that must alternate with its own.
//!
//! ```text
//! Limit 1
//!   Filter (pg_try_advisory_lock(id))
//!     Sort (rank)                          one at a time
//!       Scan                               batches
//! ```

use plan::expr::{Callee, Expr, ExprKind};
use plan::physical::{Awaited, Op, Pace, PhysicalPlan, SubPlanKind};
use plan::volatility::{is_changing, sets_state};
use plan::walk::deep;
use std::collections::BTreeMap;

/// What the operators above ask of one below.
#[derive(Clone, Copy, Default, PartialEq)]
struct Demand {
    calls: Pace,
    locks: Pace,
    /// For locks that know the nearest LIMIT themselves, and can be taken together.
    limited_locks: Pace,
}

impl Demand {
    fn of(pace: Pace) -> Demand {
        Demand { calls: pace, locks: pace, limited_locks: pace }
    }

    fn for_locks(self, knows_limit: bool) -> Pace {
        if knows_limit { self.limited_locks } else { self.locks }
    }

    /// Below an operator through which a LIMIT does not tell the number of rows.
    fn uncounted(self) -> Demand {
        Demand { limited_locks: self.locks, ..self }
    }
}

/// The calls of an operator that have effects, and those that read what such calls set.
#[derive(Default)]
struct Calls {
    effects: usize,
    readers: usize,
    /// Some effect is not awaited, so it would be computed column by column.
    sets_state: bool,
}

struct Pacer<'p> {
    awaited: &'p [Awaited],
    nodes: usize,
    /// See [`super::call_order`].
    has_single_row_writes: bool,
    /// See [`plan::Plan::row_by_row`].
    row_by_row: bool,
    pace: Vec<Pace>,
    /// The most that a reader asks of each WITH query.
    ctes: BTreeMap<usize, Demand>,
}

/// See [`plan::Plan::pace`].
pub(super) fn pace(
    root: &PhysicalPlan,
    awaited: &[Awaited],
    nodes: usize,
    (has_single_row_writes, row_by_row): (bool, bool),
) -> Vec<Pace> {
    let mut pacer = Pacer {
        awaited,
        nodes,
        has_single_row_writes,
        row_by_row,
        pace: Vec::new(),
        ctes: BTreeMap::new(),
    };

    // A subquery stands behind those inside it, so all readers of a WITH query are seen before it.
    for awaited in awaited {
        if let Awaited::Query(sub) = awaited {
            let stops = sub.is_sequential || matches!(sub.kind, SubPlanKind::Exists);
            pacer.visit(&sub.node, Demand::of(if stops { Pace::Rows } else { Pace::Batches }));
        }
    }
    pacer.visit(root, Demand::of(Pace::AsRead));
    pacer.pace
}

impl Pacer<'_> {
    /// Answers whether the operator or one below it has an effect.
    fn visit(&mut self, node: &PhysicalPlan, demand: Demand) -> bool {
        let (calls, inputs) = (self.calls_of(node), node.inputs());
        let mut has_effect = calls.effects > 0;
        if has_effect && matches!(node.op, Op::Window { .. } | Op::Aggregate(_)) {
            // Their calls belong to the rows that they give.
            self.mark(node, demand.calls);
        } else if has_effect {
            // Only projections and VALUES keep several calls in order. A row is sent under the settings that it has made.
            let keeps_order = matches!(node.op, Op::Project { .. } | Op::Values { .. });
            let alternates = calls.sets_state || calls.effects + calls.readers > 1 && !keeps_order;
            self.mark(
                inputs.first().copied().unwrap_or(node),
                if alternates { Pace::Rows } else { demand.calls },
            );
        }

        match &node.op {
            Op::Scan(scan) if scan.lock.is_some() => {
                has_effect = true;
                self.mark(node, demand.for_locks(scan.limit.is_some()));
            }
            Op::Lock { input, limit, .. } => {
                has_effect = true;
                self.mark(input, demand.for_locks(limit.is_some()));
            }
            Op::ProjectSet { .. } if calls.effects > 1 => self.mark(node, Pace::Rows),
            Op::ProjectSet { .. } if has_effect => self.mark(node, demand.calls),
            Op::CteScan { cte, .. } => {
                let known = self.ctes.entry(*cte).or_default();
                *known = Demand {
                    calls: known.calls.max(demand.calls),
                    ..Demand::of(known.locks.max(demand.locks))
                };
            }
            _ => {}
        }

        let below = if calls.effects + calls.readers > 0 {
            Demand { calls: Pace::Rows, ..demand }
        } else {
            demand
        };
        deep(|| self.visit_inputs(node, below)) || has_effect
    }

    fn visit_inputs(&mut self, node: &PhysicalPlan, demand: Demand) -> bool {
        let (all, some) = (Demand::default(), demand.uncounted());
        let below = match &node.op {
            Op::Project { .. } | Op::Fetch { .. } => demand,
            // A row that has changed makes its calls again before the next row makes any.
            Op::Lock { recheck: Some(_), .. } => Demand { calls: Pace::Rows, ..some },
            Op::Limit { bounds, .. } if bounds.limit.is_some() => {
                Demand { limited_locks: demand.locks, ..Demand::of(Pace::Rows) }
            }
            Op::HashJoin(join) => {
                return self.visit(&join.left, some) | self.visit(&join.right, all);
            }
            Op::NestedLoop(join) => {
                let has_effect =
                    self.visit(&join.right, if join.can_stream() { some } else { all });
                if !has_effect || !join.lateral {
                    return self.visit(&join.left, some) || has_effect;
                }
                self.mark(&join.left, demand.calls.max(demand.locks));
                self.visit(&join.left, Demand { calls: Pace::Rows, ..some });
                return true;
            }
            Op::With { ctes, body } => {
                let mut has_effect = self.visit(body, some);
                for cte in ctes.iter().rev() {
                    let asked = self.ctes.get(&cte.cte).copied().unwrap_or_default();
                    has_effect |= self.visit(&cte.node, asked);
                }
                return has_effect;
            }

            Op::Update(_) | Op::Delete(_) if self.has_single_row_writes => {
                Demand { calls: Pace::Rows, ..all }
            }

            // Without calls in its join, MERGE locks all rows together.
            Op::Merge(merge) if self.row_by_row => {
                let has_effect = self.visit(&merge.input, Demand { calls: Pace::Rows, ..all });
                if has_effect || self.reads_shared(&merge.input) {
                    self.mark(&merge.input, Pace::Rows);
                }
                return has_effect;
            }

            // These read all rows before they give one.
            Op::Aggregate(plan) if plan.presorted.is_empty() => all,
            Op::Window { is_sorted: false, presorted, .. } if presorted.is_empty() => all,
            Op::Sort { presorted: 0, .. } | Op::SetOp { .. } | Op::Steps { .. } => all,
            Op::Insert(_)
            | Op::Update(_)
            | Op::Delete(_)
            | Op::Merge(_)
            | Op::InheritedWrite(_) => all,
            _ => some,
        };

        let mut has_effect = false;
        for input in node.inputs() {
            has_effect |= self.visit(input, below);
        }
        has_effect
    }

    /// Whether a plan reads a setting or a WITH query, whose calls are seen later.
    fn reads_shared(&self, node: &PhysicalPlan) -> bool {
        node.descendants()
            .any(|own| matches!(own.op, Op::CteScan { .. }) || self.calls_of(own).readers > 0)
    }

    fn mark(&mut self, node: &PhysicalPlan, pace: Pace) {
        self.pace.resize(self.nodes, Pace::Batches);
        self.pace[node.id] = self.pace[node.id].max(pace);
    }

    fn calls_of(&self, node: &PhysicalPlan) -> Calls {
        let mut found = Calls::default();
        match &node.op {
            Op::Function { source, .. } => found.effects += usize::from(is_changing(source)),
            Op::ProjectSet { calls, .. } => {
                found.effects += calls.iter().filter(|(source, _)| is_changing(source)).count();
            }
            _ => {}
        }

        for expr in exprs_of(node) {
            expr.visit(&mut |part| match &part.kind {
                ExprKind::Awaited { at, .. } => {
                    found.effects += usize::from(self.awaited[*at].is_volatile());
                }
                ExprKind::Call(Callee::Function(function), _) => {
                    found.sets_state |= sets_state(function);
                    found.effects += usize::from(sets_state(function));
                    found.readers += usize::from(function.name == "current_setting");
                }
                _ => {}
            });
        }
        found
    }
}

/// The expressions of an operator that may have effects. Those of writes are not among them.
pub(super) fn exprs_of(node: &PhysicalPlan) -> Vec<&Expr> {
    match &node.op {
        Op::Scan(scan) => scan.local_filter.iter().collect(),
        Op::Values { rows } => rows.iter().flatten().collect(),
        Op::Filter { predicate, .. } => vec![predicate],
        Op::Project { exprs, .. } => exprs.iter().collect(),
        Op::Window { calls, .. } => {
            calls.iter().flat_map(|call| call.args.iter().chain(&call.filter)).collect()
        }
        Op::Aggregate(plan) => plan.calls.iter().flat_map(|call| &call.direct).collect(),

        Op::MergeJoin(join) => join.residual.iter().collect(),
        Op::NestedLoop(join) => join.on.iter().collect(),
        Op::LookupJoin(join) => join.right.local_filter.iter().collect(),
        Op::Function { args, .. } => args.iter().collect(),
        Op::ProjectSet { calls, .. } => calls.iter().flat_map(|(_, args)| args).collect(),
        _ => Vec::new(),
    }
}
