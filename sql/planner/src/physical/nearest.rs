//! `ORDER BY column <-> value LIMIT n` by an index of vectors, shapes or trigrams.
//!
//! The table gets a condition that is true for all rows, and for which the index finds the nearest ones. The sort above
//! orders these by their true distances. For vectors the result is approximate, as in pgvector. Filters and joins may stand in
//! between: the sort asks for more rows until enough have passed them.

use super::PhysicalPlanner;
use super::restrictions::{column_of, is_known};
use crate::optimize::{estimate, is_leakproof, orders_by_start, selectivity};
use plan::expr::equal::same_expr;
use plan::expr::parts::{conjuncts_of, nodes_of};
use plan::expr::{Callee, ColId, Expr, ExprKind};
use plan::hints::Methods;
use plan::logical::{Get, JoinKind, LogicalPlan, SortKey, WindowCall, WindowFunction};
use plan::physical::NEAREST;
use plan::simplify::is_implied_by;
use plan::volatility::{has_effect, is_pure};
use schema::descriptor::IndexMethod;
use schema::search_keys::class;
use types::extension::quantizer::Quantizer;
use types::gin::trigram::MEASURES;
use types::{Datum, SqlType};

/// Under conditions that fewer rows pass, all of these are compared.
const SHARE_MIN: f64 = 0.05;

/// What is assumed of conditions about which statistics say little.
const SHARE_GUESSED: f64 = 0.5;

/// A larger expression is not copied into a search: it could double with each level of subqueries.
const FIXED_NODES_MAX: usize = 100;

/// How many rows a search has to find.
#[derive(Clone, Copy)]
struct Demand<'a> {
    limit: &'a Expr,
    offset: Option<&'a Expr>,
    /// The share of them that is expected to pass the operators above; `None` if all do.
    share: Option<f64>,
    /// The sort may be by a rank, and so cannot tell how far an exact search has to reach.
    is_ranked: bool,
    /// It is by a rank, so rows of one partition could hide that a filter has left too few of another.
    is_blind: bool,
}

impl Demand<'_> {
    fn filtered(self, share: f64) -> Self {
        Demand { share: Some(self.share.unwrap_or(1.0) * share.min(1.0)), ..self }
    }
}

impl PhysicalPlanner<'_> {
    /// True if an index serves this input of a limit.
    pub(super) fn find_nearest(
        &self,
        rel: &mut LogicalPlan,
        limit: Option<&Expr>,
        offset: Option<&Expr>,
    ) -> bool {
        // Without ORDER BY, ranked rows come in the order of their ranks.
        if let LogicalPlan::Window { input, calls } = &*rel
            && let Some(call) =
                calls.first().filter(|_| has_index(input, IndexMethod::is_of_vectors))
        {
            let key = SortKey {
                expr: Expr::column(call.column, call.ty),
                desc: false,
                nulls_first: false,
                rules: None,
            };
            let mut sorted = LogicalPlan::Sort { input: Box::new(rel.clone()), keys: vec![key] };
            let is_served = self.find_nearest(&mut sorted, limit, offset);
            if is_served {
                *rel = sorted;
            }
            return is_served;
        }

        match (rel, limit) {
            (LogicalPlan::Project { input, .. }, _) => self.find_nearest(input, limit, offset),
            (LogicalPlan::Sort { input, keys }, Some(limit)) => {
                // The input may run more than once.
                has_index(input, |method| method.is_of_vectors() || method.is_tree())
                    && is_pure(input)
                    && !offset.into_iter().chain([limit]).any(Expr::has_volatile)
                    && ascending(keys).is_some_and(|key| {
                        self.restrict_to_nearest(
                            input,
                            key,
                            Demand {
                                limit,
                                offset,
                                share: None,
                                is_ranked: false,
                                is_blind: false,
                            },
                        )
                    })
            }
            _ => false,
        }
    }

    fn restrict_to_nearest(&self, rel: &mut LogicalPlan, key: &Expr, demand: Demand<'_>) -> bool {
        if let (LogicalPlan::Get(get), filter) = rel.below_filter() {
            let restricted = self.nearest_rows(get.clone(), conjuncts_of(filter), key, demand);
            return restricted.map(|restricted| *rel = restricted).is_some();
        }

        match rel {
            LogicalPlan::Project { input, exprs } | LogicalPlan::Extend { input, exprs } => {
                self.restrict_to_nearest(input, &spelled_out(key, exprs), demand)
            }
            LogicalPlan::Barrier { input } => self.restrict_to_nearest(input, key, demand),
            LogicalPlan::Filter { input, .. } => {
                self.restrict_to_nearest(input, key, demand.filtered(SHARE_GUESSED))
            }
            LogicalPlan::Window { input, calls } if demand.share.is_none() => {
                let is_blind = key.ty == SqlType::INT8 && has_union(input);
                let demand = Demand { is_ranked: true, is_blind, ..demand };
                ranked_by(calls, key, input)
                    .is_some_and(|key| self.restrict_to_nearest(input, &key, demand))
            }
            LogicalPlan::Join { .. } => self.restrict_join(rel, key, demand),

            // Each partition gives its own nearest rows.
            LogicalPlan::SetOp(op) if op.is_union_all() => {
                let sides = [(&mut op.left, &op.left_columns), (&mut op.right, &op.right_columns)];
                let served = sides.map(|(side, columns)| {
                    let own = columns.iter().map(|own| Expr::column(*own, self.ty(*own)));
                    let copies: Vec<_> = op.columns.iter().copied().zip(own).collect();
                    let key = spelled_out(key, &copies);
                    plan::walk::deep(|| self.restrict_to_nearest(side, &key, demand))
                });
                served.contains(&true)
            }
            _ => false,
        }
    }

    /// Restricts the side that has the vectors, unless the join would make up rows for the missing ones.
    fn restrict_join(&self, rel: &mut LogicalPlan, key: &Expr, demand: Demand<'_>) -> bool {
        let key = &spelled_out(key, &fixed_columns(rel));
        let (rows, read) = (estimate(rel), key.columns());
        let LogicalPlan::Join { kind, left, right, lateral, .. } = rel else { return false };
        let is_inner = *kind == JoinKind::Inner && !*lateral;
        let side =
            match (left.column_set().is_disjoint(&read), right.column_set().is_disjoint(&read)) {
                (false, true) if kind.starts_from_left_rows() => left,
                (true, false) if is_inner || *kind == JoinKind::Right => right,
                _ => return false,
            };
        let demand = demand.filtered(rows / estimate(side).max(1.0));
        if !self.restrict_to_nearest(side, key, demand) {
            return false;
        }

        // The few nearest rows look up their partners.
        if is_inner && let Some(ordered) = orders_by_start(rel, &has_open_search).pop() {
            *rel = ordered;
        }
        true
    }

    fn nearest_rows(
        &self,
        mut get: Get,
        mut parts: Vec<Expr>,
        key: &Expr,
        demand: Demand<'_>,
    ) -> Option<LogicalPlan> {
        self.keep_usable(&mut get, &parts);
        let (index, column, value) = index_for(&get, key, demand.is_ranked)?;
        if !get.allows(Methods::INDEX_SCAN) || !get.allows_index(index) {
            return None;
        }

        // All entries of a partial index satisfy its predicate.
        let given = conjuncts_of(get.predicate(index));
        let (plain, others): (Vec<Expr>, Vec<Expr>) = parts
            .iter()
            .filter(|part| !is_implied_by(part, &given))
            .cloned()
            .partition(is_leakproof);
        if demand.is_blind && (demand.share.is_some() || plain.len() + others.len() > 0) {
            return None;
        }
        let demand = demand.filtered(selectivity(&get, &plain));
        let demand = demand.filtered(selectivity(&get, &others).max(SHARE_GUESSED));
        let share = demand.share.filter(|share| *share >= SHARE_MIN)?;

        let args = vec![
            Expr::constant(Datum::Int4(index.into()), SqlType::INT4),
            value.clone(),
            demand.limit.clone(),
            demand.offset.cloned().unwrap_or(Expr::constant(Datum::Int8(0), SqlType::INT8)),
            Expr::constant(Datum::Float8(share), SqlType::FLOAT8),
            column.clone(),
        ];
        let function = functions::lookup(NEAREST).first()?;
        parts.push(Expr::new(ExprKind::Call(Callee::Function(function), args), SqlType::BOOL));
        Some(LogicalPlan::Get(get).filter(Expr::and(parts)))
    }
}

/// True for the condition that stands for a search.
pub(crate) fn is_search(part: &Expr) -> bool {
    matches!(&part.kind, ExprKind::Call(Callee::Function(function), _) if function.name == NEAREST)
}

/// True if the rows depend on how wide a sort further up lets a search be.
pub(super) fn has_open_search(rel: &LogicalPlan) -> bool {
    let mut is_open =
        rel.below_filter().1.is_some_and(|filter| filter.and_parts().iter().any(is_search));
    if !matches!(rel, LogicalPlan::Sort { .. }) {
        plan::walk::deep(|| rel.inputs(&mut |input| is_open = is_open || has_open_search(input)));
    }
    is_open
}

fn has_index(rel: &LogicalPlan, test: fn(IndexMethod) -> bool) -> bool {
    let mut has = false;
    rel.visit(&mut |rel| {
        has |= matches!(rel, LogicalPlan::Get(get) if get.table.indexes.iter().any(|index| test(index.method)));
    });
    has
}

fn has_union(rel: &LogicalPlan) -> bool {
    let mut has = false;
    rel.visit(&mut |rel| has |= matches!(rel, LogicalPlan::SetOp(_)));
    has
}

/// The first key, if it puts the nearest rows first.
fn ascending(keys: &[SortKey]) -> Option<&Expr> {
    keys.first().filter(|key| !key.desc && !key.nulls_first).map(|key| &key.expr)
}

fn spelled_out(key: &Expr, exprs: &[(ColId, Expr)]) -> Expr {
    let mut key = key.clone();
    plan::expr::parts::replace(&mut key, &|column| {
        exprs.iter().find(|(id, _)| *id == column).map(|(_, expr)| expr)
    });
    key
}

/// The columns that have the same value in all rows, and what computes each without reading the plan: those of
/// `(SELECT '[1,2]'::vector AS wanted)`, also behind joins.
fn fixed_columns(rel: &LogicalPlan) -> Vec<(ColId, Expr)> {
    let mut fixed = plan::walk::deep(|| match rel {
        LogicalPlan::Values { columns, rows } if rows.len() == 1 => {
            columns.iter().copied().zip(rows[0].iter().cloned()).collect()
        }
        LogicalPlan::Filter { input, .. } => fixed_columns(input),
        LogicalPlan::Project { input, exprs } | LogicalPlan::Extend { input, exprs } => {
            let (mut all, below) = (fixed_columns(input), input.column_set());
            let own = exprs.iter().map(|(id, expr)| (*id, spelled_out(expr, &all)));
            let own: Vec<_> = own.filter(|(_, expr)| is_known(expr, &below)).collect();
            all.extend(own);
            all
        }

        // An outer join adds NULLs, and a lateral one has other values for each left row.
        LogicalPlan::Join { kind, left, right, lateral, .. } if kind.starts_from_left_rows() => {
            let has_right = *kind == JoinKind::Inner && !*lateral;
            [fixed_columns(left), if has_right { fixed_columns(right) } else { Vec::new() }]
                .concat()
        }
        _ => Vec::new(),
    });

    fixed.retain(|(_, expr)| !has_effect(expr) && nodes_of(expr) <= FIXED_NODES_MAX);
    fixed
}

/// What all calls rank the rows by, if the query sorts by that or by a rank. Then later rows change nothing for the first ones.
fn ranked_by(calls: &[WindowCall], key: &Expr, input: &LogicalPlan) -> Option<Expr> {
    let below = |key: &Expr| match input {
        LogicalPlan::Project { exprs, .. } | LogicalPlan::Extend { exprs, .. } => {
            spelled_out(key, exprs)
        }
        _ => key.clone(),
    };
    let first = ascending(&calls.first()?.order)?;
    let is_same = |other: &Expr| same_expr(&below(first), &below(other));

    let is_rank = |call: &WindowCall| {
        matches!(
            call.function,
            WindowFunction::RowNumber | WindowFunction::Rank | WindowFunction::DenseRank
        ) && call.partition.is_empty()
            && ascending(&call.order).is_some_and(is_same)
    };
    let is_sorted = is_same(key) || calls.iter().any(|call| key.as_column() == Some(call.column));
    (is_sorted && calls.iter().all(is_rank)).then(|| first.clone())
}

/// The index that measures this distance, its column, and the other operand.
fn index_for<'e>(
    get: &Get,
    distance: &'e Expr,
    is_ranked: bool,
) -> Option<(u16, &'e Expr, &'e Expr)> {
    // The distances of `pg_trgm` are `1 - similarity(a, b)`.
    let (call, is_similarity) = match distance.as_binary() {
        Some((op, one, call))
            if op.symbol == "-" && one.as_const() == Some(&Datum::Float4(1.0)) =>
        {
            (call, true)
        }
        _ => (distance, false),
    };
    let ExprKind::Call(callee, args) = &call.kind else { return None };
    let ([a, b], name) = (args.as_slice(), callee.name()) else { return None };

    // Word similarities look for their first text in the second.
    let own = get.own_columns();
    let is_first = is_known(b, &own) && !MEASURES[1..].contains(&name);
    let (column, value) = if is_first { (a, b) } else { (b, a) };
    let id = get.table_column(column_of(column)?).filter(|_| is_known(value, &own))?.id;

    let measures = |index: &&schema::Index| {
        let Some(place) = index.columns.iter().position(|own| own.column == id) else {
            return false;
        };
        match Quantizer::of(&index.quantizer) {
            Some(quantizer) => !is_similarity && quantizer.metric().function() == name,
            None if is_ranked || !index.method.is_tree() || !index.has_search_keys => false,
            None => class(&get.table, index, place).is_ok_and(|(class, _)| {
                is_similarity == MEASURES.contains(&name) && class.measures(name, value.ty.oid)
            }),
        }
    };
    let mut usable = get.table.indexes.iter().filter(|index| {
        index.is_readable() && (index.predicate.is_none() || get.predicate(index.id).is_some())
    });
    usable.find(measures).map(|index| (index.id, column, value))
}
