//! Objects by names that do not depend on the search path, for `pg_identify_object` and event triggers.

use crate::depend::describe::{foreign_object, mapping_names, statistics_object};
use crate::depend::{
    Address, CAST, CONSTRAINT, DEFAULT, EVENT_TRIGGER, EXTENSION, FUNCTION, OPERATOR,
    OPERATOR_CLASS, POLICY, PUBLICATION, RELATION, RULE, SCHEMA, STATISTICS, SUBSCRIPTION, TRIGGER,
    TYPE, column_with, constraint_name, policy_name, relation_word, rule_name, trigger_name,
};
use crate::resolve::statement_context::StatementContext;
use catalog::{Cast, Descriptor, Oid, Operator, Relation, Type, TypeBody};
use types::oid;

/// What an object is called.
#[derive(Clone, Debug, Default)]
pub struct Identity {
    /// `table`, `table column`, `function`, ….
    pub kind: &'static str,
    pub schema: Option<String>,
    /// Its name, if that together with the schema means no other object of its kind.
    pub name: Option<String>,
    pub identity: String,
    /// What `pg_get_object_address` finds it by.
    pub names: Vec<String>,
    pub arguments: Vec<String>,
}

fn schema_name(view: &StatementContext, schema: Oid) -> String {
    view.quoted(&plain_schema(view, schema))
}

/// The name of a schema. Those of temporary tables have one for all.
fn plain_schema(view: &StatementContext, schema: Oid) -> String {
    match view.catalog.schema(schema) {
        Some(schema) if schema.name.starts_with("pg_temp_") => "pg_temp".to_owned(),
        Some(schema) => schema.name.to_string(),
        None => String::new(),
    }
}

/// The identity of an object or a part of one; `None` where there is no such object.
pub fn identify(view: &StatementContext, address: Address) -> Option<Identity> {
    let catalog = &view.catalog;
    match address.class {
        RELATION => relation(view, address),
        TYPE => data_type(view, address.oid),
        FUNCTION => function(view, address.oid),
        OPERATOR => operator(view, address.oid),
        OPERATOR_CLASS => operator_class(view, "operator class", address.oid),
        crate::depend::OPERATOR_FAMILY => operator_class(view, "operator family", address.oid),
        CAST => cast(view, address.oid),
        crate::depend::COLLATION | crate::depend::CONFIGURATION | crate::depend::DICTIONARY => {
            let kind = crate::depend::describe::defined_kind(address.class);
            view.defined_name(kind, address.oid)
                .map(|(schema, name)| qualified(view, kind.words(), schema, &name))
        }
        STATISTICS => statistics(view, address.oid),

        SCHEMA => Some(plain(view, "schema", &catalog.schema(address.oid)?.name)),
        EXTENSION => Some(plain(view, "extension", catalog.object(address.oid)?.name())),
        EVENT_TRIGGER => Some(plain(view, "event trigger", catalog.object(address.oid)?.name())),
        <catalog::Tablespace as catalog::Object>::CLASS => {
            Some(plain(view, "tablespace", &catalog.tablespace(address.oid)?.name))
        }
        PUBLICATION => Some(plain(view, "publication", catalog.object(address.oid)?.name())),
        SUBSCRIPTION => Some(plain(view, "subscription", catalog.object(address.oid)?.name())),
        crate::depend::FOREIGN_WRAPPER | crate::depend::FOREIGN_SERVER => {
            foreign_object(view, address, str::to_owned)
                .map(|(kind, name)| plain(view, kind, &name))
        }
        crate::depend::USER_MAPPING => {
            let (kind, identity) = foreign_object(view, address, |name| view.quoted(name))?;
            let (role, server) =
                mapping_names(view, catalog.get::<catalog::UserMapping>(address.oid)?)?;
            let (names, arguments) = (vec![role], vec![server]);
            Some(Identity { kind, identity, names, arguments, ..Identity::default() })
        }
        _ => part(view, address),
    }
}

fn operator(view: &StatementContext, oid: Oid) -> Option<Identity> {
    let found = view.catalog.get::<Operator>(oid)?;
    let operand = |ty: Oid| match ty {
        // A prefix operator has no left operand.
        0 => "NONE".to_owned(),
        ty => type_name(view, ty),
    };
    let (left, right) = (operand(found.left), operand(found.right));
    let own = qualified(view, "operator", found.schema, &found.name);
    let schema = own.schema.clone().unwrap_or_default();
    Some(Identity {
        // Operators can share a name, so PostgreSQL shows NULL in place of the name alone.
        name: None,
        identity: format!("{schema}.{}({left},{right})", found.name),
        arguments: vec![left, right],
        ..own
    })
}

fn operator_class(view: &StatementContext, kind: &'static str, oid: Oid) -> Option<Identity> {
    let found = view.operator_class(oid)?;
    let own = qualified(view, kind, found.schema, &found.name);

    // Each access method has names of its own for its classes.
    let method = found.method.name();
    let names = std::iter::once(method.to_owned()).chain(own.names.clone());
    Some(Identity {
        identity: format!("{} USING {method}", own.identity),
        names: names.collect(),
        ..own
    })
}

fn statistics(view: &StatementContext, oid: Oid) -> Option<Identity> {
    let (_, found) = statistics_object(view, oid)?;
    Some(qualified(view, "statistics object", found.schema, &found.name))
}

fn cast(view: &StatementContext, oid: Oid) -> Option<Identity> {
    let found = view.catalog.get::<Cast>(oid)?;
    let (from, to) = (type_name(view, found.source), type_name(view, found.target));
    Some(Identity {
        kind: "cast",
        identity: format!("({from} AS {to})"),
        names: vec![from],
        arguments: vec![to],
        ..Identity::default()
    })
}

/// An object that has no schema.
fn plain(view: &StatementContext, kind: &'static str, name: &str) -> Identity {
    let (identity, names) = (view.quoted(name), vec![name.to_owned()]);
    Identity { kind, name: Some(identity.clone()), identity, names, ..Identity::default() }
}

fn qualified(view: &StatementContext, kind: &'static str, schema: Oid, name: &str) -> Identity {
    let schema = plain_schema(view, schema);
    Identity {
        kind,
        name: Some(view.quoted(name)),
        identity: format!("{}.{}", view.quoted(&schema), view.quoted(name)),
        names: vec![schema.clone(), name.to_owned()],
        schema: Some(view.quoted(&schema)),
        arguments: Vec::new(),
    }
}

fn relation(view: &StatementContext, address: Address) -> Option<Identity> {
    let found = view.catalog.relation_by_oid(address.oid);
    let Some(found) = found else {
        // A composite type is a relation as well.
        let Descriptor::Type(ty) = view.catalog.object_with(address.oid)? else { return None };
        return Some(qualified(view, "composite type", ty.schema, &ty.name));
    };
    let whole = qualified(view, relation_word(&found), found.schema(), found.name());

    // Part 0 means the whole relation.
    if address.part == 0 {
        return Some(whole);
    }

    let (kind, column) = column_of(&found, address.part)?;

    let identity = format!("{}.{}", whole.identity, view.quoted(&column));
    let names = whole.names.iter().cloned().chain([column]).collect();
    Some(Identity { kind, identity, names, ..whole })
}

/// The column with a number.
fn column_of(relation: &Relation, number: i16) -> Option<(&'static str, String)> {
    match relation {
        Relation::Table(table) => {
            let column = table.columns.iter().find(|column| column.attnum == number)?;
            let kind = match table.materialized.is_some() {
                true => "materialized view column",
                false if table.is_foreign() => "foreign table column",
                false => "table column",
            };
            Some((kind, column.name.to_string()))
        }
        Relation::View(view) => {
            let at = usize::try_from(i32::from(number) - 1).ok()?;
            Some(("view column", view.columns.get(at)?.name.to_string()))
        }
        _ => None,
    }
}

fn function(view: &StatementContext, function: Oid) -> Option<Identity> {
    let (schema, name, arguments, kind) = match view.catalog.function(function) {
        Some(found) => {
            let kind = match found.kind {
                catalog::FunctionKind::Procedure => "procedure",
                catalog::FunctionKind::Aggregate => "aggregate",
                _ => "function",
            };
            (found.schema, found.name.to_string(), found.argument_types(), kind)
        }
        None => {
            let found = functions::postgres::proc_by_oid(function)?;
            (found.schema, found.name.to_owned(), found.arg_types.clone(), "function")
        }
    };

    let arguments: Vec<String> = arguments.into_iter().map(|ty| type_name(view, ty)).collect();
    let own = qualified(view, kind, schema, &name);
    let identity = format!("{}({})", own.identity, arguments.join(","));

    // Functions can share a name, so PostgreSQL shows NULL in place of the name alone.
    Some(Identity { name: None, identity, arguments, ..own })
}

// The identity of what belongs to a relation or to a domain.

/// What is a part of a relation or of a domain.
fn part(view: &StatementContext, address: Address) -> Option<Identity> {
    let owner = view.catalog.object_with(address.oid)?;
    match owner {
        Descriptor::Type(ty) => return domain_constraint(view, ty, address.oid),
        relation if address.class == DEFAULT => {
            return default_value(view, column_with(address.oid, relation)?);
        }
        _ => {}
    }
    let (kind, name) = named_part(address, owner)?;

    let whole = relation(view, Address::relation(owner.oid()))?;
    let shown = if name == "_RETURN" { "\"_RETURN\"".to_owned() } else { view.quoted(&name) };
    Some(Identity {
        kind,
        // Only rules are listed without the schema of their relation.
        schema: whole.schema.clone().filter(|_| kind != "rule"),
        name: None,
        identity: format!("{shown} on {}", whole.identity),
        names: whole.names.iter().cloned().chain([name]).collect(),
        arguments: Vec::new(),
    })
}

fn domain_constraint(view: &StatementContext, ty: &Type, constraint: Oid) -> Option<Identity> {
    let TypeBody::Domain(body) = &ty.body else { return None };
    let check = body.checks.iter().find(|check| check.oid == constraint)?;
    let domain = type_name(view, ty.oid);
    Some(Identity {
        kind: "domain constraint",
        schema: Some(schema_name(view, ty.schema)),
        identity: format!("{} on {domain}", view.quoted(&check.name)),
        // `pg_get_object_address` takes the domain as the name, and the constraint as the
        // argument.
        names: vec![domain],
        arguments: vec![check.name.clone()],
        ..Identity::default()
    })
}

/// A default has no name, so its column identifies it.
fn default_value(view: &StatementContext, column: Address) -> Option<Identity> {
    let column = relation(view, column)?;
    let identity = format!("for {}", column.identity);
    Some(Identity { kind: "default value", name: None, identity, ..column })
}

/// Kind and name of an object that belongs to a relation.
fn named_part(part: Address, owner: &Descriptor) -> Option<(&'static str, String)> {
    let (kind, name) = match (part.class, owner) {
        (CONSTRAINT, Descriptor::Table(table)) => {
            ("table constraint", constraint_name(table, part.oid)?)
        }
        (TRIGGER, _) => ("trigger", trigger_name(owner, part.oid)?),
        (POLICY, _) => ("policy", policy_name(owner, part.oid)?),
        // The query of a view, also of a materialized one, is among its rules.
        (RULE, _) => ("rule", rule_name(owner, part.oid)?),
        _ => return None,
    };
    Some((kind, name.to_owned()))
}

// Types as `pg_identify_object` names them.

/// Types that go without a schema: those with a name in the SQL standard.
const STANDARD: &[Oid] = &[
    oid::BOOL,
    oid::INT2,
    oid::INT4,
    oid::INT8,
    oid::FLOAT4,
    oid::FLOAT8,
    oid::NUMERIC,
    oid::VARCHAR,
    oid::BPCHAR,
    oid::TIME,
    oid::TIMETZ,
    oid::TIMESTAMP,
    oid::TIMESTAMPTZ,
    oid::INTERVAL,
    oid::BIT,
    oid::VARBIT,
];

/// A type with its schema: `public.t[]`, `pg_catalog.text`, `integer`.
pub(crate) fn type_name(view: &StatementContext, ty: Oid) -> String {
    // `oidvector` has a name of its own, although it is an array.
    if let Some(element) = types::element_of(ty).filter(|_| ty != oid::OIDVECTOR) {
        return format!("{}[]", type_name(view, element));
    }
    if STANDARD.contains(&ty) {
        return types::sql_name(ty);
    }
    match view.catalog.object_with(ty) {
        Some(object) if ty > types::BUILT_IN_MAX => {
            let header = object.header();
            let name =
                format!("{}.{}", schema_name(view, header.schema), view.quoted(&header.name));
            // The type of rows is not known as such before something uses it.
            if is_array_of_rows(object, ty) { name + "[]" } else { name }
        }
        _ => match types::type_by_oid(ty) {
            Some(info) => format!("pg_catalog.{}", grammar::keywords::quoted(&info.name)),
            None => "-".to_owned(),
        },
    }
}

fn data_type(view: &StatementContext, ty: Oid) -> Option<Identity> {
    let identity = type_name(view, ty);

    // Built-in types have no descriptors.
    if ty <= types::BUILT_IN_MAX {
        let info = types::type_by_oid(ty)?;
        let name: &str = &info.name;
        return Some(Identity {
            kind: "type",
            schema: Some("pg_catalog".to_owned()),
            name: Some(view.quoted(name)),
            names: vec![identity.clone()],
            identity,
            ..Identity::default()
        });
    }

    let object = view.catalog.object_with(ty)?;

    // In `pg_type` the type of arrays of `t` has the name `_t`.
    let name = match object {
        Descriptor::Type(found) if found.array_type == ty => found.array_name.clone(),
        relation if is_array_of_rows(relation, ty) => format!("_{}", relation.name()),
        other => other.name().to_owned(),
    };
    let own = qualified(view, "type", object.header().schema, &name);
    Some(Identity { identity: identity.clone(), names: vec![identity], ..own })
}

/// True when a type is that of arrays of the rows of a table or view.
fn is_array_of_rows(relation: &Descriptor, ty: Oid) -> bool {
    match relation {
        Descriptor::Table(table) => table.array_type == ty,
        Descriptor::View(view) => view.array_type == ty,
        _ => false,
    }
}
