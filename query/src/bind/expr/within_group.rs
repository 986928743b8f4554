//! Ordered-set aggregates: `percentile_cont(0.5) WITHIN GROUP (ORDER BY a)`.

use super::arguments::Args;
use super::call_name::{CallName, is_window};
use super::plain_call::no_function;
use crate::bind::Binder;
use crate::bind::make_expr::int4;
use crate::bind::resolve::Choice;
use crate::plan::expr::Expr;
use crate::plan::rel::SortKey;
use sqlparser::ast;
use types::{SqlResult, sqlstate};

impl Binder<'_> {
    /// The arguments of a call with WITHIN GROUP. `direct`: those in front of it.
    pub(super) fn ordered_set_args(
        &mut self,
        mut direct: Vec<Expr>,
        order: &[SortKey],
        name: &CallName,
    ) -> SqlResult<Vec<Expr>> {
        // An ordered-set aggregate takes what it orders by as its last argument.
        if is_window(&name.name) {
            return self.hypothetical_args(direct, order, name);
        }
        direct.extend(order.iter().map(|k: &SortKey| k.expr.clone()));
        Ok(direct)
    }

    /// Ordered-set aggregates, and they alone, have WITHIN GROUP.
    pub(super) fn check_within_group(
        &self,
        call: &ast::Function,
        name: &CallName,
        order: &[ast::OrderByExpr],
    ) -> SqlResult<()> {
        let function = &name.name;

        // Without WITHIN GROUP, `rank` is a window function, so only these three demand it.
        let is_ordered = name.oid.is_none()
            && matches!(function.as_str(), "mode" | "percentile_disc" | "percentile_cont");
        let is_within = !call.within_group.is_empty();

        let (code, message) = match is_within {
            // For example `mode(ORDER BY a) WITHIN GROUP (ORDER BY a)`.
            true if !order.is_empty() => (
                sqlstate::SYNTAX_ERROR,
                "cannot use multiple ORDER BY clauses with WITHIN GROUP".to_owned(),
            ),
            true if !is_ordered && !is_window(function) => (
                sqlstate::WRONG_OBJECT_TYPE,
                format!(
                    "{function} is not an ordered-set aggregate, so it cannot have WITHIN GROUP"
                ),
            ),
            false if is_ordered => (
                sqlstate::WRONG_OBJECT_TYPE,
                format!("WITHIN GROUP is required for ordered-set aggregate {function}"),
            ),
            _ => return Ok(()),
        };

        Err(self.error_at(name.span, code, message))
    }

    /// The arguments of `rank(x) WITHIN GROUP (ORDER BY y)`: the keys of the row that is asked about,
    /// those of the group's rows, and how each key is sorted.
    fn hypothetical_args(
        &mut self,
        direct: Vec<Expr>,
        order: &[SortKey],
        name: &CallName,
    ) -> SqlResult<Vec<Expr>> {
        if direct.len() != order.len() {
            let (wanted, keys) = (direct.len(), order.len());
            let all = direct.into_iter().chain(order.iter().map(|key| key.expr.clone()));
            let shown = Args::from(all.collect::<Vec<_>>()).shown(name);
            let error = no_function(&shown, Choice::None).with_hint(format!(
                "To use the hypothetical-set aggregate {}, the number of hypothetical direct arguments \
                 (here {wanted}) must match the number of ordering columns (here {keys}).",
                name.name
            ));
            return Err(self.place(error, name.span));
        }

        let (mut wanted, mut found, mut sorting) = (Vec::new(), Vec::new(), Vec::new());
        for (direct, key) in direct.into_iter().zip(order) {
            // Rows are compared key by key, so both values of a pair need one type.
            let (mut pair, _) = self.unify(vec![key.expr.clone(), direct], "WITHIN GROUP")?;
            wanted.extend(pair.pop());
            found.extend(pair.pop());
            sorting.push(sort_flags(key));
        }
        wanted.append(&mut found);
        wanted.append(&mut sorting);
        Ok(wanted)
    }
}

/// How a key is sorted, as an argument of the aggregate.
fn sort_flags(key: &SortKey) -> Expr {
    let descending = if key.desc { functions::DESCENDING } else { 0 };
    let nulls_first = if key.nulls_first { functions::NULLS_FIRST } else { 0 };
    int4(descending | nulls_first)
}
