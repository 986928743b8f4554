//! LOCK TABLE, and the utility statements that are not DDL. LISTEN and NOTIFY are passed on.

use super::vacuum::run_vacuum;
use crate::access::refused;
use crate::execute::two_phase;
use crate::resolve::operator_class::check_method;
use crate::resolve::statement_context::{StatementContext, make_view};
use crate::routine::language;
use crate::state::notify;
use crate::state::session_state::SessionState;
use crate::transaction::{Transaction, referential};
use catalog::PG_CHECKPOINT;
use grammar::Utility;
use grammar::ast::Statement;
use std::sync::Arc;
use types::{Severity, SqlError, SqlResult, sqlstate};

/// Runs a maintenance statement; the command tag.
pub(crate) async fn maintain(
    shared: &Arc<SessionState>,
    tx: &mut Transaction,
    statement: &Statement,
    sql: &str,
) -> SqlResult<String> {
    let tag = statement.tag();
    match statement {
        Statement::Lock(lock) => {
            shared.transaction.rows.note_observation();
            shared.engine.ddl.lock_tables(shared, tx, lock).await.map(|()| tag)
        }
        Statement::Utility(utility) => run(shared, tx, utility, sql).await.map(|()| tag),
        Statement::Load(library) => check_built_in(library).map(|()| tag),
        other => notify::run(shared, other)
            .unwrap_or_else(|| Err(SqlError::not_supported(format!("{tag} is not supported")))),
    }
}

async fn run(
    shared: &Arc<SessionState>,
    tx: &mut Transaction,
    utility: &Utility,
    sql: &str,
) -> SqlResult<()> {
    match utility {
        Utility::Vacuum(vacuum) => run_vacuum(shared, tx, vacuum).await,
        // There is nothing to do, but the role needs the right all the same.
        Utility::Nothing("CHECKPOINT") => check_checkpoint(&make_view(shared, Some(tx))),
        Utility::Nothing(_) => Ok(()),
        Utility::Do { language, code } if language == "plpgsql" => {
            language::run_block(shared, tx, code, sql).await
        }
        Utility::Do { language, .. } => Err(SqlError::not_supported(format!(
            "language \"{language}\" does not support inline code execution"
        ))),
        // PostgreSQL has none either unless a module brings one.
        Utility::EndPrepared { identifier, commits } => {
            two_phase::finish(shared, tx, identifier, *commits).await
        }
        Utility::Unsupported(command) if command == "SECURITY LABEL" => {
            let message = "no security label providers have been loaded";
            Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
        }
        Utility::Unsupported(command) => {
            Err(SqlError::not_supported(format!("{command} is not supported")))
        }
        Utility::DropAbsent { kind, name, if_exists } => {
            drop_absent(shared, kind, name, *if_exists)
        }
        Utility::SetConstraints { names, deferred } => {
            referential::set_constraints(shared, tx, names, *deferred).await
        }
        other => Err(SqlError::internal(format!("{} is not a maintenance command", other.tag()))),
    }
}

fn check_checkpoint(view: &StatementContext) -> SqlResult<()> {
    if view.current().has(PG_CHECKPOINT) {
        return Ok(());
    }
    Err(refused("must be superuser or have privileges of pg_checkpoint to do CHECKPOINT"))
}

/// DROP of a kind that there are no objects of, other than PostgreSQL's own languages.
fn drop_absent(shared: &SessionState, kind: &str, name: &str, if_exists: bool) -> SqlResult<()> {
    let plain = name.trim_matches('"');
    if kind == "LANGUAGE" && ["sql", "plpgsql", "c", "internal"].contains(&plain) {
        let reason = match plain {
            "plpgsql" => "extension plpgsql requires it",
            _ => "it is required by the database system",
        };
        let message = format!("cannot drop language {name} because {reason}");
        return Err(SqlError::new(sqlstate::DEPENDENT_OBJECTS_STILL_EXIST, message));
    }

    // The access method is looked up first.
    if kind == "OPERATOR FAMILY"
        && let Some(method) = name.split_whitespace().last()
    {
        check_method(method)?;
    }
    let missing = format!("{} \"{name}\" does not exist", kind.to_ascii_lowercase());
    if !if_exists {
        let missing = match kind {
            "COLLATION" => {
                format!("collation \"{name}\" for encoding \"UTF8\" does not exist")
            }
            _ => missing,
        };
        return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, missing));
    }
    let notice = SqlError::new(sqlstate::SUCCESSFUL_COMPLETION, missing + ", skipping");
    shared.notices.lock().push(notice.with_severity(Severity::Notice));
    Ok(())
}

/// LOAD has nothing to do for a module that is a part of the server.
fn check_built_in(library: &str) -> SqlResult<()> {
    if crate::state::guc::is_built_in_library(library) {
        return Ok(());
    }
    Err(SqlError::not_supported(format!("library \"{library}\" is not available")))
}
