//! SHOW.

use super::guc::on_off;
use super::job::Output;
use super::session::Session;
use super::transaction::State;
use super::view::SessionView;
use super::{Field, RowSink, guc, names};
use ::functions::FunctionEnv;
use sqlparser::ast;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType};

impl Session {
    pub(super) fn show<S: RowSink>(
        &mut self,
        words: &[String],
        output: Output<'_>,
        sink: &mut S,
    ) -> SqlResult<String> {
        let settings = self.settings();
        if words == ["all"] {
            let fields = fields_of_all();
            sink.begin_rows(&fields, output.formats, &settings, output.announce);
            let guc = self.shared.guc.lock();

            // As in PostgreSQL, SHOW ALL leaves some parameters out.
            for parameter in guc::parameters().iter().filter(|parameter| parameter.is_listed()) {
                let value = guc.show(parameter.name)?;
                sink.row(&[text(parameter.name), text(&value), text(parameter.description)])?;
            }
            return Ok("SHOW".to_owned());
        }

        let name = show_name(words);
        let value = self.shown_value(&name)?;

        sink.begin_rows(&text_fields(&[title(&name)]), output.formats, &settings, output.announce);
        sink.row(&[text(&value)])?;
        Ok("SHOW".to_owned())
    }

    /// What SHOW prints for a parameter; those of the transaction come from the open one.
    pub(crate) fn shown_value(&self, name: &str) -> SqlResult<String> {
        let open = match &self.state {
            State::Implicit(open) | State::Block(open) => Some(open),
            _ => None,
        };
        let guc = self.shared.guc.lock();

        // SET TRANSACTION changes the open transaction alone. Without one, SHOW tells the defaults
        // of the next one.
        match name.to_ascii_lowercase().as_str() {
            "transaction_isolation" => {
                let name = open.map(|_| self.shared.modes.lock().isolation);
                Ok(name.unwrap_or(guc.derived().isolation_name).to_owned())
            }
            "transaction_read_only" => {
                Ok(on_off(open.map_or(guc.derived().is_read_only, |open| open.is_read_only)))
            }
            "transaction_deferrable" => {
                let is_deferrable = open.map(|_| self.shared.modes.lock().is_deferrable);
                Ok(on_off(is_deferrable.unwrap_or(guc.derived().is_deferrable)))
            }
            _ => guc.show(name),
        }
    }
}

/// What SHOW gives inside of a function: names of the columns, and rows.
pub(crate) fn show_in_code(
    view: &SessionView,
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
fn text_fields(names: &[&str]) -> Arc<[Field]> {
    names.iter().map(|name| Field::computed(name, SqlType::TEXT)).collect()
}

/// The columns of SHOW ALL.
fn fields_of_all() -> Arc<[Field]> {
    text_fields(&["name", "setting", "description"])
}

/// The name of the column in which SHOW prints a parameter.
fn title(name: &str) -> &str {
    // PostgreSQL titles the column with its own spelling of the name.
    guc::parameter(name).map_or(name, |parameter| parameter.name)
}

/// A text value.
fn text(value: &str) -> Datum {
    Datum::Text(value.into())
}

/// The parameter that SHOW names: some have names of several words.
fn show_name(words: &[String]) -> String {
    match words.join(" ").as_str() {
        "time zone" => "TimeZone".to_owned(),
        "transaction isolation level" => "transaction_isolation".to_owned(),
        // The parser takes the word SESSION for one that may stand in front of any name.
        "authorization" => "session_authorization".to_owned(),
        _ => words.join("."),
    }
}

/// The columns that a statement without a plan returns.
pub(super) fn utility_fields(statement: Option<&ast::Statement>) -> Option<Arc<[Field]>> {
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
