//! A run of a plan in the audit log.

use super::cached_plan::{CachedPlan, Run};
use crate::audit::{self, Entry, Origin};
use crate::state::guc::AuditClass;
use plan::Command;
use std::sync::Arc;
use types::{Datum, Settings, SqlResult};

/// What is logged when the run ends.
pub(crate) struct PendingEntries {
    /// It waits for its count of rows.
    query: Option<Entry>,
    /// CALL or EXPLAIN, which follows what it has run.
    command: Option<Entry>,
}

impl CachedPlan {
    /// For a plan that was just made.
    pub(crate) fn with_origin(mut self, origin: Origin) -> CachedPlan {
        if let Some(own) = Arc::get_mut(&mut self.statement) {
            own.origin = origin;
        }
        self
    }

    /// Logs that a run begins.
    #[inline]
    pub(crate) fn audit(&self, params: &[Datum]) -> SqlResult<Option<Box<PendingEntries>>> {
        if self.view.is_audited { self.log_start(params).map(Some) } else { Ok(None) }
    }

    #[cold]
    fn log_start(&self, params: &[Datum]) -> SqlResult<Box<PendingEntries>> {
        let (view, shared) = (&self.view, &self.view.shared);

        // The parameters of a shape are constants in the client's text.
        let (text, params) = match &self.origin {
            _ if self.literals.is_some() => (None, &[][..]),
            Origin::Statement(text) | Origin::Expression(text) => (Some(text.clone()), params),
            Origin::Command | Origin::Copy => (None, params),
        };
        let settings = Settings { names: Some(types::Names(view.clone())), ..shared.settings() };
        let complete = |mut entry: Entry| {
            entry.set_parameters(params, &self.param_types, &settings);
            (!entry.is_empty()).then_some(entry)
        };

        let query = self
            .audited_query()
            .and_then(|action| audit::query_entry(view, text.clone(), action, &self.needs));
        let command = self.audited_command().and_then(|(class, tag)| {
            let mut entry = Entry::new(shared, text.clone())?;
            entry.add(class, tag, None);
            complete(entry)
        });
        let mut query = query.and_then(complete);
        if query.is_some() || command.is_some() {
            shared.require_gateway()?;
        }

        if let Some(entry) = query.take_if(|entry| !entry.counts_rows()) {
            entry.log(shared)?;
        }
        if query.is_some() || command.is_some() {
            audit::require_log(shared)?;
        }
        audit::log_functions(view, text.as_ref(), &self.needs.functions)?;
        Ok(Box::new(PendingEntries { query, command }))
    }

    fn audited_query(&self) -> Option<(AuditClass, &'static str)> {
        match (&self.origin, self.runs) {
            (Origin::Expression(_), _) | (_, Command::Call) if self.needs.accesses().is_empty() => {
                None
            }
            (Origin::Copy, _) => Some((AuditClass::Read, "COPY")),
            (_, Command::Select | Command::Call) => Some((AuditClass::Read, "SELECT")),
            _ => Some((AuditClass::Write, self.command_name())),
        }
    }

    fn audited_command(&self) -> Option<(AuditClass, &'static str)> {
        match self.command {
            Command::Call => Some((AuditClass::Misc, "CALL")),
            Command::Explain if self.is_write() => Some((AuditClass::Write, "EXPLAIN")),
            Command::Explain => Some((AuditClass::Misc, "EXPLAIN")),
            _ => None,
        }
    }
}

impl PendingEntries {
    #[cold]
    fn log(&mut self, run: &Run) {
        if let Some(query) = &mut self.query {
            query.rows = match run.planned.command {
                Command::Select => run.rows_sent,
                _ => run.execution.rows_affected(),
            };
        }
        for entry in self.query.take().into_iter().chain(self.command.take()) {
            // The run is over, so nothing is left to refuse.
            let _ = entry.log(&run.planned.view.shared);
        }
    }
}

/// A run that fails is logged too: it may have sent rows.
impl Drop for Run {
    fn drop(&mut self) {
        if let Some(mut pending) = self.audit.take() {
            pending.log(self);
        }
    }
}
