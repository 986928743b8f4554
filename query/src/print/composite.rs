//! Rows, arrays, their elements and fields.

use super::Printer;
use super::expr::plain_column;
use crate::plan::expr::{Expr, ExprKind};
use functions::quote_identifier as quoted;
use types::{SqlType, oid};

impl Printer<'_> {
    /// `ROW(a, t.*::t)`, with its type if it has one of its own.
    pub(super) fn row_value(&mut self, items: &[Expr], ty: SqlType) {
        self.out.push_str("ROW(");
        self.list(items, |printer, item| match &item.kind {
            ExprKind::Column(id, _) => printer.column(*id, true),
            _ => printer.expr(item, true),
        });
        self.out.push(')');
        if ty.oid != oid::RECORD {
            self.type_label(ty);
        }
    }

    pub(super) fn array(&mut self, items: &[Expr], ty: SqlType) {
        self.out.push_str("ARRAY[");
        self.exprs(items);
        self.out.push(']');

        // An empty array has no elements that tell its type.
        if items.is_empty() {
            self.type_label(ty);
        }
    }

    /// `a[1][2]`.
    pub(super) fn element(&mut self, value: &Expr, indexes: &[Expr]) {
        self.subscripted(value);
        for index in indexes {
            self.out.push('[');
            self.expr(index, false);
            self.out.push(']');
        }
    }

    /// What subscripts follow: all but names need parentheses.
    pub(super) fn subscripted(&mut self, value: &Expr) {
        let is_name = plain_column(value, &self.written.forms).is_some()
            || matches!(value.kind, ExprKind::Field(..));
        self.in_parentheses_if(!is_name, |printer| printer.expr(value, true));
    }

    pub(super) fn field(&mut self, value: &Expr, at: usize) {
        // `a.b` would be read as a column of table `a`, so the field of a column needs `(a).b`.
        let is_open = matches!(value.kind, ExprKind::Subscript(..) | ExprKind::Field(..));
        self.in_parentheses_if(!is_open, |printer| printer.expr(value, true));

        let ty = types::base_type(value.ty);

        // The fields of a record are known from the query that has made it.
        let recorded = || {
            let number = usize::try_from(ty.typmod).ok().filter(|_| ty.oid == oid::RECORD)?;
            self.written.row_types.get(number)
        };
        let row_type = types::fields_of(ty.oid).or_else(recorded);
        let name = row_type.and_then(|row_type| row_type.fields.get(at)).map(|f| f.name.clone());
        let name = name.map_or_else(|| format!("f{}", at + 1), |name| quoted(&name));
        self.out.push_str(&format!(".{name}"));
    }
}
