//! How values of a column become those of its new type.

use super::NewType;
use crate::ddl::Ddl;
use crate::ddl::alter_column::type_text;
use crate::ddl::rewrite::{CastColumn, ComputeColumn, RowChange};
use crate::session::planning::plan_single;
use crate::session::quote;
use binder::Stored;
use catalog::{Column, Table};
use executor::{Context, RowExpr};
use sqlparser::ast::Expr;
use std::sync::Arc;
use types::{Settings, SqlError, SqlResult, SqlType, sqlstate};

impl Ddl<'_> {
    /// How the values of a column change with its type, if what reads the column allows it.
    pub(super) fn type_change(
        &mut self,
        old: &Arc<Table>,
        new: &NewType<'_>,
    ) -> SqlResult<Box<dyn RowChange>> {
        let &NewType { position, ty: to, using, .. } = new;
        let column = &old.columns[position];
        let from = column.ty;
        if from.oid != to.oid || using.is_some() {
            self.check_rows_not_stored(old)?;
        }
        let change: Box<dyn RowChange> = match using {
            Some(expr) => Box::new(self.using(old, position, to, expr)?),
            None if !is_assignable(from, to) => return Err(not_assignable(column, to)),
            None => Box::new(CastColumn { position, from, to, settings: self.shared.settings() }),
        };
        self.check_type_readers(old, column)?;
        Ok(change)
    }

    /// What USING makes of a row's column.
    fn using(
        &mut self,
        old: &Arc<Table>,
        position: usize,
        to: SqlType,
        expr: &Expr,
    ) -> SqlResult<ComputeColumn> {
        let from = self.check_expression(expr, Some(old), Stored::Transform, to)?;
        let is_undecided = from.oid == types::oid::UNKNOWN;
        if !is_undecided && !is_assignable(from, to) {
            let name = &old.columns[position].name;
            return Err(SqlError::new(
                sqlstate::DATATYPE_MISMATCH,
                format!(
                    "result of USING clause for column \"{name}\" cannot be cast automatically to \
                     type {}",
                    types::format_type(to.oid, -1)
                ),
            )
            .with_hint("You might need to add an explicit cast."));
        }

        let settings = self.shared.settings();

        // A text constant has no type yet: it becomes one of the new type. Where that has a length, the cast would
        // cut the text, so it is left to what the row's column takes.
        let shown = match is_undecided && to.typmod < 0 {
            true => format!("CAST({expr} AS {})", type_text(to)),
            false => expr.to_string(),
        };
        let expr = self.row_expression(old, &shown)?;
        Ok(ComputeColumn { position, expr, to, settings })
    }

    /// An expression over the columns of a table, to be evaluated row by row.
    pub(in crate::ddl) fn row_expression(
        &mut self,
        table: &Table,
        text: &str,
    ) -> SqlResult<RowExpr> {
        let view = self.view();

        // The expression may be one that the catalog keeps.
        let settings = Settings { reads_former_labels: true, ..self.shared.settings() };

        // In a query over the table, the expression finds the columns by their names.
        let sql = format!("SELECT {text} FROM ONLY {}", view.display_name(table.oid));
        let statement = grammar::parse_statement(&sql)?;
        let planned = plan_single(&view, &statement, &sql, &[], &settings)?;
        RowExpr::new(&planned.plan, Context { host: view.for_functions(), settings })
    }
}

/// The text of a value of one type as that of another one.
pub(super) fn cast_text(text: &str, from: SqlType, to: SqlType) -> SqlResult<String> {
    let settings = types::Settings::default();
    let value = types::text::parse(from, text, &settings)?;
    let value = types::cast::cast(value, from, to, false, &settings)?;
    Ok(types::text::to_string(&value, to, &settings))
}

fn not_assignable(column: &Column, to: SqlType) -> SqlError {
    let to = types::format_type(to.oid, -1);
    let message = format!("column \"{}\" cannot be cast automatically to type {to}", column.name);
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message).with_hint(format!(
        "You might need to specify \"USING {}::{to}\".",
        quote::identifier(&column.name)
    ))
}

/// True when values of one type may be stored as the other without being asked to.
fn is_assignable(from: SqlType, to: SqlType) -> bool {
    use types::cast::CastContext::Explicit;
    from.oid == to.oid || types::cast::context(from.oid, to.oid).is_some_and(|c| c != Explicit)
}

/// True when values of one type are stored exactly as those of the other.
pub(super) fn is_widening(from: SqlType, to: SqlType) -> bool {
    use types::oid::{TEXT, VARCHAR};
    let is_text = |ty: SqlType| ty.oid == TEXT || ty.oid == VARCHAR;
    if from == to {
        return true;
    }
    if is_text(from) && is_text(to) {
        // Each `varchar(5)` is a valid `varchar(9)` and a valid `text`, but not the other way round.
        return to.typmod < 0 || (from.typmod >= 0 && from.typmod <= to.typmod);
    }

    // From `numeric(5,2)` to `numeric`: without a limit every value stays as it is.
    from.oid == to.oid && to.typmod < 0
}
