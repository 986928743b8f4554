//! Access methods and what they can do.

use crate::ddl::messages::no_object;
use catalog::IndexMethod;
use sqlparser::ast::{CreateIndex, IndexType};
use types::{SqlError, SqlResult};

pub(super) fn method(using: Option<&IndexType>) -> SqlResult<IndexMethod> {
    Ok(match using {
        None | Some(IndexType::BTree) => IndexMethod::Btree,
        Some(IndexType::Hash) => IndexMethod::Hash,
        Some(IndexType::GIN) => IndexMethod::Gin,
        Some(IndexType::GiST) => IndexMethod::Gist,
        Some(IndexType::SPGiST) => IndexMethod::Spgist,
        Some(IndexType::BRIN) => IndexMethod::Brin,
        Some(other) => return named_method(&other.to_string().to_ascii_lowercase()),
    })
}

/// An access method by name.
pub(in crate::ddl) fn named_method(name: &str) -> SqlResult<IndexMethod> {
    use IndexMethod::{Brin, Btree, Gin, Gist, Hash, Spgist};
    let found = [Btree, Hash, Gin, Gist, Spgist, Brin].into_iter().find(|m| m.name() == name);
    found.ok_or_else(|| no_object("access method", name))
}

/// Fails unless there is an access method of this name.
pub(crate) fn check_method(name: &str) -> SqlResult<()> {
    named_method(&name.to_ascii_lowercase()).map(|_| ())
}

/// What a method cannot do is refused, as in PostgreSQL.
pub(super) fn check_abilities(method: IndexMethod, create: &CreateIndex) -> SqlResult<()> {
    use IndexMethod::{Btree, Gist, Hash, Spgist};
    let options = || create.columns.iter().map(|element| &element.column.options);
    let lacks = [
        (create.unique && method != Btree, "unique indexes"),
        (
            !create.include.is_empty() && !matches!(method, Btree | Gist | Spgist),
            "included columns",
        ),
        (create.columns.len() > 1 && matches!(method, Hash | Spgist), "multicolumn indexes"),
        (method != Btree && options().any(|o| o.sort.is_some()), "ASC/DESC options"),
        (method != Btree && options().any(|o| o.nulls_first.is_some()), "NULLS FIRST/LAST options"),
    ];

    match lacks.iter().find(|(is_asked, _)| *is_asked) {
        Some((_, what)) => Err(method_lacks(method, what)),
        None => Ok(()),
    }
}

/// The error for what indexes of an access method cannot do.
pub(in crate::ddl) fn method_lacks(method: IndexMethod, what: &str) -> SqlError {
    SqlError::not_supported(format!("access method \"{}\" does not support {what}", method.name()))
}
