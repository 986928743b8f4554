//! Which statements are logged.

use super::{Guc, parse_bool};
use std::time::Duration;

/// `log_statement`.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum LogStatement {
    #[default]
    None,
    Ddl,
    Mod,
    All,
}

/// What the parameters say.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Logging {
    pub statement: LogStatement,
    pub min_duration: Option<Duration>,
    /// `deadlock_timeout`, if `log_lock_waits` is on.
    pub lock_waits: Option<Duration>,
    /// `log_parameter_max_length`; `None` for -1.
    pub parameter_bytes_max: Option<u32>,
}

impl Logging {
    pub(super) fn of(guc: &Guc) -> Logging {
        let millis = |name| guc.get(name)?.parse().ok().map(Duration::from_millis);
        let is_on = |name| guc.get(name).and_then(parse_bool) == Some(true);
        let statement = match guc.get("log_statement") {
            Some("ddl") => LogStatement::Ddl,
            Some("mod") => LogStatement::Mod,
            Some("all") => LogStatement::All,
            _ => LogStatement::None,
        };

        let min_duration = if is_on("log_duration") {
            Some(Duration::ZERO)
        } else {
            millis("log_min_duration_statement")
        };
        Logging {
            statement,
            min_duration,
            parameter_bytes_max: guc
                .get("log_parameter_max_length")
                .and_then(|bytes| bytes.parse().ok()),
            lock_waits: millis("deadlock_timeout").filter(|_| is_on("log_lock_waits")),
        }
    }
}
