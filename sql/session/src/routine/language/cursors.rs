//! DECLARE, FETCH, MOVE and CLOSE as statements of functions. The cursors are those of the session.

use super::cache::current_view;
use crate::common::names;
use crate::execute::query;
use crate::execute::reading::Reading;
use crate::portal::Portal;
use crate::portal::cursors::{self, Fetched, fetched};
use crate::portal::declare::{DeclareContext, Declared};
use crate::portal::suspended::{Advances, Batch, Suspended};
use crate::prepare::classify::Class;
use crate::prepare::planning::CachedPlan;
use crate::prepare::prepared::Statement;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::BoxFuture;
use grammar::ParsedStatement;
use grammar::ast::{self, SessionCommand};
use std::collections::VecDeque;
use std::sync::Arc;
use types::{Datum, Oid, SqlError, SqlResult};

/// Reads on in portals inside a statement.
pub(crate) struct NestedReader<'a> {
    pub shared: &'a Arc<SessionState>,
    pub transaction: &'a mut Transaction,
}

/// True for the statements that this file runs.
pub(super) fn is_about_cursor(parsed: &ParsedStatement) -> bool {
    use SessionCommand::{Close, Declare, Fetch};
    matches!(parsed.ast, ast::Statement::Session(Declare(_) | Fetch { .. } | Close(_)))
}

impl NestedReader<'_> {
    /// Runs one of them; what FETCH and MOVE have met. `types` and `params`: parameters of the text.
    pub(super) async fn run(
        &mut self,
        parsed: &ParsedStatement,
        text: &str,
        types: &[Oid],
        params: &Arc<[Datum]>,
    ) -> SqlResult<Option<Fetched>> {
        self.shared.check_unrestricted(&parsed.ast)?;

        match &parsed.ast {
            ast::Statement::Session(SessionCommand::Declare(declare)) => {
                let mut outer = Statement::new(text.into(), parsed.clone(), types.to_vec());
                outer.text = text.into();
                self.declare(&outer, declare, params).await?;
            }
            ast::Statement::Session(SessionCommand::Fetch { name, direction, is_move }) => {
                let (shared, name) = (self.shared.clone(), names::fold(name));
                let done = fetched(self, &shared, &name, direction, *is_move).await;
                return done.map(Some);
            }
            ast::Statement::Session(SessionCommand::Close(cursor)) => {
                cursors::close(self.shared, cursor.as_ref())?
            }
            _ => return Err(SqlError::internal("the statement is not about a cursor")),
        }
        Ok(None)
    }

    async fn declare(
        &mut self,
        outer: &Statement,
        declare: &ast::Declare,
        params: &Arc<[Datum]>,
    ) -> SqlResult<()> {
        let view = current_view(self.shared, self.transaction).for_other_readers();
        let settings = self.shared.settings();

        // The cursor lives until the transaction ends, which goes on behind the function.
        let declaring = DeclareContext {
            shared: self.shared,
            view: &view,
            settings: &settings,
            has_block: true,
        };
        let Declared { name, mut portal, planned } = declaring.declared(outer, declare, params)?;
        if planned.is_query() {
            portal.open(Reading::open(self.shared, self.transaction, &planned, params).await?);
        }
        self.shared.portals.put(&name, portal);
        Ok(())
    }

    /// Runs a plan to its end.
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
}

impl Advances for NestedReader<'_> {
    fn begin<'a>(
        &'a mut self,
        portal: &'a Portal,
        _wanted: u64,
    ) -> BoxFuture<'a, SqlResult<Box<Suspended>>> {
        let (statement, params) = (&portal.statement, &portal.params);
        Box::pin(async move {
            if statement.class != Class::Plan {
                let message = "a function cannot read a portal that the client has bound";
                return Err(SqlError::not_supported(message));
            }

            let view = current_view(self.shared, self.transaction);
            let planned = statement.plan(&view, &self.shared.settings())?;
            if planned.is_query() {
                let reading =
                    Reading::open(self.shared, self.transaction, &planned, params).await?;
                return Ok(Suspended::of_query((reading, VecDeque::new())));
            }
            let waiting = self.all_rows(&planned, params).await?;
            Ok(Box::new(Suspended { reading: None, waiting, tag: "SELECT 0".to_owned() }))
        })
    }

    fn read(&mut self, mut reading: Box<Reading>, wanted: u64) -> BoxFuture<'_, SqlResult<Batch>> {
        Box::pin(async move {
            let rows = reading.next(self.transaction, wanted).await?;
            Ok((reading, rows))
        })
    }
}
