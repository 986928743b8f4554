//! Initial pruning: which partitions a statement needs, by values that are known before it runs.
//!
//! The statement is optimised with each partitioned table as one scan. **A partition is pruned if the conditions that reach
//! each scan of its table refuse all its rows.** That plan gives the same result without them, and so does every other plan.

use crate::PlanContext;
use crate::key_query::{KeyQuery, add_key_conditions};
use crate::optimize::{Optimizer, derive_conditions};
use plan::eval::Env;
use plan::expr::{ColId, Expr, ExprKind};
use plan::hints::Methods;
use plan::logical::LogicalPlan;
use plan::partition::Limits;
use plan::partition_tree::{PartitionTree, Selection, Unexpanded};
use plan::pruning::{KeyTest, PartitionLevel};
use plan::volatility::is_volatile;
use plan::walk::deep;
use plan::{BoundStatement, ColumnMeta, Command};
use std::collections::BTreeMap;
use std::sync::Arc;
use types::{Datum, Oid, SqlResult};

/// With fewer partitions, a key query costs more than it saves. MERGE has hardly any other way to prune.
const QUERIED_PARTITIONS_MIN: usize = 32;

/// By table, and whether it is the target of an UPDATE or DELETE.
type Tables = BTreeMap<(Oid, bool), TableTests>;

/// Tells whether a run has the value of a parameter; `None` if only constants count.
type KnownParams<'a> = Option<&'a dyn Fn(usize) -> bool>;

/// What a statement's conditions ask of its partitioned tables.
#[derive(Default)]
pub struct Pruning {
    tables: Tables,
    /// The tests for those that only key queries prune.
    queried: Tables,
    key_queries: Vec<KeyQuery>,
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
        // Without a plan to look at, every table needs all partitions.
        let tables = table_tests(bound, LogicalPlan::Unit, None);
        let is_off =
            bound.options.as_ref().is_some_and(|own| own.disabled.has(Methods::PARTITION_PRUNING));
        if tables.is_empty() || is_off {
            return Ok(Pruning { tables, ..Pruning::default() });
        }

        let PlanContext { settings, catalog, .. } = *context;
        let (rel, free_param) =
            without_table_oids(bound, &|oid| tables.keys().any(|(table, _)| *table == oid));
        let mut optimizer = Optimizer { columns: bound.columns.clone(), settings, catalog };
        let rel = optimizer.optimize(rel)?;
        let is_own: &dyn Fn(usize) -> bool = &|at| at < bound.params.len();
        let params = (!bound.explain.is_some_and(|options| options.generic)).then_some(is_own);

        let tables = table_tests(bound, deep(|| rel.clone()), params);
        let mut pruning = Pruning { tables, ..Pruning::default() };
        if bound.explain.is_none_or(|options| options.analyze) {
            pruning.add_key_queries(bound, (rel, &optimizer.columns), free_param, context)?;
        }
        Ok(pruning)
    }

    /// Their parameters are numbered from `first` on.
    fn add_key_queries(
        &mut self,
        bound: &BoundStatement,
        (mut rel, columns): (LogicalPlan, &[ColumnMeta]),
        first: usize,
        context: &PlanContext<'_>,
    ) -> SqlResult<()> {
        let may_gain = |tests: &TableTests| {
            tests.needs_all
                && (tests.partitions() >= QUERIED_PARTITIONS_MIN || bound.command == Command::Merge)
        };
        if !self.tables.values().any(may_gain) {
            return Ok(());
        }
        let candidates = add_key_conditions(&mut rel, bound.params.len(), first);
        let mut queried =
            table_tests(bound, rel, Some(&|at| at < bound.params.len() || at >= first));
        queried.retain(|name, tests| !tests.needs_all && may_gain(&self.tables[name]));

        let mut queries = Vec::new();
        for candidate in candidates {
            if queried.values().any(|tests| tests.has_param(candidate.param)) {
                let Some(query) = candidate.plan(&bound.params, columns.to_vec(), context)? else {
                    return Ok(());
                };
                queries.push(query);
            }
        }
        (self.queried, self.key_queries) = (queried, queries);
        Ok(())
    }

    /// In the order of their parameters.
    pub fn key_queries(&self) -> &[KeyQuery] {
        &self.key_queries
    }

    /// The partitioned tables, each with whether it is the target of an UPDATE or DELETE.
    pub fn tables(&self) -> impl DoubleEndedIterator<Item = (Oid, bool)> {
        self.tables.keys().copied()
    }

    /// True if runs may differ in the partitions that they need.
    pub fn is_variable(&self) -> bool {
        !self.key_queries.is_empty() || self.prunable().any(|(_, tests)| tests.is_variable)
    }

    /// About how many partitions a selection has of each table.
    pub fn sizes(&self, selection: &Selection) -> impl Iterator<Item = usize> {
        self.tables.iter().map(move |(name, tests)| {
            let selected = selection.0.iter().find(|(own, _)| own == name);
            selected.map_or(tests.partitions(), |(_, leaves)| leaves.len())
        })
    }

    /// `has_keys`: the parameters include the results of the key queries.
    pub fn select(&self, env: &Env<'_>, has_keys: bool) -> Selection {
        let queried = self.queried.iter().filter(|_| has_keys);
        let tables = self.prunable().chain(queried).map(|(name, tests)| {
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

/// The tests that an optimised plan of a statement gives.
fn table_tests(bound: &BoundStatement, mut rel: LogicalPlan, params: KnownParams<'_>) -> Tables {
    let (mut tables, mut unseen) = (Tables::new(), BTreeMap::new());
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

    derive_conditions(&mut rel);
    each_scan(&rel, &mut |id, scan, conditions| {
        unseen.remove(&id);
        tables.entry(name_of(scan)).and_modify(|tests| tests.add(scan, conditions, params));
    });

    // The final plan may keep a scan that this one has dropped.
    for name in unseen.into_values() {
        tables.entry(name).and_modify(|tests| tests.needs_all = true);
    }
    tables
}

impl TableTests {
    fn partitions(&self) -> usize {
        self.tree.nodes.len() - 1
    }

    fn has_param(&self, param: usize) -> bool {
        let mut tests = self.scans.iter().flatten().flatten();
        tests.any(|(test, _)| {
            test.any(&|part| matches!(part.kind, ExprKind::Param(at) if at == param))
        })
    }

    fn add(&mut self, scan: &Unexpanded, conditions: &[Expr], params: KnownParams<'_>) {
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

fn is_known_at_start(value: &Expr, has_param: &dyn Fn(usize) -> bool) -> bool {
    !value.any(&|part| match part.kind {
        ExprKind::Param(at) => !has_param(at),
        ExprKind::Column(..) | ExprKind::Subquery(_) | ExprKind::Host(..) => true,
        _ => is_volatile(part),
    })
}

/// `tableoid` is bound as the OID of the unexpanded table, which no row has. It becomes a parameter without a value.
/// Also answers the number of the next free parameter.
fn without_table_oids(
    bound: &BoundStatement,
    is_unexpanded: &dyn Fn(Oid) -> bool,
) -> (LogicalPlan, usize) {
    let (mut rel, mut next) = (deep(|| bound.rel.clone()), bound.params.len());
    rel.rewrite_exprs(&mut |expr| {
        if matches!(expr.kind, ExprKind::Const(Datum::Oid(oid)) if is_unexpanded(oid)) {
            expr.kind = ExprKind::Param(next);
            next += 1;
        }
    });
    (rel, next)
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
