//! A client's statement in the audit log.

use super::Session;
use crate::audit::{self, Scope};
use crate::prepare::classify::Class;
use crate::prepare::planning::Purpose;
use crate::prepare::prepared::Statement;

impl Session {
    /// A failed block runs nothing, and its COMMIT is none.
    #[cold]
    pub(super) fn begin_audit(&self, statement: &Statement) -> Option<Scope> {
        let text = match statement.purpose {
            Purpose::Shape => self.info.activity.lock().query.clone(),
            _ => statement.audited_text(),
        };
        (!self.is_failed()).then(|| Scope::enter(&self.shared, text))
    }

    /// After its success. The other classes are logged inside their transaction.
    pub(super) fn end_audit(&self, scope: Option<Scope>, statement: &Statement) {
        let scope = match statement.class {
            // It may be the SET that begins the audit.
            Class::Session if scope.is_none() && self.shared.identity().is_audited => {
                self.begin_audit(statement)
            }
            Class::Session | Class::Transaction | Class::Copy => scope,
            _ => return,
        };
        if let (Some(_), Some(command)) = (&scope, &statement.ast) {
            // It has taken effect, and has itself read or written no row.
            let _ = audit::log_command(&self.shared, command, &[]);
        }
    }
}
