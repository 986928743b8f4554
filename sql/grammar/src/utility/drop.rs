//! DROP of objects that a name identifies, and TRUNCATE.

use super::domain::cascade;
use super::{Utility, relation_name};
use crate::ast::{DropObjects, ObjectType, Truncate};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if parser.take("truncate") {
        return Ok(Some(Utility::Truncate(truncate(parser)?)));
    }
    if !parser.take("drop") {
        return Ok(None);
    }

    let kind = object_type(parser)?;
    let concurrently = kind == ObjectType::Index && parser.take("concurrently");
    let if_exists = parser.take("if exists");
    let names = parser.list(Words::qualified_name)?;
    let cascade = cascade(parser);
    Ok(Some(Utility::Drop(DropObjects { kind, concurrently, if_exists, names, cascade })))
}

/// The words for a kind of object, which have to be next.
pub(super) fn object_type(parser: &mut Parser<'_>) -> Parsed<ObjectType> {
    use ObjectType as T;
    let kinds = [
        T::Table,
        T::View,
        T::MaterializedView,
        T::ForeignTable,
        T::Index,
        T::Sequence,
        T::Schema,
        T::Database,
        T::Type,
        T::Extension,
    ];
    parser.need_one(&kinds.map(|kind| (kind.word(), kind)))
}

fn truncate(parser: &mut Parser<'_>) -> Parsed<Truncate> {
    parser.take("table");
    let tables = parser.list(relation_name)?;
    let restarts = parser.take_one(&[("restart identity", true), ("continue identity", false)]);
    let cascade = cascade(parser);
    Ok(Truncate { tables, restart_identity: restarts == Some(true), cascade })
}
