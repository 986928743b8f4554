//! Values whose domains read tables, until their statement can check them.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use types::{Datum, Oid, SqlError, SqlResult, SqlType};

/// The values of a session that wait.
#[derive(Default)]
pub(crate) struct PendingChecks {
    /// Spares each statement the lock.
    has_any: AtomicBool,
    pub(crate) checks: Mutex<Vec<PendingCheck>>,
    depth: AtomicU32,
    /// A plain call of PL/pgSQL runs. It may have no effect, and the functions of a condition may have any.
    pub(crate) is_in_trial: AtomicBool,
}

/// Lives while a check runs, which may leave further ones.
pub(crate) struct DepthGuard<'a>(&'a AtomicU32);

impl Drop for DepthGuard<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

pub(crate) struct PendingCheck {
    /// Functions that the statement calls leave it alone, since their handlers could swallow the error.
    pub(crate) code_depth: u32,
    pub(crate) role: Oid,
    pub(crate) base: SqlType,
    pub(crate) condition: String,
    pub(crate) violation: SqlError,
    /// By their encodings.
    pub(crate) values: BTreeMap<Vec<u8>, Datum>,
}

impl PendingChecks {
    pub(crate) fn enter(&self) -> SqlResult<DepthGuard<'_>> {
        let (depth, guard) = (self.depth.fetch_add(1, Ordering::Relaxed), DepthGuard(&self.depth));
        if depth < binder::DOMAIN_DEPTH_MAX { Ok(guard) } else { Err(grammar::too_deep()) }
    }

    #[inline]
    pub(crate) fn has_any(&self) -> bool {
        self.has_any.load(Ordering::Relaxed)
    }

    /// Removes those of this depth of calls, and of deeper ones.
    pub(crate) fn take(&self, code_depth: u32) -> Vec<PendingCheck> {
        let mut checks = self.checks.lock();
        let taken = checks.extract_if(.., |own| own.code_depth >= code_depth).collect();
        self.has_any.store(!checks.is_empty(), Ordering::Relaxed);
        taken
    }

    /// After an error, which undoes what has got the values.
    pub(crate) fn discard(&self, code_depth: u32) {
        self.take(code_depth);
    }

    pub(crate) fn add(&self, checks: Vec<PendingCheck>) {
        self.checks.lock().extend(checks);
        self.has_any.store(true, Ordering::Relaxed);
    }
}
