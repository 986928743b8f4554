//! EXECUTE.

use super::Session;
use crate::common::place::placed;
use crate::common::sink::RowSink;
use crate::execute::job::Output;
use crate::prepare::classify::Class;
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
        let types = match statement.class {
            Class::Plan => self.current_plan(&statement)?.param_types.to_vec(),
            _ => Vec::new(),
        };

        if types.len() != arguments.len() {
            return Err(errors::wrong_parameter_count(name, types.len(), arguments.len()));
        }

        let params = self.evaluate(arguments, &types, sql).await?;

        // One EXECUTE may run another one, so the future is boxed.
        Box::pin(self.run(&statement, &params, output, alone, sink)).await
    }

    /// Values of expressions without columns.
    async fn evaluate(
        &mut self,
        exprs: &[ast::Expr],
        types: &[SqlType],
        sql: &str,
    ) -> SqlResult<Arc<[Datum]>> {
        if exprs.is_empty() {
            return Ok(Arc::new([]));
        }

        // The arguments may be any expressions without columns, so a query computes them. The casts
        // give them the types of the parameters.
        let casts: Vec<String> =
            exprs.iter().zip(types).map(|(expr, ty)| format!("CAST({expr} AS {ty})")).collect();
        let rows = self.query_rows(&format!("SELECT {}", casts.join(", "))).await;
        let rows = rows.map_err(|error| place_argument(error, exprs, &casts, sql))?;
        Ok(rows.into_iter().next().unwrap_or_default().into())
    }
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
            let error = crate::prepare::executed::about_parameter(error, number);
            return placed(error, sql, |places| places.at(expr.span()));
        }
    }
    error
}
