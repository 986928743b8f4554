//! The name of a called function, and what it says by itself.

use crate::bind::errors::too_many_dots;
use crate::bind::scope::fold;
use crate::bind::syntax::idents;
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use types::{Oid, SqlResult};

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

    /// The name of the function with this OID. `shown`: what errors call it.
    pub(crate) fn of_oid(oid: Oid, shown: &str) -> CallName {
        CallName { oid: Some(oid), ..CallName::plain(shown, Span::empty()) }
    }

    /// True unless another schema than `pg_catalog` stands in front of the name.
    pub(crate) fn may_be_in_pg_catalog(&self) -> bool {
        self.schema.as_deref().is_none_or(|schema| schema == "pg_catalog")
    }
}

/// Takes a function's name apart.
pub(crate) fn call_name(name: &ast::ObjectName) -> SqlResult<CallName> {
    let idents: Vec<&ast::Ident> = idents(name).collect();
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
        _ => Err(too_many_dots(name)),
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
