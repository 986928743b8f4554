//! Statements about the session itself: see `parameters` and `prepare`; DISCARD is here.

use super::Session;
use crate::common::names;
use crate::common::sink::{RowKeeper, RowSink};
use crate::execute::job::Output;
use crate::locks::advisory;
use crate::portal::cursors;
use crate::prepare::prepared::Statement;
use crate::state::{notify, past};
use base::BoxFuture;
use bytestring::ByteString;
use grammar::{ParsedStatement, is_move};
use sqlparser::ast::{self, DiscardObject, Set};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, sqlstate};

impl Session {
    /// Carries out a statement of the class [`crate::prepare::classify::Class::Session`].
    #[inline(never)]
    pub(super) fn run_session_command<'a>(
        &'a mut self,
        statement: &'a Statement,
        ast: &'a ast::Statement,
        params: &'a Arc<[Datum]>,
        output: Output<'a>,
        alone: bool,
        sink: &'a mut dyn RowSink,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            let tag = match ast {
                ast::Statement::Set(Set::SetTransaction { snapshot: Some(snapshot), .. }) => {
                    let identifier = snapshot.value.clone().into_string().unwrap_or_default();
                    self.import_snapshot(&identifier).await?;
                    "SET".to_owned()
                }
                ast::Statement::Set(set) => self.set_and_follow(set).await?,
                ast::Statement::Reset(reset) => self.reset(&reset.reset)?,
                ast::Statement::ShowVariable { variable } => {
                    let name = variable.iter().map(names::fold).collect::<Vec<_>>();
                    self.show(&name, output, sink)?
                }
                ast::Statement::Discard { object_type } => self.discard(object_type).await?,
                ast::Statement::Prepare { name, data_types, statement: inner } => {
                    self.prepare_command(statement, name, data_types, inner)?
                }
                // The prepared statement sends its own tag.
                ast::Statement::Execute { name: Some(name), parameters, .. } => {
                    let name = names::simple(name);
                    let sql = &statement.sql;
                    return self.execute_command(&name, parameters, sql, output, alone, sink).await;
                }
                ast::Statement::Deallocate { name, .. } => self.deallocate(name)?,
                ast::Statement::Declare { stmts, .. } => {
                    self.declare(statement, stmts, params).await?
                }
                ast::Statement::Fetch { name, direction, position, .. } => {
                    let is_move = is_move(position);
                    return self.fetch(&names::fold(name), direction, is_move, output, sink).await;
                }
                ast::Statement::Close { cursor } => cursors::close(&self.shared, cursor)?,
                other => return Err(SqlError::not_supported(format!("{other} is not supported"))),
            };

            self.send_reports(sink);
            sink.complete(&tag);
            Ok(())
        })
    }

    async fn discard(&mut self, what: &DiscardObject) -> SqlResult<String> {
        match what {
            DiscardObject::ALL => {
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
                self.drop_temporary_schema().await?;
                Ok("DISCARD ALL".to_owned())
            }
            // A plan is made again when something has changed that it uses, so there is nothing to
            // do.
            DiscardObject::PLANS => Ok("DISCARD PLANS".to_owned()),
            DiscardObject::SEQUENCES => {
                *self.shared.sequences.lock() = Default::default();
                Ok("DISCARD SEQUENCES".to_owned())
            }
            DiscardObject::TEMP if self.shared.is_in_past() => {
                Err(past::unchangeable("DISCARD TEMP"))
            }
            DiscardObject::TEMP => {
                self.drop_temporary_schema().await?;
                Ok("DISCARD TEMP".to_owned())
            }
        }
    }

    /// Runs a query and keeps its rows.
    pub(super) async fn query_rows(&mut self, sql: &str) -> SqlResult<Vec<Vec<Datum>>> {
        let sql: ByteString = sql.into();
        let parsed = ParsedStatement { ast: grammar::parse_statement(&sql)?, text: 0..sql.len() };
        let statement = Statement::new(sql, parsed, Vec::new());
        let mut keeper = RowKeeper::default();
        let none: Arc<[Datum]> = Arc::new([]);

        // Outside of a block the query has a transaction of its own.
        let alone = self.is_idle();
        self.run_in_transaction(&statement, &none, Output::SIMPLE, alone, &mut keeper).await?;
        Ok(keeper.rows)
    }
}
