//! Objects as messages name them.

use super::names::{policy_name, relation_word, rule_name, trigger_name};
use super::{
    Address, CAST, CONSTRAINT, DEFAULT, EVENT_TRIGGER, EXTENSION, FUNCTION, Graph, OPERATOR,
    OPERATOR_CLASS, POLICY, PUBLICATION, PUBLISHED_SCHEMA, PUBLISHED_TABLE, RELATION, RULE, SCHEMA,
    STATISTICS, SUBSCRIPTION, TRIGGER, TYPE, UNKNOWN,
};
use crate::deparse::routine;
use crate::resolve::reg;
use crate::resolve::statement_context::StatementContext;
use catalog::{Cast, Descriptor, Oid, Relation, StatisticsObject, Table, Type, TypeBody};
use grammar::utility::definition::DefinedKind;

/// `column a of table t`, `constraint c on table t`, `view v`.
pub fn describe(view: &StatementContext, graph: &Graph, address: Address) -> Option<String> {
    match address.class {
        RELATION => relation(view, address),
        TYPE if address.part > 0 => field(view, address),
        TYPE => Some(format!("type {}", view.type_name(address.oid)?)),
        FUNCTION => {
            let function = routine::find(view, address.oid)?;
            Some(format!("function {}", function.signature(view)))
        }
        OPERATOR => {
            Some(format!("operator {}", reg::name(view, types::oid::REGOPERATOR, address.oid)?))
        }
        OPERATOR_CLASS | super::OPERATOR_FAMILY => {
            let found = view.operator_class(address.oid)?;
            let kind = if address.class == OPERATOR_CLASS { "class" } else { "family" };
            let method = found.method.name();
            let name = match view.path.contains(&found.schema) {
                true => found.name.clone(),
                false => {
                    let schema = view.catalog.schema(found.schema)?;
                    format!("{}.{}", view.quoted(&schema.name), view.quoted(&found.name))
                }
            };
            Some(format!("operator {kind} {name} for access method {method}"))
        }
        super::COLLATION | super::CONFIGURATION | super::DICTIONARY => {
            let kind = defined_kind(address.class);
            Some(format!("{} {}", kind.words(), view.shown_defined(kind, address.oid)?))
        }
        super::TEMPLATE if address.oid == types::textsearch::config::UNACCENT_TEMPLATE => {
            view.unaccent().map(|_| "text search template unaccent".to_owned())
        }
        CAST => Some(cast(view.catalog.get::<Cast>(address.oid)?)),
        // Only a newer version of this program knows what kind of object it is.
        UNKNOWN => Some(format!("object {}", view.catalog.object(address.oid)?.name())),
        EVENT_TRIGGER => {
            Some(format!("event trigger {}", view.catalog.object(address.oid)?.name()))
        }
        PUBLICATION => Some(format!("publication {}", view.catalog.object(address.oid)?.name())),
        SUBSCRIPTION => Some(format!("subscription {}", view.catalog.object(address.oid)?.name())),
        super::FOREIGN_WRAPPER | super::FOREIGN_SERVER | super::USER_MAPPING => {
            let (kind, name) = foreign_object(view, address, str::to_owned)?;
            let word = if address.class == super::USER_MAPPING { " for" } else { "" };
            Some(format!("{kind}{word} {name}"))
        }
        PUBLISHED_TABLE | PUBLISHED_SCHEMA => published(view, address.oid),
        EXTENSION => Some(format!("extension {}", view.catalog.object(address.oid)?.name())),
        SCHEMA => Some(format!("schema {}", view.catalog.schema(address.oid)?.name)),
        // These belong to another object.
        RULE | DEFAULT | TRIGGER | POLICY => part(view, graph.owner(address)?, address),
        CONSTRAINT => match graph.owner(address) {
            Some(owner) => constraint(view, owner, address.oid),
            None => not_null(view, address.oid),
        },
        STATISTICS => statistics(view, address.oid),
        _ => None,
    }
}

/// The kind and the name of a wrapper, a server or a user mapping: `alice on server s`.
pub(crate) fn foreign_object(
    view: &StatementContext,
    address: Address,
    shown: impl Fn(&str) -> String,
) -> Option<(&'static str, String)> {
    match view.catalog.object(address.oid).filter(|own| own.class() == address.class)? {
        Descriptor::ForeignWrapper(own) => Some(("foreign-data wrapper", shown(&own.name))),
        Descriptor::ForeignServer(own) => Some(("server", shown(&own.name))),
        Descriptor::UserMapping(own) => {
            let (role, server) = mapping_names(view, own)?;
            Some(("user mapping", format!("{} on server {server}", shown(&role))))
        }
        _ => None,
    }
}

/// The names of its role and of its server.
pub fn mapping_names(
    view: &StatementContext,
    mapping: &catalog::UserMapping,
) -> Option<(String, String)> {
    let role = if mapping.owner == 0 { "public".to_owned() } else { view.role_name(mapping.owner) };
    Some((role, view.catalog.object(mapping.server)?.name().to_owned()))
}

/// `publication of table t in publication p`.
fn published(view: &StatementContext, entry: Oid) -> Option<String> {
    let (publication, what) = match view.catalog.object(entry)? {
        Descriptor::PublishedTable(own) => {
            (own.publication, relation(view, Address::relation(own.table))?)
        }
        Descriptor::PublishedSchema(own) => {
            (own.publication, format!("schema {}", view.catalog.schema(own.namespace)?.name))
        }
        _ => return None,
    };
    Some(format!(
        "publication of {what} in publication {}",
        view.catalog.object(publication)?.name()
    ))
}

/// `operator +(integer,integer)`.
fn cast(cast: &Cast) -> String {
    format!("cast from {} to {}", types::sql_name(cast.source), types::sql_name(cast.target))
}

/// A part of a table or view, such as a trigger.
fn part(view: &StatementContext, owner: Address, address: Address) -> Option<String> {
    let shown = || relation(view, owner);
    let object = || view.catalog.object(owner.oid);
    let (word, name) = match address.class {
        RULE => ("rule", rule_name(object()?, address.oid)?),
        TRIGGER => ("trigger", trigger_name(object()?, address.oid)?),
        POLICY => ("policy", policy_name(object()?, address.oid)?),
        DEFAULT => return Some(format!("default value for {}", shown()?)),
        _ => return None,
    };
    Some(format!("{word} {name} on {}", shown()?))
}

fn constraint(view: &StatementContext, owner: Address, oid: Oid) -> Option<String> {
    // Domains have constraints, too.
    if let Some(ty) = view.catalog.get::<Type>(owner.oid) {
        let TypeBody::Domain(body) = &ty.body else { return None };
        let check = body.checks.iter().find(|check| check.oid == oid)?;

        // PostgreSQL does not name the domain here.
        return Some(format!("constraint {}", check.name));
    }
    let name = constraint_name(view.catalog.table(owner.oid)?, oid)?;
    Some(format!("constraint {name} on {}", relation(view, owner)?))
}

fn not_null(view: &StatementContext, oid: Oid) -> Option<String> {
    match view.catalog.with_not_null(oid)? {
        Descriptor::Table(table) => {
            let name = table.not_nulls().into_iter().find(|own| own.oid == oid)?.name;
            Some(format!("constraint {name} on {}", relation(view, Address::relation(table.oid))?))
        }
        Descriptor::Type(ty) if let TypeBody::Domain(body) = &ty.body => {
            Some(format!("constraint {}", body.not_null_name(&ty.name)?))
        }
        _ => None,
    }
}

/// A statistics object, with its schema when the name alone does not find it.
fn statistics(view: &StatementContext, oid: Oid) -> Option<String> {
    let (_, object) = statistics_object(view, oid)?;
    let name = view.quoted(&object.name);
    if is_visible_statistics(view, oid)? {
        return Some(format!("statistics object {name}"));
    }
    let schema = view.quoted(&view.catalog.schema(object.schema)?.name);
    Some(format!("statistics object {schema}.{name}"))
}

/// `None` when there is no such statistics object. Names without a schema never find temporary ones.
pub fn is_visible_statistics(view: &StatementContext, oid: Oid) -> Option<bool> {
    let (_, object) = statistics_object(view, oid)?;
    let is_temporary = view.catalog.schema(object.schema)?.name.starts_with("pg_temp");
    Some(!is_temporary && view.path.contains(&object.schema))
}

fn relation(view: &StatementContext, address: Address) -> Option<String> {
    let found = view.catalog.relation_by_oid(address.oid)?;
    let name = format!("{} {}", relation_word(&found), view.display_name(address.oid));

    // Part 0 means the whole relation.
    if address.part == 0 {
        return Some(name);
    }
    let column = match &found {
        Relation::Table(table) => {
            table.columns.iter().find(|c| c.attnum == address.part).map(|column| &column.name)
        }
        Relation::View(view) => {
            let at = usize::try_from(i32::from(address.part) - 1).ok()?;
            view.columns.get(at).map(|column| &column.name)
        }
        _ => None,
    };
    Some(format!("column {} of {name}", column?))
}

/// `column f of composite type t`.
fn field(view: &StatementContext, address: Address) -> Option<String> {
    let TypeBody::Composite(body) = &view.catalog.get::<Type>(address.oid)?.body else {
        return None;
    };
    let number = u32::try_from(address.part).ok()?;
    let field = body.attributes.iter().find(|field| field.number == number)?;
    Some(format!("column {} of composite type {}", field.name, view.type_name(address.oid)?))
}

pub fn constraint_name(table: &Table, constraint: Oid) -> Option<&str> {
    table.constraints().find(|(_, oid)| *oid == constraint).map(|(name, _)| name.as_str())
}

/// A statistics object with its table.
pub fn statistics_object(view: &StatementContext, oid: Oid) -> Option<(&Table, &StatisticsObject)> {
    let Descriptor::Table(table) = view.catalog.object_with(oid)? else { return None };
    Some((table, table.statistics.iter().find(|object| object.oid == oid)?))
}

/// The kind of the objects of `pg_collation`, `pg_ts_config` or `pg_ts_dict`.
pub(crate) fn defined_kind(class: Oid) -> DefinedKind {
    match class {
        super::COLLATION => DefinedKind::Collation,
        super::CONFIGURATION => DefinedKind::Configuration,
        _ => DefinedKind::Dictionary,
    }
}
