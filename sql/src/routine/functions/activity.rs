//! Functions about sessions: waiting, cancelling, terminating.

use super::{int_arg, void};
use crate::access::refused;
use crate::resolve::statement_context::StatementContext;
use crate::state::identity::is_superuser_role;
use catalog::{Oid, PG_SIGNAL_BACKEND};
use std::time::Duration;
use types::{Datum, Severity, SqlError, SqlResult, sqlstate};

/// Longest sleep: a hundred years.
const SLEEP_SECONDS_MAX: f64 = 3_155_760_000.0;

/// `pg_sleep(seconds)`; a cancelled statement ends it.
pub(super) async fn sleep(view: &StatementContext, args: &[Datum]) -> SqlResult<Datum> {
    if let Some(Datum::Float8(seconds)) = args.first()
        && *seconds > 0.0
    {
        let duration = Duration::from_secs_f64(seconds.min(SLEEP_SECONDS_MAX));
        view.shared.engine.clock().sleep(duration).await;
    }
    Ok(void())
}

/// `pg_cancel_backend`, `pg_terminate_backend`: sessions of this process only.
pub(super) fn signal(view: &StatementContext, args: &[Datum], terminate: bool) -> SqlResult<Datum> {
    let process = int_arg(args, 0)?;
    let sessions = view.shared.engine.sessions();
    let Some(session) = sessions.iter().find(|s| i64::from(s.process_id) == process) else {
        // PostgreSQL only warns: the session may have ended in the meantime.
        view.shared.notice(no_such_process(process));
        return Ok(Datum::Bool(false));
    };

    check_signal(view, session.role, terminate)?;
    if terminate {
        session.cancel.terminate();
    } else {
        session.cancel.cancel();
    }
    Ok(Datum::Bool(true))
}

fn no_such_process(process: i64) -> SqlError {
    let message = format!("PID {process} is not a PostgreSQL server process");
    SqlError::new(sqlstate::WARNING, message).with_severity(Severity::Warning)
}

/// Only the role that has logged in, and members of `pg_signal_backend`, may interrupt a session.
fn check_signal(view: &StatementContext, role: Oid, terminate: bool) -> SqlResult<()> {
    if view.is_superuser {
        return Ok(());
    }

    // Members of `pg_signal_backend` may signal all sessions but those of superusers.
    if is_superuser_role(&view.catalog, role) {
        let what = if terminate { "terminate superuser process" } else { "cancel superuser query" };
        return Err(refused(format!("must be a superuser to {what}")));
    }

    // Members of a role may signal its sessions as if these were their own.
    let acting = view.current();
    if acting.has(role) || acting.has(PG_SIGNAL_BACKEND) {
        return Ok(());
    }
    let what = if terminate { "process is being terminated" } else { "query is being canceled" };
    Err(refused(format!(
        "must be a member of the role whose {what} or member of pg_signal_backend"
    )))
}
