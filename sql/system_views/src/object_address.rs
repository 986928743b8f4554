//! `pg_get_object_address`: from what `pg_identify_object_as_address` says back to the object.

use catalog::{Descriptor, IndexMethod, Oid, OperatorClass, Table, Type, TypeBody};
use functions::postgres::recorded;
use plan::CatalogView;
use sql::common::missing::{missing_column, missing_object, missing_relation};
use sql::common::quote::identifier;
use sql::depend::{
    Address, CAST, CONSTRAINT, DEFAULT, EVENT_TRIGGER, EXTENSION, FUNCTION, OPERATOR,
    OPERATOR_CLASS, POLICY, RULE, SCHEMA, TRIGGER, TYPE, constraint_name, relation_word,
    triggers_of,
};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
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

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

fn undefined(message: String) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}

fn unrecognized(kind: &str) -> SqlError {
    invalid(format!("unrecognized object type \"{kind}\""))
}

/// The error for an address with fewer names than its kind has.
fn too_few_names(least: usize) -> SqlError {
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
        || has(kind);
    match is_known {
        true => Ok(()),
        false => Err(unrecognized(kind)),
    }
}

/// Finds an object. `names` and `arguments`: `None` stands for NULL.
pub(super) fn find(
    view: &StatementContext,
    kind: &str,
    names: &[Option<String>],
    arguments: &[Option<String>],
) -> SqlResult<Address> {
    check_known(kind)?;
    let named = NAMED.iter().find(|(known, ..)| *known == kind);

    let (names, arguments) = (texts(names)?, texts(arguments)?);
    if has(kind) {
        return find_further(view, kind, &names, &arguments);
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
fn type_named(view: &StatementContext, name: &str) -> SqlResult<Address> {
    type_oid_named(view, name).map(|found| Address::new(TYPE, found))
}

/// The arguments are types as SQL writes them.
fn function_named(
    view: &StatementContext,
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

fn relation_of(view: &StatementContext, path: &[String]) -> SqlResult<Oid> {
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

fn single(view: &StatementContext, class: Oid, word: &str, name: &str) -> SqlResult<Address> {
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
        "publication" => catalog.named(catalog::NameKind::Publication, database, name),
        "subscription" => catalog.named(catalog::NameKind::Subscription, database, name),
        "foreign-data wrapper" => catalog.foreign_wrapper(database, name).map(|own| own.oid),
        "server" => catalog.foreign_server(database, name).map(|own| own.oid),
        // PostgreSQL's own languages and access methods are the only ones.
        "language" => row("pg_language", &[("lanname", name)]),
        "access method" => row("pg_am", &[("amname", name)]),
        "tablespace" => catalog.tablespace_named(name).map(|tablespace| tablespace.oid),
        _ => None,
    };

    found.map(|found| Address::new(class, found)).ok_or_else(|| missing_object(word, name))
}

fn check_kind(view: &StatementContext, relation: Oid, kind: &str, name: &str) -> SqlResult<()> {
    let found = view.catalog.relation_by_oid(relation).as_ref().map_or("table", relation_word);
    if found == kind {
        return Ok(());
    }
    let article = if kind.starts_with(['a', 'e', 'i', 'o', 'u']) { "an" } else { "a" };
    let message = format!("\"{name}\" is not {article} {kind}");
    Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
}

// Columns, triggers and other parts of a relation for `pg_get_object_address`.

fn table_of(view: &StatementContext, relation: Oid) -> SqlResult<&Arc<Table>> {
    let missing = || SqlError::new(sqlstate::WRONG_OBJECT_TYPE, "the relation is not a table");
    view.catalog.table(relation).ok_or_else(missing)
}

fn column(view: &StatementContext, relation: Oid, name: &str) -> SqlResult<Address> {
    let table = table_of(view, relation)?;
    let column = table.column_named(name).ok_or_else(|| missing_column(name, &table.name))?;
    Ok(Address::column(relation, column.attnum))
}

fn part_named(
    view: &StatementContext,
    relation: Oid,
    class: Oid,
    kind: &str,
    name: &str,
) -> SqlResult<Address> {
    let Some(object) = view.catalog.object(relation) else {
        return Err(SqlError::internal("the relation is gone"));
    };

    let found = match (class, object) {
        (TRIGGER, _) => {
            triggers_of(object).iter().find(|trigger| trigger.name == name).map(|found| found.oid)
        }
        (POLICY, Descriptor::Table(table)) => {
            table.policies.iter().find(|policy| policy.name == name).map(|found| found.oid)
        }
        (RULE, Descriptor::Table(table)) => {
            table.rules.iter().find(|rule| rule.name == name).map(|found| found.oid)
        }
        (CONSTRAINT, Descriptor::Table(table)) => {
            // Constraints of all kinds share their names.
            let parts = catalog::Object::parts(&**table).into_iter();
            let mut constraints = parts.filter(|oid| constraint_name(table, *oid) == Some(name));
            constraints.next()
        }
        (DEFAULT, Descriptor::Table(table)) => {
            let column = table.column_named(name);
            column.map(|column| column.default_oid).filter(|oid| *oid != 0)
        }
        _ => None,
    };

    found.map(|found| Address::new(class, found)).ok_or_else(|| {
        let word = if kind == "table constraint" { "constraint" } else { kind };
        let message =
            format!("{word} \"{name}\" for relation \"{}\" does not exist", object.name());
        SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
    })
}

// `pg_get_object_address` for operators and what belongs to access methods, for casts, and for
// what has a schema and is no relation, type or function.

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
fn has(kind: &str) -> bool {
    IN_SCHEMAS.iter().any(|(known, ..)| *known == kind)
        || OTHERS.iter().any(|(known, ..)| *known == kind)
}

/// Finds such an object.
fn find_further(
    view: &StatementContext,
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
    view: &StatementContext,
    kind: &str,
    names: &[String],
    arguments: &[String],
) -> SqlResult<Address> {
    match kind {
        "operator" => operator(view, &names.join("."), arguments),
        "cast" => {
            cast(view, type_oid_named(view, &names[0])?, type_oid_named(view, &arguments[0])?)
        }
        "domain constraint" => domain_constraint(view, &names[0], &arguments[0]),
        "operator class" => class(view, &names[0], &names[1..].join(".")),
        "operator family" => {
            family(&names[0], &names[1..].join(".")).map(|found| Address::new(2753, found))
        }
        "operator of access method" => member(view, "operator", names, arguments),
        "function of access method" => member(view, "function", names, arguments),
        // There are none of these.
        "transform" => {
            let ty = types::sql_name(type_oid_named(view, &names[0])?);
            let language = &arguments[0];
            let message = format!("transform for type {ty} language \"{language}\" does not exist");
            Err(undefined(message))
        }
        "user mapping" => user_mapping(view, &names[0], &arguments[0]),
        _ => Err(missing_object("publication", &arguments[0])),
    }
}

fn user_mapping(view: &StatementContext, role: &str, server: &str) -> SqlResult<Address> {
    let on = single(view, sql::depend::FOREIGN_SERVER, "server", server)?.oid;
    let of =
        if role == "public" { Some(0) } else { view.catalog.role_named(role).map(|it| it.oid) };
    let found = of.and_then(|of| view.catalog.user_mapping(on, of));
    found.map(|own| Address::new(sql::depend::USER_MAPPING, own.oid)).ok_or_else(|| {
        undefined(format!("user mapping for user \"{role}\" on server \"{server}\" does not exist"))
    })
}

// What belongs to access methods: operator families with their members, and operator classes.

/// An operator or a function of an operator family: `{btree, integer_ops, 1}` with the types of its operands.
fn member(
    view: &StatementContext,
    word: &str,
    names: &[String],
    types: &[String],
) -> SqlResult<Address> {
    let [method, path @ .., number] = names else {
        return Err(too_few_names(3));
    };
    let name = path.join(".");
    let family = family(method, &name)?.to_string();
    let left = type_oid_named(view, &types[0])?.to_string();
    let right = type_oid_named(view, &types[1])?.to_string();

    let (class, relation, columns) = match word {
        "operator" => (2602, "pg_amop", AMOP),
        _ => (2603, "pg_amproc", AMPROC),
    };
    let values = [family.as_str(), &left, &right, number];
    let wanted: Vec<(&str, &str)> = columns.into_iter().zip(values).collect();
    row(relation, &wanted).map(|found| Address::new(class, found)).ok_or_else(|| {
        let types = types.join(", ");
        undefined(format!(
            "{word} {number} ({types}) of operator family {name} for access method {method} does not exist"
        ))
    })
}

const AMOP: [&str; 4] = ["amopfamily", "amoplefttype", "amoprighttype", "amopstrategy"];
const AMPROC: [&str; 4] = ["amprocfamily", "amproclefttype", "amprocrighttype", "amprocnum"];

fn method(name: &str) -> SqlResult<Oid> {
    row("pg_am", &[("amname", name)]).ok_or_else(|| missing_object("access method", name))
}

fn family(of: &str, name: &str) -> SqlResult<Oid> {
    let found = row("pg_opfamily", &[("opfmethod", &method(of)?.to_string()), ("opfname", name)]);
    found.ok_or_else(|| missing_for_method("operator family", name, of))
}

fn class(view: &StatementContext, of: &str, name: &str) -> SqlResult<Address> {
    let method = method(of)?;
    let is_written = |class: &&std::sync::Arc<OperatorClass>| {
        IndexMethod::oid(class.method) == method
            && class.name == name
            && view.path.contains(&class.schema)
    };
    let of_extensions = view.extension_classes();
    let written = view
        .catalog
        .all::<OperatorClass>()
        .chain(of_extensions.iter().map(|own| &own.class))
        .find(is_written)
        .map(|class| class.oid);

    let builtin = || row("pg_opclass", &[("opcmethod", &method.to_string()), ("opcname", name)]);
    let found = written.or_else(builtin);
    found
        .map(|found| Address::new(OPERATOR_CLASS, found))
        .ok_or_else(|| missing_for_method("operator class", name, of))
}

fn missing_for_method(kind: &str, name: &str, method: &str) -> SqlError {
    undefined(format!("{kind} \"{name}\" does not exist for access method \"{method}\""))
}

// Objects of PostgreSQL's own catalog, by their names.

fn in_schema(
    kind: &str,
    class: Oid,
    (relation, column): (&str, &str),
    names: &[String],
) -> SqlResult<Address> {
    let (schema, name) = match names {
        [name] => (None, name),
        [schema, name] => (Some(schema), name),
        _ => return Err(too_few_names(1)),
    };

    // There are none in other schemas.
    let is_there = schema.is_none_or(|schema| schema == "pg_catalog");
    let found = row(relation, &[(column, name)]).filter(|_| is_there);
    found.map(|found| Address::new(class, found)).ok_or_else(|| {
        let shown = names.join(".");
        undefined(match kind {
            "collation" => format!("collation \"{shown}\" for encoding \"UTF8\" does not exist"),
            _ => format!("{kind} \"{shown}\" does not exist"),
        })
    })
}

/// The OID of the first row of PostgreSQL's own catalog with these values.
fn row(relation: &str, wanted: &[(&str, &str)]) -> Option<Oid> {
    let rows = recorded(relation)?;
    let key = rows.column("oid")?;
    let wanted: Vec<(usize, &str)> = wanted
        .iter()
        .map(|(column, value)| Some((rows.column(column)?, *value)))
        .collect::<Option<_>>()?;
    let is_meant = |row: &Vec<functions::postgres::Value>| {
        wanted.iter().all(|(at, value)| row[*at].as_deref() == Some(*value))
    };
    rows.into_iter().find(is_meant)?[key].as_deref()?.parse().ok()
}

// Objects whose address names types: operators, casts, and constraints of domains.

fn type_oid_named(view: &StatementContext, name: &str) -> SqlResult<Oid> {
    view.reg_oid(oid::REGTYPE, name).ok_or_else(|| missing_object("type", name))
}

fn operator(view: &StatementContext, name: &str, operands: &[String]) -> SqlResult<Address> {
    let left = types::sql_name(type_oid_named(view, &operands[0])?);
    let right = types::sql_name(type_oid_named(view, &operands[1])?);
    let found = view.reg_oid(oid::REGOPERATOR, &format!("{name}({left},{right})"));
    found.map(|found| Address::new(OPERATOR, found)).ok_or_else(|| {
        let message = format!("operator does not exist: {left} {name} {right}");
        SqlError::new(sqlstate::UNDEFINED_FUNCTION, message)
    })
}

fn cast(view: &StatementContext, source: Oid, target: Oid) -> SqlResult<Address> {
    let own = view.catalog.cast(view.shared.database, source, target).map(|cast| cast.oid);
    let found = own.or_else(|| built_in_cast(source, target));
    found.map(|found| Address::new(CAST, found)).ok_or_else(|| missing_cast(source, target))
}

fn built_in_cast(source: Oid, target: Oid) -> Option<Oid> {
    row("pg_cast", &[("castsource", &source.to_string()), ("casttarget", &target.to_string())])
}

fn missing_cast(source: Oid, target: Oid) -> SqlError {
    let (source, target) = (types::sql_name(source), types::sql_name(target));
    undefined(format!("cast from type {source} to type {target} does not exist"))
}

fn domain_constraint(view: &StatementContext, domain: &str, name: &str) -> SqlResult<Address> {
    let found = view.catalog.get::<Type>(type_oid_named(view, domain)?);
    let checks = match found.map(|found| &found.body) {
        Some(TypeBody::Domain(body)) => body.checks.as_slice(),
        _ => &[],
    };
    let check = checks.iter().find(|check| check.name == name);
    check.map(|check| Address::new(CONSTRAINT, check.oid)).ok_or_else(|| {
        undefined(format!("constraint \"{name}\" for domain {domain} does not exist"))
    })
}
