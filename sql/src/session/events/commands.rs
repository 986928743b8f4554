//! The rows of `pg_event_trigger_ddl_commands`: what a command has made and changed.

use super::{is_temp_schema, opt, text};
use crate::depend::{Address, Graph, RELATION};
use crate::session::view::SessionView;
use crate::views::identity::{Identity, identify};
use catalog::{DependencyKind, Descriptor, Object, Oid, Schema};
use types::Datum;

/// What a command has made and changed: a row for each object that it would take a command of its own to
/// make.
pub(super) fn commands(
    before: &SessionView,
    after: &SessionView,
    changed: &[Oid],
    tag: &str,
) -> Vec<Vec<Datum>> {
    // Privileges are told without the objects.
    if ["GRANT", "REVOKE", "ALTER DEFAULT PRIVILEGES"].contains(&tag) {
        return vec![privileges_row(tag)];
    }

    // What a command drops is told apart.
    if tag.starts_with("DROP ") {
        return Vec::new();
    }

    // The schema of temporary objects is made with the first of them, and no command has named it.
    let is_temporary = |object: &&Descriptor| Schema::of(object).is_some_and(|s| is_temp_schema(s));
    let known = |oid: &Oid| after.catalog.object(*oid).filter(|object| !is_temporary(object));
    let is_new = |object: &Descriptor| before.catalog.object(object.oid()).is_none();
    let (new, old): (Vec<_>, Vec<_>) = changed.iter().filter_map(known).partition(|o| is_new(o));

    let mut out = creations(after, &new, tag);

    // Of what was changed, the first one is what the command is about: the others follow from that.
    if let (true, Some(object)) = (new.is_empty(), old.first()) {
        let graph = Graph::new(&after.catalog);
        let part = new_part(before, object).filter(|part| graph.owner(*part).is_some());
        let whole = address_of(object);
        let part = part.filter(|_| tag.starts_with("CREATE"));
        out.extend(row_of(after, part.unwrap_or(whole), tag));
    }
    out
}

/// PostgreSQL tells the kind of the objects here, but not which ones they are.
fn privileges_row(tag: &str) -> Vec<Datum> {
    let kind = if tag.starts_with("ALTER") { "TABLES" } else { "TABLE" };
    let nothing = || Datum::Null;
    let row = vec![nothing(), nothing(), nothing(), text(tag), text(kind)];
    let rest = [nothing(), nothing(), Datum::Bool(false), nothing()];
    row.into_iter().chain(rest).collect()
}

fn row_of(view: &SessionView, address: Address, tag: &str) -> Option<Vec<Datum>> {
    let found = identify(view, address)?;
    Some(command_row(view, address, tag, &found))
}

fn address_of(object: &Descriptor) -> Address {
    Address::new(object.class(), object.oid())
}

/// The rows of new objects. Sequences of columns come first, and are changed at last.
fn creations(after: &SessionView, new: &[&Descriptor], tag: &str) -> Vec<Vec<Datum>> {
    let mut out = Vec::new();
    let mut tell = |address: Address, tag: &str| out.extend(row_of(after, address, tag));

    let is_owned =
        |object: &&&Descriptor| matches!(object, Descriptor::Sequence(s) if s.owned_by.is_some());
    let creates_table = new.iter().any(|object| matches!(object, Descriptor::Table(_)));
    let owned: Vec<_> = new.iter().filter(is_owned).filter(|_| creates_table).collect();
    for sequence in &owned {
        tell(address_of(sequence), "CREATE SEQUENCE");
    }
    for object in new.iter().filter(|object| !owned.iter().any(|other| other.oid() == object.oid()))
    {
        tell(address_of(object), &creation(object, tag));
        if let Descriptor::Table(table) = object {
            for index in &table.indexes {
                tell(Address::new(RELATION, index.oid), "CREATE INDEX");
            }
        }
    }
    for sequence in &owned {
        tell(address_of(sequence), "ALTER SEQUENCE");
    }
    out
}

/// The command that makes an object by itself.
fn creation(object: &Descriptor, tag: &str) -> String {
    match object {
        Descriptor::Table(table) if table.materialized.is_some() => tag.to_owned(),
        Descriptor::Table(_) if matches!(tag, "CREATE TABLE AS" | "SELECT INTO") => tag.to_owned(),
        Descriptor::Table(_) => "CREATE TABLE".to_owned(),
        Descriptor::View(_) => "CREATE VIEW".to_owned(),
        Descriptor::Sequence(_) => "CREATE SEQUENCE".to_owned(),
        // These are the parts of extensions.
        Descriptor::Type(_) if tag == "CREATE EXTENSION" => "CREATE TYPE".to_owned(),
        Descriptor::Function(_) if tag == "CREATE EXTENSION" => "CREATE FUNCTION".to_owned(),
        Descriptor::Operator(_) if tag == "CREATE EXTENSION" => "CREATE OPERATOR".to_owned(),
        Descriptor::Cast(_) if tag == "CREATE EXTENSION" => "CREATE CAST".to_owned(),
        _ => tag.to_owned(),
    }
}

/// An index, trigger, policy or rule that an object did not have before.
fn new_part(before: &SessionView, object: &Descriptor) -> Option<Address> {
    use crate::depend::{POLICY, RULE, TRIGGER};
    let Descriptor::Table(table) = object else { return None };
    let indexes = table.indexes.iter().map(|index| Address::new(RELATION, index.oid));
    let triggers = table.triggers.iter().map(|trigger| Address::new(TRIGGER, trigger.oid));
    let policies = table.policies.iter().map(|policy| Address::new(POLICY, policy.oid));
    let rules = table.rules.iter().map(|rule| Address::new(RULE, rule.oid));
    let mut parts = indexes.chain(triggers).chain(policies).chain(rules);
    parts.find(|part| before.catalog.object_with(part.oid).is_none())
}

fn command_row(view: &SessionView, address: Address, tag: &str, found: &Identity) -> Vec<Datum> {
    let object = view.catalog.object_with(address.oid);

    // The objects of an extension depend on it, which is how they are recognised.
    let needs = object.map(|object| object.header().dependencies.as_slice()).unwrap_or_default();
    let in_extension = needs.iter().any(|needed| needed.kind == DependencyKind::Extension);
    // Parts of a relation have no schema of their own.
    let has_schema = !matches!(found.kind, "trigger" | "policy" | "rule");
    vec![
        Datum::Oid(address.class),
        Datum::Oid(address.oid),
        Datum::Int4(i32::from(address.part)),
        text(tag),
        text(found.kind),
        opt(found.schema.as_ref().filter(|_| has_schema)),
        text(&found.identity),
        Datum::Bool(in_extension),
        // PostgreSQL has the command itself here, in a form that SQL cannot read.
        Datum::Null,
    ]
}
