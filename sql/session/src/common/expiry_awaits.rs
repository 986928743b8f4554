//! Keeps rows from expiring while their dump is loaded.
//!
//! A dump has the tables first, then their rows, and their triggers and foreign keys last, maybe hours later. Expiry would
//! meanwhile delete carts without their items, and without the trigger that archives them. So pg_dump is shown one more storage
//! parameter, which names what a deletion has to set off:
//!
//! ```text
//! expire_awaits = 'constraint public.item.item_cart_fkey, trigger public.cart.archive'
//! ```
//!
//! **No row expires while a table that exists lacks one of these.** That holds in whatever order, and by however many
//! sessions, the dump is loaded. A table that the dump leaves out is not waited for.

use super::expiry::Expiry;
use super::quote::{identifier, qualified, split_qualified};
use catalog::{CatalogSnapshot, ForeignKeyAction, Oid, Relation, Table};
use std::collections::BTreeSet;

const AWAITS: &str = "expire_awaits=";

/// The parameter's value, if the table has it.
pub fn of(table: &Table) -> Option<&str> {
    table.options.iter().find_map(|option| option.strip_prefix(AWAITS))
}

/// The storage parameters with which a table is dumped.
pub fn dumped_options(catalog: &CatalogSnapshot, table: &Table) -> Vec<String> {
    let mut options = table.options.clone();
    if Expiry::column_name(table).is_none() {
        return options;
    }

    let mut awaited = set_off_by_deletion(catalog, table);
    awaited.extend(missing(catalog, table).into_iter().map(str::to_owned));
    options.retain(|option| !option.starts_with(AWAITS));
    if !awaited.is_empty() {
        options.push(format!("{AWAITS}{}", Vec::from_iter(awaited).join(", ")));
    }
    options
}

/// Those items of the parameter that are not there yet. One that cannot be read never is.
pub(crate) fn missing<'a>(catalog: &CatalogSnapshot, table: &'a Table) -> Vec<&'a str> {
    let database = catalog.schema(table.schema).map_or(0, |schema| schema.database);
    let mut is_quoted = false;
    let is_separator = |letter| {
        is_quoted ^= letter == '"';
        letter == ',' && !is_quoted
    };
    let items = of(table).unwrap_or_default().split(is_separator).map(str::trim);
    items
        .filter(|item| !item.is_empty() && is_settled(catalog, database, item) != Some(true))
        .collect()
}

fn is_settled(catalog: &CatalogSnapshot, database: Oid, item: &str) -> Option<bool> {
    let (kind, names) = item.split_once(' ')?;
    let [schema, table, name] = <[String; 3]>::try_from(split_qualified(names)?).ok()?;
    let schema = catalog.schema_named(database, &schema);
    match schema.and_then(|schema| catalog.relation(schema.oid, &table)) {
        Some(Relation::Table(table)) => {
            let mut own = triggers_and_rules(table).chain(foreign_keys(table, |_| true));
            Some(own.any(|own| own == (kind, &name)))
        }
        _ => Some(true),
    }
}

/// The kind and name of something that a table has.
type Part<'a> = (&'a str, &'a String);

fn triggers_and_rules(table: &Table) -> impl Iterator<Item = Part<'_>> {
    let triggers = table.triggers.iter().filter(|own| own.on_delete || own.on_update);
    let rules = table.rules.iter().map(|own| ("rule", &own.name));
    triggers.map(|own| ("trigger", &own.name)).chain(rules)
}

/// Those of a partition come with that of its table, perhaps under another name than they had.
fn foreign_keys(table: &Table, is_meant: impl Fn(Oid) -> bool) -> impl Iterator<Item = Part<'_>> {
    let own =
        table.foreign_keys.iter().filter(move |key| key.parent == 0 && is_meant(key.references));
    own.map(|key| ("constraint", &key.name))
}

/// The triggers and rules of all tables that a deletion may change, and the foreign keys that refer to those tables.
fn set_off_by_deletion(catalog: &CatalogSnapshot, table: &Table) -> BTreeSet<String> {
    let mut items = BTreeSet::new();
    let mut note = |table: &Table, (kind, name): Part<'_>| {
        let schema = catalog.schema(table.schema).map_or("", |schema| &schema.name);
        items.insert(format!("{kind} {}.{}", qualified(schema, &table.name), identifier(name)));
    };

    let (mut open, mut seen) = (vec![table.oid], BTreeSet::new());
    while let Some(oid) = open.pop() {
        let Some(changed) = catalog.table(oid).filter(|_| seen.insert(oid)) else { continue };
        open.extend(catalog.children(changed).map(|child| child.oid));

        // What a partitioned table has also holds for its partitions.
        for holder in [changed].into_iter().chain(catalog.partition_ancestors(changed)) {
            triggers_and_rules(holder).for_each(|part| note(holder, part));
            for child in catalog.referencing_tables(holder.oid) {
                foreign_keys(child, |to| to == holder.oid).for_each(|part| note(child, part));
                let mut keys = child.foreign_keys.iter().filter(|key| key.references == holder.oid);
                let only_checks = [ForeignKeyAction::NoAction, ForeignKeyAction::Restrict];
                open.extend(
                    keys.any(|key| !only_checks.contains(&key.on_delete)).then_some(child.oid),
                );
            }
        }
    }
    items
}
