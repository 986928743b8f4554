//! EXECUTE.

use super::Session;
use crate::common::place::placed;
use crate::common::sink::RowSink;
use crate::execute::job::Output;
use crate::prepare::classify::Class;
use crate::prepare::executed::{about_parameter, assigned};
use crate::prepare::planning::CachedPlan;
use crate::state::errors;
use grammar::ast::{self, Spanned};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType};

impl Session {
    pub(super) async fn execute_command(
        &mut self,
        name: &str,
        arguments: &[ast::Expr],
        sql: &str,
        output: Output<'_>,
        alone: bool,
        sink: &mut dyn RowSink,
    ) -> SqlResult<()> {
        let statement = self.statement(name)?;

        // Only statements with a plan have parameters.
        let planned = match statement.class {
            Class::Plan => Some(self.current_plan(&statement)?),
            _ => None,
        };

        let count = planned.as_ref().map_or(0, |planned| planned.param_types.len());
        if count != arguments.len() {
            return Err(errors::wrong_parameter_count(name, count, arguments.len()));
        }

        let casts = planned.map_or_else(Vec::new, |planned| casts_of(arguments, &planned));
        let params = self.evaluate(arguments, &casts, sql).await?;

        // One EXECUTE may run another one, so the future is boxed.
        Box::pin(self.run(&statement, &params, output, alone, sink)).await
    }

    /// Values of expressions without columns.
    async fn evaluate(
        &mut self,
        exprs: &[ast::Expr],
        casts: &[String],
        sql: &str,
    ) -> SqlResult<Arc<[Datum]>> {
        if exprs.is_empty() {
            return Ok(Arc::new([]));
        }

        // The arguments may be any expressions without columns, so a query computes them.
        let rows = self.query_rows(&format!("SELECT {}", casts.join(", "))).await;
        let rows = rows.map_err(|error| place_argument(error, exprs, casts, sql))?;
        Ok(rows.into_iter().next().unwrap_or_default().into())
    }
}

/// The arguments with the types of the parameters.
fn casts_of(arguments: &[ast::Expr], planned: &CachedPlan) -> Vec<String> {
    let cast = |(expr, ty): (&ast::Expr, &SqlType)| {
        assigned(&planned.view, *ty, expr).unwrap_or_else(|| format!("CAST({expr} AS {ty})"))
    };
    arguments.iter().zip(planned.param_types.iter()).map(cast).collect()
}

/// The place of an argument of EXECUTE, given the one in the statement that was made of them all.
fn place_argument(
    mut error: SqlError,
    exprs: &[ast::Expr],
    made: &[String],
    sql: &str,
) -> SqlError {
    let Some(position) = error.position.take() else { return error };

    // The statement was `SELECT CAST(…), CAST(…)`. The error belongs to the argument in whose cast
    // its position lies.
    let mut end = "SELECT ".len();
    for ((expr, text), number) in exprs.iter().zip(made).zip(1..) {
        end += text.chars().count() + ", ".len();
        if position as usize <= end {
            let error = about_parameter(error, number);
            return placed(error, sql, |places| places.at(expr.span()));
        }
    }
    error
}
