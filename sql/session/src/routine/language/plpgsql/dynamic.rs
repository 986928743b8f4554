//! EXECUTE, and assignments to a part of a variable.

use super::context::in_sql;
use super::into::Source;
use super::run::{StatementResult, statement_line};
use super::value::Runnable;
use super::{Interpreter, current_view, null_not_allowed};
use crate::audit;
use crate::prepare::classify::{Class, classify};
use crate::prepare::planning::{plan_part, plan_single};
use crate::prepare::text::{missing_parameter, parse_dynamic};
use crate::routine::language::retry::with_current_plan;
use grammar::ParsedStatement;
use grammar::ast::{AccessExpr, Statement};
use grammar::plpgsql::{Into, Place, Sql};
use std::sync::Arc;
use types::{Datum, Oid, SqlError, SqlResult, SqlType};

impl Interpreter<'_> {
    /// EXECUTE.
    pub(super) async fn execute(
        &mut self,
        text: &Sql,
        into: Option<&Into>,
        using: &[Sql],
    ) -> SqlResult<()> {
        // One row more than wanted tells that there are too many.
        let limit = into.map_or(usize::MAX, |into| 1 + usize::from(into.is_strict));
        let (text, types, params) = self.dynamic(text, using).await?;
        let is_told = into.is_some_and(|into| into.is_strict) && self.prints_parameters();
        let told = is_told.then(|| {
            let numbered = (1..).zip(types.iter().zip(&params));
            let parameters = numbered
                .map(|(at, (ty, value))| (format!("${at}"), value.clone(), SqlType::new(*ty)));
            self.shown_parameters(parameters)
        });

        let answer = self.run_text(&text, &types, params, limit).await?;
        // FOUND stays as it was.
        self.row_count = answer.count.unwrap_or_default();
        match into {
            Some(into) => self.store(answer, into, &Source::Text(told.flatten())).await,
            None => Ok(()),
        }
    }

    /// The text of a statement, and its parameters.
    pub(super) async fn dynamic(
        &mut self,
        text: &Sql,
        using: &[Sql],
    ) -> SqlResult<(String, Vec<Oid>, Vec<Datum>)> {
        let Some(text) = self.text(text).await? else {
            return Err(null_not_allowed("query string argument of EXECUTE is null"));
        };
        let (mut types, mut params) = (Vec::new(), Vec::new());

        // `USING a, b` gives `$1` and `$2` their values.
        for sql in using {
            let (value, ty) = self.value(sql).await?;
            types.push(ty.oid);
            params.push(value);
        }
        Ok((text, types, params))
    }

    /// Runs a statement whose text the code has made.
    pub(super) async fn run_text(
        &mut self,
        text: &str,
        types: &[Oid],
        params: Vec<Datum>,
        limit: usize,
    ) -> SqlResult<StatementResult> {
        let line = statement_line(text);
        self.note_place(Some(Arc::from(line.as_str())));
        let notices = self.shared.notices.lock().len();
        let done = Box::pin(self.text_inner(text, types, Arc::from(params), limit)).await;
        self.place_notices(notices);
        done.map_err(|error| in_sql(error, text, &line))
    }

    async fn text_inner(
        &mut self,
        text: &str,
        types: &[Oid],
        params: Arc<[Datum]>,
        limit: usize,
    ) -> SqlResult<StatementResult> {
        self.shared.check_code_strings(text)?;

        // EXECUTE answers with the last statement of its text.
        let mut answer = StatementResult::default();
        for parsed in parse_dynamic(self.shared, text).await? {
            if let Some(error) = missing_parameter(Some(&parsed.ast), text, types.len()) {
                return Err(error);
            }
            answer = match &parsed {
                statement if classify(&statement.ast) == Class::Plan => {
                    with_current_plan!(self, {
                        // Each statement may use what the ones before it have made.
                        let view = current_view(self.shared, self.transaction);
                        let settings = &self.settings;
                        let origin = audit::Origin::Statement(
                            text.get(statement.text.clone()).unwrap_or(text).into(),
                        );
                        let planned = plan_single(&view, &statement.ast, text, types, settings)?;
                        let planned = Arc::new(planned.with_origin(origin));

                        // Unlike SELECT INTO, EXECUTE has the effects of all rows.
                        let limit = if planned.plan.pace.is_empty() { limit } else { usize::MAX };
                        let answer = self.run_plan(&planned, params.clone(), limit).await;
                        (planned, answer)
                    })?
                }
                parsed => {
                    check_dynamic(parsed)?;
                    self.command(parsed, text, None, types, &params).await?
                }
            };
        }

        Ok(answer)
    }

    /// The plan for `place[1] := value`.
    pub(super) fn prepared_part(
        &mut self,
        place: &Place,
        steps: &[AccessExpr],
        value: &Sql,
    ) -> SqlResult<Runnable> {
        // The plan computes all of the array or row, with the new value in its place.
        self.prepared_by(value, Some(place), |interpreter, view| {
            let in_sight = interpreter.in_sight(value);
            let settings = &interpreter.settings;
            let target = in_sight.path_of(place);
            let planned =
                plan_part(view, (&target, steps), &value.parsed.ast, &in_sight, settings)?;
            Ok((planned, in_sight.used()))
        })
    }
}

/// Fails for what EXECUTE leaves to other statements.
fn check_dynamic(parsed: &ParsedStatement) -> SqlResult<()> {
    match parsed.ast {
        Statement::Transaction(_) => {
            Err(SqlError::not_supported("EXECUTE of transaction commands is not implemented"))
        }
        // `SELECT … INTO t` would make a table, where most authors mean a variable.
        Statement::Query(_) => {
            let hint =
                "You might want to use EXECUTE ... INTO or EXECUTE CREATE TABLE ... AS instead.";
            let message = "EXECUTE of SELECT ... INTO is not implemented";
            Err(SqlError::not_supported(message).with_hint(hint))
        }
        _ => Ok(()),
    }
}
