//! Lines that the process's log has lost. What cannot be audited does not run.

use crate::state::session_state::SessionState;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use types::{SqlError, SqlResult, sqlstate};

/// Kept by the writer of the log, since `tracing` tells its callers of no failure.
pub struct LogLosses {
    lines: AtomicU64,
    /// The last line was lost.
    is_failing: AtomicBool,
}

impl LogLosses {
    pub const fn none() -> LogLosses {
        LogLosses { lines: AtomicU64::new(0), is_failing: AtomicBool::new(false) }
    }

    pub fn note(&self, is_lost: bool) {
        self.lines.fetch_add(is_lost.into(), Ordering::Relaxed);
        self.is_failing.store(is_lost, Ordering::Relaxed);
    }

    pub fn lines(&self) -> u64 {
        self.lines.load(Ordering::Relaxed)
    }
}

/// Fails if a line is lost during `write`, which may be that of another thread.
pub(super) fn written(shared: &SessionState, write: impl FnOnce()) -> SqlResult<()> {
    let lost = || shared.engine.log_losses.get().map(|losses| losses.lines());
    let before = lost();
    write();
    if lost() == before {
        return Ok(());
    }
    Err(SqlError::new(sqlstate::IO_ERROR, "could not write to the audit log")
        .with_hint("Check the disk or the collector of the node's log, or use another node."))
}

/// For a statement whose line follows its work: fails while the log is known to lose lines.
pub(crate) fn require_log(shared: &SessionState) -> SqlResult<()> {
    match shared.engine.log_losses.get().filter(|own| own.is_failing.load(Ordering::Relaxed)) {
        Some(losses) => written(shared, || {
            tracing::warn!(target: "pgaudit", lines = losses.lines(), "the log has lost lines");
        }),
        None => Ok(()),
    }
}
