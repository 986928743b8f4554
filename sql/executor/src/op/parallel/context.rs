//! Whether the plan around an operator lets it run in parallel. Tasks work ahead of their reader and take a while to start, so
//! its rows must be read once, and most of them.

use super::is_join;
use crate::state::State;
use plan::expr::Expr;
use plan::physical::{Awaited, Op, PhysicalPlan, SubPlanKind};
use types::Datum;

/// A LIMIT of so many rows is no early end.
const LARGE_LIMIT: i64 = 10_000;

/// How the rows of an operator are read.
#[derive(Clone, Copy, Default)]
struct Demand {
    may_stop: bool,
    is_repeated: bool,
    is_joined: bool,
}

pub(super) fn allows(node: &PhysicalPlan, state: &State) -> bool {
    let Some(demand) = demand_on(node, state) else { return false };
    let needs_session = |node: &PhysicalPlan| {
        state.is_paced(node.id)
            || matches!(node.op, Op::HostRows { .. } | Op::ForeignScan(_) | Op::PastScan(_))
    };

    !state.plan.row_by_row
        && !demand.is_repeated
        && (!demand.may_stop || reads_all(node))
        && (demand.is_joined || node.descendants().any(is_join))
        && !node.descendants().any(needs_session)
}

/// True if it reads all of its input before it gives a row.
fn reads_all(mut node: &PhysicalPlan) -> bool {
    while let Op::Project { input, .. } | Op::Filter { input, .. } = &node.op {
        node = input;
    }
    is_blocking(node)
}

fn is_blocking(node: &PhysicalPlan) -> bool {
    match &node.op {
        Op::Aggregate(plan) => plan.presorted.is_empty(),
        op => matches!(op, Op::Sort { presorted: 0, .. }),
    }
}

fn stops_early(node: &PhysicalPlan) -> bool {
    let is_small = |limit: &Expr| !matches!(limit.as_const(), Some(Datum::Int8(LARGE_LIMIT..)));
    matches!(&node.op, Op::Limit { bounds, .. } if bounds.limit.as_ref().is_some_and(is_small))
}

/// `None` in a plan that runs beside the statement's, as for the recheck of a locked row.
fn demand_on(wanted: &PhysicalPlan, state: &State) -> Option<Demand> {
    let mut open =
        vec![(&state.plan.root, Demand { may_stop: state.is_read_lazily, ..Demand::default() })];
    for awaited in &state.plan.awaited {
        if let Awaited::Query(sub) = awaited {
            let may_stop =
                sub.is_sequential || matches!(sub.kind, SubPlanKind::Exists | SubPlanKind::Scalar);
            let is_repeated = sub.is_volatile || !sub.params.is_empty();
            open.push((&sub.node, Demand { may_stop, is_repeated, is_joined: false }));
        }
    }

    while let Some((node, demand)) = open.pop() {
        if std::ptr::eq(node, wanted) {
            return Some(demand);
        }
        let inputs = node.inputs().into_iter().enumerate();
        open.extend(inputs.map(|(at, input)| (input, demand_below(node, at, demand))));
    }
    None
}

fn demand_below(node: &PhysicalPlan, input: usize, mut demand: Demand) -> Demand {
    demand.may_stop = (demand.may_stop || stops_early(node)) && !is_blocking(node);
    demand.is_joined |= is_join(node);
    match (&node.op, input) {
        (Op::HashJoin(join), 1) => {
            demand.may_stop = false;
            demand.is_repeated |= !join.batch_keys.is_empty();
        }
        (Op::NestedLoop(join), 1) => demand.is_repeated |= join.lateral,
        (Op::Recursive { .. }, 1) => demand.is_repeated = true,

        // A WITH query runs as far as it is read.
        (Op::With { ctes, .. }, at) if at < ctes.len() => {
            demand.may_stop |= node.descendants().any(stops_early)
        }
        _ => {}
    }
    demand
}
