//! Nodes that `sqlparser`'s tree lacks.
//!
//! The tree of another crate takes no new variants, so these nodes stand in variants that
//! PostgreSQL never makes. No other code has to know which: the grammar builds them here, and
//! [`Node::of`] is how they are read.

mod call;
mod collation;
mod index;
mod insert;
mod table;
mod target;
mod window;
mod with;

use crate::parts::idents_of;
use sqlparser::ast::{
    Expr, FunctionArg, Ident, ObjectName, ObjectNamePart, ObjectNamePartFunction, Statement,
    TransactionIsolationLevel, TransactionMode,
};

pub use call::{CAST, ROWS_FROM, RowSource, executed, row_sources};
pub(crate) use call::{EXECUTE, call_of, plain_list, row_source};
pub use collation::{class_of, type_collation};
pub(crate) use collation::{with_class, with_collation};
pub(crate) use index::{index_options, key_options};
pub use index::{is_concurrent_drop, is_on_only, storage_options, storage_options_of_key};
pub(crate) use insert::{arbiter, overriding, with_operator_class};
pub use insert::{arbiter_elements, merge_overriding, split_operator_class};
pub use table::{Like, columns_set_on_delete, likes, row_type, sequence_name, sets_on_update};
pub(crate) use table::{
    add_like, refuse_set_on_update, sequence_called, set_on_delete, set_row_type,
};
pub use target::{Step, target};
pub(crate) use target::{index_step, slice_step};
pub use window::{Exclusion, is_distinct_sets, partition_of};
pub(crate) use window::{distinct_sets, exclude};
pub use with::{Cycle, Search, search_and_cycle};
pub(crate) use with::{add_cycle, add_search};

/// An expression of PostgreSQL's own.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Node<'a> {
    /// `VARIADIC array`, the last argument of a call.
    Variadic(&'a Expr),
    /// `SYMMETRIC bound`, the lower bound of BETWEEN: the bounds may come in either order.
    Symmetric(&'a Expr),
    /// `!! query`: an operator in front of its operand that `sqlparser` has no name for.
    Operator(&'a str, &'a Expr),
    /// `CURRENT OF cursor`, the whole condition of an UPDATE or DELETE.
    CurrentOf(&'a Ident),
}

const VARIADIC: &str = "VARIADIC";
const SYMMETRIC: &str = "SYMMETRIC";
const CURRENT_OF: &str = "CURRENT OF";

impl<'a> Node<'a> {
    /// The node in an expression, if it holds one.
    pub fn of(expr: &'a Expr) -> Option<Node<'a>> {
        let Expr::Prefixed { prefix, value } = expr else { return None };
        match (prefix.value.as_str(), value.as_ref()) {
            (VARIADIC, value) => Some(Node::Variadic(value)),
            (SYMMETRIC, value) => Some(Node::Symmetric(value)),
            (CURRENT_OF, Expr::Identifier(cursor)) => Some(Node::CurrentOf(cursor)),
            // All other nodes begin with a letter, so a symbol is an operator: `!! a`.
            (symbol, operand) if !symbol.starts_with(char::is_alphabetic) => {
                Some(Node::Operator(symbol, operand))
            }
            _ => None,
        }
    }
}

fn prefixed(prefix: Ident, value: Expr) -> Expr {
    Expr::Prefixed { prefix, value: Box::new(value) }
}

pub(crate) fn variadic(array: Expr) -> Expr {
    prefixed(Ident::new(VARIADIC), array)
}

pub(crate) fn symmetric(bound: Expr) -> Expr {
    prefixed(Ident::new(SYMMETRIC), bound)
}

pub(crate) fn operator(symbol: &str, operand: Expr) -> Expr {
    prefixed(Ident::new(symbol), operand)
}

pub(crate) fn current_of(cursor: Ident) -> Expr {
    prefixed(Ident::new(CURRENT_OF), Expr::Identifier(cursor))
}

/// The star of `(record).*`: a field without quotes that is called so.
pub fn is_star(field: &Ident) -> bool {
    field.quote_style.is_none() && field.value == "*"
}

fn name_in(expr: &Expr) -> Option<Ident> {
    match expr {
        Expr::Identifier(name) => Some(name.clone()),
        _ => None,
    }
}

/// A part of a name that is a call. PostgreSQL has no such names, so other things are kept in them.
fn call_part(name: &str, args: Vec<FunctionArg>) -> ObjectNamePart {
    ObjectNamePart::Function(ObjectNamePartFunction { name: Ident::new(name), args })
}

/// A name with its schema, where the tree has a place for an expression only.
fn name_expr(name: &ObjectName) -> Expr {
    Expr::CompoundIdentifier(idents_of(name))
}

/// The name in such an expression.
fn qualified_name_in(expr: &Expr) -> Option<ObjectName> {
    let Expr::CompoundIdentifier(names) = expr else { return None };
    Some(ObjectName::from(names.clone()))
}

/// PREPARE TRANSACTION: a return to a savepoint with AND CHAIN, which no text can say. The name is the identifier.
pub(crate) fn first_phase(identifier: String) -> Statement {
    Statement::Rollback { chain: true, savepoint: Some(Ident::with_quote('\'', identifier)) }
}

/// The identifier, if a statement is PREPARE TRANSACTION.
pub fn first_phase_in(statement: &Statement) -> Option<&str> {
    match statement {
        Statement::Rollback { chain: true, savepoint: Some(name) }
            if name.quote_style == Some('\'') =>
        {
            Some(&name.value)
        }
        _ => None,
    }
}

/// The tree has no place for DEFERRABLE, and PostgreSQL has no isolation level SNAPSHOT. So that level
/// stands once for DEFERRABLE, and twice for NOT DEFERRABLE.
const DEFERRABLE: TransactionMode =
    TransactionMode::IsolationLevel(TransactionIsolationLevel::Snapshot);

/// Says DEFERRABLE or NOT DEFERRABLE in a list of modes. The last word counts.
pub(crate) fn set_deferrable(modes: &mut Vec<TransactionMode>, is_deferrable: bool) {
    modes.retain(|mode| *mode != DEFERRABLE);
    modes.extend(std::iter::repeat_n(DEFERRABLE, if is_deferrable { 1 } else { 2 }));
}

/// What a mode of this list says, if it is DEFERRABLE or NOT DEFERRABLE.
pub fn deferrable(mode: &TransactionMode, modes: &[TransactionMode]) -> Option<bool> {
    (*mode == DEFERRABLE).then(|| modes.iter().filter(|mode| **mode == DEFERRABLE).count() == 1)
}
