//! Statements about the session itself: see `parameters` and `prepare`; DISCARD is here.

use super::Session;
use crate::common::names;
use crate::common::sink::{RowKeeper, RowSink};
use crate::execute::job::Output;
use crate::locks::advisory;
use crate::portal::cursors;
use crate::prepare::named;
use crate::prepare::planning::Purpose;
use crate::prepare::prepared::{SharedStatement, Statement};
use crate::state::{notify, past};
use crate::utility::set::setting_value;
use base::BoxFuture;
use bytestring::ByteString;
use grammar::ParsedStatement;
use grammar::ast::{self, Discard, SessionCommand};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, sqlstate};

impl Session {
    /// Carries out a statement of the class [`crate::prepare::classify::Class::Session`].
    #[inline(never)]
    pub(super) fn run_session_command<'a>(
        &'a mut self,
        statement: &'a Statement,
        command: &'a SessionCommand,
        params: &'a Arc<[Datum]>,
        output: Output<'a>,
        alone: bool,
        sink: &'a mut dyn RowSink,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            match command {
                SessionCommand::Set { name, values, is_local } => {
                    let value = setting_value(&self.shared, name, values)?;
                    self.set_and_follow(name, value.as_deref(), *is_local).await?;
                }
                SessionCommand::SetTransaction(modes) => self.set_transaction(modes, false)?,
                SessionCommand::SetCharacteristics(modes) => self.set_transaction(modes, true)?,
                SessionCommand::SetSnapshot(identifier) => self.import_snapshot(identifier).await?,
                SessionCommand::Reset(Some(name)) => self.set_parameter(name, None, false)?,
                SessionCommand::Reset(None) => self.reset_parameters(),
                SessionCommand::Show(name) => self.show(name.as_deref(), output, sink)?,
                SessionCommand::Discard(what) => self.discard(*what).await?,

                SessionCommand::Prepare { name, data_types, statement: inner } => {
                    self.await_ddl(statement, inner).await?;
                    named::prepare(&self.view(), statement, name, data_types, inner)?
                }
                // The prepared statement sends its own tag.
                SessionCommand::Execute(ast::Execute { name, arguments }) => {
                    let (name, sql) = (names::fold(name), &statement.sql);
                    return self.execute_command(&name, arguments, sql, output, alone, sink).await;
                }
                SessionCommand::Deallocate(name) => named::deallocate(&self.shared, name.as_ref())?,

                SessionCommand::Declare(declare) => {
                    self.declare(statement, declare, params).await?
                }
                SessionCommand::Fetch { name, direction, is_move } => {
                    return self.fetch(&names::fold(name), direction, *is_move, output, sink).await;
                }
                SessionCommand::Close(cursor) => cursors::close(&self.shared, cursor.as_ref())?,
            }

            self.send_reports(sink);
            sink.complete(command.tag());
            Ok(())
        })
    }

    async fn discard(&mut self, what: Discard) -> SqlResult<()> {
        match what {
            Discard::All => {
                if !self.is_idle() {
                    return Err(SqlError::new(
                        sqlstate::ACTIVE_SQL_TRANSACTION,
                        "DISCARD ALL cannot run inside a transaction block",
                    ));
                }

                // A connection pool may pass the session on to another client, which must not find
                // anything of this one.
                self.shared.portals.retain(|_| false);
                self.shared.statements.lock().clear();
                *self.shared.sequences.lock() = Default::default();
                self.set_parameter("session_authorization", None, false)?;
                self.reset_parameters();
                self.move_to(None);
                notify::unlisten_all(&self.shared);
                advisory::unlock_all(&self.shared).await?;
                self.drop_temporary_schema().await
            }
            // A plan is made again when something has changed that it uses, so there is nothing to
            // do.
            Discard::Plans => Ok(()),
            Discard::Sequences => {
                *self.shared.sequences.lock() = Default::default();
                Ok(())
            }
            Discard::Temp if self.shared.is_in_past() => Err(past::unchangeable("DISCARD TEMP")),
            Discard::Temp => self.drop_temporary_schema().await,
        }
    }

    /// Runs the query for the arguments of EXECUTE, and keeps its rows.
    pub(super) async fn query_rows(&mut self, sql: &str) -> SqlResult<Vec<Vec<Datum>>> {
        let sql: ByteString = sql.into();
        let parsed = ParsedStatement { ast: grammar::parse_statement(&sql)?, text: 0..sql.len() };
        let mut shared = SharedStatement::new(sql, parsed, Vec::new());
        shared.purpose = Purpose::Arguments;
        let statement = Statement::of(Arc::new(shared));
        let mut keeper = RowKeeper::default();
        let none: Arc<[Datum]> = Arc::new([]);

        // Outside of a block the query has a transaction of its own.
        let alone = self.is_idle();
        self.run_in_transaction(&statement, &none, Output::SIMPLE, alone, &mut keeper).await?;
        Ok(keeper.rows)
    }
}
