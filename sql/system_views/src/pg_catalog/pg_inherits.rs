//! `pg_inherits`: tables that inherit from others, partitions, and the indexes of partitions.

use crate::cell::{id, int4, yes};
use crate::own;
use crate::partition_tree::table_of;
use crate::source::{Items, ScanRequest, ascending, source};
use catalog::{Oid, Table};
use sql::resolve::statement_context::StatementContext;

/// A child with one of its parents.
pub(crate) struct Pair {
    child: Oid,
    parent: Oid,
    /// The parent's place among those of the child, from 1.
    place: usize,
}

source! {
    "pg_inherits", Items::Now(pairs), |pair: Pair, view| {
        inhrelid => id(pair.child),
        inhparent => id(pair.parent),
        inhseqno => int4(pair.place),
        inhdetachpending => yes(false),
    }
}

fn pairs(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Pair> {
    // An OID may be that of an index, about which its table knows.
    let holder = |oid: Oid| view.catalog.index(oid).map_or(oid, |(table, _)| table.oid);
    let oids = wanted.oids("inhrelid").or_else(|| Some(children(view, &wanted.oids("inhparent")?)));
    let oids = oids.map(|oids| ascending(oids.into_iter().map(holder)));
    own::tables(view, oids.as_deref()).iter().flat_map(|table| of_table(table)).collect()
}

/// The tables below these tables, or below the tables of these indexes.
fn children(view: &StatementContext, parents: &[Oid]) -> Vec<Oid> {
    // The children of a table are parts of its descriptor.
    let tables = parents.iter().filter_map(|oid| table_of(&view.catalog, *oid));
    tables.flat_map(|table| table.children.iter().copied()).collect()
}

fn of_table(table: &Table) -> impl Iterator<Item = Pair> {
    // `inhseqno` counts the parents from 1.
    let parents = table.parents.iter().zip(1..);
    let own = parents.map(|(parent, place)| Pair { child: table.oid, parent: *parent, place });

    // The index of a partition belongs to that of the table above.
    let indexes = table.indexes.iter().filter(|index| index.parent != 0);
    own.chain(indexes.map(|index| Pair { child: index.oid, parent: index.parent, place: 1 }))
}
