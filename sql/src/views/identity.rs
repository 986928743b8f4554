//! Objects by names that do not depend on the search path, for `pg_identify_object` and event triggers.

use super::identity_part::part;
use super::identity_type::{data_type, type_name};
use super::statistics_text::statistics_object;
use crate::depend::{
    Address, CAST, EVENT_TRIGGER, EXTENSION, FUNCTION, OPERATOR, OPERATOR_CLASS, RELATION, SCHEMA,
    STATISTICS, TYPE, relation_word,
};
use crate::session::quote::identifier;
use crate::session::view::SessionView;
use catalog::{Cast, Descriptor, Oid, Operator, OperatorClass, Relation};

/// What an object is called.
#[derive(Clone, Debug, Default)]
pub(crate) struct Identity {
    /// `table`, `table column`, `function`, ….
    pub(crate) kind: &'static str,
    pub(crate) schema: Option<String>,
    /// Its name, if that together with the schema means no other object of its kind.
    pub(crate) name: Option<String>,
    pub(crate) identity: String,
    /// What `pg_get_object_address` finds it by.
    pub(crate) names: Vec<String>,
    pub(crate) arguments: Vec<String>,
}

pub(super) fn schema_name(view: &SessionView, schema: Oid) -> String {
    identifier(&plain_schema(view, schema))
}

/// The name of a schema. Those of temporary tables have one for all.
fn plain_schema(view: &SessionView, schema: Oid) -> String {
    match view.catalog.schema(schema) {
        Some(schema) if schema.name.starts_with("pg_temp_") => "pg_temp".to_owned(),
        Some(schema) => schema.name.to_string(),
        None => String::new(),
    }
}

/// The identity of an object or a part of one; `None` where there is no such object.
pub(crate) fn identify(view: &SessionView, address: Address) -> Option<Identity> {
    let catalog = &view.catalog;
    match address.class {
        RELATION => relation(view, address),
        TYPE => data_type(view, address.oid),
        FUNCTION => function(view, address.oid),
        OPERATOR => operator(view, address.oid),
        OPERATOR_CLASS => operator_class(view, address.oid),
        CAST => cast(view, address.oid),
        STATISTICS => statistics(view, address.oid),
        SCHEMA => Some(plain("schema", &catalog.schema(address.oid)?.name)),
        EXTENSION => Some(plain("extension", catalog.object(address.oid)?.name())),
        EVENT_TRIGGER => Some(plain("event trigger", catalog.object(address.oid)?.name())),
        _ => part(view, address),
    }
}

fn operator(view: &SessionView, oid: Oid) -> Option<Identity> {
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

fn operator_class(view: &SessionView, oid: Oid) -> Option<Identity> {
    let found = view.catalog.get::<OperatorClass>(oid)?;
    let own = qualified(view, "operator class", found.schema, &found.name);

    // Each access method has names of its own for its classes.
    let method = found.method.name();
    let names = std::iter::once(method.to_owned()).chain(own.names.clone());
    Some(Identity {
        identity: format!("{} USING {method}", own.identity),
        names: names.collect(),
        ..own
    })
}

fn statistics(view: &SessionView, oid: Oid) -> Option<Identity> {
    let (_, found) = statistics_object(view, oid)?;
    Some(qualified(view, "statistics object", found.schema, &found.name))
}

fn cast(view: &SessionView, oid: Oid) -> Option<Identity> {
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
fn plain(kind: &'static str, name: &str) -> Identity {
    let (identity, names) = (identifier(name), vec![name.to_owned()]);
    Identity { kind, name: Some(identity.clone()), identity, names, ..Identity::default() }
}

pub(super) fn qualified(
    view: &SessionView,
    kind: &'static str,
    schema: Oid,
    name: &str,
) -> Identity {
    let schema = plain_schema(view, schema);
    Identity {
        kind,
        name: Some(identifier(name)),
        identity: format!("{}.{}", identifier(&schema), identifier(name)),
        names: vec![schema.clone(), name.to_owned()],
        schema: Some(identifier(&schema)),
        arguments: Vec::new(),
    }
}

pub(super) fn relation(view: &SessionView, address: Address) -> Option<Identity> {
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

    let identity = format!("{}.{}", whole.identity, identifier(&column));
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

fn function(view: &SessionView, function: Oid) -> Option<Identity> {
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
