//! Binds a statement as a whole.

use crate::dml::command_of;
use crate::expr::Parameters;
use crate::query::{BoundQuery, TopQuery};
use crate::scope::Scope;
use crate::{BindContext, Binder};
use grammar::ast::Statement;
use plan::logical::LogicalPlan;
use plan::{BoundStatement, Command};
use schema::ViewSource;
use types::{SqlError, SqlResult, oid, sqlstate};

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
    }
    binder.parameters = Some(parameters);
    binder.statement(statement)
}

impl<'a> Binder<'a> {
    /// The last passes over every plan that is to run.
    pub(crate) fn finish_plan(&mut self, rel: &mut LogicalPlan) -> SqlResult<()> {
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
        let TopQuery { mut rel, output, command } = self.plan_of(statement)?;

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

    /// Parameters of which nothing is known are an error; those that are only shown are text.
    pub(crate) fn settle_params(&self) -> SqlResult<()> {
        // PostgreSQL refuses parameters whose type nothing in the statement tells.
        let unknown = self.params.iter().position(|ty| ty.oid == oid::UNKNOWN);
        let Some(at) = unknown else { return Ok(()) };
        let message = format!("could not determine data type of parameter ${}", at + 1);
        Err(SqlError::new(sqlstate::INDETERMINATE_DATATYPE, message))
    }
}
