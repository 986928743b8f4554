//! `pg_get_object_address` for operators and what belongs to access methods, for casts, and for
//! what has a schema and is no relation, type or function.

mod family;
mod recorded;
mod typed;

use super::missing::missing_object;
use super::object_address::{invalid, too_few_names, undefined, unrecognized};
use crate::depend::Address;
use crate::session::view::SessionView;
use catalog::Oid;
use family::{class, family, member};
use recorded::in_schema;
pub(super) use recorded::row;
pub(super) use typed::type_named;
use typed::{cast, domain_constraint, operator};
use types::SqlResult;

/// Objects of PostgreSQL's own catalog that have a schema: kind, catalog, and the column with the name.
const IN_SCHEMAS: &[(&str, Oid, &str, &str)] = &[
    ("collation", 3456, "pg_collation", "collname"),
    ("conversion", 2607, "pg_conversion", "conname"),
    ("text search configuration", 3602, "pg_ts_config", "cfgname"),
    ("text search dictionary", 3600, "pg_ts_dict", "dictname"),
    ("text search parser", 3601, "pg_ts_parser", "prsname"),
    ("text search template", 3764, "pg_ts_template", "tmplname"),
];

/// How many names and arguments other kinds have: at least so many names, exactly so many arguments.
const OTHERS: &[(&str, usize, Option<usize>)] = &[
    ("cast", 1, Some(1)),
    ("domain constraint", 1, Some(1)),
    ("function of access method", 3, Some(2)),
    ("operator", 1, Some(2)),
    ("operator class", 2, None),
    ("operator family", 2, None),
    ("operator of access method", 3, Some(2)),
    ("publication namespace", 1, Some(1)),
    ("publication relation", 1, Some(1)),
    ("transform", 1, Some(1)),
    ("user mapping", 1, Some(1)),
];

/// Whether objects of a kind are found here.
pub(super) fn has(kind: &str) -> bool {
    IN_SCHEMAS.iter().any(|(known, ..)| *known == kind)
        || OTHERS.iter().any(|(known, ..)| *known == kind)
}

/// Finds such an object.
pub(super) fn find(
    view: &SessionView,
    kind: &str,
    names: &[String],
    arguments: &[String],
) -> SqlResult<Address> {
    if let Some((_, class, relation, column)) = IN_SCHEMAS.iter().find(|(k, ..)| *k == kind) {
        return in_schema(kind, *class, (relation, column), names);
    }

    // The others have names of their own kind: a table and a constraint, a number, two types.
    let Some((_, least, wanted)) = OTHERS.iter().find(|(known, ..)| *known == kind) else {
        return Err(unrecognized(kind));
    };
    if names.len() < *least {
        return Err(too_few_names(*least));
    }
    match wanted {
        Some(wanted) if *wanted != arguments.len() => {
            Err(invalid(format!("argument list length must be exactly {wanted}")))
        }
        _ => other(view, kind, names, arguments),
    }
}

fn other(
    view: &SessionView,
    kind: &str,
    names: &[String],
    arguments: &[String],
) -> SqlResult<Address> {
    match kind {
        "operator" => operator(view, &names.join("."), arguments),
        "cast" => cast(view, type_named(view, &names[0])?, type_named(view, &arguments[0])?),
        "domain constraint" => domain_constraint(view, &names[0], &arguments[0]),
        "operator class" => class(view, &names[0], &names[1..].join(".")),
        "operator family" => {
            family(&names[0], &names[1..].join(".")).map(|found| Address::new(2753, found))
        }
        "operator of access method" => member(view, "operator", names, arguments),
        "function of access method" => member(view, "function", names, arguments),
        // There are none of these.
        "transform" => {
            let ty = types::sql_name(type_named(view, &names[0])?);
            let language = &arguments[0];
            let message = format!("transform for type {ty} language \"{language}\" does not exist");
            Err(undefined(message))
        }
        "user mapping" => Err(missing_object("server", &arguments[0])),
        _ => Err(missing_object("publication", &arguments[0])),
    }
}
