//! Initial pruning: which partitions a statement needs, by values that are known before it runs.
//!
//! The statement is optimised with each partitioned table as one scan. **A partition is pruned if the conditions that reach
//! each scan of its table refuse all its rows.** That plan gives the same result without them, and so does every other plan.

use crate::PlanContext;
use crate::optimize::{Optimizer, derive_conditions};
use plan::BoundStatement;
use plan::eval::Env;
use plan::expr::{ColId, Expr, ExprKind};
use plan::hints::Methods;
use plan::logical::LogicalPlan;
use plan::partition::Limits;
use plan::partition_tree::{PartitionTree, Selection, Unexpanded};
use plan::pruning::{KeyTest, PartitionLevel};
use plan::volatility::is_volatile;
use plan::walk::deep;
use std::collections::BTreeMap;
use std::sync::Arc;
use types::{Datum, Oid, SqlResult};

/// What a statement's conditions ask of its partitioned tables.
#[derive(Default)]
pub struct Pruning {
    /// By table, and whether it is the target of an UPDATE or DELETE.
    tables: BTreeMap<(Oid, bool), TableTests>,
}

struct TableTests {
    tree: Arc<PartitionTree>,
    /// For each scan, a test of each partition key.
    scans: Vec<Vec<Option<(KeyTest, Arc<Limits>)>>>,
    needs_all: bool,
    /// Parameters or stable functions take part.
    is_variable: bool,
}

impl Pruning {
    pub fn new(bound: &BoundStatement, context: &PlanContext<'_>) -> SqlResult<Pruning> {
        let (mut tables, mut unseen) = (BTreeMap::new(), BTreeMap::new());
        each_scan(&bound.rel, &mut |id, scan, _| {
            let tests = TableTests {
                tree: scan.tree.clone(),
                scans: Vec::new(),
                needs_all: false,
                is_variable: false,
            };
            tables.insert(name_of(scan), tests);
            unseen.insert(id, name_of(scan));
        });
        if tables.is_empty() {
            return Ok(Pruning::default());
        }
        if bound.options.as_ref().is_some_and(|own| own.disabled.has(Methods::PARTITION_PRUNING)) {
            tables.values_mut().for_each(|tests| tests.needs_all = true);
            return Ok(Pruning { tables });
        }

        let PlanContext { settings, catalog, .. } = *context;
        let rel = without_table_oids(bound, &|oid| tables.keys().any(|(table, _)| *table == oid));
        let mut rel =
            Optimizer { columns: bound.columns.clone(), settings, catalog }.optimize(rel)?;
        derive_conditions(&mut rel);
        let params =
            (!bound.explain.is_some_and(|options| options.generic)).then_some(bound.params.len());
        each_scan(&rel, &mut |id, scan, conditions| {
            unseen.remove(&id);
            tables.entry(name_of(scan)).and_modify(|tests| tests.add(scan, conditions, params));
        });

        // The final plan may keep a scan that this one has dropped.
        for name in unseen.into_values() {
            tables.entry(name).and_modify(|tests| tests.needs_all = true);
        }
        Ok(Pruning { tables })
    }

    /// The partitioned tables, each with whether it is the target of an UPDATE or DELETE.
    pub fn tables(&self) -> impl DoubleEndedIterator<Item = (Oid, bool)> {
        self.tables.keys().copied()
    }

    /// True if runs may differ in the partitions that they need.
    pub fn is_variable(&self) -> bool {
        self.prunable().any(|(_, tests)| tests.is_variable)
    }

    /// About how many partitions there are to select from.
    pub fn candidates(&self) -> usize {
        self.prunable().map(|(_, tests)| tests.tree.nodes.len() - 1).sum()
    }

    /// About how many partitions every run needs.
    pub fn unprunable(&self) -> usize {
        let whole = self.tables.values().filter(|tests| tests.needs_all);
        whole.map(|tests| tests.tree.nodes.len() - 1).sum::<usize>()
    }

    pub fn select(&self, env: &Env<'_>) -> Selection {
        let tables = self.prunable().map(|(name, tests)| {
            let mut leaves = Vec::new();
            tests.scans.iter().for_each(|scan| tests.tree.prune(scan, env, &mut leaves));
            leaves.sort_unstable();
            leaves.dedup();
            (*name, leaves)
        });
        Selection(tables.collect())
    }

    fn prunable(&self) -> impl Iterator<Item = (&(Oid, bool), &TableTests)> {
        self.tables.iter().filter(|(_, tests)| !tests.needs_all)
    }
}

impl TableTests {
    /// `params`: how many parameters a run has; `None` if only constants count.
    fn add(&mut self, scan: &Unexpanded, conditions: &[Expr], params: Option<usize>) {
        let tests = scan.keys.iter().zip(&scan.tree.keys).map(|(key, table)| {
            let limits = Arc::new(Limits::unbounded(table.partition_key.as_ref()?));
            let level = PartitionLevel { key: key.clone(), limits };
            let constant = level.constant_test(conditions);
            let Some(params) = params else { return constant.zip(Some(level.limits)) };

            let test = level.test(conditions, &|value| is_known_at_start(value, params))?;
            self.is_variable |= constant.is_none_or(|constant| constant.size() < test.size());
            Some((test, level.limits))
        });
        let tests: Vec<_> = tests.collect();
        self.needs_all |= tests.iter().all(Option::is_none);
        self.scans.push(tests);
    }
}

fn name_of(scan: &Unexpanded) -> (Oid, bool) {
    (scan.tree.root().oid, scan.is_target)
}

fn is_known_at_start(value: &Expr, params: usize) -> bool {
    !value.any(&|part| match part.kind {
        ExprKind::Param(at) => at >= params,
        ExprKind::Column(..) | ExprKind::Subquery(_) | ExprKind::Host(..) => true,
        _ => is_volatile(part),
    })
}

/// `tableoid` is bound as the OID of the unexpanded table, which no row has. It becomes a parameter without a value.
fn without_table_oids(bound: &BoundStatement, is_unexpanded: &dyn Fn(Oid) -> bool) -> LogicalPlan {
    let (mut rel, mut next) = (deep(|| bound.rel.clone()), bound.params.len());
    rel.rewrite_exprs(&mut |expr| {
        if matches!(expr.kind, ExprKind::Const(Datum::Oid(oid)) if is_unexpanded(oid)) {
            expr.kind = ExprKind::Param(next);
            next += 1;
        }
    });
    rel
}

/// Gets an unexpanded scan, a column that identifies it, and the conditions right above it.
type ScanVisitor<'a> = dyn FnMut(Option<ColId>, &Unexpanded, &[Expr]) + 'a;

fn each_scan(rel: &LogicalPlan, visit: &mut ScanVisitor<'_>) {
    scans_in(rel, &[], visit);
    rel.visit_exprs(&mut |expr| {
        if let ExprKind::Subquery(sub) = &expr.kind {
            scans_in(&sub.rel, &[], visit);
        }
    });
}

fn scans_in(rel: &LogicalPlan, conditions: &[Expr], visit: &mut ScanVisitor<'_>) {
    deep(|| match rel {
        LogicalPlan::Get(get) => {
            get.unexpanded.iter().for_each(|scan| visit(get.row_key, scan, conditions))
        }
        LogicalPlan::Filter { input, predicate } => scans_in(input, predicate.and_parts(), visit),
        _ => rel.inputs(&mut |input| scans_in(input, &[], visit)),
    });
}
