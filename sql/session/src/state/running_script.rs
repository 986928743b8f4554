//! The script of an extension while it runs: what its statements create belongs to the extension.

use super::session_state::SessionState;
use catalog::Oid;
use std::sync::atomic::Ordering;

#[derive(Clone, Copy)]
pub struct RunningScript {
    pub extension: Oid,
    /// The statement is one of a built-in script, and not of a function that runs meanwhile.
    pub is_built_in: bool,
}

/// The script has ended when this is dropped.
pub(crate) struct ScriptGuard<'a>(&'a SessionState);

impl SessionState {
    pub fn running_script(&self) -> Option<RunningScript> {
        let (script, depth) = (*self.script.lock())?;
        let is_own = depth == self.code_depth.load(Ordering::Relaxed);
        Some(RunningScript { is_built_in: script.is_built_in && is_own, ..script })
    }

    pub(crate) fn begin_script(&self, script: RunningScript) -> ScriptGuard<'_> {
        *self.script.lock() = Some((script, self.code_depth.load(Ordering::Relaxed)));
        ScriptGuard(self)
    }
}

impl Drop for ScriptGuard<'_> {
    fn drop(&mut self) {
        *self.0.script.lock() = None;
    }
}
