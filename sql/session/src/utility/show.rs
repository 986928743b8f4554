//! SHOW.

use crate::common::sink::Field;
use crate::resolve::statement_context::StatementContext;
use crate::state::guc;
use ::functions::FunctionEnv;
use grammar::ast;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType};

/// What SHOW gives inside of a function: names of the columns, and rows.
pub(crate) fn show_in_code(
    view: &StatementContext,
    name: Option<&str>,
) -> SqlResult<(Vec<String>, Vec<Vec<Datum>>)> {
    let Some(name) = name else {
        return Err(SqlError::not_supported("SHOW ALL is not supported in functions"));
    };

    // The parameters of the transaction come from the open one.
    let value = match FunctionEnv::setting(view, name) {
        Some(value) => value,
        None => view.shared.guc.lock().show(name)?,
    };
    Ok((vec![title(name).to_owned()], vec![vec![text(&value)]]))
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

/// The columns that a statement without a plan returns.
pub(crate) fn utility_fields(statement: Option<&ast::Statement>) -> Option<Arc<[Field]>> {
    let ast::Statement::Session(ast::SessionCommand::Show(name)) = statement? else { return None };
    Some(name.as_ref().map_or_else(fields_of_all, |name| text_fields(&[title(name)])))
}
