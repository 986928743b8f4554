//! INSERT, UPDATE, DELETE: the table written to and what every write to it has to do.

mod assign;
mod beside;
mod changed_rows;
mod current_of;
mod delete;
mod find_target;
mod found_rows;
mod index_upkeep;
mod indirection;
mod inherited_write;
mod insert;
mod merge;
mod merge_target;
mod new_rule;
mod on_conflict;
mod references;
mod result_relation;
mod returning;
mod routes;
mod rule;
mod rule_rows;
mod settings_rules;
mod simple_view;
mod statement;
mod stored_expression;
mod through;
mod update;
mod write_target;

pub(crate) use merge::{clause_scope, has_clause};
pub(crate) use new_rule::has_row;
pub use new_rule::{BoundRule, RuleOf, bind_rule};
pub(crate) use result_relation::ResultRelation;
pub(crate) use returning::RowImage;
pub use routes::bind_leaf;
pub(crate) use rule::Exception;
pub use rule::event_of;
pub(crate) use rule_rows::{RuleRows, for_each_given, given_items, rule_table};
pub use simple_view::{rows_of, shown_relation, updatable_columns};

use crate::Binder;
use crate::query::BoundQuery;
use crate::scope::{Scope, fold};
use grammar::ast::{self, ColumnTarget, Dml};
use plan::Command;
use schema::descriptor::Column;
use types::{SqlError, SqlResult, sqlstate};

impl Binder<'_> {
    pub(crate) fn dml(&mut self, dml: &Dml, scope: &Scope<'_>) -> SqlResult<BoundQuery> {
        match dml {
            _ if self.is_recording() => self.record_write(dml, scope),
            Dml::Insert(insert) => self.insert(insert, scope),
            Dml::Update(update) => self.update(update, scope),
            Dml::Delete(delete) => self.delete(delete, scope),
            Dml::Merge(merge) => self.merge(merge, scope),
        }
    }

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

/// Whether a value of INSERT goes to a part of a column.
fn has_parts(targets: &[ColumnTarget]) -> bool {
    targets.iter().any(|target| !target.indirection.is_empty())
}

/// The word DEFAULT in place of a value.
pub(crate) fn is_default(expr: &ast::Expr) -> bool {
    matches!(expr, ast::Expr::Default(_))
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

pub(crate) fn command_of(dml: &Dml) -> Command {
    match dml {
        Dml::Insert(_) => Command::Insert,
        Dml::Update(_) => Command::Update,
        Dml::Delete(_) => Command::Delete,
        Dml::Merge(_) => Command::Merge,
    }
}
