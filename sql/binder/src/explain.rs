//! EXPLAIN and its options.

use crate::Binder;
use crate::errors::syntax_error;
use grammar::Utility;
use grammar::ast::{self, Statement};
use plan::{BoundStatement, Command, ExplainOptions};
use types::{SqlError, SqlResult, sqlstate};

impl Binder<'_> {
    pub(crate) fn explain(&mut self, explain: &ast::Explain) -> SqlResult<BoundStatement> {
        let ast::Explain { options, statement } = explain;
        let explained = self.explain_options(options)?;

        // For CREATE TABLE AS the plan of the query is shown.
        let filling = filling_query(statement);
        if filling.is_some() && explained.analyze {
            let message = "EXPLAIN ANALYZE of a statement that makes a table is not supported";
            return Err(SqlError::not_supported(message));
        }
        let mut bound = self.statement(filling.as_ref().unwrap_or(statement))?;
        bound.explain = Some(explained);
        bound.command = Command::Explain;
        Ok(bound)
    }

    fn explain_options(&self, options: &[ast::ExplainOption]) -> SqlResult<ExplainOptions> {
        let mut out = ExplainOptions {
            analyze: false,
            verbose: false,
            costs: true,
            timing: true,
            json: false,
        };
        let (mut times, mut counts_log) = (false, false);
        for option in options {
            let name = option.name.value.to_ascii_lowercase();
            match name.as_str() {
                "analyze" | "analyse" => out.analyze = switch(option, &name)?,
                "verbose" => out.verbose = switch(option, &name)?,
                "costs" => out.costs = switch(option, &name)?,
                "timing" => {
                    out.timing = switch(option, &name)?;
                    times = out.timing;
                }
                "wal" => counts_log = switch(option, &name)?,
                // These options change nothing.
                "summary" | "buffers" | "settings" => {
                    switch(option, &name)?;
                }
                "format" => out.json = self.is_json(option)?,
                _ => {
                    let message = format!("unrecognized EXPLAIN option \"{name}\"");
                    return Err(self.error_at(option.name.span, sqlstate::SYNTAX_ERROR, message));
                }
            }
        }

        // Without ANALYZE nothing runs that could be measured.
        for (is_on, name) in [(counts_log, "WAL"), (times, "TIMING")] {
            if is_on && !out.analyze {
                let message = format!("EXPLAIN option {name} requires ANALYZE");
                return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
            }
        }
        Ok(out)
    }

    fn is_json(&self, option: &ast::ExplainOption) -> SqlResult<bool> {
        match value(option).as_deref() {
            Some("json") => Ok(true),
            Some("text") => Ok(false),
            Some(other @ ("xml" | "yaml")) => {
                Err(SqlError::not_supported(format!("EXPLAIN format \"{other}\" is not supported")))
            }
            Some(other) => {
                let message =
                    format!("unrecognized value for EXPLAIN option \"format\": \"{other}\"");
                let code = sqlstate::INVALID_PARAMETER_VALUE;
                Err(self.error_at(option.name.span, code, message))
            }
            None => Err(syntax_error("format requires a parameter")),
        }
    }
}

/// The value of an option in small letters.
fn value(option: &ast::ExplainOption) -> Option<String> {
    option.value.as_deref().map(str::to_ascii_lowercase)
}

/// An option without a value is switched on: `EXPLAIN (ANALYZE)`.
fn switch(option: &ast::ExplainOption, name: &str) -> SqlResult<bool> {
    match value(option).as_deref() {
        None | Some("true" | "on" | "1") => Ok(true),
        Some("false" | "off" | "0") => Ok(false),
        Some(_) => Err(syntax_error(format!("{name} requires a Boolean value"))),
    }
}

/// The query whose rows a statement puts into a new relation: that is what EXPLAIN shows.
pub fn filling_query(statement: &Statement) -> Option<Statement> {
    match statement {
        Statement::Utility(utility) => match &**utility {
            Utility::CreateTableAs(ast::CreateTableAs {
                source: ast::TableSource::Query(query),
                ..
            }) => Some(Statement::Query(query.clone())),
            // A view that is not materialized runs no query when it is made.
            Utility::CreateView(create) if create.materialized => {
                Some(Statement::Query(create.query.clone()))
            }
            _ => None,
        },
        Statement::Query(query) => {
            // `SELECT … INTO t` puts its rows into a new table too.
            let mut query = query.clone();
            let mut first = &mut *query.body;
            loop {
                first = match first {
                    ast::SetExpr::Select(select) => break select.into.take(),
                    ast::SetExpr::SetOperation { left, .. } => left,
                    ast::SetExpr::Query(inner) => &mut inner.body,
                    ast::SetExpr::Values(_) | ast::SetExpr::Dml(_) => break None,
                };
            }?;
            Some(Statement::Query(query))
        }
        _ => None,
    }
}
