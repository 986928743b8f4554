//! The lines of one substatement, and their CSV.

use super::redaction::redact;
use crate::state::guc::{AuditClass, AuditSettings};
use crate::state::session_state::SessionState;
use bytestring::ByteString;
use std::borrow::Cow;
use std::sync::Arc;
use types::{Datum, Settings, SqlType};

const NOT_LOGGED: &str = "<not logged>";
const ALREADY_LOGGED: &str = "<previously logged>";

pub(crate) struct Entry {
    pub(super) settings: Arc<AuditSettings>,
    text: ByteString,
    parameters: Option<String>,
    /// The audit type, and the fields from the class to the object's name.
    lines: Vec<(&'static str, String)>,
    pub(crate) rows: u64,
}

/// An object's type and name.
pub(super) type Object<'a> = (&'a str, &'a str);

impl Entry {
    /// One without lines; `None` if the session audits nothing. Without a text it has that of the running command.
    pub(crate) fn new(shared: &SessionState, text: Option<ByteString>) -> Option<Entry> {
        let settings =
            shared.guc.lock().derived().audit.clone().filter(|_| !shared.is_subscriber())?;
        let text = text.unwrap_or_else(|| shared.audit.current_text());
        Some(Entry { settings, text, parameters: None, lines: Vec::new(), rows: 0 })
    }

    /// Adds a line of session auditing, if its class is wanted.
    pub(crate) fn add(&mut self, class: AuditClass, command: &str, object: Option<(&str, &str)>) {
        if self.settings.logs(class) {
            self.push("SESSION", class, command, object.unwrap_or_default());
        }
    }

    pub(super) fn push(
        &mut self,
        kind: &'static str,
        class: AuditClass,
        command: &str,
        (ty, name): Object<'_>,
    ) {
        self.lines.push((kind, [class.name(), command, ty, name].map(csv).join(",")));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    pub(crate) fn counts_rows(&self) -> bool {
        self.settings.logs_rows
    }

    pub(crate) fn set_parameters(
        &mut self,
        values: &[Datum],
        declared: &[SqlType],
        settings: &Settings,
    ) {
        if !self.settings.logs_parameter || values.is_empty() || self.is_empty() {
            return;
        }

        let redacted = redact(&self.text);
        let shown = |(number, (value, ty)): (usize, (&Datum, &SqlType))| match value {
            Datum::Null => String::new(),
            _ => match types::text::to_string(value, *ty, settings) {
                text if text.len() > self.settings.parameter_bytes_max => {
                    "<long param suppressed>".into()
                }
                text => csv(&redacted.parameter(number, &text)).into_owned(),
            },
        };
        self.parameters =
            Some((1..).zip(values.iter().zip(declared)).map(shown).collect::<Vec<_>>().join(","));
    }

    /// Each line's audit type, and all that follows its numbers.
    pub(super) fn render(&self) -> Vec<(&'static str, String)> {
        let settings = &self.settings;
        let statement =
            if settings.logs_statement { redact(&self.text).text } else { NOT_LOGGED.into() };
        let parameters = match settings.logs_statement && settings.logs_parameter {
            true => self.parameters.as_deref().unwrap_or("<none>"),
            false => NOT_LOGGED,
        };
        let rows = if settings.logs_rows { format!(",{}", self.rows) } else { String::new() };

        let is_once = settings.logs_statement && settings.logs_statement_once;
        let line = |(at, (kind, fields)): (usize, &(&'static str, String))| {
            let texts =
                if is_once && at > 0 { [ALREADY_LOGGED; 2] } else { [&*statement, parameters] };
            (*kind, format!("{fields},{}{rows}", texts.map(csv).join(",")))
        };
        self.lines.iter().enumerate().map(line).collect()
    }
}

fn csv(field: &str) -> Cow<'_, str> {
    match field.contains([',', '"', '\n', '\r']) {
        true => format!("\"{}\"", field.replace('"', "\"\"")).into(),
        false => field.into(),
    }
}
