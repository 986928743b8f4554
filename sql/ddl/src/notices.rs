//! What a statement tells the client without failing: notices and warnings.

use super::Ddl;
use types::{Severity, SqlError, SqlResult, SqlState, sqlstate};

impl Ddl<'_> {
    /// NOTICE.
    pub(crate) fn notice(&self, code: SqlState, message: impl Into<String>) {
        self.tell(Severity::Notice, SqlError::new(code, message));
    }

    /// WARNING.
    pub(crate) fn warn(&self, code: SqlState, message: String) {
        self.tell(Severity::Warning, SqlError::new(code, message));
    }

    /// Sends the client a notice or a warning with all that an error can have, such as a hint.
    pub(super) fn tell(&self, severity: Severity, report: SqlError) {
        self.shared.notices.lock().push(report.with_severity(severity));
    }

    /// The notice of IF EXISTS: what is missing does not matter.
    pub(crate) fn skip(&self, missing: &str) {
        self.notice(sqlstate::SUCCESSFUL_COMPLETION, format!("{missing}, skipping"));
    }

    /// Fails with the error about a missing object. IF EXISTS turns it into a notice.
    pub(super) fn skip_if_exists(&self, missing: SqlError, if_exists: bool) -> SqlResult<()> {
        if !if_exists {
            return Err(missing);
        }
        self.skip(&missing.message);
        Ok(())
    }

    /// Fails with the error about a name that is taken. IF NOT EXISTS turns it into a notice.
    pub(super) fn skip_if_not_exists(&self, taken: SqlError, if_not_exists: bool) -> SqlResult<()> {
        if !if_not_exists {
            return Err(taken);
        }
        self.notice(taken.code, format!("{}, skipping", taken.message));
        Ok(())
    }

    /// Tells that a check of a table and an inherited one become one.
    pub(super) fn notice_merged_check(&self, name: &str) {
        let message = format!("merging constraint \"{name}\" with inherited definition");
        self.notice(sqlstate::SUCCESSFUL_COMPLETION, message);
    }
}
