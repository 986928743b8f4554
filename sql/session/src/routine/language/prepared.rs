//! PREPARE, EXECUTE and DEALLOCATE in functions.

use super::cache::current_view;
use super::columns::{self, Columns};
use super::cursors::NestedReader;
use super::retry::{NestedRun, with_current_plan};
use crate::prepare::executed::{about_parameter, select_of, with_arguments};
use crate::prepare::named;
use crate::prepare::planning::{CachedPlan, plan_single};
use crate::prepare::prepared::Statement;
use crate::prepare::text::missing_parameter;
use base::BoxFuture;
use grammar::ParsedStatement;
use grammar::ast;
use grammar::ast::SessionCommand::{Deallocate, Execute, Prepare};
use grammar::ast::Statement::Session;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult};

/// The result of a statement that returns rows.
type ResultSet = (Columns, Vec<Vec<Datum>>);

/// True for the statements that this file runs.
pub(super) fn is_about_prepared(parsed: &ParsedStatement) -> bool {
    matches!(parsed.ast, Session(Prepare { .. } | Execute(_) | Deallocate(_)))
}

impl NestedReader<'_> {
    /// Runs one of them, which stands in `text`.
    #[inline(never)]
    pub(super) fn run_prepared<'a>(
        &'a mut self,
        parsed: &'a ParsedStatement,
        text: &'a str,
    ) -> BoxFuture<'a, SqlResult<Option<ResultSet>>> {
        Box::pin(async move {
            self.shared.require_gateway()?;
            self.shared.check_unrestricted(&parsed.ast)?;

            match &parsed.ast {
                Session(Prepare { name, data_types, statement }) => {
                    let outer = Statement::new(text.into(), parsed.clone(), Vec::new());
                    let view = current_view(self.shared, self.transaction);
                    named::prepare(&view, &outer, name, data_types, statement).map(|()| None)
                }
                Session(Deallocate(name)) => {
                    named::deallocate(self.shared, name.as_ref()).map(|()| None)
                }
                Session(Execute(execute)) => {
                    // As in PostgreSQL, the arguments see no parameters.
                    missing_parameter(Some(&parsed.ast), text, 0).map_or(Ok(()), Err)?;
                    self.execute(execute, text).await
                }
                _ => Err(SqlError::internal("the statement is not about a prepared one")),
            }
        })
    }

    async fn execute(
        &mut self,
        execute: &ast::Execute,
        text: &str,
    ) -> SqlResult<Option<ResultSet>> {
        let view = current_view(self.shared, self.transaction);
        let (prepared, _, arguments) = with_arguments(&view, &execute.name, &execute.arguments)?;
        let mut params: Arc<[Datum]> = Arc::new([]);
        if !arguments.is_empty() {
            let settings = self.shared.settings();
            let plan =
                |values: &[ast::Expr]| plan_single(&view, &select_of(values), text, &[], &settings);
            let planned = plan(&arguments).map_err(|error| {
                about_parameter(
                    error,
                    1 + arguments.chunks(1).take_while(|one| plan(one).is_ok()).count(),
                )
            })?;
            let rows = self.run_to_end(&Arc::new(planned), params).await?;
            let Ok([row]) = <[_; 1]>::try_from(rows) else {
                let message = "set-returning functions are not allowed in EXECUTE parameters";
                return Err(SqlError::not_supported(message));
            };
            params = row.into();
        }

        with_current_plan!(self, {
            let view = current_view(self.shared, self.transaction);
            let planned = prepared.plan(&view, &self.shared.settings())?;
            let columns = planned.fields.as_deref().map(columns::of_fields);
            let rows = self.run_to_end(&planned, params.clone()).await;
            (planned, rows.map(|rows| Some((columns?, rows))))
        })
    }

    async fn run_to_end(
        &mut self,
        planned: &Arc<CachedPlan>,
        params: Arc<[Datum]>,
    ) -> SqlResult<Vec<Vec<Datum>>> {
        let mut frame = self.transaction.functions.take_frame();
        let run = NestedRun {
            shared: self.shared,
            transaction: &mut *self.transaction,
            settings: &self.shared.settings(),
            params,
            is_volatile: true,
            limit: usize::MAX,
            may_spill: false,
            before_error: None,
        };

        let (rows, _) = run.run(&mut frame, planned).await?;
        self.transaction.functions.keep_frame(frame);
        Ok(rows.first)
    }
}
