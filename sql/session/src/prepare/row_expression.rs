//! Expressions over the columns of a table that are evaluated row by row, without a statement.

use crate::prepare::planning::plan_single;
use crate::resolve::statement_context::StatementContext;
use crate::resolve::stored::{computed_text, query_text};
use catalog::{Column, POSTGRES_ROLE, Table};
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
        // The expression may be one that the catalog keeps.
        let settings = Settings { reads_former_labels: true, ..self.shared.settings() };

        // In a query over the table, the expression finds the columns by their names. The caller brings the rows, so
        // policies have no part in it.
        let sql = format!("SELECT {text} FROM ONLY {}", self.display_name(table.oid));
        let view = if table.row_security { &Arc::new(self.of_role(POSTGRES_ROLE)) } else { self };
        let planned = plan_single(view, &grammar::parse_statement(&sql)?, &sql, &[], &settings)?;
        RowExpr::new(&planned.plan, self.execution_context(settings))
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

    /// Plans what a generated column holds, or the hidden column of an indexed expression.
    pub fn computed_expression(
        self: &Arc<Self>,
        table: &Table,
        column: &Column,
    ) -> SqlResult<RowExpr> {
        self.assigned_expression(table, &computed_text(table, column), column.ty)
    }
}
