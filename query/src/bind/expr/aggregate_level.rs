//! The query that an aggregate belongs to.

use super::call_name::CallName;
use crate::bind::Binder;
use crate::bind::make_expr::columns_read;
use crate::bind::query::Clause;
use crate::bind::scope::Scope;
use crate::plan::expr::{ColId, Expr};
use crate::plan::rel::AggregateCall;
use crate::print::tree::Form;
use sqlparser::ast;
use std::collections::BTreeSet;
use types::{SqlResult, sqlstate};

impl Binder<'_> {
    /// Makes an aggregate a column of the query that it belongs to.
    pub(super) fn place_aggregate(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        scope: &Scope<'_>,
        aggregate: AggregateCall,
    ) -> SqlResult<Expr> {
        // An aggregate may belong to an outer query. Then the rules are those of the clause there,
        // in which the subquery stands.
        let (owner, is_nested) = self.owner(&aggregate, scope);
        self.check_direct(&aggregate, owner, name, scope)?;
        let clause = match self.levels.get(owner) {
            Some(_) if is_nested => Clause::AggregateArgument,
            level => level.map_or(Clause::None, |level| level.clause),
        };

        if let Some(error) = clause.aggregate_error() {
            return Err(self.error_at(name.span, sqlstate::GROUPING_ERROR, error));
        }
        let ty = aggregate.ty;
        let column = self.new_column(&name.name, ty);
        let is_ordered_set = !call.within_group.is_empty();
        self.record_form(column, || Form::Aggregate { call: aggregate.clone(), is_ordered_set });
        if let Some(level) = self.levels.get_mut(owner) {
            level.aggregates.push((column, aggregate));
        }
        Ok(Expr::column(column, ty))
    }

    /// The query level that an aggregate belongs to: the innermost one whose columns it uses, or the
    /// one where it stands. In `SELECT (SELECT sum(t.id)) FROM t` it is the outer query's. Also tells
    /// whether it is given an aggregate of that level.
    fn owner(&self, aggregate: &AggregateCall, scope: &Scope<'_>) -> (usize, bool) {
        let exprs = aggregate.args[aggregate.direct..].iter().chain(&aggregate.filter);
        let used = columns_read(exprs.chain(aggregate.order.iter().map(|key| &key.expr)));
        let owner = self.owner_of(&used, scope);
        (owner, self.aggregates_in(owner, &used))
    }

    /// An aggregate of an outer query cannot know columns of this one.
    fn check_direct(
        &self,
        aggregate: &AggregateCall,
        owner: usize,
        name: &CallName,
        scope: &Scope<'_>,
    ) -> SqlResult<()> {
        let used = columns_read(&aggregate.args[..aggregate.direct]);
        if used.is_empty() || self.owner_of(&used, scope) <= owner {
            return Ok(());
        }
        let message =
            "outer-level aggregate cannot contain a lower-level variable in its direct arguments";
        Err(self.error_at(name.span, sqlstate::GROUPING_ERROR, message))
    }

    /// Whether an aggregate of a query level is among the columns.
    fn aggregates_in(&self, level: usize, used: &BTreeSet<ColId>) -> bool {
        self.levels.get(level).is_some_and(|level| level.has_aggregate_in(used))
    }

    /// The innermost query level that has one of these columns, or the present one.
    pub(in crate::bind) fn owner_of(&self, used: &BTreeSet<ColId>, scope: &Scope<'_>) -> usize {
        let here = self.levels.len().saturating_sub(1);
        if scope.has_any(used) || self.aggregates_in(here, used) {
            return here;
        }
        let is_owner =
            |scope: &&Scope<'_>| scope.has_any(used) || self.aggregates_in(scope.level, used);
        scope.levels().skip(1).find(is_owner).map_or(here, |scope| scope.level)
    }
}
