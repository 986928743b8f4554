//! Statements of SQL, and where INTO stores what they give.

use super::Interpreter;
use super::program::VariableUse;
use super::run::StatementResult;
use crate::common::quote;
use crate::common::values::first_value;
use crate::routine::language::columns::Columns;
use crate::routine::language::retry::with_current_plan;
use crate::routine::language::statement::planned_node;
use grammar::plpgsql::{Into, Place, Sql, Target};
use types::{Datum, Severity, SqlError, SqlResult, SqlType, sqlstate};

/// What the rows for INTO come from.
pub(super) enum Source<'a> {
    Code(&'a Sql),
    /// EXECUTE; what an error tells of its parameters.
    Text(Option<String>),
}

impl Interpreter<'_> {
    /// Runs a statement of SQL.
    pub(super) async fn statement(&mut self, sql: &Sql, into: Option<&Into>) -> SqlResult<()> {
        // `plpgsql.extra_errors = 'too_many_rows'` makes a second row an error.
        let checks = self.shared.extra_checks();

        // One row more than wanted tells that there are too many.
        let limit = match into {
            None => usize::MAX,
            Some(into) => 1 + usize::from(into.is_strict || checks.too_many_rows.is_some()),
        };
        if let Some(into) = into
            && let Target::Places(places) = &into.target
            && let [place] = places.as_slice()
            && planned_node(&sql.parsed).is_some()
        {
            return self.select_into(sql, limit, into, place).await;
        }
        let answer = self.run_sql(sql, limit).await?;

        // FOUND and ROW_COUNT tell of this statement from now on.
        if let Some(count) = answer.count {
            self.note_count(count);
        }

        match into {
            Some(into) => self.store(answer, into, &Source::Code(sql)).await,
            None if answer.columns.is_some() => Err(no_destination(answer.is_select)),
            None => Ok(()),
        }
    }

    /// A planned statement with one place behind INTO, which may be a change of its array: `SELECT a || x INTO a`.
    async fn select_into(
        &mut self,
        sql: &Sql,
        limit: usize,
        into: &Into,
        place: &Place,
    ) -> SqlResult<()> {
        let (prepared, mut answer) = with_current_plan!(self, {
            let (prepared, params, planned) = self.prepared_for(sql, Some(place))?;
            let answer = self.run_prepared(&prepared, &planned, params, limit).await;
            (planned, answer.map(|answer| (prepared, answer)))
        })?;

        if let Some(count) = answer.count {
            self.note_count(count);
        }
        if prepared.array_change.is_none() || answer.rows.is_empty() {
            return self.store(answer, into, &Source::Code(sql)).await;
        }

        // A statement that fails leaves the array as it was.
        self.check_count(&answer, into, &Source::Code(sql))?;
        let mut value = first_value(std::mem::take(&mut answer.rows));
        if self.current_machine().change_array(&prepared, &mut value)? {
            return Ok(());
        }
        self.put(&into.target, &answer.columns.unwrap_or_default(), Some(vec![value])).await
    }

    /// Stores the first row where INTO says.
    pub(super) async fn store(
        &mut self,
        answer: StatementResult,
        into: &Into,
        source: &Source<'_>,
    ) -> SqlResult<()> {
        if answer.columns.is_none() {
            let message = "INTO used with a command that cannot return data";
            return Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
        }
        self.check_count(&answer, into, source)?;
        let row = answer.rows.into_iter().next();
        self.put(&into.target, &answer.columns.unwrap_or_default(), row).await
    }

    /// Whether there are as many rows as INTO wants.
    fn check_count(
        &mut self,
        answer: &StatementResult,
        into: &Into,
        source: &Source<'_>,
    ) -> SqlResult<()> {
        // What writes gives one row at most, asked for or not.
        let is_in_code = matches!(source, Source::Code(_));
        let is_error = into.is_strict || (is_in_code && !answer.is_select);
        let looked_for = self.shared.extra_checks().too_many_rows;
        let severity = match is_error {
            true => Some(Severity::Error),
            false => looked_for.filter(|_| is_in_code),
        };

        let mut error = match (answer.rows.len(), severity) {
            (0, _) if into.is_strict => {
                SqlError::new(sqlstate::NO_DATA_FOUND, "query returned no rows")
            }
            (2.., Some(severity)) => {
                let message = "query returned more than one row";
                let error = SqlError::new(sqlstate::TOO_MANY_ROWS, message).with_severity(severity);
                let hint = "Make sure the query returns a single row, or use LIMIT 1.";
                if is_in_code { error.with_hint(hint) } else { error }
            }
            // Without STRICT, a query may have other rows, and INTO takes the first one.
            _ => return Ok(()),
        };

        error.detail = match source {
            Source::Code(sql) if self.prints_parameters() => self.parameters_of(sql),
            Source::Code(_) => None,
            Source::Text(parameters) => parameters.clone(),
        };
        self.tell(error)
    }

    /// Stores a row; NULLs without one.
    pub(super) async fn put(
        &mut self,
        target: &Target,
        columns: &Columns,
        mut row: Option<Vec<Datum>>,
    ) -> SqlResult<()> {
        let check = self.shared.extra_checks().strict_multi_assignment;

        // PostgreSQL leaves out columns without a place, and sets places without a column to NULL.
        // Only `plpgsql.extra_errors` and its kin report that.
        if let Some(severity) = check.filter(|_| row.is_some()) {
            let wanted = match target {
                Target::Places(places) => Some(places.len()),
                // A record takes any number of columns.
                Target::Row(variable) => {
                    let ty = types::base_oid(self.frame.ty(*variable).oid);
                    types::fields_of(ty).map(|row_type| row_type.fields.len())
                }
            };
            if wanted.is_some_and(|wanted| wanted != columns.len()) {
                self.tell(other_count(severity))?;
            }
        }

        let values = row.as_deref_mut().unwrap_or_default();
        let cast = self.cast_row_by_user(target, columns, values).await?;
        self.frame.assign_row(target, cast.as_ref().unwrap_or(columns), row, &self.settings)
    }

    /// An error ends the statement; the rest goes to the client.
    pub(super) fn tell(&mut self, mut notice: SqlError) -> SqlResult<()> {
        if notice.severity == Severity::Error {
            return Err(notice);
        }
        notice.context = Some(self.context_here());
        self.shared.notice(notice);
        Ok(())
    }

    /// Whether errors of INTO STRICT tell the parameters.
    pub(super) fn prints_parameters(&self) -> bool {
        let said = self.program.prints_strict_params;
        let name = "plpgsql.print_strict_params";
        said.unwrap_or_else(|| self.shared.guc.lock().get(name) == Some("on"))
    }

    /// The variables that a statement has used, as the detail of an error.
    fn parameters_of(&self, sql: &Sql) -> Option<String> {
        let prepared = &self.own.plans[sql.number].as_ref()?.0;
        let parameters = prepared.variables.iter().filter_map(|used| {
            Some((self.name_of(used).to_owned(), self.frame.parameter(used)?, used.ty))
        });
        self.shown_parameters(parameters)
    }

    /// The name of the field that SQL has used, or else that of the variable.
    fn name_of<'s>(&'s self, used: &'s VariableUse) -> &'s str {
        used.field.as_ref().unwrap_or(&self.program.variables[used.variable].name)
    }

    /// `parameters: a = '1', b = NULL`
    pub(super) fn shown_parameters(
        &self,
        parameters: impl Iterator<Item = (String, Datum, SqlType)>,
    ) -> Option<String> {
        let shown = parameters.map(|(name, value, ty)| match value {
            Datum::Null => format!("{name} = NULL"),
            value => {
                let text = types::text::to_string(&value, ty, &self.settings);
                format!("{name} = {}", quote::literal(&text))
            }
        });
        let list = shown.collect::<Vec<_>>().join(", ");
        (!list.is_empty()).then(|| format!("parameters: {list}"))
    }
}

fn other_count(severity: Severity) -> SqlError {
    let list = if severity == Severity::Error { "extra_errors" } else { "extra_warnings" };
    let message = "number of source and target fields in assignment does not match";
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
        .with_detail(format!("strict_multi_assignment check of {list} is active."))
        .with_hint("Make sure the query returns the exact list of columns.")
        .with_severity(severity)
}

/// The error for a statement that gives rows, but has no INTO.
fn no_destination(is_select: bool) -> SqlError {
    let error = SqlError::new(sqlstate::SYNTAX_ERROR, "query has no destination for result data");
    let hint = "If you want to discard the results of a SELECT, use PERFORM instead.";
    if is_select { error.with_hint(hint) } else { error }
}
