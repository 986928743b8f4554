//! The entries of statements without a plan.

use super::{Entry, require_log};
use crate::state::guc::AuditClass;
use crate::state::session_state::SessionState;
use grammar::ast::{CopySource, SessionCommand, Statement};
use types::SqlResult;

/// What DDL has made, changed or dropped, as event triggers see it.
pub(crate) struct DdlObject {
    pub command: String,
    pub kind: String,
    pub identity: String,
}

pub(crate) fn needs_ddl_objects(shared: &SessionState) -> bool {
    let guc = shared.guc.lock();
    guc.derived()
        .audit
        .as_ref()
        .is_some_and(|own| own.logs(AuditClass::Ddl) || own.logs(AuditClass::Role))
}

/// Refuses a command whose line would be lost. That is written afterwards, and some commands cannot be rolled back.
pub(crate) fn admit_command(
    shared: &SessionState,
    command: &Statement,
    tag: &str,
) -> SqlResult<()> {
    let audit = shared.guc.lock().derived().audit.clone();
    match audit.is_some_and(|own| own.logs(class_of(command, tag))) {
        true => require_log(shared),
        false => Ok(()),
    }
}

/// Logs the running command, with a line for each of its objects.
pub(crate) fn log_command(
    shared: &SessionState,
    command: &Statement,
    objects: &[DdlObject],
) -> SqlResult<()> {
    let Some(mut entry) = Entry::new(shared, None) else { return Ok(()) };
    let tag = match command {
        Statement::Query(_) => "SELECT INTO".to_owned(),
        // It has had its lines when it began.
        Statement::Copy(copy) if matches!(copy.source, CopySource::Table { .. }) => return Ok(()),
        _ => command.tag(),
    };

    let class = class_of(command, &tag);
    if objects.is_empty()
        || ["CREATE EXTENSION", "ALTER EXTENSION", "REINDEX"].contains(&tag.as_str())
    {
        entry.add(class, &tag, None);
    } else {
        for object in objects {
            // CREATE SCHEMA may contain GRANT.
            entry.add(
                class_of(command, &object.command),
                &object.command,
                Some((&object.kind.to_uppercase(), &object.identity)),
            );
        }
    }
    entry.log(shared)
}

fn class_of(command: &Statement, tag: &str) -> AuditClass {
    let changes_objects = ["CREATE ", "ALTER ", "DROP "].iter().any(|verb| tag.starts_with(verb));
    match (command, tag) {
        (Statement::Session(SessionCommand::Prepare { statement, .. }), _)
            if statement.tag() != "SELECT" =>
        {
            AuditClass::Write
        }
        (_, "PREPARE" | "DECLARE CURSOR" | "COPY") => AuditClass::Read,
        (_, "TRUNCATE TABLE") => AuditClass::Write,
        (_, "DO") => AuditClass::Function,
        (_, "SET" | "RESET") => AuditClass::MiscSet,
        (_, "REINDEX") => AuditClass::Misc,
        (_, "GRANT" | "REVOKE" | "ALTER DEFAULT PRIVILEGES") => AuditClass::Role,
        _ if tag.ends_with(" ROLE") => AuditClass::Role,

        // A write that comes here changes the catalog.
        (Statement::Query(_) | Statement::Dml(_), _) => AuditClass::Ddl,
        (Statement::Utility(utility), _) if utility.is_ddl() || changes_objects => AuditClass::Ddl,
        _ => AuditClass::Misc,
    }
}
