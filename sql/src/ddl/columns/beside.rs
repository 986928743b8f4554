//! Constraints that stand beside their column.

use super::ColumnPlan;
use sqlparser::ast::{
    CheckConstraint, ColumnOption, ForeignKeyConstraint, Ident, PrimaryKeyConstraint,
    TableConstraint, UniqueConstraint,
};
use types::{SqlError, SqlResult};

/// A constraint that stands beside its column, as one of the table.
pub(super) fn beside_column(
    plan: &ColumnPlan,
    constraint_name: Option<&Ident>,
    option: &ColumnOption,
) -> SqlResult<TableConstraint> {
    // With the span, errors about the constraint point to the column.
    let own_name = || Ident { span: plan.span, ..Ident::with_quote('"', &plan.column.name) };
    let own = || vec![index_column(own_name())];
    Ok(match option {
        // `a int PRIMARY KEY` says the same as `PRIMARY KEY (a)` at the end.
        ColumnOption::PrimaryKey(key) => TableConstraint::PrimaryKey(PrimaryKeyConstraint {
            name: constraint_name.cloned(),
            columns: own(),
            ..key.clone()
        }),
        ColumnOption::Unique(unique) => TableConstraint::Unique(UniqueConstraint {
            name: constraint_name.cloned(),
            columns: own(),
            ..unique.clone()
        }),
        ColumnOption::ForeignKey(key) => TableConstraint::ForeignKey(ForeignKeyConstraint {
            name: constraint_name.cloned(),
            columns: vec![own_name()],
            ..key.clone()
        }),
        // The check of a column may read other columns too, so it belongs to the table.
        ColumnOption::Check(check) => TableConstraint::Check(CheckConstraint {
            name: constraint_name.cloned(),
            ..check.clone()
        }),
        other => {
            return Err(SqlError::not_supported(format!("column option {other} is not supported")));
        }
    })
}

fn index_column(name: Ident) -> sqlparser::ast::IndexColumn {
    sqlparser::ast::IndexColumn {
        column: sqlparser::ast::OrderByExpr {
            expr: sqlparser::ast::Expr::Identifier(name),
            options: sqlparser::ast::OrderByOptions { sort: None, nulls_first: None },
            with_fill: None,
        },
        operator_class: None,
    }
}
