//! Column definitions: types, SERIAL, defaults, identity, and the constraints written beside them.
//!
//! * `option`: what stands behind the type, `beside`: constraints among it.
//! * `place`: a planned column gets its place in the table, and its sequence.
//! * `names`: names of columns and constraints.
//! * `valid_type`: which types a column can have.

mod beside;
mod names;
mod option;
mod place;
mod valid_type;

pub(super) use names::{
    SYSTEM_COLUMNS, check_column_name, constraint_exists, constraint_name, has_constraint,
    is_system_column,
};
pub(crate) use place::next_value_of;
pub(super) use valid_type::{check_column_type, check_not_inside, is_made_of};

use super::Ddl;
use super::place::placed;
use crate::session::names::fold;
use catalog::Column;
use sqlparser::ast::{ColumnDef, ColumnOption, SequenceOptions, TableConstraint};
use sqlparser::tokenizer::Span;
use types::{SqlError, SqlResult, SqlType, sqlstate};
use valid_type::serial_type;

/// A column as its definition says, before it has a place in a table.
pub(super) struct ColumnPlan {
    pub(super) column: Column,
    /// A sequence to make and own: its options.
    pub(super) sequence: Option<Vec<SequenceOptions>>,
    /// SERIAL has a default already.
    is_serial: bool,
    /// Constraints beside the column, as constraints of the table.
    pub(super) constraints: Vec<TableConstraint>,
    /// Expressions to be checked once all columns are known.
    pub(super) default: Option<sqlparser::ast::Expr>,
    pub(super) generated: Option<sqlparser::ast::Expr>,
    /// Where the definition begins: its name.
    span: Span,
}

impl ColumnPlan {
    /// A column without any options.
    pub(super) fn of(column: Column) -> ColumnPlan {
        ColumnPlan {
            column,
            sequence: None,
            is_serial: false,
            constraints: Vec::new(),
            default: None,
            generated: None,
            span: Span::empty(),
        }
    }

    /// True for DEFAULT, and for SERIAL, which stands for one.
    fn has_default(&self) -> bool {
        self.is_serial || self.default.is_some()
    }
}

impl Ddl<'_> {
    /// Reads one column definition of this table.
    pub(super) fn plan_column(&mut self, table: &str, def: &ColumnDef) -> SqlResult<ColumnPlan> {
        let name = fold(&def.name);
        check_column_name(&name)?;

        // SERIAL is no type: it stands for an integer with a sequence.
        let serial = serial_type(&def.data_type);
        let ty = match serial {
            Some(ty) => ty,
            None => self.written_type(def)?,
        };
        check_column_type(&name, ty)?;
        let mut plan = ColumnPlan {
            sequence: serial.map(|_| Vec::new()),
            is_serial: serial.is_some(),
            span: def.name.span,
            ..ColumnPlan::of(Column::new(0, 0, &name, ty))
        };

        // SERIAL implies NOT NULL.
        plan.column.is_not_null = serial.is_some();
        let mut nullable = false;
        for option in &def.options {
            if matches!(option.option, ColumnOption::Null) {
                nullable = true;
            }
            self.column_option(table, &mut plan, option.name.as_ref(), &option.option)?;

            // Checked after each option, since the error points to the one that is too many.
            self.check_one_source(table, &plan, &option.option)?;
        }

        // `a serial NULL` contradicts itself, since SERIAL implies NOT NULL.
        if nullable && plan.column.is_not_null {
            let error = null_and_not_null(&name, table);
            return Err(placed(error, self.sql, |places| places.word(def.name.span, "NULL", 1)));
        }
        Ok(plan)
    }

    fn written_type(&mut self, def: &ColumnDef) -> SqlResult<SqlType> {
        binder::data_type(&def.data_type, &*self.view())
            .map_err(|e| placed(e, self.sql, |places| places.after(def.name.span)))
    }
}

/// The error for a column with both NULL and NOT NULL.
fn null_and_not_null(name: &str, table: &str) -> SqlError {
    SqlError::new(
        sqlstate::SYNTAX_ERROR,
        format!(
            "conflicting NULL/NOT NULL declarations for column \"{name}\" of table \"{table}\""
        ),
    )
}
