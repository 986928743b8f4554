//! DECLARE, FETCH, MOVE and CLOSE as statements of functions. The cursors are those of the session.

use super::statement::current_view;
use crate::common::names;
use crate::execute::{job, query};
use crate::portal::Portal;
use crate::portal::cursors::{self, Fetched, fetched};
use crate::portal::declare::{DeclareContext, Declared};
use crate::portal::suspended::{Advances, Batch, Progress, Suspended};
use crate::prepare::classify::Class;
use crate::prepare::planning::CachedPlan;
use crate::prepare::prepared::Statement;
use crate::resolve::statement_context::view_at;
use crate::state::errors;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::BoxFuture;
use grammar::{Parsed, is_move};
use sqlparser::ast;
use std::collections::VecDeque;
use std::sync::Arc;
use txn::Txn;
use types::{Datum, Oid, SqlError, SqlResult};

/// Reads on in portals inside a statement.
pub(crate) struct NestedReader<'a> {
    pub shared: &'a Arc<SessionState>,
    pub transaction: &'a mut Transaction,
}

/// True for the statements that this file runs.
pub(super) fn is_about_cursor(parsed: &Parsed) -> bool {
    use ast::Statement::{Close, Declare, Fetch};
    matches!(parsed.node(), Some(Declare { .. } | Fetch { .. } | Close { .. }))
}

impl NestedReader<'_> {
    /// Runs one of them; what FETCH and MOVE have met. `types` and `params`: parameters of the text.
    pub(super) async fn run(
        &mut self,
        parsed: &Parsed,
        text: &str,
        types: &[Oid],
        params: &Arc<[Datum]>,
    ) -> SqlResult<Option<Fetched>> {
        match parsed.node() {
            Some(ast::Statement::Declare { stmts, .. }) => {
                let mut outer = Statement::parsed(text.into(), parsed.clone(), types.to_vec());
                outer.text = text.into();
                self.declare(&outer, stmts, params).await?;
            }
            Some(ast::Statement::Fetch { name, direction, position, .. }) => {
                let (shared, name) = (self.shared.clone(), names::fold(name));
                let done = fetched(self, &shared, &name, direction, is_move(position)).await;
                return done.map(Some);
            }
            Some(ast::Statement::Close { cursor }) => drop(cursors::close(self.shared, cursor)?),
            _ => return Err(SqlError::internal("the statement is not about a cursor")),
        }
        Ok(None)
    }

    async fn declare(
        &mut self,
        outer: &Statement,
        declarations: &[ast::Declare],
        params: &Arc<[Datum]>,
    ) -> SqlResult<()> {
        let view = current_view(self.shared, self.transaction);
        let settings = self.shared.settings();

        // The cursor lives until the transaction ends, which goes on behind the function.
        let declaring = DeclareContext {
            shared: self.shared,
            view: &view,
            settings: &settings,
            has_block: true,
        };
        let Declared { name, mut portal, planned } =
            declaring.declared(outer, declarations, params)?;
        if planned.opens_at_declare() {
            let reading = job::open(self.shared, self.transaction, &planned, params).await?;
            portal.progress = Progress::of_cursor(reading);
        }
        self.shared.portals.put(&name, portal);
        Ok(())
    }

    /// Runs the query of a cursor to its end.
    async fn all_rows(
        &mut self,
        planned: &Arc<CachedPlan>,
        params: &Arc<[Datum]>,
    ) -> SqlResult<VecDeque<Vec<Datum>>> {
        let mut run = planned.start(params.clone(), self.shared.settings())?;
        let mut rows = VecDeque::new();
        while let Some(more) = query::next_rows(self.shared, self.transaction, &mut run).await? {
            rows.extend(more);
        }
        Ok(rows)
    }

    /// The same for a cursor that locks its rows: they are those that it has seen when it was declared.
    async fn locked_rows(
        &mut self,
        planned: &Arc<CachedPlan>,
        params: &Arc<[Datum]>,
        declared: &Txn,
    ) -> SqlResult<VecDeque<Vec<Datum>>> {
        let present = self.transaction.txn.look_back(declared);
        let rows = self.all_rows(planned, params).await;
        self.transaction.txn.look_ahead(present);
        match rows {
            // Others have changed a row that was joined or sorted. The query sees what is there by now.
            Err(error) if errors::is_retryable(&error) => self.all_rows(planned, params).await,
            rows => rows,
        }
    }
}

impl Advances for NestedReader<'_> {
    fn begin<'a>(
        &'a mut self,
        portal: &'a Portal,
        snapshot: Option<Box<Txn>>,
    ) -> BoxFuture<'a, SqlResult<Box<Suspended>>> {
        let (statement, params) = (&portal.statement, &portal.params);
        Box::pin(async move {
            if statement.class != Class::Plan {
                let message = "a function cannot read a portal that the client has bound";
                return Err(SqlError::not_supported(message));
            }

            // The query of another cursor may have called this function.
            let outer = self.transaction.read_itself();
            let mut view = current_view(self.shared, self.transaction);
            if let Some(declared) = &snapshot {
                let mut fitted =
                    view_at(self.shared, Some(self.transaction), declared.snapshot_ts());
                fitted.transition.clone_from(&view.transition);
                view = Arc::new(fitted);
            }
            let planned = statement.plan(&view, &self.shared.settings());
            let rows = match (planned, snapshot) {
                (Ok(planned), Some(declared)) if planned.has_locks() => {
                    self.locked_rows(&planned, params, &declared).await
                }
                (Ok(planned), snapshot) => {
                    if let Some(snapshot) = snapshot {
                        self.transaction.read_through(snapshot);
                    }
                    self.all_rows(&planned, params).await
                }
                (Err(error), _) => Err(error),
            };
            if let Some(mut reader) = self.transaction.read_itself() {
                self.transaction.txn.answer_for(&mut reader);
            }
            if let Some(outer) = outer {
                self.transaction.read_through(outer);
            }
            Ok(Box::new(Suspended { reading: None, waiting: rows?, tag: "SELECT 0".to_owned() }))
        })
    }

    fn read(&mut self, mut reading: Box<job::Reading>) -> BoxFuture<'_, SqlResult<Option<Batch>>> {
        Box::pin(async move {
            let rows = query::read_on(self.transaction, &mut reading).await;
            self.transaction.txn.answer_for(&mut reading.reader);
            Ok(rows?.map(|rows| (reading, rows)))
        })
    }
}
