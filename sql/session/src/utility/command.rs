//! The one way for statements without a plan, whether a client asks for them, a function in SQL or code in
//! PL/pgSQL. COPY alone stands beside it, because it needs the client.

use super::maintain;
use super::set::{characteristic, setting_of};
use crate::prepare::classify::{self, Class, classify, command_name};
use crate::resolve::statement_context::make_view;
use crate::routine::events;
use crate::state::identity::set_parameter;
use crate::state::past;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use crate::transaction::misplaced::read_only;
use crate::transaction::modes::{NamedMode, set_modes};
use base::BoxFuture;
use grammar::{Parsed, Utility};
use sqlparser::ast::{DiscardObject, LockTableMode, Reset, ResetStatement, Set, Statement};
use std::sync::Arc;
use txn::Isolation;
use types::{SqlError, SqlResult, sqlstate};

/// A statement without a plan.
#[derive(Clone, Copy)]
pub(crate) enum Command<'a> {
    /// One with a node in `sqlparser`'s tree.
    Node(&'a Statement),
    /// One of ours.
    Utility(&'a Utility),
}

/// The function that runs a command.
#[derive(Clone, Copy)]
pub(crate) struct Code {
    pub(crate) language: Language,
    /// Other functions may change nothing.
    pub(crate) is_volatile: bool,
}

#[derive(Clone, Copy)]
pub(crate) enum Language {
    Sql,
    PlPgSql,
}

impl<'a> From<&'a Parsed> for Command<'a> {
    fn from(parsed: &'a Parsed) -> Command<'a> {
        match parsed {
            Parsed::Statement(statement) => Command::Node(&statement.ast),
            Parsed::Utility(utility, _) => Command::Utility(utility),
        }
    }
}

impl Command<'_> {
    fn class(self) -> Class {
        match self {
            Command::Node(statement) => classify(statement),
            Command::Utility(_) => Class::Maintenance,
        }
    }

    /// Its name if PostgreSQL refuses it inside a transaction block.
    pub(crate) fn needs_no_block(self) -> Option<&'static str> {
        match self {
            Command::Node(statement) => classify::needs_no_block(statement),
            Command::Utility(utility) => utility.needs_no_block(),
        }
    }

    /// How errors call it.
    pub(crate) fn name(self) -> String {
        match self {
            Command::Node(statement) => command_name(statement),
            Command::Utility(utility) => utility.tag(),
        }
    }

    /// True when a read-only transaction may run it.
    fn may_read_only(self) -> bool {
        match self {
            // Maintenance changes no rows, so read-only transactions may do it.
            Command::Node(_) => self.class() == Class::Maintenance,
            Command::Utility(utility) => utility.is_read_only(),
        }
    }

    /// True for what read-only transactions may run, although it locks tables or rewrites what they have on disk.
    fn works_on_tables(self) -> bool {
        match self {
            Command::Node(Statement::Lock(lock)) => {
                lock.lock_mode != Some(LockTableMode::AccessShare)
            }
            Command::Node(_) => false,
            Command::Utility(utility) => {
                matches!(
                    utility,
                    Utility::Vacuum { .. } | Utility::Reindex(_) | Utility::Cluster { .. }
                )
            }
        }
    }

    /// Runs it; the command tag. The future is boxed here, because callers would need much stack for it.
    pub(crate) fn run<'f>(
        self,
        shared: &'f Arc<SessionState>,
        tx: &'f mut Transaction,
        sql: &'f str,
    ) -> BoxFuture<'f, SqlResult<String>>
    where
        Self: 'f,
    {
        Box::pin(async move {
            shared.require_gateway()?;
            let name = match self {
                Command::Node(Statement::CreateTable(create)) if create.query.is_some() => {
                    "CREATE TABLE AS".to_owned()
                }
                Command::Node(Statement::Query(_)) => "SELECT INTO".to_owned(),
                _ => self.name(),
            };
            if tx.refuses_writes(shared) && !self.may_read_only() {
                return Err(read_only(&name));
            }
            shared.check_read_at()?;
            if shared.is_in_past() && self.works_on_tables() {
                return Err(past::unchangeable(&name));
            }

            // Event triggers know the command by this name.
            let tag = match self {
                // A comment on an event trigger is no comment to them.
                Command::Utility(Utility::EventTrigger(_)) => "ALTER EVENT TRIGGER".to_owned(),
                _ => name,
            };
            let watch = events::begin(shared, tx, &tag).await?;
            let done = self.run_autocommit(shared, tx, sql).await?;

            // Event triggers for the end of a command run only after its success.
            if let Some(watch) = watch {
                watch.finish(shared, tx, &tag).await?;
            }
            Ok(done)
        })
    }

    async fn run_autocommit(
        self,
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
        sql: &str,
    ) -> SqlResult<String> {
        match self {
            Command::Utility(utility) => {
                maintain::run(shared, tx, utility, sql).await?;
                Ok(utility.tag())
            }
            Command::Node(statement) if self.class() == Class::Maintenance => {
                maintain::maintain(shared, tx, statement).await
            }
            Command::Node(statement) => shared.engine.ddl.run(shared, tx, statement, sql).await,
        }
    }

    /// Runs it inside of the statement that calls a function; the command tag.
    pub(crate) async fn run_in_function(
        self,
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
        sql: &str,
        code: Code,
    ) -> SqlResult<String> {
        self.check_allowed(code)?;

        match self {
            Command::Node(statement) if self.class() == Class::Session => {
                set_in_function(shared, tx, statement)
            }
            _ => self.run(shared, tx, sql).await,
        }
    }

    /// Fails for what functions cannot do.
    pub(crate) fn check_allowed(self, code: Code) -> SqlResult<()> {
        let refusal = match (self.class(), code.language) {
            (Class::Copy, Language::Sql) => "cannot COPY to/from client in an SQL function".into(),
            (Class::Copy, Language::PlPgSql) => "cannot COPY to/from client in PL/pgSQL".into(),
            (Class::Transaction, Language::Sql) => {
                format!("{} is not allowed in an SQL function", self.name())
            }
            (Class::Transaction, Language::PlPgSql) => {
                "unsupported transaction command in PL/pgSQL".into()
            }
            // A function that is not VOLATILE has promised to change nothing.
            _ if !code.is_volatile => {
                format!("{} is not allowed in a non-volatile function", self.name())
            }
            // A function always runs inside of a transaction.
            _ => match self.needs_no_block() {
                Some(name) => {
                    let message = format!("{name} cannot be executed from a function");
                    return Err(SqlError::new(sqlstate::ACTIVE_SQL_TRANSACTION, message));
                }
                None => return Ok(()),
            },
        };
        Err(SqlError::not_supported(refusal))
    }
}

/// A snapshot for the whole transaction needs the catalog of its time.
fn keep_first_catalog(shared: &SessionState, tx: &mut Transaction) {
    if tx.isolation != Isolation::ReadCommitted {
        tx.first_catalog.get_or_insert_with(|| shared.engine.catalog().current());
    }
}

/// SET and RESET. Other commands about the session need it whole, and a function has its transaction only.
fn set_in_function(
    shared: &Arc<SessionState>,
    tx: &mut Transaction,
    statement: &Statement,
) -> SqlResult<String> {
    shared.require_gateway_in_block()?;

    let command = command_name(statement);
    match statement {
        // Behind its COMMIT, a procedure may choose the modes of the transaction that follows.
        Statement::Set(Set::SetTransaction { modes, session: false, snapshot: None }) => {
            set_modes(shared, tx, modes)?;
            keep_first_catalog(shared, tx);
            return Ok(command);
        }
        Statement::Set(Set::SetTransaction { modes, session: true, .. }) => {
            let catalog = make_view(shared, Some(tx)).catalog;
            for mode in modes {
                let (name, value) = characteristic(mode, modes);
                set_parameter(shared, &catalog, name, Some(&value), false)?;
            }
            return Ok(command);
        }
        Statement::Reset(ResetStatement { reset: Reset::ALL }) => {
            shared.guc.lock().reset_all();
            return Ok(command);
        }
        // There is nothing to do: see `Session::discard`.
        Statement::Discard { object_type: DiscardObject::PLANS } => return Ok(command),
        _ => {}
    }
    let Some((name, value, is_local)) = setting_of(statement)? else {
        return Err(SqlError::not_supported(format!("{command} is not supported in functions")));
    };
    if let Some(mode) = NamedMode::parse(&name, value.as_deref())? {
        mode.set(shared, tx)?;
        keep_first_catalog(shared, tx);
        return Ok(command);
    }

    let catalog = make_view(shared, Some(tx)).catalog;
    set_parameter(shared, &catalog, &name, value.as_deref(), is_local)?;
    Ok(command)
}
