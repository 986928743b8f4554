//! WITH queries that are read once and have no effects are put in place of their name, where
//! conditions reach them; those that are not read are dropped.
//!
//! ```text
//! WITH o AS (SELECT * FROM orders) SELECT * FROM o WHERE id = 5      SELECT * FROM orders WHERE id = 5
//! ```
//!
//! It does not hold for a query that is read twice (it is computed once), that writes or calls something
//! volatile, or that refers to itself, nor for the first ones of a very long chain.

use super::cte_reads::{Reads, levels};
use crate::bind::ColumnMeta;
use crate::plan::expr::{Expr, ExprKind};
use crate::plan::rel::{Cte, FunctionSource, Rel};
use functions::Volatility;
use std::collections::BTreeMap;

/// Queries that move make a plan no deeper than so many operators: each of them runs inside of the one above it.
const LEVELS_MAX: usize = 1000;

/// Inlines throughout a plan.
pub(super) fn inline(mut rel: Rel, metas: &[ColumnMeta]) -> Rel {
    each_rel(&mut rel, &mut |rel| {
        if let Rel::With { ctes, body } = rel {
            *rel = inline_here(std::mem::take(ctes), body.take(), metas);
        }
    });
    rel
}

fn inline_here(ctes: Vec<Cte>, mut body: Rel, metas: &[ColumnMeta]) -> Rel {
    let mut reads = Reads::default();
    reads.add(&body, 0);
    let (mut kept, mut moved) = (Vec::new(), BTreeMap::new());

    // Later queries may read earlier ones: go from the last to the first.
    for cte in ctes.into_iter().rev() {
        let read = reads.of(cte.cte);
        let pure = is_pure(&cte.rel);

        // A query that writes runs even if nothing reads it.
        if pure && read.count == 0 {
            continue;
        }

        // A recursive query reads itself, so it needs its name. Conditions do not enter a materialized one.
        let can_move = pure
            && read.count == 1
            && !cte.is_materialized
            && !matches!(cte.rel, Rel::Recursive(_));
        if can_move && read.level + levels(&cte.rel) <= LEVELS_MAX {
            reads.add(&cte.rel, read.level);
            moved.insert(cte.cte, cte);
        } else {
            reads.add(&cte.rel, 0);
            kept.push(cte);
        }
    }

    replace(&mut body, &mut moved, metas);
    kept.iter_mut().for_each(|cte: &mut Cte| replace(&mut cte.rel, &mut moved, metas));

    if kept.is_empty() {
        return body;
    }
    kept.reverse();
    Rel::With { ctes: kept, body: Box::new(body) }
}

/// Puts queries in place of their names.
fn replace(rel: &mut Rel, moved: &mut BTreeMap<usize, Cte>, metas: &[ColumnMeta]) {
    each_rel(rel, &mut |r| {
        let Rel::CteRef { cte, columns, .. } = r else { return };
        let Some(mut found) = moved.remove(&*cte) else { return };

        // It may read others that move as well.
        replace(&mut found.rel, moved, metas);

        // The reader has its own numbers for the columns.
        let column = |at: usize| {
            let id = found.columns[at];
            Expr::column(id, metas[id.0 as usize].ty)
        };
        let exprs = columns.iter().map(|(id, at)| (*id, column(*at))).collect();
        *r = Rel::Project { input: Box::new(found.rel), exprs };
    });
}

/// Nothing in it writes, locks, calls into the session or is volatile.
pub fn is_pure(rel: &Rel) -> bool {
    let mut pure = !rel.writes();
    rel.visit(&mut |r| pure &= !has_effect(r));
    rel.visit_exprs(&mut |e| pure &= !is_volatile(e));
    pure
}

/// Whether an operator itself locks rows, or calls a volatile function for its rows.
fn has_effect(rel: &Rel) -> bool {
    match rel {
        // FOR UPDATE has an effect: other transactions have to wait.
        Rel::Lock { .. } => true,
        Rel::Function(scan) => is_changing(&scan.source),
        Rel::ProjectSet { calls, .. } => calls.iter().any(|(_, source, _)| is_changing(source)),
        _ => false,
    }
}

/// A call whose result changes or that has effects.
pub fn is_volatile(expr: &Expr) -> bool {
    match &expr.kind {
        ExprKind::Call(callee, _) => callee.volatility() == Volatility::Volatile,
        ExprKind::Host(function, _) => function.volatility == Volatility::Volatile,
        ExprKind::Awaited { once: false, .. } => true,
        _ => false,
    }
}

/// A function whose rows change or that has effects.
fn is_changing(source: &FunctionSource) -> bool {
    match source {
        FunctionSource::Scalar => false,
        FunctionSource::Set(function) => function.volatility == Volatility::Volatile,
        FunctionSource::Host(function) => function.volatility == Volatility::Volatile,
    }
}

/// Calls `f` on every operator of the plan, inputs first, subqueries in expressions included.
pub fn each_rel(rel: &mut Rel, f: &mut dyn FnMut(&mut Rel)) {
    crate::plan::walk::deep(|| {
        rel.own_exprs_mut(&mut |e| each_rel_in(e, f));
        rel.inputs_mut(&mut |input| each_rel(input, f));
        f(rel);
    });
}

fn each_rel_in(expr: &mut Expr, f: &mut dyn FnMut(&mut Rel)) {
    expr.subqueries_mut(&mut |sub| each_rel(&mut sub.rel, f));
}
