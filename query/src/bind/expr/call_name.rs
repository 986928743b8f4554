//! The name of a called function, and what it says by itself.

use crate::bind::scope::fold;
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use types::{Oid, SqlError, SqlResult, sqlstate};

/// A call's name, taken apart.
#[derive(Clone, Debug)]
pub struct CallName {
    pub schema: Option<String>,
    pub name: String,
    pub span: Span,
    /// Where the name ends that begins at `span`.
    pub end: Span,
    /// A stored text says which function of a user it means.
    pub oid: Option<Oid>,
}

impl CallName {
    /// A name without a schema.
    pub(crate) fn plain(name: &str, span: Span) -> CallName {
        CallName { schema: None, name: name.to_owned(), span, end: span, oid: None }
    }
}

/// Takes a function's name apart.
pub(crate) fn call_name(name: &ast::ObjectName) -> SqlResult<CallName> {
    let idents: Vec<&ast::Ident> = name.0.iter().filter_map(|p| p.as_ident()).collect();
    match idents.as_slice() {
        [ident] => {
            let name = fold(ident);

            // In stored texts the name includes the OID of the function.
            let oid = grammar::referenced_object(&name);
            Ok(CallName { oid, ..CallName::plain(grammar::plain_name(&name), ident.span) })
        }
        [schema, ident] => Ok(CallName {
            schema: Some(fold(schema)),
            end: ident.span,
            ..CallName::plain(&fold(ident), schema.span)
        }),
        _ => Err(SqlError::new(
            sqlstate::SYNTAX_ERROR,
            format!("improper qualified name (too many dotted names): {name}"),
        )),
    }
}

/// True for aggregates. `rank` and its kin are window functions too: only WITHIN GROUP tells.
pub(crate) fn is_aggregate(call: &ast::Function, name: &CallName) -> bool {
    let may_be = !is_window(&name.name) || !call.within_group.is_empty();
    may_be && !functions::aggregates(&name.name).is_empty()
}

/// True where the schema of a built-in function is meant. Those of `information_schema` begin with
/// `_pg_`, and are found there alone.
pub(super) fn is_builtin(name: &CallName) -> bool {
    match name.schema.as_deref() {
        None | Some("pg_catalog") => !name.name.starts_with("_pg_"),
        Some("information_schema") => name.name.starts_with("_pg_"),
        Some(_) => false,
    }
}

/// Functions that are nothing but window functions.
pub(super) fn is_window(name: &str) -> bool {
    const NAMES: [&str; 11] = [
        "row_number",
        "rank",
        "dense_rank",
        "percent_rank",
        "cume_dist",
        "ntile",
        "lag",
        "lead",
        "first_value",
        "last_value",
        "nth_value",
    ];
    NAMES.contains(&name)
}
