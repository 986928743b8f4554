//! The one way for statements without a plan, whether a client asks for them, a function in SQL or code in
//! PL/pgSQL. COPY alone stands beside it, because it needs the client.

use super::set::{characteristic, setting_value};
use super::{maintain, standby_setting};
use crate::audit::{self, Scope};
use crate::prepare::classify::{Class, classify};
use crate::resolve::statement_context::make_view;
use crate::routine::events;
use crate::state::cancel::{Irreversible, terminable};
use crate::state::identity::set_parameter;
use crate::state::inputs::Inputs;
use crate::state::past;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use crate::transaction::misplaced::read_only;
use crate::transaction::modes::{NamedMode, set_modes};
use base::BoxFuture;
use grammar::Utility;
use grammar::ast::{Discard, LockMode, SessionCommand, Statement};
use std::sync::Arc;
use txn::Isolation;
use types::{SqlError, SqlResult, sqlstate};

/// A statement without a plan.
#[derive(Clone, Copy)]
pub(crate) struct Command<'a>(pub(crate) &'a Statement);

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

impl Command<'_> {
    /// True when a read-only transaction may run it.
    fn may_read_only(self) -> bool {
        // Maintenance changes no rows, so read-only transactions may do it.
        self.0.utility().map_or(classify(self.0) == Class::Maintenance, Utility::is_read_only)
    }

    /// True for what read-only transactions may run, although it locks tables or rewrites what they have on disk.
    fn works_on_tables(self) -> bool {
        match self.0 {
            Statement::Lock(lock) => lock.mode != LockMode::AccessShare,
            other => matches!(
                other.utility(),
                Some(Utility::Vacuum(_) | Utility::Reindex(_) | Utility::Cluster { .. })
            ),
        }
    }

    /// Runs it; the command tag. The future is boxed here, because callers would need much stack for it.
    pub(crate) fn run<'f>(
        self,
        shared: &'f Arc<SessionState>,
        tx: &'f mut Transaction,
        sql: &'f str,
        inputs: Inputs<'f>,
    ) -> BoxFuture<'f, SqlResult<String>>
    where
        Self: 'f,
    {
        Box::pin(async move {
            shared.require_gateway()?;
            let name = match self.0 {
                Statement::Query(_) => "SELECT INTO".to_owned(),
                _ => self.0.tag(),
            };
            audit::admit_command(shared, self.0, &name)?;
            if let Some((switch, values)) = standby_setting::of(shared, self.0) {
                tx.last_step = Some(Irreversible::begin(shared)?);
                standby_setting::set(shared, switch, values).await?;
                audit::log_command(shared, self.0, &[])?;
                return Ok(name);
            }
            if tx.refuses_writes(shared) && !self.may_read_only() {
                return Err(read_only(&name));
            }
            shared.check_read_at()?;
            if shared.is_in_past() && self.works_on_tables() {
                return Err(past::unchangeable(&name));
            }
            if self.works_on_tables() {
                shared.engine.check_primary(&name)?;
            }

            // Event triggers know the command by this name.
            let tag = match self.0.utility() {
                // A comment on an event trigger is no comment to them.
                Some(Utility::EventTrigger(_)) => "ALTER EVENT TRIGGER".to_owned(),
                Some(Utility::Tablespace(_)) => "ALTER TABLESPACE".to_owned(),
                _ => name,
            };

            // A block is audited ahead of its statements.
            let is_block = matches!(self.0.utility(), Some(Utility::Do { .. }));
            if is_block {
                audit::log_command(shared, self.0, &[])?;
            }
            let watch = events::begin(shared, tx, &tag).await?;
            let done = match classify(self.0) {
                Class::Ddl => shared.engine.ddl.run(shared, tx, self.0, sql, inputs).await?,
                _ => maintain::maintain(shared, tx, self.0, sql).await?,
            };

            // Event triggers for the end of a command run only after its success.
            let objects = match watch {
                Some(watch) => terminable(shared, watch.finish(shared, tx, self.0, &tag)).await?,
                None => Vec::new(),
            };
            if !is_block {
                audit::log_command(shared, self.0, &objects)?;
            }
            Ok(done)
        })
    }

    /// Runs it inside of the statement that calls a function; the command tag.
    pub(crate) async fn run_in_function(
        self,
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
        sql: &str,
        inputs: Inputs<'_>,
        code: Code,
    ) -> SqlResult<String> {
        if code.is_volatile {
            shared.check_unrestricted(self.0)?;
        }
        self.check_allowed(code)?;
        if classify(self.0) == Class::Ddl {
            shared.check_not_confined(&self.0.tag())?;
        }

        let _scope = shared.identity().is_audited.then(|| Scope::enter(shared, sql.into()));
        match self.0 {
            Statement::Session(command) => {
                set_in_function(shared, tx, command)?;
                audit::log_command(shared, self.0, &[])?;
                Ok(self.0.tag())
            }
            _ => self.run(shared, tx, sql, inputs).await,
        }
    }

    /// Fails for what functions cannot do.
    pub(crate) fn check_allowed(self, code: Code) -> SqlResult<()> {
        let refusal = match (classify(self.0), code.language) {
            (Class::Copy, Language::Sql) => "cannot COPY to/from client in an SQL function".into(),
            (Class::Copy, Language::PlPgSql) => "cannot COPY to/from client in PL/pgSQL".into(),
            (Class::Transaction, Language::Sql) => {
                format!("{} is not allowed in an SQL function", self.0.tag())
            }
            (Class::Transaction, Language::PlPgSql) => {
                "unsupported transaction command in PL/pgSQL".into()
            }
            // A function that is not VOLATILE has promised to change nothing.
            _ if !code.is_volatile => {
                format!("{} is not allowed in a non-volatile function", self.0.tag())
            }
            // A function always runs inside of a transaction.
            _ => match self.0.needs_no_block() {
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
    command: &SessionCommand,
) -> SqlResult<()> {
    shared.require_gateway_in_block()?;
    let (name, value, is_local) = match command {
        SessionCommand::Set { name, values, is_local } => {
            (name, setting_value(shared, name, values)?, *is_local)
        }
        SessionCommand::Reset(Some(name)) => (name, None, false),
        // Behind its COMMIT, a procedure may choose the modes of the transaction that follows.
        SessionCommand::SetTransaction(modes) => {
            set_modes(shared, tx, modes)?;
            keep_first_catalog(shared, tx);
            return Ok(());
        }
        SessionCommand::SetCharacteristics(modes) => {
            let catalog = make_view(shared, Some(tx)).catalog;
            for mode in modes {
                let (name, value) = characteristic(*mode);
                set_parameter(shared, &catalog, name, Some(&value), false)?;
            }
            return Ok(());
        }
        SessionCommand::Reset(None) => {
            shared.guc.lock().reset_all();
            shared.time_transaction(&shared.guc.lock());
            return Ok(());
        }
        // There is nothing to do: see `Session::discard`.
        SessionCommand::Discard(Discard::Plans) => return Ok(()),
        other => {
            let message = format!("{} is not supported in functions", other.tag());
            return Err(SqlError::not_supported(message));
        }
    };

    if let Some(mode) = NamedMode::parse(name, value.as_deref())? {
        mode.set(shared, tx)?;
        keep_first_catalog(shared, tx);
        return Ok(());
    }

    let catalog = make_view(shared, Some(tx)).catalog;
    set_parameter(shared, &catalog, name, value.as_deref(), is_local)
}
