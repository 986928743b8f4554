//! GROUP BY: what may be used beside aggregates.

use super::Clause;
use super::select_list::OutputExpr;
use crate::bind::expr::call_name::CallName;
use crate::bind::make_expr::columns_read;
use crate::bind::scope::Scope;
use crate::bind::{Binder, OutputColumn};
use crate::plan::expr::{ColId, Expr};
use crate::plan::same::same_expr;
use crate::print::tree::Form;
use grammar::node::is_distinct_sets;
use sqlparser::ast::{self, GroupByExpr, Spanned};
use std::collections::BTreeSet;
use types::{SqlError, SqlResult, SqlType, sqlstate};

/// Bound grouping expressions.
#[derive(Default)]
pub(super) struct Groups {
    pub(super) exprs: Vec<Expr>,
    /// The output that each one stands for. It matters for grouping sets: two outputs of one
    /// expression are two groups, and a set may have only one of them.
    pub(super) outputs: Vec<Option<ColId>>,
    pub(super) sets: Option<Vec<Vec<usize>>>,
}

impl Groups {
    pub(super) fn is_empty(&self) -> bool {
        self.exprs.is_empty()
    }

    pub(super) fn exprs(&self) -> &[Expr] {
        &self.exprs
    }

    pub(super) fn is_grouped(&self) -> bool {
        !self.exprs.is_empty() || self.sets.is_some()
    }

    fn add(&mut self, expr: Expr, output: Option<ColId>) -> usize {
        let mut known = self.exprs.iter().zip(&self.outputs);
        match known.position(|(e, shown)| *shown == output && same_expr(e, &expr)) {
            // `GROUP BY a, a` groups by one column.
            Some(at) => at,
            None => {
                self.exprs.push(expr);
                self.outputs.push(output);
                self.exprs.len() - 1
            }
        }
    }
}

impl Binder<'_> {
    pub(super) fn group_by(
        &mut self,
        group_by: &GroupByExpr,
        outputs: &[OutputExpr],
        named: &[(ColId, OutputColumn)],
        scope: &Scope<'_>,
    ) -> SqlResult<Groups> {
        let GroupByExpr::Expressions(items, modifiers) = group_by else {
            return Err(SqlError::not_supported("GROUP BY ALL is not supported"));
        };
        let is_distinct = modifiers.iter().any(is_distinct_sets);
        let mut groups = Groups::default();
        let mut sets: Option<Vec<Vec<usize>>> = None;
        let mut plain = Vec::new();
        let has_sets = items.iter().any(is_sets);

        for item in items {
            if !is_sets(item) {
                for item in flat(item) {
                    let (expr, output) = self.group_item(item, outputs, named, scope)?;
                    self.check_equality(expr.ty, item.span())?;
                    plain.push(groups.add(expr, output.filter(|_| has_sets)));
                }
                continue;
            }

            let here = self.listed_sets(item, &mut groups, outputs, named, scope)?;

            // Each set of one list is combined with each set of the next one.
            sets = Some(match sets {
                None => here,
                Some(before) => product(&before, &here),
            });
        }

        // Plain items belong to every set.
        groups.sets = sets.map(|sets| product(&[plain], &sets));

        // GROUP BY DISTINCT leaves out sets that come again.
        if let Some(sets) = groups.sets.as_mut().filter(|_| is_distinct) {
            let mut seen = BTreeSet::new();
            sets.retain(|set| seen.insert(set.iter().copied().collect::<BTreeSet<_>>()));
        }
        Ok(groups)
    }

    /// The grouping sets of an item, whose groups are added to the others.
    fn listed_sets(
        &mut self,
        item: &ast::Expr,
        groups: &mut Groups,
        outputs: &[OutputExpr],
        named: &[(ColId, OutputColumn)],
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<Vec<usize>>> {
        let listed = sets_of(item)?;
        let mut here = Vec::with_capacity(listed.len());
        for list in &listed {
            let mut set = Vec::with_capacity(list.len());
            for item in list.iter().flat_map(flat) {
                let (expr, output) = self.group_item(item, outputs, named, scope)?;
                self.check_equality(expr.ty, item.span())?;
                set.push(groups.add(expr, output));
            }
            // A column may stand in a set twice.
            let mut seen = BTreeSet::new();
            set.retain(|group| seen.insert(*group));
            here.push(set);
        }
        Ok(here)
    }
}

/// `grouping` has a bit of an integer for each argument.
const GROUPING_ARGS_MAX: usize = 31;

impl Binder<'_> {
    /// `grouping(a, b, …)`: which of the arguments the grouping set of a row leaves out.
    pub fn grouping_call(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let args = self.call_args(call, scope)?;
        // Like an aggregate it belongs to the query whose columns it names.
        let owner = self.owner_of(&columns_read(&args), scope);

        // PostgreSQL allows `grouping` wherever it allows aggregates.
        let clause = self.levels.get(owner).map_or(Clause::None, |level| level.clause);
        if let Some(error) = clause.aggregate_error() {
            let error = error.replace("aggregate functions are", "grouping operations are");
            return Err(self.error_at(name.span, sqlstate::GROUPING_ERROR, error));
        }
        if args.len() > GROUPING_ARGS_MAX {
            let message = "GROUPING must have fewer than 32 arguments";
            return Err(self.error_at(name.span, sqlstate::TOO_MANY_ARGUMENTS, message));
        }

        // The aggregation computes the value, and the expression reads its column.
        let column = self.new_column("grouping", SqlType::INT4);
        self.record_form(column, || Form::Grouping(args.clone()));
        if let Some(level) = self.levels.get_mut(owner) {
            level.groupings.push((column, args));
        }
        Ok(Expr::column(column, SqlType::INT4))
    }
}

/// The expressions within brackets, however many there are: `(a, (b, c))`.
fn flat(item: &ast::Expr) -> Vec<&ast::Expr> {
    match item {
        ast::Expr::Tuple(items) => items.iter().flat_map(flat).collect(),
        ast::Expr::Nested(inner) => flat(inner),
        other => vec![other],
    }
}

/// GROUPING SETS, ROLLUP and CUBE.
fn is_sets(item: &ast::Expr) -> bool {
    matches!(item, ast::Expr::GroupingSets(_) | ast::Expr::Rollup(_) | ast::Expr::Cube(_))
}

fn product(a: &[Vec<usize>], b: &[Vec<usize>]) -> Vec<Vec<usize>> {
    let join = |x: &Vec<usize>, y: &Vec<usize>| {
        let mut out = x.clone();
        out.extend(y.iter().filter(|i| !x.contains(i)));
        out
    };
    a.iter().flat_map(|x| b.iter().map(move |y| join(x, y))).collect()
}

/// The grouping sets that an item stands for; those inside of GROUPING SETS come in its place.
fn sets_of(item: &ast::Expr) -> SqlResult<Vec<Vec<ast::Expr>>> {
    match item {
        ast::Expr::Rollup(lists) => Ok(rollup(lists)),
        ast::Expr::Cube(lists) => cube(lists),
        ast::Expr::GroupingSets(lists) => {
            let mut out = Vec::with_capacity(lists.len());
            for list in lists {
                match list.as_slice() {
                    // `GROUPING SETS (ROLLUP (a, b), CUBE (c, d))`.
                    [inner] if is_sets(inner) => out.extend(sets_of(inner)?),
                    _ => out.push(list.clone()),
                }
            }
            Ok(out)
        }
        // `GROUP BY a` has the single set (a).
        other => Ok(vec![vec![other.clone()]]),
    }
}

fn rollup(lists: &[Vec<ast::Expr>]) -> Vec<Vec<ast::Expr>> {
    (0..=lists.len()).rev().map(|n| lists[..n].concat()).collect()
}

/// CUBE of more than this many items has too many sets.
const CUBE_MAX: usize = 12;

fn cube(lists: &[Vec<ast::Expr>]) -> SqlResult<Vec<Vec<ast::Expr>>> {
    if lists.len() > CUBE_MAX {
        return Err(SqlError::new(
            sqlstate::TOO_MANY_COLUMNS,
            format!("CUBE is limited to {CUBE_MAX} elements"),
        ));
    }

    // Each bit of a number stands for one item, so the numbers give all combinations.
    let full = (1usize << lists.len()) - 1;
    let chosen = |mask: usize| -> Vec<ast::Expr> {
        let picked = lists.iter().enumerate().filter(|(i, _)| mask & (1 << i) != 0);
        picked.flat_map(|(_, list)| list.clone()).collect()
    };
    Ok((0..=full).rev().map(chosen).collect())
}
