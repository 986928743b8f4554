//! Queries: WITH, set operations, ORDER BY, LIMIT; SELECT itself is in `select`.

mod clause;
mod cte;
mod direct;
mod from;
mod from_function;
pub(crate) mod group;
mod join;
mod level;
mod limit;
mod locks;
pub(crate) mod output_reference;
mod past;
mod recursive;
mod relation;
mod sample;
mod search_cycle;
mod select;
mod select_list;
mod set_order;
mod setop;
mod sets;
mod value_lists;
mod values;
mod view;
mod window;

pub(crate) use clause::Clause;
pub(crate) use cte::CteEntry;
pub(crate) use from::with_columns;
pub(crate) use join::cross;
pub(crate) use level::Level;
pub(crate) use select_list::{OutputExpr, all_fields_of};

use crate::Binder;
use crate::dml::command_of;
use crate::errors::syntax_error;
use crate::make::with_ctes;
use crate::scope::Scope;
use crate::syntax::is_merge;
use grammar::ast::{self, SetExpr};
use plan::expr::ColId;
use plan::logical::LogicalPlan;
use plan::{Command, OutputColumn};
use types::{SqlError, SqlResult};

/// A bound query: the plan and which of its columns are the result.
#[derive(Clone, Debug)]
pub struct BoundQuery {
    pub rel: LogicalPlan,
    pub output: Vec<(ColId, OutputColumn)>,
}

/// A bound query as a statement.
pub struct TopQuery {
    pub rel: LogicalPlan,
    pub output: Vec<(ColId, OutputColumn)>,
    pub command: Command,
}

impl Binder<'_> {
    /// A query that is a statement of its own. Data-modifying statements after WITH come here too.
    pub fn top_query(&mut self, query: &ast::Query, scope: &Scope<'_>) -> SqlResult<TopQuery> {
        // `WITH … INSERT` is parsed as a query, but its command tag is that of the write.
        let command = match query.body.as_ref() {
            SetExpr::Dml(dml) => command_of(dml),
            _ => Command::Select,
        };
        let bound = self.query(query, scope)?;
        Ok(TopQuery { rel: bound.rel, output: bound.output, command })
    }

    /// A query inside `scope.outer`; `scope` itself is empty.
    pub fn query(&mut self, query: &ast::Query, scope: &Scope<'_>) -> SqlResult<BoundQuery> {
        plan::walk::deep(|| {
            self.depth += 1;
            let mark = self.ctes.len();
            let (_, recorded) = self.recorded_marks();

            // The rows that a rule runs the query for belong to its body, not to its WITH.
            let given = self.given.take();
            let ctes = match &query.with {
                Some(with) if with.recursive && is_merge(query) => {
                    let message = "WITH RECURSIVE is not supported for MERGE statement";
                    return Err(syntax_error(message));
                }
                Some(with) => self.with(with, scope)?,
                None => Vec::new(),
            };

            self.given = given;
            let locks_rows = self.locks_rows;
            self.locks_rows |= !query.locks.is_empty();
            let bound = self.query_body(query, scope);
            self.locks_rows = locks_rows;
            let mut bound = bound?;
            self.record_with(recorded, query.with.as_ref());

            // The names of the WITH clause are known in this query only.
            let ctes = self.leave_with(ctes, mark);
            self.depth -= 1;
            bound.rel = with_ctes(bound.rel, ctes);
            Ok(bound)
        })
    }

    /// A query whose WITH clause is bound.
    pub(crate) fn query_body(
        &mut self,
        query: &ast::Query,
        scope: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        let order = &query.order_by;
        // The ORDER BY of a SELECT may name columns that are no outputs, so it is bound with the
        // SELECT.
        if let SetExpr::Select(select) = query.body.as_ref() {
            return self.select(select, order, Some(query), scope);
        }
        let mut bound = self.set_expr(&query.body, scope)?;
        if let Some(clause) = query.locks.first() {
            return Err(locks::not_allowed(clause.strength, "UNION/INTERSECT/EXCEPT"));
        }

        if !order.is_empty() {
            bound.rel = self.order_output(bound.rel, &bound.output, order)?;
        }
        bound.rel = self.limit(bound.rel, query, scope)?;
        Ok(bound)
    }

    /// The body of a query without its ORDER BY and LIMIT.
    pub(crate) fn set_expr(&mut self, body: &SetExpr, scope: &Scope<'_>) -> SqlResult<BoundQuery> {
        plan::walk::deep(|| match body {
            SetExpr::Select(select) => self.select(select, &[], None, scope),
            SetExpr::Query(query) => self.query(query, scope),
            // `old` and `new` stand beside the FROM list, and a set operation has none in common.
            SetExpr::SetOperation { .. }
                if self.given.take().is_some_and(|rows| rows.is_needed()) =>
            {
                Err(SqlError::not_supported(
                    "conditional UNION/INTERSECT/EXCEPT statements are not implemented",
                ))
            }
            SetExpr::SetOperation { left, op, all, right } => {
                self.set_operation(left, *op, *all, right, scope)
            }
            SetExpr::Values(values) => self.values(values, scope),
            SetExpr::Dml(dml) => self.dml(dml, scope),
        })
    }
}
