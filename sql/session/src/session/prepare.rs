//! PREPARE, EXECUTE and DEALLOCATE.

use super::Session;
use crate::common::names;
use crate::common::place::placed;
use crate::common::sink::RowSink;
use crate::execute::job::Output;
use crate::prepare::classify::Class;
use crate::prepare::prepared::Statement;
use crate::state::errors;
use sqlparser::ast::{self, Spanned};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

impl Session {
    pub(super) fn prepare_command(
        &mut self,
        outer: &Statement,
        name_ident: &ast::Ident,
        data_types: &[ast::DataType],
        inner: &ast::Statement,
    ) -> SqlResult<String> {
        let name = names::fold(name_ident);
        if self.shared.statements.lock().contains_key(&name) {
            return Err(errors::duplicate_statement(&name));
        }

        let view = self.view();

        // The statement to keep is the inner one. Places in its errors count from the start of
        // PREPARE.
        let declared = declared_types(name_ident, data_types, &outer.sql, &*view)?;
        let mut statement = outer.inner(inner.clone(), declared);

        // `pg_prepared_statements` shows this, and the time.
        statement.is_from_sql = true;
        statement.prepared = self.now_micros();

        // A plan is made now, so that PREPARE reports its errors.
        if statement.class == Class::Plan {
            statement.plan(&view, &self.settings())?;
        }

        self.shared.statements.lock().insert(name, Arc::new(statement));
        Ok("PREPARE".to_owned())
    }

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

    pub(super) fn deallocate(&mut self, name: &ast::Ident) -> SqlResult<String> {
        let folded = names::fold(name);

        // `DEALLOCATE "all"` names a statement.
        if folded == "all" && name.quote_style.is_none() {
            self.shared.statements.lock().clear();
            return Ok("DEALLOCATE ALL".to_owned());
        }
        match self.shared.statements.lock().remove(&folded) {
            Some(_) => Ok("DEALLOCATE".to_owned()),
            None => Err(errors::no_statement(&folded)),
        }
    }
}

/// Types of the parameters in PREPARE. A place is known of the first only, behind the name.
fn declared_types(
    name: &ast::Ident,
    data_types: &[ast::DataType],
    sql: &str,
    view: &dyn plan::CatalogView,
) -> SqlResult<Vec<types::Oid>> {
    let mut declared = Vec::with_capacity(data_types.len());
    for (number, ty) in data_types.iter().enumerate() {
        let ty = binder::data_type(ty, view).map_err(|error| {
            placed(error, sql, |places| match number {
                0 => places.nth_after(name.span, 1),
                _ => None,
            })
        })?;
        declared.push(ty.oid);
    }
    Ok(declared)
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
            // The cast is not written, so the error is about the parameter.
            let types = error.message.strip_prefix("cannot cast type ");
            if let Some((from, to)) = types.and_then(|types| types.split_once(" to ")) {
                error = not_coercible(number, from, to);
            }
            return placed(error, sql, |places| places.at(expr.span()));
        }
    }
    error
}

fn not_coercible(number: usize, from: &str, to: &str) -> SqlError {
    let message =
        format!("parameter ${number} of type {from} cannot be coerced to the expected type {to}");
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
        .with_hint("You will need to rewrite or cast the expression.")
}
