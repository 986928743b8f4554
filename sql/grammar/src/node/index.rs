//! Options of indexes, and of keys that have one.

use super::{name_expr, qualified_name_in};
use crate::parts::{name_of_word, word_expr};
use sqlparser::ast::{
    BinaryOperator, CreateIndex, Expr, IndexOption, ObjectType, SqlOption, Statement,
};

/// `WITH (fillfactor = 50)` of CREATE INDEX.
pub fn storage_options(create: &CreateIndex) -> Vec<SqlOption> {
    create.with.iter().filter_map(option_in_comparison).collect()
}

fn option_in_comparison(expr: &Expr) -> Option<SqlOption> {
    // `index_options` keeps each option as a comparison: `fillfactor = 50`.
    let Expr::BinaryOp { left, op: BinaryOperator::Eq, right } = expr else { return None };
    Some(SqlOption::KeyValue { key: qualified_name_in(left)?, value: right.as_ref().clone() })
}

pub(crate) fn index_options(options: Vec<SqlOption>) -> Vec<Expr> {
    // The tree has a place for expressions only, so an option becomes a comparison.
    options.into_iter().filter_map(comparison_of).collect()
}

fn comparison_of(option: SqlOption) -> Option<Expr> {
    let SqlOption::KeyValue { key, value } = option else { return None };
    let (left, right) = (Box::new(name_expr(&key)), Box::new(value));
    Some(Expr::BinaryOp { left, op: BinaryOperator::Eq, right })
}

/// The same of PRIMARY KEY and UNIQUE.
pub fn storage_options_of_key(options: &[IndexOption]) -> Vec<SqlOption> {
    options.iter().filter_map(option_in_comment).collect()
}

fn option_in_comment(option: &IndexOption) -> Option<SqlOption> {
    let IndexOption::Comment(text) = option else { return None };
    let (key, value) = text.split_once('=')?;
    Some(SqlOption::KeyValue { key: name_of_word(key), value: word_expr(value.trim_matches('\'')) })
}

/// The tree has a place for comments only.
pub(crate) fn key_options(options: &[SqlOption]) -> Vec<IndexOption> {
    let option = |option: &SqlOption| match option {
        SqlOption::KeyValue { key, value } => Some(IndexOption::Comment(format!("{key}={value}"))),
        _ => None,
    };
    options.iter().filter_map(option).collect()
}

/// `DROP INDEX CONCURRENTLY`. The tree has no place for it, and PURGE is none of PostgreSQL's words.
pub fn is_concurrent_drop(statement: &Statement) -> bool {
    matches!(statement, Statement::Drop { object_type: ObjectType::Index, purge: true, .. })
}

/// `CREATE INDEX … ON ONLY t`. The tree has no place for it, and ASYNC is none of PostgreSQL's
/// words.
pub fn is_on_only(create: &CreateIndex) -> bool {
    create.r#async
}
