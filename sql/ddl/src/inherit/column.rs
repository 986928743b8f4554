//! The part of a column that the tables below its own have.

use catalog::{CatalogSnapshot, Oid, Table};
use sql::depend::Address;

/// The columns that the tables below have from this column alone: they go with it.
pub(crate) fn inherited_columns(
    catalog: &CatalogSnapshot,
    table: &Table,
    name: &str,
) -> Vec<Address> {
    let (mut out, mut losing) = (Vec::new(), Vec::new());
    collect(catalog, table, name, &mut losing, &mut out);
    out
}

/// `losing`: the tables that are known to lose the column.
fn collect(
    catalog: &CatalogSnapshot,
    table: &Table,
    name: &str,
    losing: &mut Vec<Oid>,
    out: &mut Vec<Address>,
) {
    losing.push(table.oid);

    for child in catalog.children(table) {
        if losing.contains(&child.oid) {
            continue;
        }

        // A column that the child has declared too, or has from another parent, stays.
        let Some(own) = child.column_named(name).filter(|own| own.is_inherited) else { continue };
        let others = child.parents.iter().filter(|oid| !losing.contains(oid));
        let mut others = others.filter_map(|oid| catalog.table(*oid));
        if others.any(|other| other.column_named(name).is_some()) {
            continue;
        }
        collect(catalog, child, name, losing, out);
        out.push(Address::column(child.oid, own.attnum));
    }
}
