//! The log on standard error, and a redacted copy of its last warnings for support bundles.

mod postgres;

use crate::exit::Failure;
use crate::settings::{LogFormat, Settings};
use parking_lot::Mutex;
use postgres::Layout;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::counter::ConstCounter;
use serde_json::{Value, json};
use sql::LogLosses;
use std::collections::VecDeque;
use std::fmt::Debug;
use std::io::{self, ErrorKind, IsTerminal, Write};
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

pub(crate) static LOSSES: LogLosses = LogLosses::none();

/// The last line was cut short.
static IS_TORN: Mutex<bool> = Mutex::new(false);

/// Starts logging to standard error. `RUST_LOG` overrides the setting.
pub(crate) fn start(settings: &Settings) -> Result<(), Failure> {
    let given = std::env::var("RUST_LOG").ok().filter(|filter| !filter.is_empty());
    let filter = given.as_ref().unwrap_or(&settings.log);
    let filter = tracing_subscriber::EnvFilter::try_new(filter)
        .map_err(|e| Failure::new(format!("invalid log filter \"{filter}\": {e}")))?;

    // Only its own parameters turn the audit log off.
    let filter = filter.add_directive("pgaudit=info".parse().expect("a valid directive"));
    let subscriber = tracing_subscriber::fmt().with_env_filter(filter).with_writer(|| LineWriter);

    // It fails if logging was started before, as in tests.
    let _ = match settings.log_format {
        LogFormat::Json => subscriber.event_format(Layout::Json).finish().with(Recorder).try_init(),
        LogFormat::Postgres => {
            let layout = Layout::with_prefix(&settings.log_line_prefix).map_err(Failure::new)?;
            subscriber.event_format(layout).finish().with(Recorder).try_init()
        }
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

/// Takes one whole line at a time. It counts a failure and returns none: the subscriber would report that on standard
/// error, and panic.
struct LineWriter;

impl Write for LineWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let mut is_torn = IS_TORN.lock();
        LOSSES.note(!write_line(&mut io::stderr().lock(), line, &mut is_torn));
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// False unless all of it was written. It never continues a line that a full disk has cut short.
fn write_line(out: &mut impl Write, line: &[u8], is_torn: &mut bool) -> bool {
    let start: &[u8] = if *is_torn { b"\n" } else { b"" };
    for mut rest in [start, line] {
        while !rest.is_empty() {
            match out.write(rest) {
                Ok(count @ 1..) => (rest, *is_torn) = (&rest[count..], count < rest.len()),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Ok(0) | Err(_) => return false,
            }
        }
    }
    true
}

#[derive(Debug)]
pub(crate) struct LogMetrics;

impl Collector for LogMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        let (lost, help) = (ConstCounter::new(LOSSES.lines()), "Lines that could not be logged.");
        lost.encode(encoder.encode_descriptor("log_lost_lines", help, None, lost.metric_type())?)
    }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_after_a_torn_one_stands_alone() {
        let (mut disk, mut is_torn) = ([0; 6], false);
        let mut free = &mut disk[..];
        let written = ["one\n", "two\n", "three\n"]
            .map(|line| write_line(&mut free, line.as_bytes(), &mut is_torn));
        assert_eq!(written, [true, false, false]);

        let mut log = disk.to_vec();
        assert!(write_line(&mut log, b"four\n", &mut is_torn));
        assert!(write_line(&mut log, b"five\n", &mut is_torn));
        assert_eq!(log, b"one\ntw\nfour\nfive\n");
    }
}
