//! EXPLAIN and its options.

use crate::Binder;
use crate::errors::syntax_error;
use grammar::Utility;
use grammar::ast::{self, Statement};
use plan::{BoundStatement, ExplainFormat, ExplainOptions};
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
        Ok(bound)
    }

    fn explain_options(&self, options: &[ast::ExplainOption]) -> SqlResult<ExplainOptions> {
        let mut out = ExplainOptions { costs: true, timing: true, ..ExplainOptions::default() };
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
                "generic_plan" => out.generic = switch(option, &name)?,
                "memory" => out.memory = switch(option, &name)?.then_some(0),
                "serialize" => out.serialize = self.serialization(option)?,
                "wal" => counts_log = switch(option, &name)?,
                "summary" => out.omits_summary = !switch(option, &name)?,
                // These options change nothing.
                "buffers" | "settings" => {
                    switch(option, &name)?;
                }
                "format" => out.format = self.explain_format(option)?,
                _ => {
                    let message = format!("unrecognized EXPLAIN option \"{name}\"");
                    return Err(self.error_at(option.name.span, sqlstate::SYNTAX_ERROR, message));
                }
            }
        }

        // Without ANALYZE nothing runs that could be measured.
        for (is_on, name) in
            [(counts_log, "WAL"), (times, "TIMING"), (out.serialize.is_some(), "SERIALIZE")]
        {
            if is_on && !out.analyze {
                let message = format!("EXPLAIN option {name} requires ANALYZE");
                return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
            }
        }
        if out.generic && out.analyze {
            let message = "EXPLAIN options ANALYZE and GENERIC_PLAN cannot be used together";
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        Ok(out)
    }

    fn serialization(&self, option: &ast::ExplainOption) -> SqlResult<Option<bool>> {
        match option.value.as_deref() {
            Some("off" | "none") => Ok(None),
            None | Some("text") => Ok(Some(false)),
            Some("binary") => Ok(Some(true)),
            Some(other) => Err(self.unrecognized_value(option, other)),
        }
    }

    fn unrecognized_value(&self, option: &ast::ExplainOption, value: &str) -> SqlError {
        let message = format!(
            "unrecognized value for EXPLAIN option \"{}\": \"{value}\"",
            option.name.folded()
        );
        self.error_at(option.name.span, sqlstate::INVALID_PARAMETER_VALUE, message)
    }

    fn explain_format(&self, option: &ast::ExplainOption) -> SqlResult<ExplainFormat> {
        match value(option).as_deref() {
            Some("text") => Ok(ExplainFormat::Text),
            Some("json") => Ok(ExplainFormat::Json),
            Some("xml") => Ok(ExplainFormat::Xml),
            Some("yaml") => Ok(ExplainFormat::Yaml),
            Some(other) => Err(self.unrecognized_value(option, other)),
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

/// True for EXPLAIN (GENERIC_PLAN), whose parameters nobody has to bind.
pub fn explains_generic_plan(statement: &Statement) -> bool {
    let Statement::Explain(explain) = statement else { return false };
    let last = explain.options.iter().rfind(|option| option.name.folded() == "generic_plan");
    last.is_some_and(|option| switch(option, "generic_plan").unwrap_or(true))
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
            query.take_into()?;
            Some(Statement::Query(query))
        }
        _ => None,
    }
}
