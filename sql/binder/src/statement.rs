//! Binds a statement as a whole.

use crate::coerce::can_coerce;
use crate::dml::command_of;
use crate::expr::Parameters;
use crate::query::{BoundQuery, TopQuery};
use crate::scope::Scope;
use crate::{BindContext, Binder};
use grammar::ast::Statement;
use plan::expr::Expr;
use plan::logical::LogicalPlan;
use plan::{BoundStatement, Command};
use schema::ViewSource;
use types::cast::CastContext;
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

/// Binds a query, a data-modifying statement, or EXPLAIN of one.
pub fn bind_statement(
    statement: &Statement,
    context: &BindContext<'_>,
) -> SqlResult<BoundStatement> {
    let mut binder = Binder::new(context);
    binder.statement(statement)
}

/// Binds a query that is written down for later: no rows are read now, so no policy counts.
pub fn bind_definition(
    statement: &Statement,
    context: &BindContext<'_>,
) -> SqlResult<BoundStatement> {
    let mut binder = Binder::new(context);
    binder.is_definition = true;
    binder.statement(statement)
}

/// Binds a statement of a function's body. `sources`: see [`plan::catalog_view::Code::sources`].
pub fn bind_in_function<'a>(
    statement: &Statement,
    parameters: Parameters,
    sources: &'a [ViewSource],
    context: &'a BindContext<'a>,
) -> SqlResult<BoundStatement> {
    let mut binder = Binder::new(context);
    binder.sources = sources;
    for (at, value) in parameters.values.iter().enumerate() {
        binder.collate_param(at, value.ty, parameters.collation);
        binder.note_xmin_param(at, value.ty);
    }
    binder.parameters = Some(parameters);
    binder.statement(statement)
}

impl<'a> Binder<'a> {
    /// The last passes over every plan that is to run.
    pub(crate) fn finish_plan(&mut self, rel: &mut LogicalPlan) -> SqlResult<()> {
        self.check_xmin_uses(rel)?;
        self.apply_collations(rel)?;
        self.add_security_quals(rel);
        self.apply_user_orderings(rel);
        self.expand_virtual_columns(rel);
        Ok(())
    }

    pub(crate) fn statement(&mut self, statement: &Statement) -> SqlResult<BoundStatement> {
        // The query of a plain INSERT is one within it.
        self.depth = usize::from(!matches!(statement, Statement::Query(_)));
        if let Statement::Explain(explain) = statement {
            return self.explain(explain);
        }
        let query = self.plan_of(statement)?;
        let TopQuery { mut rel, output, command } = self.cast_result(query)?;

        // Only now is it known what the whole statement reads.
        self.check_marks()?;

        self.finish_plan(&mut rel)?;
        self.settle_params()?;

        let (accesses, functions) = self.accesses.get_mut().take();
        Ok(BoundStatement {
            is_cursor: false,
            options: None,
            rel,
            output,
            params: std::mem::take(&mut self.params),
            command,
            columns: std::mem::take(&mut self.columns),
            explain: None,
            accesses,
            functions,
        })
    }

    /// The plan of a statement, and what it returns. What depends on the whole statement follows
    /// later.
    fn plan_of(&mut self, statement: &Statement) -> SqlResult<TopQuery> {
        let scope = Scope::default();
        let (bound, command) = match statement {
            Statement::Query(query) => return self.top_query(query, &scope),
            Statement::Dml(dml) => (self.dml(dml, &scope)?, command_of(dml)),
            Statement::Call(call) => {
                let (rel, output) = self.call_procedure(call, &scope)?;
                (BoundQuery { rel, output }, Command::Call)
            }
            // The session runs all other statements without a plan.
            other => {
                return Err(SqlError::not_supported(format!("{} cannot be planned", other.tag())));
            }
        };
        Ok(TopQuery { rel: bound.rel, output: bound.output, command })
    }

    /// Applies the casts of users to the result of a function's body. The session, which converts all other values
    /// and reports a mismatch, cannot call code for that.
    fn cast_result(&mut self, mut query: TopQuery) -> SqlResult<TopQuery> {
        let result = self.parameters.as_mut().and_then(|own| own.result.take());
        let Some((whole, fields)) = result else { return Ok(query) };
        let wanted = match &query.output[..] {
            [(_, only)] if only.ty.oid == whole.oid => return Ok(query),
            [(_, only)] if self.needs_user_cast(only.ty, whole) => vec![whole],
            output if output.len() == fields.len() => fields,
            _ => return Ok(query),
        };

        let mut exprs = Vec::new();
        for ((id, column), to) in query.output.iter_mut().zip(wanted) {
            if self.needs_user_cast(column.ty, to)
                && let Some(value) =
                    self.try_coerce(Expr::column(*id, column.ty), to, CastContext::Assignment)?
            {
                (*id, *column) = self.new_output(&column.name, value.ty);
                exprs.push((*id, value));
            }
        }
        if !exprs.is_empty() {
            query.rel = LogicalPlan::Extend { input: Box::new(query.rel), exprs };
        }
        Ok(query)
    }

    fn needs_user_cast(&self, from: SqlType, to: SqlType) -> bool {
        let element = |ty: SqlType| types::element_of(ty.oid);
        let cast = |from, to| self.context.catalog.cast(from, to);
        let found = cast(from.oid, to.oid).or_else(|| cast(element(from)?, element(to)?));
        from.oid != to.oid
            && found.is_some_and(|cast| {
                let is_built_in = can_coerce(from.oid, to.oid, CastContext::Assignment);
                cast.context <= CastContext::Assignment && !(cast.is_relabel && is_built_in)
            })
    }

    /// Parameters of which nothing is known are an error; those that are only shown are text.
    pub(crate) fn settle_params(&self) -> SqlResult<()> {
        // PostgreSQL refuses parameters whose type nothing in the statement tells.
        let unknown = self.params.iter().position(|ty| ty.oid == oid::UNKNOWN);
        let Some(at) = unknown else { return Ok(()) };
        let message = format!("could not determine data type of parameter ${}", at + 1);
        Err(SqlError::new(sqlstate::INDETERMINATE_DATATYPE, message))
    }
}
