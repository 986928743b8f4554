//! SHOW.

use crate::common::names;
use crate::common::sink::Field;
use crate::resolve::statement_context::StatementContext;
use crate::state::guc;
use ::functions::FunctionEnv;
use sqlparser::ast;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType};

/// What SHOW gives inside of a function: names of the columns, and rows.
pub(crate) fn show_in_code(
    view: &StatementContext,
    words: &[String],
) -> SqlResult<(Vec<String>, Vec<Vec<Datum>>)> {
    if words == ["all"] {
        return Err(SqlError::not_supported("SHOW ALL is not supported in functions"));
    }

    // The parameters of the transaction come from the open one.
    let name = show_name(words);
    let value = match FunctionEnv::setting(view, &name) {
        Some(value) => value,
        None => view.shared.guc.lock().show(&name)?,
    };
    Ok((vec![title(&name).to_owned()], vec![vec![text(&value)]]))
}

/// Columns of type text.
pub(crate) fn text_fields(names: &[&str]) -> Arc<[Field]> {
    names.iter().map(|name| Field::computed(name, SqlType::TEXT)).collect()
}

/// The columns of SHOW ALL.
pub(crate) fn fields_of_all() -> Arc<[Field]> {
    text_fields(&["name", "setting", "description"])
}

/// The name of the column in which SHOW prints a parameter.
pub(crate) fn title(name: &str) -> &str {
    // PostgreSQL titles the column with its own spelling of the name.
    guc::parameter(name).map_or(name, |parameter| parameter.name)
}

/// A text value.
pub(crate) fn text(value: &str) -> Datum {
    Datum::Text(value.into())
}

/// The parameter that SHOW names: some have names of several words.
pub(crate) fn show_name(words: &[String]) -> String {
    match words.join(" ").as_str() {
        "time zone" => "TimeZone".to_owned(),
        "transaction isolation level" => "transaction_isolation".to_owned(),
        // The parser takes the word SESSION for one that may stand in front of any name.
        "authorization" => "session_authorization".to_owned(),
        _ => words.join("."),
    }
}

/// The columns that a statement without a plan returns.
pub(crate) fn utility_fields(statement: Option<&ast::Statement>) -> Option<Arc<[Field]>> {
    match statement? {
        ast::Statement::ShowVariable { variable } => {
            let words: Vec<_> = variable.iter().map(names::fold).collect();
            if words == ["all"] {
                return Some(fields_of_all());
            }
            let name = show_name(&words);
            Some(text_fields(&[title(&name)]))
        }
        _ => None,
    }
}
