//! Lines of the log as PostgreSQL lays them out, for the tools that read its logs.
//!
//! An event has a short message and fields: `duration: 3.1 ms` and `statement`. pgBadger looks for
//! `duration: 3.1 ms  statement: SELECT 1`, and for a severity and a SQLSTATE. So the events of sessions are first put into
//! PostgreSQL's words, and then written with the keys of its `jsonlog`, or behind a `log_line_prefix`.

use serde_json::Value;
use std::fmt::{self, Debug, Write};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::SystemTime;
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::{self, FormatTime};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

/// What may follow a `%` in a prefix.
const ESCAPES: &str = "audrhbptmnleq%";

/// The fields of a client's error that its prefix and its message show.
const PLACED: [&str; 2] = ["code", "error"];

/// For `%l`.
static LINES: AtomicU64 = AtomicU64::new(1);

/// How a line is written.
pub(super) enum Layout {
    Json,
    Prefixed(String),
}

impl Layout {
    pub(super) fn with_prefix(prefix: &str) -> Result<Layout, String> {
        let mut letters = prefix.chars();
        while letters.any(|letter| letter == '%') {
            if !letters.next().is_some_and(|escape| ESCAPES.contains(escape)) {
                return Err(format!(
                    "invalid log_line_prefix \"{prefix}\": one of \"{ESCAPES}\" must follow each %"
                ));
            }
        }
        Ok(Layout::Prefixed(prefix.to_owned()))
    }
}

impl<S, N> FormatEvent<S, N> for Layout
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        _: &FmtContext<'_, S, N>,
        mut out: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let line = Line::of(event)?;
        match self {
            Layout::Json => line.write_json(event, &mut out),
            Layout::Prefixed(prefix) => line.write_prefixed(prefix, &mut out),
        }
    }
}

/// An event in PostgreSQL's words.
#[derive(Default)]
struct Line {
    /// RFC 3339 in UTC, with microseconds.
    time: String,
    severity: &'static str,
    message: String,
    detail: Option<String>,
    /// The SQLSTATE of an error that a client has got.
    code: Option<String>,
    fields: Vec<(&'static str, Value)>,
}

impl Line {
    fn of(event: &Event<'_>) -> Result<Line, fmt::Error> {
        let mut line = Line::default();
        time::SystemTime.format_time(&mut Writer::new(&mut line.time))?;
        event.record(&mut line);

        line.severity = match *event.metadata().level() {
            Level::ERROR => "ERROR",
            Level::WARN => "WARNING",
            Level::INFO => "LOG",
            _ => "DEBUG",
        };
        if event.metadata().target() == "query" {
            line.reword()?;
        }
        Ok(line)
    }

    /// Moves into the message what PostgreSQL has there.
    fn reword(&mut self) -> fmt::Result {
        let [user, database] = ["user", "database"].map(|name| self.text(name).to_owned());
        if let Some(code) = self.get("code").and_then(Value::as_str) {
            // Without a process id, no session has begun.
            self.code = Some(code.to_owned());
            self.severity = if self.is_of_session() { "ERROR" } else { "FATAL" };
            if !self.text("error").is_empty() {
                self.message = self.text("error").to_owned();
            }
        } else if let Some(plan) = self.take("plan") {
            write!(self.message, "  plan:\n{plan}")?;
        } else if self.message == "statement" || self.message.starts_with("duration: ") {
            self.reword_statement();
        } else if self.message == "connection authorized" {
            write!(self.message, ": user={user} database={database}")?;
            if let Some(name) = self.get("application").and_then(Value::as_str).map(str::to_owned) {
                write!(self.message, " application_name={name}")?;
            }
        } else if self.message.starts_with("disconnection: ") {
            let host = self.host();
            write!(self.message, " user={user} database={database} host={host}")?;
        } else if let Some(blockers) = self.take("blockers") {
            self.detail = Some(format!("Process holding the lock: {blockers}."));
        }
        Ok(())
    }

    fn reword_statement(&mut self) {
        let Some(statement) = self.take("statement") else { return };
        self.detail = self.take("parameters").map(|values| format!("parameters: {values}"));
        let kind = if self.detail.is_some() { "execute <unnamed>" } else { "statement" };
        self.message = match self.message.as_str() {
            "statement" => format!("{kind}: {statement}"),
            duration => format!("{duration}  {kind}: {statement}"),
        };
    }

    fn get(&self, name: &str) -> Option<&Value> {
        self.fields.iter().find(|(own, _)| *own == name).map(|(_, value)| value)
    }

    /// Empty if there is none.
    fn text(&self, name: &str) -> &str {
        self.get(name).and_then(Value::as_str).unwrap_or_default()
    }

    fn take(&mut self, name: &str) -> Option<String> {
        let place = self.fields.iter().position(|(own, _)| *own == name)?;
        self.fields.remove(place).1.as_str().map(str::to_owned)
    }

    fn is_of_session(&self) -> bool {
        self.get("pid").is_some()
    }

    fn pid(&self) -> Value {
        self.get("pid").cloned().unwrap_or_else(|| std::process::id().into())
    }

    fn client(&self) -> Option<SocketAddr> {
        self.text("client").parse().ok()
    }

    fn host(&self) -> String {
        match self.client() {
            Some(client) => client.ip().to_canonical().to_string(),
            None if self.is_of_session() => "[local]".to_owned(),
            None => String::new(),
        }
    }

    fn backend_type(&self) -> &'static str {
        if self.is_of_session() { "client backend" } else { "postmaster" }
    }

    /// The keys of `jsonlog` come first. pgBadger knows the format by its first key, so no map may sort them.
    fn write_json(&self, event: &Event<'_>, out: &mut impl Write) -> fmt::Result {
        let text = |text: &str| (!text.is_empty()).then(|| Value::from(text));
        let keys = [
            ("dbname", text(self.text("database"))),
            ("pid", Some(self.pid())),
            ("remote_host", text(&self.host())),
            ("remote_port", self.client().map(|client| client.port().into())),
            ("error_severity", text(self.severity)),
            ("state_code", self.code.as_deref().and_then(text)),
            ("message", Some(self.message.as_str().into())),
            ("detail", self.detail.as_deref().and_then(text)),
            ("application_name", text(self.text("application"))),
            ("backend_type", text(self.backend_type())),
            ("level", text(event.metadata().level().as_str())),
            ("target", text(event.metadata().target())),
        ];

        write!(out, "{{\"timestamp\":\"{}\"", self.time)?;
        let own = keys.iter().filter_map(|(key, value)| Some((key, value.as_ref()?)));
        let others = self.fields.iter().filter(|(name, _)| *name != "pid");
        for (key, value) in own.chain(others.map(|(key, value)| (key, value))) {
            write!(out, ",\"{key}\":{value}")?;
        }
        writeln!(out, "}}")
    }

    fn write_prefixed(&self, prefix: &str, out: &mut impl Write) -> fmt::Result {
        let mut message = self.message.clone();
        if !self.is_of_session() {
            let is_placed = |name: &str| self.code.is_some() && PLACED.contains(&name);
            for (name, value) in self.fields.iter().filter(|(name, _)| !is_placed(name)) {
                write!(message, " {name}={value}")?;
            }
        }

        // No escape of the prefix stands for the person behind a role.
        let person = Some(self.text("system_user")).filter(|name| !name.is_empty());
        let detail = self.detail.clone().or(person.map(|name| format!("system user: {name}")));
        let statement = Some(self.text("statement")).filter(|text| !text.is_empty());
        let parts = [
            (self.severity, Some(message.as_str())),
            ("DETAIL", detail.as_deref()),
            ("STATEMENT", statement.filter(|_| self.is_of_session())),
        ];
        for (label, text) in parts {
            let Some(text) = text else { continue };

            // A continued line begins with a tab, so that no text can pass for a line of its own.
            let line = format!("{}{label}:  {text}", self.expand(prefix));
            writeln!(out, "{}", line.replace('\n', "\n\t").replace('\r', "\r\t"))?;
        }
        Ok(())
    }

    fn expand(&self, prefix: &str) -> String {
        let time = |length| format!("{} UTC", self.time[..length].replace('T', " "));
        let (mut out, mut letters) = (String::new(), prefix.chars());
        while let Some(letter) = letters.next() {
            if letter != '%' {
                out.push(letter);
                continue;
            }

            out += &match letters.next().unwrap_or('%') {
                'q' if !self.is_of_session() => break,
                'q' => continue,
                'a' => self.text("application").to_owned(),
                'u' => self.text("user").to_owned(),
                'd' => self.text("database").to_owned(),
                'h' => self.host(),
                'r' => {
                    self.host()
                        + &self.client().map(|own| format!("({})", own.port())).unwrap_or_default()
                }
                'b' => self.backend_type().to_owned(),
                'p' => self.pid().to_string(),
                't' => time("2000-01-01 00:00:00".len()),
                'm' => time("2000-01-01 00:00:00.000".len()),
                'n' => {
                    let since = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
                    format!("{}.{:03}", since.as_secs(), since.subsec_millis())
                }
                'l' => LINES.fetch_add(1, Ordering::Relaxed).to_string(),
                'e' => self.code.as_deref().unwrap_or("00000").to_owned(),
                other => other.to_string(),
            };
        }
        out
    }

    fn add(&mut self, field: &Field, value: impl Into<Value>) {
        self.fields.push((field.name(), value.into()));
    }
}

impl Visit for Line {
    fn record_i64(&mut self, field: &Field, value: i64) {
        self.add(field, value);
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.add(field, value);
    }

    fn record_f64(&mut self, field: &Field, value: f64) {
        self.add(field, value);
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.add(field, value);
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.record_debug(field, &format_args!("{value}"));
    }

    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        match field.name() {
            "message" => self.message = format!("{value:?}"),
            _ => self.add(field, format!("{value:?}")),
        }
    }
}
