//! `pg_get_object_address`: from what `pg_identify_object_as_address` says back to the object.

use super::missing::missing_object;
use super::object_address_further;
use super::object_address_further::row;
use super::object_address_part::{column, part_named};
use crate::ddl::missing_relation;
use crate::depend::{
    Address, CONSTRAINT, DEFAULT, EVENT_TRIGGER, EXTENSION, FUNCTION, POLICY, RULE, SCHEMA,
    TRIGGER, TYPE, relation_word,
};
use crate::session::quote::identifier;
use crate::session::view::SessionView;
use catalog::Oid;
use plan::CatalogView;
use types::{SqlError, SqlResult, oid, sqlstate};

/// Kinds of objects that have one name, with the catalog that lists them.
const NAMED: &[(&str, Oid, &str)] = &[
    ("access method", 2601, "access method"),
    ("database", 1262, "database"),
    ("event trigger", EVENT_TRIGGER, "event trigger"),
    ("extension", EXTENSION, "extension"),
    ("foreign-data wrapper", 2328, "foreign-data wrapper"),
    ("language", 2612, "language"),
    ("publication", 6104, "publication"),
    ("role", 1260, "role"),
    ("schema", SCHEMA, "schema"),
    ("server", 1417, "server"),
    ("subscription", 6100, "subscription"),
    ("tablespace", 1213, "tablespace"),
];

const RELATIONS: &[&str] =
    &["table", "index", "sequence", "view", "materialized view", "foreign table"];

const FUNCTIONS: &[&str] = &["function", "procedure", "aggregate", "routine"];

const TYPES: &[&str] = &["type", "domain"];

const COLUMNS: &[&str] = &["table column", "foreign table column"];

/// Kinds that belong to a relation, behind whose name theirs stands.
const PARTS: &[(&str, Oid)] = &[
    ("default value", DEFAULT),
    ("policy", POLICY),
    ("rule", RULE),
    ("table constraint", CONSTRAINT),
    ("trigger", TRIGGER),
];

/// Kinds that nothing can be found by.
const WITHOUT_ADDRESS: &[&str] = &[
    "index column",
    "materialized view column",
    "sequence column",
    "toast table",
    "toast table column",
    "view column",
];

pub(super) fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

pub(super) fn undefined(message: String) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}

pub(super) fn unrecognized(kind: &str) -> SqlError {
    invalid(format!("unrecognized object type \"{kind}\""))
}

/// The error for an address with fewer names than its kind has.
pub(super) fn too_few_names(least: usize) -> SqlError {
    invalid(format!("name list length must be at least {least}"))
}

fn texts(values: &[Option<String>]) -> SqlResult<Vec<String>> {
    let missing = || invalid("name or argument lists may not contain nulls");
    values.iter().map(|value| value.clone().ok_or_else(missing)).collect()
}

fn check_known(kind: &str) -> SqlResult<()> {
    if WITHOUT_ADDRESS.contains(&kind) {
        return Err(invalid(format!("unsupported object type \"{kind}\"")));
    }
    let is_known = NAMED.iter().any(|(known, ..)| *known == kind)
        || PARTS.iter().any(|(known, _)| *known == kind)
        || [RELATIONS, FUNCTIONS, TYPES, COLUMNS].iter().any(|kinds| kinds.contains(&kind))
        || object_address_further::has(kind);
    match is_known {
        true => Ok(()),
        false => Err(unrecognized(kind)),
    }
}

/// Finds an object. `names` and `arguments`: `None` stands for NULL.
pub(super) fn find(
    view: &SessionView,
    kind: &str,
    names: &[Option<String>],
    arguments: &[Option<String>],
) -> SqlResult<Address> {
    check_known(kind)?;
    let named = NAMED.iter().find(|(known, ..)| *known == kind);

    let (names, arguments) = (texts(names)?, texts(arguments)?);
    if object_address_further::has(kind) {
        return object_address_further::find(view, kind, &names, &arguments);
    }

    // The last name is the object's own. Those before it are its schema or its table.
    let Some((last, path)) = names.split_last() else {
        return Err(match named.is_some() || TYPES.contains(&kind) {
            true => invalid("name list length must be exactly 1"),
            false => too_few_names(1),
        });
    };

    // Schemas, roles and the like are in no schema.
    if let Some((_, class, word)) = named {
        if !path.is_empty() {
            return Err(invalid("name list length must be exactly 1"));
        }
        return single(view, *class, word, last);
    }
    if let Some((_, class)) = PARTS.iter().find(|(known, _)| *known == kind) {
        return part_named(view, relation_of(view, path)?, *class, kind, last);
    }
    if TYPES.contains(&kind) {
        return type_named(view, last);
    }
    if FUNCTIONS.contains(&kind) {
        return function_named(view, kind, &names, &arguments);
    }
    if COLUMNS.contains(&kind) {
        return column(view, relation_of(view, path)?, last);
    }

    let relation = relation_of(view, &names)?;
    check_kind(view, relation, kind, &names.join("."))?;
    Ok(Address::relation(relation))
}

/// A type comes as SQL writes it: `integer[]`.
fn type_named(view: &SessionView, name: &str) -> SqlResult<Address> {
    object_address_further::type_named(view, name).map(|found| Address::new(TYPE, found))
}

/// The arguments are types as SQL writes them.
fn function_named(
    view: &SessionView,
    kind: &str,
    names: &[String],
    arguments: &[String],
) -> SqlResult<Address> {
    let signature = format!("{}({})", quoted(names), arguments.join(","));
    let found = view.reg_oid(oid::REGPROCEDURE, &signature);
    let message = || format!("{kind} {}({}) does not exist", names.join("."), arguments.join(", "));
    let found = found.ok_or_else(|| SqlError::new(sqlstate::UNDEFINED_FUNCTION, message()))?;
    Ok(Address::new(FUNCTION, found))
}

fn relation_of(view: &SessionView, path: &[String]) -> SqlResult<Oid> {
    if path.is_empty() {
        return Err(too_few_names(2));
    }
    view.reg_oid(oid::REGCLASS, &quoted(path))
        .ok_or_else(|| missing_relation(None, &path.join(".")))
}

/// The names come without quotes, but `reg_oid` reads them as SQL.
fn quoted(names: &[String]) -> String {
    names.iter().map(|name| identifier(name)).collect::<Vec<_>>().join(".")
}

fn single(view: &SessionView, class: Oid, word: &str, name: &str) -> SqlResult<Address> {
    let database = view.shared.database;
    let catalog = &view.catalog;
    let found = match word {
        "schema" => view.schema_named(name).map(|schema| schema.oid),
        "database" => catalog.database_named(name).map(|database| database.oid),
        "role" => view.reg_oid(oid::REGROLE, &identifier(name)),
        "extension" => catalog.extension(database, name).map(|extension| extension.oid),
        "event trigger" => {
            let mut all = catalog.event_triggers(database);
            all.find(|trigger| trigger.name == name).map(|trigger| trigger.oid)
        }
        // PostgreSQL's own languages and access methods are the only ones.
        "language" => row("pg_language", &[("lanname", name)]),
        "access method" => row("pg_am", &[("amname", name)]),
        // Only the two tablespaces are there that PostgreSQL always has.
        "tablespace" => match name {
            "pg_default" => Some(1663),
            "pg_global" => Some(1664),
            _ => None,
        },
        _ => None,
    };

    found.map(|found| Address::new(class, found)).ok_or_else(|| missing_object(word, name))
}

fn check_kind(view: &SessionView, relation: Oid, kind: &str, name: &str) -> SqlResult<()> {
    let found = view.catalog.relation_by_oid(relation).as_ref().map_or("table", relation_word);
    if found == kind {
        return Ok(());
    }
    let article = if kind.starts_with(['a', 'e', 'i', 'o', 'u']) { "an" } else { "a" };
    let message = format!("\"{name}\" is not {article} {kind}");
    Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
}
