//! DECLARE: the cursor that it describes.

use super::Portal;
use super::current_row::{CursorRow, with_row_keys};
use super::suspended::Progress;
use crate::common::names;
use crate::common::sink::Format;
use crate::execute::pins;
use crate::prepare::classify::Class;
use crate::prepare::planning::CachedPlan;
use crate::prepare::prepared::Statement;
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use crate::state::listed_cursors::ListedCursor;
use crate::state::restricted;
use crate::state::session_state::SessionState;
use crate::transaction::misplaced;
use executor::spill::CursorRows;
use grammar::ast;
use std::sync::Arc;
use types::{Datum, Settings, SqlError, SqlResult, sqlstate};

/// A cursor whose query has not begun.
pub(crate) struct Declared {
    pub name: String,
    pub portal: Portal,
    pub planned: Arc<CachedPlan>,
}

/// Who declares it.
pub(crate) struct DeclareContext<'a> {
    pub shared: &'a Arc<SessionState>,
    pub view: &'a Arc<StatementContext>,
    pub settings: &'a Settings,
    /// Without a block the transaction ends with DECLARE.
    pub has_block: bool,
}

impl DeclareContext<'_> {
    pub(crate) fn declared(
        &self,
        outer: &Statement,
        declare: &ast::Declare,
        params: &Arc<[Datum]>,
    ) -> SqlResult<Declared> {
        let name = names::fold(&declare.name);

        // As in PostgreSQL, the errors of the query come before those of DECLARE.
        let (statement, planned, current) = self.plan(outer, &declare.query)?;
        check_kind(&planned, declare)?;
        self.check(&name, declare, &planned)?;

        let portal = self.portal(outer, declare, &name, &planned, (statement, current), params);
        Ok(Declared { name, portal, planned })
    }

    /// What speaks against the cursor, besides its query.
    fn check(&self, name: &str, declare: &ast::Declare, planned: &CachedPlan) -> SqlResult<()> {
        let wants_hold = declare.hold;

        // Without a block any cursor without HOLD would end at once.
        if !self.has_block && !wants_hold {
            return Err(misplaced::outside_block("DECLARE CURSOR"));
        }
        if wants_hold && self.shared.is_restricted() {
            return Err(restricted::cannot("create a cursor WITH HOLD"));
        }
        if self.shared.portals.contains(name) {
            return Err(errors::duplicate_cursor(name));
        }

        // Its rows are locked by FETCH, but DECLARE already says that this cannot be.
        if self.shared.modes.lock().is_read_only {
            pins::check_read_only(self.shared, planned)?;
        }
        Ok(())
    }

    fn portal(
        &self,
        outer: &Statement,
        declare: &ast::Declare,
        name: &str,
        planned: &CachedPlan,
        (statement, current): (Statement, CursorRow),
        params: &Arc<[Datum]>,
    ) -> Portal {
        let wants_hold = declare.hold;

        // Rows are kept for those that move back, and the first ones for those that might.
        let can_go_back = !planned.has_locks() && planned.plan.root.runs_backward();
        let can_scroll = declare.scroll.unwrap_or(can_go_back);
        let (number, is_binary) = (self.shared.portals.next(), declare.binary);

        let listed = self.listed(outer, declare, name, can_scroll);

        // The keys of the rows stand behind the columns that the client sees.
        let (hidden, current) = (current.hidden_columns(), Arc::new(current));
        let fields = planned.fields.as_ref().map(|fields| match hidden {
            0 => fields.clone(),
            _ => fields[..fields.len() - hidden].into(),
        });
        self.shared.current_rows.lock().add(name, &current);

        Portal {
            statement: Arc::new(statement),
            params: params.clone(),
            formats: if is_binary { Arc::new([Format::Binary]) } else { Arc::new([]) },
            fields,
            progress: Progress::Fresh,
            number,
            is_held: false,
            wants_hold,
            is_declared: true,
            listing: Some(self.shared.cursors.add(number, listed)),
            kept: (wants_hold || can_scroll).then(|| CursorRows::new(self.shared.limits())),
            keeps_all: wants_hold || declare.scroll == Some(true),
            is_one_way: !can_scroll,
            position: 0,
            undo: Default::default(),
            has_failed: false,
            current: Some(current),
            tables: planned.read_tables(),
        }
    }

    /// What `pg_cursors` shows.
    fn listed(
        &self,
        outer: &Statement,
        declare: &ast::Declare,
        name: &str,
        is_scrollable: bool,
    ) -> ListedCursor {
        ListedCursor {
            name: name.to_owned(),
            statement: outer.text.trim_end_matches(';').trim_end().into(),
            is_holdable: declare.hold,
            is_binary: declare.binary,
            is_scrollable,
            created: self.shared.now_micros(),
        }
    }

    /// The query of a cursor, with its plan. It tells the keys of its rows, if it can.
    fn plan(
        &self,
        outer: &Statement,
        query: &ast::Query,
    ) -> SqlResult<(Statement, Arc<CachedPlan>, CursorRow)> {
        let statement = |query: ast::Query| {
            outer.inner(ast::Statement::Query(Box::new(query)), outer.declared.clone())
        };

        // WHERE CURRENT OF needs the keys of the rows. A query that cannot tell them is planned as
        // it is written.
        if let Some((query, current)) = with_row_keys(query, self.view, &self.shared.database_name)
        {
            let statement = statement(query);
            if let Ok(planned) = statement.plan(self.view, self.settings) {
                return Ok((statement, planned, current));
            }
        }

        let statement = statement(query.clone());
        if statement.class != Class::Plan {
            return Err(SqlError::new(
                sqlstate::SYNTAX_ERROR,
                "SELECT ... INTO is not allowed here",
            ));
        }
        let planned = statement.plan(self.view, self.settings)?;
        Ok((statement, planned, CursorRow::without_tables()))
    }
}

/// Rows that a cursor locks, or writes, are those of its transaction, met once.
fn check_kind(planned: &CachedPlan, declare: &ast::Declare) -> SqlResult<()> {
    if planned.is_write() {
        return Err(SqlError::not_supported(
            "DECLARE CURSOR must not contain data-modifying statements in WITH",
        ));
    }

    // The rows of such a cursor are locked as they are read. So it neither goes back nor outlives
    // its transaction.
    let (message, kind, code) = match !declare.query.locks.is_empty() {
        true if declare.hold => (
            "DECLARE CURSOR WITH HOLD ... FOR UPDATE is not supported",
            "Holdable",
            sqlstate::FEATURE_NOT_SUPPORTED,
        ),
        true if declare.scroll == Some(true) => (
            "DECLARE SCROLL CURSOR ... FOR UPDATE is not supported",
            "Scrollable",
            sqlstate::FEATURE_NOT_SUPPORTED,
        ),
        true if declare.insensitive => (
            "DECLARE INSENSITIVE CURSOR ... FOR UPDATE is not valid",
            "Insensitive",
            sqlstate::INVALID_CURSOR_DEFINITION,
        ),
        _ => return Ok(()),
    };
    let detail = format!("{kind} cursors must be READ ONLY.");
    Err(SqlError::new(code, message).with_detail(detail))
}
