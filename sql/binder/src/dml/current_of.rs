//! Which rows UPDATE and DELETE change: those of a condition, or the one on which a cursor stands.

use super::result_relation::ResultRelation;
use crate::Binder;
use crate::make::{oid_constant, session_call};
use crate::scope::{Scope, fold};
use grammar::ast;
use plan::expr::{ColId, Expr};
use types::{Datum, SqlError, SqlResult, SqlType, oid};

impl Binder<'_> {
    /// `WHERE condition`, or `WHERE CURRENT OF cursor`: the row's key is the cursor's.
    pub(super) fn rows_to_change(
        &mut self,
        selection: &ast::Expr,
        written: &ResultRelation,
        row_key: ColId,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let ast::Expr::CurrentOf(cursor) = selection else {
            return self.condition(selection, "WHERE", scope);
        };
        if written.is_view() {
            return Err(SqlError::not_supported("WHERE CURRENT OF on a view is not implemented"));
        }

        // In code a variable may hold the name of the cursor.
        let named = Expr::constant(Datum::Text(fold(cursor).into()), SqlType::TEXT);
        let variable = self.variable(std::slice::from_ref(cursor))?;
        let cursor = variable.filter(|name| name.ty.oid == oid::REFCURSOR).unwrap_or(named);

        // The row of a cursor is known only when the statement runs.
        let table = oid_constant(written.table.oid);
        let wanted = session_call("cursor_row", vec![cursor, table], SqlType::BYTEA);
        self.operator("=", Expr::column(row_key, SqlType::BYTEA), wanted)
    }
}
