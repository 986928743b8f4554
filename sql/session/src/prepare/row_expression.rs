//! Expressions over the columns of a table that are evaluated row by row, without a statement.

use crate::access::ServerQuery;
use crate::prepare::planning::plan_server_query;
use crate::resolve::statement_context::StatementContext;
use crate::resolve::stored::{computed_text, next_value_of, query_text};
use catalog::{Column, Oid, Table};
use executor::{Context, RowExpr};
use std::sync::Arc;
use types::{Names, Settings, SqlResult, SqlType};

impl StatementContext {
    /// What a plan runs with. Functions look up text search configurations and other names through its settings.
    pub fn execution_context(self: &Arc<Self>, settings: Settings) -> Context {
        let host = self.for_functions();
        Context { settings: Settings { names: Some(Names(host.clone())), ..settings }, host }
    }

    /// The settings under which values are cast or printed outside of a plan.
    pub fn cast_settings(self: &Arc<Self>) -> Settings {
        self.execution_context(self.shared.settings()).settings
    }

    /// Plans an expression as a query would write it.
    pub fn row_expression(self: &Arc<Self>, table: &Table, text: &str) -> SqlResult<RowExpr> {
        // In a query over the table, the expression finds the columns by their names. The caller brings the rows.
        let sql = format!("SELECT {text} FROM ONLY {}", self.display_name(table.oid));
        let planned =
            plan_server_query(self, ServerQuery::new(&sql, &[table.oid]).with_session_names())?;
        RowExpr::new(&planned.plan, self.execution_context(self.server_settings()))
    }

    /// Plans an expression as a query of the server writes it, whatever the session's search path is.
    pub fn server_expression(self: &Arc<Self>, table: &Table, text: &str) -> SqlResult<RowExpr> {
        let sql = format!("SELECT {text} FROM ONLY {}", self.display_name(table.oid));
        let planned = plan_server_query(self, ServerQuery::new(&sql, &[table.oid]))?;
        RowExpr::new(&planned.plan, self.execution_context(self.server_settings()))
    }

    /// Plans an expression that the catalog keeps.
    pub fn stored_expression(self: &Arc<Self>, table: &Table, stored: &str) -> SqlResult<RowExpr> {
        self.row_expression(table, &query_text(self, stored, table)?)
    }

    /// Plans an expression whose value is assigned to a column of this type.
    pub fn assigned_expression(
        self: &Arc<Self>,
        table: &Table,
        text: &str,
        ty: SqlType,
    ) -> SqlResult<RowExpr> {
        self.row_expression(table, &grammar::assignment_reference(text, ty.oid, ty.typmod))
    }

    /// Plans the next value of an identity column. It is no call of the user's, and needs no EXECUTE.
    pub fn identity_expression(
        self: &Arc<Self>,
        table: &Table,
        sequence: Oid,
        ty: SqlType,
    ) -> SqlResult<RowExpr> {
        let value = grammar::assignment_reference(&next_value_of(sequence), ty.oid, ty.typmod);
        let sql = format!("SELECT {value} FROM ONLY {}", self.display_name(table.oid));
        let planned =
            plan_server_query(self, ServerQuery::new(&sql, &[table.oid]).without_execute_checks())?;
        RowExpr::new(&planned.plan, self.execution_context(self.server_settings()))
    }

    /// Plans what a generated column holds, or the hidden column of an indexed expression.
    pub fn computed_expression(
        self: &Arc<Self>,
        table: &Table,
        column: &Column,
    ) -> SqlResult<RowExpr> {
        let view = if column.is_hidden { &Arc::new(self.for_indexes_of(table)) } else { self };
        view.assigned_expression(table, &computed_text(table, column), column.ty)
    }
}
