//! The columns, expressions and kinds of a statistics object.

use crate::ddl::Ddl;
use crate::ddl::columns::SYSTEM_COLUMNS;
use crate::ddl::rename::missing_column;
use crate::session::names::fold;
use binder::Stored;
use catalog::{ColumnId, StatisticsExpression, Table};
use sqlparser::ast::{Expr, Ident};
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType, sqlstate};

/// Most columns of a statistics object.
const COLUMNS_MAX: usize = 8;
/// Letters of the kinds, in the order of `stxkind`.
const ALL_KINDS: &str = "dfm";

impl Ddl<'_> {
    /// The columns and expressions of a new object.
    pub(super) fn statistics_parts(
        &mut self,
        table: &Arc<Table>,
        elements: &[Expr],
    ) -> SqlResult<(Vec<ColumnId>, Vec<StatisticsExpression>)> {
        if elements.len() > COLUMNS_MAX {
            let message = format!("cannot have more than {COLUMNS_MAX} columns in statistics");
            return Err(SqlError::new(sqlstate::TOO_MANY_COLUMNS, message));
        }

        let mut columns: Vec<ColumnId> = Vec::new();
        let mut expressions = Vec::new();
        for element in elements {
            if let Expr::Identifier(name) = element {
                let column = column_of(table, &fold(name))?;
                if columns.contains(&column) {
                    return Err(listed_twice("column name"));
                }
                columns.push(column);
                continue;
            }

            let expression = self.statistics_expression(table, element)?;

            // The kept texts are compared: `a+b` and `(a + b)` are the same expression.
            if expressions.iter().any(|known: &StatisticsExpression| known.text == expression.text)
            {
                return Err(listed_twice("expression"));
            }
            expressions.push(expression);
        }

        // The statistics of a single column are there already, but not those of an expression.
        if columns.len() + expressions.len() < 2 && expressions.is_empty() {
            let message = "extended statistics require at least 2 columns";
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }

        // PostgreSQL keeps the columns in the order of the table.
        columns.sort_unstable();
        Ok((columns, expressions))
    }

    fn statistics_expression(
        &mut self,
        table: &Arc<Table>,
        element: &Expr,
    ) -> SqlResult<StatisticsExpression> {
        let (stored, none) = (Stored::Statistics, SqlType::UNKNOWN);
        let ty = self.check_expression(element, Some(table), stored, none)?;
        let text = self.stored_text(element, Some(table), ty)?;
        Ok(StatisticsExpression { text, ty, unknown: Default::default() })
    }
}

/// The letters of the kinds that a new object has.
pub(super) fn kinds_of(
    names: &[Ident],
    columns: &[ColumnId],
    expressions: &[StatisticsExpression],
) -> SqlResult<String> {
    // `CREATE STATISTICS s ON (a + b) FROM t`: kinds are about several columns.
    let is_single = columns.is_empty() && expressions.len() == 1;
    if is_single && !names.is_empty() {
        return Err(SqlError::new(
            sqlstate::INVALID_PARAMETER_VALUE,
            "when building statistics on a single expression, statistics kinds may not be \
             specified",
        ));
    }

    // The values of expressions are looked at in any case, and alone they have nothing else.
    let mut kinds = if is_single { String::new() } else { named_kinds(names)? };
    if !expressions.is_empty() {
        kinds.push('e');
    }
    Ok(kinds)
}

fn column_of(table: &Table, name: &str) -> SqlResult<ColumnId> {
    if let Some(column) = table.column_named(name) {
        return Ok(column.id);
    }
    if SYSTEM_COLUMNS.contains(&name) {
        let message = "statistics creation on system columns is not supported";
        return Err(SqlError::not_supported(message));
    }
    Err(missing_column(name))
}

fn named_kinds(names: &[Ident]) -> SqlResult<String> {
    if names.is_empty() {
        return Ok(ALL_KINDS.to_owned());
    }
    let mut wanted = Vec::with_capacity(names.len());
    for name in names {
        wanted.push(match fold(name).as_str() {
            "ndistinct" => 'd',
            "dependencies" => 'f',
            "mcv" => 'm',
            other => {
                let message = format!("unrecognized statistics kind \"{other}\"");
                return Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
            }
        });
    }

    // The catalog lists the kinds in this order, whatever the order of the statement.
    Ok(ALL_KINDS.chars().filter(|kind| wanted.contains(kind)).collect())
}

fn listed_twice(what: &str) -> SqlError {
    SqlError::new(sqlstate::DUPLICATE_COLUMN, format!("duplicate {what} in statistics definition"))
}
