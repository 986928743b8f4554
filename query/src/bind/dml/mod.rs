//! INSERT, UPDATE, DELETE: the table written to and what every write to it has to do.

mod arbiter;
mod array_part;
mod assign;
mod beside;
mod changed_rows;
mod current_of;
mod delete;
mod doing;
mod exception;
mod find_target;
mod found_rows;
mod insert;
mod insert_source;
mod insert_value;
mod insert_values;
mod json_part;
mod merge;
mod merge_when;
mod moves;
mod new_rule;
mod on_conflict;
mod part;
mod part_rows;
mod part_values;
mod partition_key;
mod references;
mod routes;
mod rule;
mod rule_action;
mod rule_rows;
mod ruled;
mod simple_view;
mod single_row;
mod spread;
mod stored_expression;
mod through;
mod update;
mod write_target;
mod written;

pub(in crate::bind) use exception::Exception;
pub(in crate::bind) use new_rule::has_row;
pub use new_rule::{BoundRule, RuleOf, bind_rule};
pub(in crate::bind) use rule_rows::{RuleRows, for_each_given, given_items, rule_table};
pub use simple_view::{rows_of, shown_relation, updatable_columns};
pub(super) use update::tables_beside;
pub(super) use written::Written;

use super::Binder;
use super::errors::syntax_error;
use super::scope::fold;
use super::syntax::is_word;
use catalog::descriptor::Column;
use grammar::node::Step;
use sqlparser::ast;
use types::{SqlError, SqlResult, sqlstate};

impl Binder<'_> {
    /// Position in the table of a column that is assigned to.
    fn assigned_column(&self, written: &Written, ident: &ast::Ident) -> SqlResult<usize> {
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
pub(in crate::bind) fn is_default(expr: &ast::Expr) -> bool {
    matches!(expr, ast::Expr::Identifier(ident) if is_word(ident, "default"))
}

pub(super) fn generated_only(column: &Column, verb: &str) -> SqlError {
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
