//! Small parts of `sqlparser`'s tree that are built and read in many places: names, constants,
//! arguments.

use sqlparser::ast::{
    Expr, FunctionArg, FunctionArgExpr, Ident, ObjectName, TableAliasColumnDef, Value,
};
use sqlparser::tokenizer::Span;

/// A name as PostgreSQL takes it: in lower case unless it has quotes.
pub(crate) fn folded(name: &Ident) -> String {
    match name.quote_style {
        Some(_) => name.value.clone(),
        None => name.value.to_ascii_lowercase(),
    }
}

/// A name of one word that the grammar makes up.
pub(crate) fn name_of_word(word: &str) -> ObjectName {
    ObjectName::from(vec![Ident::new(word)])
}

/// The words of a name, the schema first.
pub(crate) fn idents_of(name: &ObjectName) -> Vec<Ident> {
    name.0.iter().filter_map(|part| part.as_ident().cloned()).collect()
}

/// A name without its schema.
pub(crate) fn last_ident(name: &ObjectName) -> Option<&Ident> {
    name.0.last()?.as_ident()
}

/// A copy of the name that was found, or an empty one where the tree needs some name.
pub(crate) fn ident_or_empty(name: Option<&Ident>) -> Ident {
    name.cloned().unwrap_or_else(|| Ident::new(""))
}

/// A word that the grammar makes up, as an expression.
pub(crate) fn word_expr(word: &str) -> Expr {
    Expr::Identifier(Ident::new(word))
}

/// A constant that has no place in the text.
pub(crate) fn value_expr(value: Value) -> Expr {
    Expr::Value(value.with_span(Span::empty()))
}

/// An argument without a name.
pub(crate) fn plain_argument(value: Expr) -> FunctionArg {
    FunctionArg::Unnamed(FunctionArgExpr::Expr(value))
}

/// The value of such an argument.
pub(crate) fn argument_expr(argument: &FunctionArg) -> Option<&Expr> {
    match argument {
        FunctionArg::Unnamed(FunctionArgExpr::Expr(value)) => Some(value),
        _ => None,
    }
}

/// A column of an alias that has a name only.
pub(crate) fn untyped_column(name: Ident) -> TableAliasColumnDef {
    TableAliasColumnDef { name, data_type: None }
}
