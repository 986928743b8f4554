//! With debug assertions, plans are checked after each pass, so that a broken one names the pass that broke it.

use plan::ColumnMeta;
use plan::expr::parts::read_by;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::LogicalPlan;
use plan::physical::{Awaited, Op, PhysicalPlan, SortSlot};
use plan::walk::deep;
use std::collections::{BTreeMap, BTreeSet};
use types::{Oid, SqlType, oid};

/// What is true of a well-formed logical plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Invariant {
    /// Each column that is read comes from an input, a query around it, or the left side of a lateral join.
    Columns,
    /// Each WITH query that is read is defined above.
    Ctes,
    /// A column is computed and read as the type that it was declared with, and conditions are boolean.
    Types,
}

/// The first violation of each invariant.
type Violations = BTreeMap<Invariant, String>;

/// Holds the passes to the invariants that the bound plan has. The default checks nothing.
#[derive(Default)]
pub(crate) struct Checker {
    invariants: Vec<Invariant>,
    types: Vec<SqlType>,
    output: Vec<ColId>,
}

impl Checker {
    pub(crate) fn new(bound: &LogicalPlan, columns: &[ColumnMeta]) -> Checker {
        let mut checker = Checker::default();
        if cfg!(debug_assertions) {
            checker.types = columns.iter().map(|column| column.ty).collect();
            checker.output = bound.columns();
            let found = checker.violations(bound);
            checker.invariants = vec![Invariant::Columns, Invariant::Ctes, Invariant::Types];
            checker.invariants.retain(|invariant| !found.contains_key(invariant));
        }
        checker
    }

    pub(crate) fn after(&self, pass: &str, rel: &LogicalPlan) {
        if cfg!(debug_assertions) && !self.invariants.is_empty() {
            let mut found = self.violations(rel);
            found.retain(|invariant, _| self.invariants.contains(invariant));
            assert!(found.is_empty(), "the pass {pass} has broken the plan: {found:?}");
        }
    }

    fn violations(&self, rel: &LogicalPlan) -> Violations {
        let mut walk = Walk {
            types: &self.types,
            scopes: Vec::new(),
            ctes: Vec::new(),
            found: Violations::new(),
        };
        walk.gives(rel, &self.output);
        walk.rel(rel);
        walk.found
    }
}

struct Walk<'a> {
    types: &'a [SqlType],
    /// The columns and WITH queries in sight.
    scopes: Vec<BTreeSet<ColId>>,
    ctes: Vec<usize>,
    found: Violations,
}

impl Walk<'_> {
    fn require(&mut self, holds: bool, invariant: Invariant, what: impl FnOnce() -> String) {
        if !holds {
            self.found.entry(invariant).or_insert_with(what);
        }
    }

    fn gives(&mut self, rel: &LogicalPlan, columns: &[ColId]) {
        let own = rel.column_set();
        for id in columns {
            self.require(own.contains(id), Invariant::Columns, || format!("{id:?} is no output"));
        }
    }

    fn has_type(&mut self, id: ColId, ty: SqlType) {
        let fits = self.types.get(id.0 as usize).is_none_or(|own| family(*own) == family(ty));
        self.require(fits, Invariant::Types, || format!("{id:?} is no {ty}"));
    }

    fn rel(&mut self, rel: &LogicalPlan) {
        let (scopes, ctes) = (self.scopes.len(), self.ctes.len());
        self.operator(rel);
        let is_lateral = matches!(rel, LogicalPlan::Join { lateral: true, .. });
        rel.inputs(&mut |input| {
            deep(|| self.rel(input));
            self.scopes.extend(is_lateral.then(|| input.column_set()));
        });

        let mut exprs = Vec::new();
        rel.own_exprs(&mut |expr| exprs.push(expr));
        if !rel.targets().is_empty() || matches!(rel, LogicalPlan::InheritedWrite(_)) {
            // A write has rows of its own: new, old and excluded.
            self.scopes.push(read_by(exprs.iter().copied()));
        } else if !exprs.is_empty() {
            rel.inputs(&mut |input| self.scopes.push(input.column_set()));
        }
        exprs.into_iter().for_each(|expr| self.expr(expr));
        self.scopes.truncate(scopes);
        self.ctes.truncate(ctes);
    }

    /// What an operator asks beyond the columns of its expressions.
    fn operator(&mut self, rel: &LogicalPlan) {
        match rel {
            LogicalPlan::Project { exprs, .. } | LogicalPlan::Extend { exprs, .. } => {
                exprs.iter().for_each(|(id, expr)| self.has_type(*id, expr.ty));
            }
            LogicalPlan::Filter { predicate: on, .. } | LogicalPlan::Join { on, .. } => {
                self.require(family(on.ty) == oid::BOOL, Invariant::Types, || {
                    format!("a condition is {}", on.ty)
                });
            }
            LogicalPlan::Distinct { input, on } => self.gives(input, on),
            LogicalPlan::Lock { input, targets, .. } => {
                targets.iter().for_each(|(_, key)| self.gives(input, &[*key]));
            }
            LogicalPlan::SetOp(op) => {
                self.gives(&op.left, &op.left_columns);
                self.gives(&op.right, &op.right_columns);
            }

            LogicalPlan::Recursive(recursive) => {
                self.gives(&recursive.base, &recursive.base_columns);
                self.gives(&recursive.step, &recursive.step_columns);
                self.ctes.push(recursive.cte);
            }
            LogicalPlan::With { ctes, .. } => {
                for cte in ctes {
                    self.gives(&cte.rel, &cte.columns);
                    self.ctes.push(cte.cte);
                }
            }
            LogicalPlan::CteRef { cte, name, .. } => {
                self.require(self.ctes.contains(cte), Invariant::Ctes, || {
                    format!("{name} is not defined")
                });
            }
            _ => {}
        }
    }

    fn expr(&mut self, expr: &Expr) {
        let scopes = self.scopes.len();
        match &expr.kind {
            ExprKind::Column(id, _) => {
                let is_given = self.scopes.iter().rev().any(|scope| scope.contains(id));
                self.require(is_given, Invariant::Columns, || format!("{id:?} is out of reach"));
                self.has_type(*id, expr.ty);
            }
            ExprKind::Subquery(sub) => {
                deep(|| self.rel(&sub.rel));
                self.scopes.push(sub.rel.column_set());
            }
            _ => {}
        }

        expr.children(&mut |child| deep(|| self.expr(child)));
        self.scopes.truncate(scopes);
    }
}

/// One type for all that need no cast between them.
fn family(ty: SqlType) -> Oid {
    match types::base_oid(ty.oid) {
        oid::VARCHAR | oid::NAME | oid::UNKNOWN => oid::TEXT,
        other => other,
    }
}

/// The number of an operator that reads a slot which its inputs lack, or has an expression that was not lowered.
pub(crate) fn malformed_operator(root: &PhysicalPlan, awaited: &[Awaited]) -> Option<usize> {
    let subqueries = awaited.iter().filter_map(|awaited| match awaited {
        Awaited::Query(sub) => Some(&sub.node),
        Awaited::Call(_) => None,
    });
    let mut nodes = subqueries.chain([root]).flat_map(PhysicalPlan::descendants);
    nodes.find(|node| !is_well_formed(node)).map(|node| node.id)
}

fn is_well_formed(node: &PhysicalPlan) -> bool {
    let width: usize = node.inputs().iter().map(|input| input.types.len()).sum();
    let has = |input: &PhysicalPlan, keys: &[SortSlot]| {
        keys.iter().all(|key| key.slot < input.types.len())
    };

    match &node.op {
        Op::Filter { predicate, .. } => fit([predicate], width),
        Op::Project { exprs, .. } => fit(exprs, width) && exprs.len() == node.types.len(),
        Op::Sort { input, keys, .. } => has(input, keys),
        Op::Distinct { on, .. } => on.iter().all(|slot| *slot < width),
        Op::Window { calls, .. } => {
            calls.iter().all(|call| fit(call.args.iter().chain(&call.partition), width))
        }
        Op::NestedLoop(join) => fit(&join.on, width),
        Op::LookupJoin(join) => fit(&join.residual, width + join.right_types.len()),
        Op::HashJoin(join) => {
            fit(&join.left_keys, join.left.types.len())
                && fit(&join.right_keys, join.right.types.len())
                && fit(&join.residual, width)
                && join.emit.iter().all(|slot| *slot < width)
        }
        Op::MergeJoin(join) => {
            has(&join.left, &join.left_keys)
                && has(&join.right, &join.right_keys)
                && fit(&join.residual, width)
        }
        _ => true,
    }
}

fn fit<'e>(exprs: impl IntoIterator<Item = &'e Expr>, width: usize) -> bool {
    let is_wrong = |part: &Expr| match part.kind {
        ExprKind::Slot(slot) => slot >= width,
        ExprKind::Column(..) | ExprKind::Subquery(_) | ExprKind::Host(..) => true,
        _ => false,
    };
    !exprs.into_iter().any(|expr| expr.any(&is_wrong))
}

#[cfg(test)]
mod tests {
    use super::*;
    use plan::logical::JoinKind;

    #[test]
    fn each_invariant_is_checked() {
        let id = ColId(0);
        let checker =
            Checker { types: vec![SqlType::BOOL], output: vec![id], ..Checker::default() };
        let broken = |rel: LogicalPlan| checker.violations(&rel).into_keys().collect::<Vec<_>>();
        let values = || LogicalPlan::Values { columns: vec![id], rows: Vec::new() };
        let join = |lateral: bool| LogicalPlan::Join {
            kind: JoinKind::Inner,
            left: Box::new(values()),
            right: Box::new(LogicalPlan::Unit.filter(Expr::column(id, SqlType::BOOL))),
            on: Expr::bool(true),
            lateral,
        };

        assert!(broken(join(true)).is_empty());
        assert_eq!(broken(join(false)), [Invariant::Columns]);
        assert_eq!(broken(LogicalPlan::Unit), [Invariant::Columns]);
        assert_eq!(broken(values().filter(Expr::column(id, SqlType::INT4))), [Invariant::Types]);
        let lost = LogicalPlan::CteRef {
            cte: 0,
            name: "w".into(),
            columns: vec![(id, 0)],
            rows: None,
            group: None,
        };
        assert_eq!(broken(lost), [Invariant::Ctes]);
    }
}
