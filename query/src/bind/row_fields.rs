//! Fields of records: `(record).name` and `(record).*`.

use super::Binder;
use super::expr::call_name::CallName;
use super::notes::Meaning;
use crate::plan::expr::{Expr, ExprKind};
use sqlparser::ast;
use types::{Field, RowType, SqlError, SqlResult, SqlType, oid, sqlstate};

impl Binder<'_> {
    /// `(record).name`.
    pub(super) fn field(&mut self, record: Expr, name: &ast::Ident) -> SqlResult<Expr> {
        let wanted = super::scope::fold(name);

        // For example `(1).a`.
        if !is_row(record.ty) {
            return Err(self.place(not_composite(&wanted, record.ty), name.span));
        }

        let row_type = self.row_type(record.ty);
        let at = row_type.as_ref().and_then(|row_type| row_type.position(&wanted));
        let (Some(row_type), Some(at)) = (row_type, at) else {
            // Where f is no field, `row.f` may be the function f of the row.
            if let Some(value) = self.called_as_field(&record, name)? {
                return Ok(value);
            }
            return Err(self.no_field(record.ty, name));
        };
        let ty = types::plain_type(record.ty).oid;
        self.note(name.span, name.span, || Meaning::Field(ty, wanted));
        Ok(field_at(record, &row_type, at))
    }

    fn no_field(&self, record: SqlType, name: &ast::Ident) -> SqlError {
        let wanted = super::scope::fold(name);

        // A record has no name of its own, so PostgreSQL has another message for it.
        let message = match record.oid {
            oid::RECORD => {
                format!("could not identify column \"{wanted}\" in record data type")
            }
            ty => {
                let ty = types::sql_name(ty);
                format!("column \"{wanted}\" not found in data type {ty}")
            }
        };
        self.error_at(name.span, sqlstate::UNDEFINED_COLUMN, message)
    }

    /// `row.f`, where f is no field: the function f of the row.
    pub(super) fn called_as_field(
        &mut self,
        row: &Expr,
        name: &ast::Ident,
    ) -> SqlResult<Option<Expr>> {
        let wanted = super::scope::fold(name);

        // Mostly there is no function of this name, and then the row need not be looked at.
        let name = CallName::plain(&wanted, name.span);
        if !self.has_function(&name) || !self.takes_row(&name, row)? {
            return Ok(None);
        }
        self.call(&name, vec![row.clone()]).map(Some)
    }

    /// `(record).*`: all fields by their names.
    pub(super) fn all_fields(&mut self, record: Expr) -> SqlResult<Vec<(String, Expr)>> {
        if !is_row(record.ty) {
            return Err(SqlError::new(
                sqlstate::WRONG_OBJECT_TYPE,
                format!("type {} is not composite", record.ty),
            ));
        }

        // Records that a function returns without a definition have unknown fields.
        let Some(row_type) = self.row_type(record.ty) else {
            return Err(SqlError::new(
                sqlstate::UNDEFINED_COLUMN,
                "the fields of this record are not known",
            ));
        };
        let field = |(at, field): (usize, &Field)| {
            (field.name.to_string(), field_at(record.clone(), &row_type, at))
        };
        Ok(row_type.fields.iter().enumerate().map(field).collect())
    }
}

/// Whether values of the type have fields.
fn is_row(ty: SqlType) -> bool {
    types::is_row_type(types::base_oid(ty.oid))
}

fn not_composite(field: &str, ty: SqlType) -> SqlError {
    let ty = ty.name();
    let message =
        format!("column notation .{field} applied to type {ty}, which is not a composite type");
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
}

/// A field of a record; of one that is put together here the value itself.
pub(super) fn field_at(record: Expr, row_type: &RowType, at: usize) -> Expr {
    let ty = row_type.fields[at].ty;
    match record.kind {
        // `(ROW(a, b)).f1` is `a`, so no record has to be made.
        ExprKind::Row(_, mut values) => values.swap_remove(at),
        kind => {
            let record = Expr::new(kind, record.ty);
            Expr::new(ExprKind::Field(Box::new(record), at), ty)
        }
    }
}
