//! Where COPY FROM puts its rows: straight into the transaction's write buffer, or, for tables
//! with checks, foreign keys or computed columns, through an INSERT plan.

mod gathered;
mod put;
mod way;

use super::direct::Direct;
use super::insert::insert_plan;
use super::key_lines::KeyLines;
use super::named_columns::{find_table, positions};
use crate::session::pins;
use crate::session::planning::{Planned, plan_single};
use crate::session::shared::Shared;
use crate::session::transaction::Transaction;
use crate::session::view::SessionView;
use catalog::Table;
use gathered::Gathered;
use sqlparser::ast::{Ident, ObjectName};
use std::sync::Arc;
use types::{SqlResult, SqlType};
use way::{check_allowed, direct, needs_one_statement};

/// The table and columns that COPY FROM fills.
pub(super) struct Target {
    pub(super) table: Arc<Table>,
    /// Positions of the named columns in the table.
    pub(super) positions: Vec<usize>,
    /// Text of a condition: rows for which it is not true are left out.
    pub(super) condition: Option<String>,
    pub(super) view: Arc<SessionView>,
    way: Way,
}

enum Way {
    /// Straight into the write buffer.
    Direct(Box<Direct>),
    /// An INSERT with one parameter a column.
    Plan(Arc<Planned>),
    /// All rows, for one INSERT at the end: where the table needs that, or there is a condition.
    Gathered(Gathered),
}

/// The name of the rows of COPY in that INSERT.
pub(super) const ROWS: &str = "copied rows";

impl Target {
    pub(super) async fn new(
        shared: &Arc<Shared>,
        tx: &mut Transaction,
        view: &Arc<SessionView>,
        name: &ObjectName,
        columns: &[Ident],
        condition: Option<&str>,
    ) -> SqlResult<Target> {
        // COPY is no INSERT: rules do not act on it.
        let view = &Arc::new(view.without_rules());
        let table = find_table(shared, view, name)?;
        let positions = positions(&table, columns)?;
        check_allowed(shared, tx, view, (&table, &positions))?;

        // From here on, no other session can change the table.
        pins::pin_table(shared, tx, &view.catalog, table.oid).await?;
        let condition = condition.map(str::to_owned);
        let way = match direct(shared, tx, view, &table, &positions).await? {
            _ if needs_one_statement(&table) || condition.is_some() => {
                Way::Gathered(Gathered::default())
            }
            Some(way) => way,
            None => Way::Plan(insert_plan(shared, view, &table, &positions)?),
        };
        let target = Target { table, positions, condition, view: view.clone(), way };
        if target.condition.is_some() {
            target.check_condition(shared)?;
        }
        Ok(target)
    }

    /// The errors of the condition come before the data.
    fn check_condition(&self, shared: &Shared) -> SqlResult<()> {
        let (view, sql) = self.gathered_insert(Vec::new());
        let statement = grammar::parse_statement(&sql)?;
        let planned = plan_single(&view, &statement, &sql, &[], &shared.settings());
        planned.map_err(|mut error| {
            error.position = None;
            error
        })?;
        Ok(())
    }

    /// `None` if one statement writes all rows: nothing tells then which of them a key belongs to.
    pub(super) fn key_lines(&self) -> Option<Box<KeyLines>> {
        let is_gathered = matches!(self.way, Way::Gathered(_));
        (!is_gathered).then(|| Box::new(KeyLines::new(&self.table.name)))
    }

    /// Type and name of the n-th column of the data.
    pub(super) fn column(&self, at: usize) -> (&str, SqlType) {
        let column = &self.table.columns[self.positions[at]];
        (&column.name, column.ty)
    }
}
