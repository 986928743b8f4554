//! The object that a question about privileges is about.

use super::built_in;
use crate::common::missing::{missing_object, missing_relation};
use crate::common::quote;
use crate::resolve::statement_context::StatementContext;
use catalog::{Descriptor, Oid};
use plan::CatalogView;
use types::{Datum, SqlError, SqlResult, oid, sqlstate};

/// What a question is about.
pub(super) enum AskedObject<'v> {
    Object(&'v Descriptor),
    /// One without a descriptor, with its OID if that is known.
    BuiltIn(Oid),
}

/// The object of a name or an OID; `None` for an OID of nothing.
pub(super) fn find<'v>(
    view: &'v StatementContext,
    kind: &str,
    object: &Datum,
) -> SqlResult<Option<AskedObject<'v>>> {
    let oid = match object {
        Datum::Oid(oid) => *oid,
        Datum::Text(name) => match named(view, kind, name)? {
            Some(oid) => oid,
            None => return Ok(Some(AskedObject::BuiltIn(0))),
        },
        _ => return Ok(None),
    };

    // OIDs of the system are unique only within their kind.
    let is_of_kind = |found: &&Descriptor| match found {
        Descriptor::Database(_) => kind == "database",
        Descriptor::Tablespace(_) => kind == "tablespace",
        Descriptor::ForeignWrapper(_) => kind == "foreign_data_wrapper",
        Descriptor::ForeignServer(_) => kind == "server",
        Descriptor::Schema(_) => kind == "schema",
        Descriptor::Function(_) => kind == "function",
        Descriptor::Type(_) => matches!(kind, "type" | "table"),
        Descriptor::Table(_) | Descriptor::View(_) | Descriptor::Sequence(_) => {
            matches!(kind, "table" | "sequence" | "column" | "any_column")
        }
        _ => false,
    };
    if let Some(found) = view.catalog.object(oid).filter(is_of_kind) {
        let is_sequence = matches!(found, Descriptor::Sequence(_));
        if kind == "sequence" && !is_sequence {
            let message = format!("\"{}\" is not a sequence", found.name());
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        return Ok(Some(AskedObject::Object(found)));
    }

    // Built-in objects have no descriptors.
    let is_built_in = match kind {
        "function" => functions::postgres::proc_by_oid(oid).is_some(),
        "type" => types::type_by_oid(oid).is_some(),
        "language" => matches!(oid, 12 | 13) || built_in::is_language(oid),
        "tablespace" => matches!(oid, 1663 | 1664),
        _ => false,
    };
    Ok(is_built_in.then_some(AskedObject::BuiltIn(oid)))
}

/// The OID of an object by its name; `None` for one that is built in and has no descriptor.
fn named(view: &StatementContext, kind: &str, name: &str) -> SqlResult<Option<Oid>> {
    let found = match kind {
        "schema" => view.schema_named(name).map(|schema| schema.oid),
        "database" => view.catalog.database_named(name).map(|database| database.oid),
        // Functions are named with their arguments: `lower(text)`.
        "function" | "type" => {
            let reg_type = if kind == "type" { oid::REGTYPE } else { oid::REGPROCEDURE };
            view.check_reg_schemas(reg_type, name)?;
            view.reg_oid(reg_type, name)
        }
        "language" if matches!(name, "c" | "internal") => return Ok(None),
        "language" => built_in::language(name),
        "tablespace" => view.catalog.tablespace_named(name).map(|tablespace| tablespace.oid),
        "parameter" => return Ok(None),
        "server" => view.catalog.foreign_server(view.shared.database, name).map(|own| own.oid),
        "foreign_data_wrapper" => match view.catalog.foreign_wrapper(view.shared.database, name) {
            Some(wrapper) => Some(wrapper.oid),
            None => return Err(missing_object("foreign-data wrapper", name)),
        },
        // All other kinds are relations.
        _ => return relation_named(view, name).map(Some),
    };
    found.map(Some).ok_or_else(|| missing_object(kind, name))
}

fn relation_named(view: &StatementContext, name: &str) -> SqlResult<Oid> {
    view.check_reg_schemas(oid::REGCLASS, name)?;
    view.reg_oid(oid::REGCLASS, name).ok_or_else(|| {
        let parts = quote::split_qualified(name).unwrap_or_default();
        match &parts[..] {
            [.., schema, _] if view.schema_named(schema).is_none() => {
                missing_object("schema", schema)
            }
            _ => missing_relation(None, &parts.join(".")),
        }
    })
}
