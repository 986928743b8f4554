//! The rows of `pg_event_trigger_dropped_objects`.

use super::{is_temp_schema, opt, text, texts};
use crate::depend::{Address, Graph, SCHEMA};
use crate::session::view::SessionView;
use crate::views::identity::{Identity, identify};
use catalog::{CatalogSnapshot, Descriptor, Oid, Table};
use types::Datum;

/// What is gone, with all that belonged to it. The objects that the command has named are `original`,
/// and the others go because of them.
pub(super) fn dropped(
    before: &SessionView,
    after: &SessionView,
    changed: &[Oid],
    named: &[Address],
) -> Vec<Vec<Datum>> {
    // Only the catalog from before the command knows the objects that are gone.
    let graph = Graph::new(&before.catalog);
    let mut all = Vec::new();
    for object in changed.iter().filter_map(|oid| before.catalog.object(*oid)) {
        let is_gone = after.catalog.object(object.oid()).is_none();
        let gone = match is_gone {
            true => graph.parts_of(object),
            false => lost_parts(&graph, object, &after.catalog),
        };
        let known =
            gone.into_iter().filter_map(|address| Some((address, identify(before, address)?)));
        all.extend(known);
    }

    // Where no name is known, the first object counts as the one that the command is about.
    let is_named = |address: &Address| named.contains(address);
    let has_names = all.iter().any(|(address, _)| is_named(address));
    let rows = all.iter().enumerate().map(|(at, (address, found))| {
        let is_original = if has_names { is_named(address) } else { at == 0 };
        dropped_row(before, *address, found, is_original)
    });
    rows.collect()
}

/// Parts that an object has no more.
fn lost_parts(graph: &Graph, object: &Descriptor, after: &CatalogSnapshot) -> Vec<Address> {
    let columns = match (object, after.object(object.oid())) {
        (Descriptor::Table(old), Some(Descriptor::Table(new))) => lost_columns(old, new),
        _ => Vec::new(),
    };
    let parts = graph.parts_of(object).into_iter();
    let parts =
        parts.filter(|part| part.oid != object.oid() && after.object_with(part.oid).is_none());
    columns.into_iter().chain(parts).collect()
}

fn lost_columns(old: &Table, new: &Table) -> Vec<Address> {
    // A dropped column keeps its place in the table, because stored rows may still have its value.
    let is_kept = |attnum| new.columns.iter().any(|c| c.attnum == attnum && !c.is_dropped);
    let lost = old.columns.iter().filter(|column| !column.is_dropped && !is_kept(column.attnum));
    lost.map(|column| Address::column(old.oid, column.attnum)).collect()
}

fn dropped_row(
    view: &SessionView,
    address: Address,
    found: &Identity,
    is_original: bool,
) -> Vec<Datum> {
    let object = view.catalog.object_with(address.oid);
    let schema = object.and_then(|object| view.catalog.schema(object.header().schema));
    let is_temporary = schema.is_some_and(|schema| is_temp_schema(schema));
    // A part goes because its object goes, so PostgreSQL does not count it as a normal dependent.
    let is_whole = object.is_some_and(|object| object.oid() == address.oid);

    vec![
        Datum::Oid(address.class),
        Datum::Oid(address.oid),
        Datum::Int4(i32::from(address.part)),
        Datum::Bool(is_original),
        Datum::Bool(!is_original && is_whole && address.class != SCHEMA),
        Datum::Bool(is_temporary),
        text(found.kind),
        opt(found.schema.as_ref()),
        opt(found.name.as_ref().filter(|_| address.part == 0)),
        text(&found.identity),
        texts(&found.names),
        texts(&found.arguments),
    ]
}
