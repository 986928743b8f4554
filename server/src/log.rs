//! The log on standard error, and a redacted copy of its last warnings for support bundles.

use crate::exit::Failure;
use crate::settings::{LogFormat, Settings};
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::fmt::Debug;
use std::io::IsTerminal;
use std::time::SystemTime;
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::layer::{Context, Layer, SubscriberExt};
use tracing_subscriber::util::SubscriberInitExt;

const RECENT_MAX: usize = 1_000;

/// The fields that are kept. Others, such as `error`, may quote rows or secrets.
const HARMLESS: [&str; 10] =
    ["address", "rpc_error", "node", "range", "job", "kind", "name", "seconds", "needed", "used"];

static RECENT: Mutex<VecDeque<Value>> = Mutex::new(VecDeque::new());

/// Starts logging to standard error. `RUST_LOG` overrides the setting.
pub(crate) fn start(settings: &Settings) -> Result<(), Failure> {
    let given = std::env::var("RUST_LOG").ok().filter(|filter| !filter.is_empty());
    let filter = given.as_ref().unwrap_or(&settings.log);
    let filter = tracing_subscriber::EnvFilter::try_new(filter)
        .map_err(|e| Failure::new(format!("invalid log filter \"{filter}\": {e}")))?;

    // Only its own parameters turn the audit log off.
    let filter = filter.add_directive("pgaudit=info".parse().expect("a valid directive"));
    let subscriber = tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr);

    // It fails if logging was started before, as in tests.
    let _ = match settings.log_format {
        LogFormat::Json => subscriber.json().flatten_event(true).finish().with(Recorder).try_init(),
        // By default there are colours unless `NO_COLOR` is set, also in files.
        LogFormat::Text if std::io::stderr().is_terminal() => {
            subscriber.finish().with(Recorder).try_init()
        }
        LogFormat::Text => subscriber.with_ansi(false).finish().with(Recorder).try_init(),
    };
    Ok(())
}

/// The last warnings, errors and audit lines, redacted.
pub(crate) fn recent() -> Vec<Value> {
    RECENT.lock().iter().cloned().collect()
}

struct Recorder;

impl<S: Subscriber> Layer<S> for Recorder {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let about = event.metadata();
        if *about.level() > Level::WARN && about.target() != "audit" {
            return;
        }

        let mut line = RedactedLine(json!({
            "time_ms": SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64,
            "level": about.level().as_str(),
            "module": about.module_path(),
        }));
        event.record(&mut line);

        let mut recent = RECENT.lock();
        if recent.len() == RECENT_MAX {
            recent.pop_front();
        }
        recent.push_back(line.0);
    }
}

struct RedactedLine(Value);

impl Visit for RedactedLine {
    fn record_str(&mut self, field: &Field, value: &str) {
        self.record_debug(field, &format_args!("{value}"));
    }

    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        if field.name() == "message" {
            // What a message quotes comes after a colon.
            self.0["message"] = json!(format!("{value:?}").split(": ").next());
        } else if HARMLESS.contains(&field.name()) {
            self.0[field.name()] = json!(format!("{value:?}"));
        }
    }
}
