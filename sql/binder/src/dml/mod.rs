//! INSERT, UPDATE, DELETE: the table written to and what every write to it has to do.

mod assign;
mod beside;
mod changed_rows;
mod current_of;
mod delete;
mod find_target;
mod found_rows;
mod indirection;
mod inherited_write;
mod insert;
mod merge;
mod new_rule;
mod on_conflict;
mod pruning;
mod references;
mod result_relation;
mod routes;
mod rule;
mod rule_rows;
mod simple_view;
mod statement;
mod stored_expression;
mod through;
mod update;
mod write_target;

pub(crate) use new_rule::has_row;
pub use new_rule::{BoundRule, RuleOf, bind_rule};
pub(crate) use result_relation::ResultRelation;
pub(crate) use rule::Exception;
pub(crate) use rule_rows::{RuleRows, for_each_given, given_items, rule_table};
pub use simple_view::{rows_of, shown_relation, updatable_columns};
pub(crate) use update::tables_beside;

use crate::Binder;
use crate::errors::syntax_error;
use crate::scope::fold;
use crate::syntax::is_word;
use grammar::node::Step;
use schema::descriptor::Column;
use sqlparser::ast;
use types::{SqlError, SqlResult, sqlstate};

impl Binder<'_> {
    /// Position in the table of a column that is assigned to.
    fn assigned_column(&self, written: &ResultRelation, ident: &ast::Ident) -> SqlResult<usize> {
        let name = fold(ident);
        written.position(&name)?.ok_or_else(|| {
            self.error_at(
                ident.span,
                sqlstate::UNDEFINED_COLUMN,
                format!("column \"{name}\" of relation \"{}\" does not exist", written.name),
            )
        })
    }
}

/// The column that a value goes to, and the steps to the part of it.
fn target(name: &ast::ObjectName) -> SqlResult<(&ast::Ident, Vec<Step<'_>>)> {
    grammar::node::target(name).ok_or_else(|| syntax_error("column name expected"))
}

/// Whether a value of INSERT goes to a part of a column.
fn has_parts(targets: &[(&ast::Ident, Vec<Step<'_>>)]) -> bool {
    targets.iter().any(|(_, steps)| !steps.is_empty())
}

/// The word DEFAULT in place of a value.
pub(crate) fn is_default(expr: &ast::Expr) -> bool {
    matches!(expr, ast::Expr::Identifier(ident) if is_word(ident, "default"))
}

pub(crate) fn generated_only(column: &Column, verb: &str) -> SqlError {
    let detail = format!("Column \"{}\" is a generated column.", column.name);
    default_only(column, verb).with_detail(detail)
}

fn identity_only(column: &Column, verb: &str) -> SqlError {
    let name = &column.name;
    let detail = format!("Column \"{name}\" is an identity column defined as GENERATED ALWAYS.");
    default_only(column, verb).with_detail(detail)
}

/// The error for a value that goes to a column which takes only DEFAULT.
fn default_only(column: &Column, verb: &str) -> SqlError {
    let message = match verb {
        "updated" => format!("column \"{}\" can only be updated to DEFAULT", column.name),
        _ => format!("cannot insert a non-DEFAULT value into column \"{}\"", column.name),
    };
    SqlError::new(sqlstate::GENERATED_ALWAYS, message)
}
