//! `pg_get_functiondef`: the statement that makes a function.

use super::routine::Routine;
use super::routine_body::shown_body;
use super::sql_names::with_schema;
use crate::session::quote;
use crate::session::view::SessionView;
use catalog::{Function, FunctionKind, FunctionVolatility, Parallel, Setting};
use functions::postgres::ProcKind;
use types::{SqlError, SqlResult, sqlstate};

impl Routine {
    /// The statement that makes it again.
    pub(crate) fn definition(&self, view: &SessionView) -> SqlResult<String> {
        if self.is_aggregate() {
            let message = format!("\"{}\" is an aggregate function", self.name);
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        Ok(match (&self.written, self.proc) {
            (Some(function), _) => self.written_definition(view, function),
            (None, Some(proc)) => self.built_in_definition(view, proc),
            (None, None) => String::new(),
        })
    }

    fn is_aggregate(&self) -> bool {
        match &self.written {
            Some(function) => function.kind == FunctionKind::Aggregate,
            None => self.proc.is_some_and(|proc| proc.kind == ProcKind::Aggregate),
        }
    }

    fn written_definition(&self, view: &SessionView, function: &Function) -> String {
        let (kind, tag) = match self.is_procedure() {
            true => ("PROCEDURE", "procedure"),
            false => ("FUNCTION", "function"),
        };

        let mut out = format!(
            "CREATE OR REPLACE {kind} {}({})\n",
            with_schema(view, function.schema, &self.name),
            self.arguments(view, true)
        );

        // Procedures have no result.
        if let Some(result) = self.result(view) {
            out.push_str(&format!(" RETURNS {result}\n"));
        }
        out.push_str(&format!(" LANGUAGE {}\n", quote::identifier(&function.language)));

        out.push_str(&options_line(&options(function)));
        for setting in &function.settings {
            let name = quote::identifier(&setting.name);
            out.push_str(&format!(" SET {name} TO {}\n", setting_value(setting)));
        }
        match function.is_sql_body {
            true => out.push_str(&shown_body(view, function)),
            false => out.push_str(&format!("AS {}", dollar_quoted(&function.body, tag))),
        }
        out.push('\n');
        out
    }
}

/// A body between dollar quotes with this tag, or with a longer one.
fn dollar_quoted(body: &str, tag: &str) -> String {
    // The body may hold the tag itself, or end with all of it but the last dollar sign.
    let mut tag = tag.to_owned();
    while body.contains(&format!("${tag}")) {
        tag.push('x');
    }
    format!("${tag}${body}${tag}$")
}

/// The line of a definition that has the options; empty without any.
pub(super) fn options_line(options: &[String]) -> String {
    if options.is_empty() { String::new() } else { format!(" {}\n", options.join(" ")) }
}

/// What differs from a function's defaults, in PostgreSQL's order.
fn options(function: &Function) -> Vec<String> {
    let volatility = match function.volatility {
        FunctionVolatility::Immutable => Some("IMMUTABLE"),
        FunctionVolatility::Stable => Some("STABLE"),
        FunctionVolatility::Volatile => None,
    };
    let parallel = match function.parallel {
        Parallel::Safe => Some("PARALLEL SAFE"),
        Parallel::Restricted => Some("PARALLEL RESTRICTED"),
        Parallel::Unsafe => None,
    };

    let flags = [
        (function.is_strict, "STRICT"),
        (function.is_security_definer, "SECURITY DEFINER"),
        (function.is_leakproof, "LEAKPROOF"),
    ];
    let flags = flags.into_iter().filter(|(on, _)| *on).map(|(_, word)| word);
    let words = volatility.into_iter().chain(parallel).chain(flags);
    let mut out: Vec<String> = words.map(str::to_owned).collect();

    // These numbers are PostgreSQL's defaults.
    out.extend(function.cost.iter().filter(|cost| *cost != "100").map(|c| format!("COST {c}")));
    out.extend(function.rows.iter().filter(|rows| *rows != "1000").map(|r| format!("ROWS {r}")));
    out
}

/// The value of a setting as SET takes it. A list of names has quotes around each: one text would be one name.
fn setting_value(setting: &Setting) -> String {
    let values = match grammar::utility::function::has_names(&setting.name) {
        true => listed_names(&setting.value),
        false => vec![setting.value.clone()],
    };
    values.iter().map(|value| quote::literal(value)).collect::<Vec<_>>().join(", ")
}

/// The names of a list such as `a, "B c", ""`.
fn listed_names(list: &str) -> Vec<String> {
    let (mut names, mut name) = (Vec::new(), String::new());
    let mut is_quoted = false;
    let mut rest = list.chars().peekable();
    while let Some(letter) = rest.next() {
        match letter {
            // Two quotes stand for one within quotes.
            '"' if is_quoted && rest.next_if_eq(&'"').is_some() => name.push('"'),
            '"' => is_quoted = !is_quoted,
            ',' if !is_quoted => names.push(std::mem::take(&mut name)),
            ' ' if !is_quoted => {}
            letter => name.push(letter),
        }
    }
    names.push(name);
    names
}
