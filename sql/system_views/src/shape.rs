//! The shapes of relations without stored rows: their columns, types, OIDs and indexes, as `shapes.txt`
//! lists them for PostgreSQL's and [`super::sharddb::SHAPES`] for our own.
//!
//! ```text
//! pg_catalog pg_attrdef 2604 r 10001 10000 oid:26! adrelid:26! adnum:21! adbin:194!
//! + pg_attrdef_oid_index 2657 p oid
//! ```
//!
//! A relation is its schema, name, OID, kind (`r` or `v`), the OIDs of the types of its rows and of
//! arrays of them, and columns with the OIDs of their types; `!` is NOT NULL. An index is its name,
//! OID, kind (`p` for the primary key, `u` for unique) and columns.
//!
//! `definitions.txt` has the queries of those that are views in PostgreSQL. `shapes_18.txt` and
//! `definitions_18.txt` have what version 18 adds or replaces.

use catalog::acl::{AclKind, EVERYBODY, right};
use catalog::{
    AclItem, Column, ColumnId, Header, INFORMATION_SCHEMA, Index, IndexColumn, Oid, PG_CATALOG,
    POSTGRES_ROLE, SHARDDB, Table, TableKind, View, ViewColumn,
};
use rustc_hash::FxHashMap;
use std::sync::{Arc, LazyLock};
use types::{Direction, PostgresVersion, SqlType};

/// The role that reads all statistics.
const PG_READ_ALL_STATS: Oid = 3375;

/// A relation without stored rows.
pub(super) struct RelationSchema {
    /// Its descriptor in the catalog.
    pub(super) table: Arc<Table>,
    /// For what is a view in PostgreSQL: that view. Our own have no query.
    pub(super) view: Option<Arc<View>>,
}

type Shapes = FxHashMap<Oid, RelationSchema>;

/// The queries of PostgreSQL's views by schema and name (`pg_catalog pg_rules`).
type Definitions = FxHashMap<&'static str, &'static str>;

/// All those of a version, by OID.
pub(super) fn shapes(version: PostgresVersion) -> &'static Shapes {
    static ALL: LazyLock<[Shapes; 2]> = LazyLock::new(|| PostgresVersion::ALL.map(read));
    &ALL[version as usize]
}

/// The version whose columns a relation has; `None` if both have the same.
pub(super) fn version_of(table: &Table) -> Option<PostgresVersion> {
    let has = |version| {
        shapes(version).get(&table.oid).is_some_and(|own| own.table.row_type == table.row_type)
    };
    match PostgresVersion::ALL.map(has) {
        [true, false] => Some(PostgresVersion::V15),
        [false, true] => Some(PostgresVersion::V18),
        _ => None,
    }
}

fn read(version: PostgresVersion) -> Shapes {
    // Later entries replace earlier ones.
    let newer = |text: &'static str| if version.is_18() { text } else { "" };
    let files = [include_str!("definitions.txt"), newer(include_str!("definitions_18.txt"))];
    let views =
        files.into_iter().flat_map(|file| file.trim_start_matches("= ").trim_end().split("\n= "));
    let definitions: Definitions = views.filter_map(|view| view.split_once('\n')).collect();

    let mut shapes: Vec<RelationSchema> = Vec::new();
    let files =
        [include_str!("shapes.txt"), super::sharddb::SHAPES, newer(include_str!("shapes_18.txt"))];
    for line in files.into_iter().flat_map(str::lines) {
        match line.strip_prefix("+ ") {
            Some(index) => {
                if let Some(shape) = shapes.last_mut() {
                    add_index(Arc::make_mut(&mut shape.table), index);
                }
            }
            None => shapes.extend(relation(line, &definitions, version)),
        }
    }
    shapes.into_iter().map(|shape| (shape.table.oid, shape)).collect()
}

/// True for virtual relations that are views in PostgreSQL.
pub(super) fn is_view(table: &Table) -> bool {
    view_of(table).is_some()
}

/// The view that a virtual relation is in PostgreSQL.
pub(super) fn view_of(table: &Table) -> Option<&'static Arc<View>> {
    if table.kind != TableKind::Virtual {
        return None;
    }
    shapes(version_of(table).unwrap_or_default()).get(&table.oid)?.view.as_ref()
}

fn relation(
    line: &str,
    definitions: &Definitions,
    version: PostgresVersion,
) -> Option<RelationSchema> {
    // The line has the schema, the name, the OID, `v` for a view, and the OIDs of the row type and
    // its arrays. The columns follow as `name:type`, with `!` for NOT NULL.
    let mut words = line.split(' ');
    let schema = match words.next()? {
        "pg_catalog" => PG_CATALOG,
        "information_schema" => INFORMATION_SCHEMA,
        _ => SHARDDB,
    };
    let name = words.next()?;
    let header = Header::new(words.next()?.parse().ok()?, schema, name);
    let is_view = words.next()? == "v";

    let header = Header { acl: Some(privileges(name)), ..header };
    let mut table = Table::new(header, TableKind::Virtual);
    table.row_type = words.next()?.parse().ok()?;
    table.array_type = words.next()?.parse().ok()?;

    for word in words {
        let column = column(table.next_column, word)?;
        table.columns.push(Column { acl: column_privileges(name, &column.name), ..column });
        table.next_column += 1;
    }

    let view = is_view.then(|| Arc::new(view(&table, line, definitions, version)));
    Some(RelationSchema { table: Arc::new(table), view })
}

/// A column by its word in the line: `oid:26!`.
fn column(id: ColumnId, word: &str) -> Option<Column> {
    let (name, ty) = word.split_once(':')?;
    let ty = SqlType::new(ty.trim_end_matches('!').parse().ok()?);
    Some(Column { is_not_null: word.ends_with('!'), ..Column::new(id, id as i16, name, ty) })
}

/// A relation as the view that it is in PostgreSQL.
fn view(table: &Table, line: &str, definitions: &Definitions, version: PostgresVersion) -> View {
    /// The OID of the rule of PostgreSQL's views is so much higher than their own.
    const TO_RULE: Oid = 3;

    let mut names = line.splitn(3, ' ');
    let key = format!("{} {}", names.next().unwrap_or(""), names.next().unwrap_or(""));
    let columns = table.columns.iter().map(|column| ViewColumn::new(&column.name, column.ty));

    // PostgreSQL marks these views, since a function in a query could tell of the rows that they
    // leave out.
    let hides_rows = table.name.starts_with("pg_stats");
    View {
        header: table.header.clone(),
        query: definitions.get(&*key).copied().unwrap_or_default().to_owned(),
        search_path: catalog::stored_path(&["pg_catalog".to_owned()], version),
        columns: columns.collect(),
        row_type: table.row_type,
        array_type: table.array_type,
        // Our own views have the OIDs that follow each other, and no rules.
        rule_oid: if table.schema == SHARDDB { 0 } else { table.oid + TO_RULE },
        options: hides_rows.then(|| "security_barrier=true".to_owned()).into_iter().collect(),
        ..View::default()
    }
}

/// All roles may read them, except for those that hold passwords or other secrets, and those that only other
/// views read.
fn privileges(name: &str) -> Vec<AclItem> {
    const CLOSED: [&str; 14] = [
        "pg_authid",
        "pg_shadow",
        "pg_statistic",
        "pg_statistic_ext_data",
        "pg_file_settings",
        "pg_hba_file_rules",
        "pg_ident_file_mappings",
        "pg_user_mapping",
        "pg_subscription",
        "pg_largeobject",
        "pg_replication_origin_status",
        "pg_config",
        "sql_parts",
        "transforms",
    ];

    // With these entries alone, only superusers may read a relation.
    let mut acl = AclKind::Table.default(POSTGRES_ROLE);
    if CLOSED.contains(&name) || name.starts_with("_pg_") {
        return acl;
    }
    let grantee = match name {
        "pg_aios"
        | "pg_shmem_allocations"
        | "pg_shmem_allocations_numa"
        | "pg_backend_memory_contexts" => PG_READ_ALL_STATS,
        _ => EVERYBODY,
    };

    // An UPDATE of `pg_settings` stands for SET in PostgreSQL.
    let write = if name == "pg_settings" { right::UPDATE } else { 0 };
    let privileges = right::SELECT | write;
    acl.push(AclItem { grantee, grantor: POSTGRES_ROLE, privileges, ..AclItem::default() });
    acl
}

/// Of a subscription all roles may read everything but the connection string, which may hold a password.
fn column_privileges(relation: &str, column: &str) -> Option<Vec<AclItem>> {
    let (grantor, privileges) = (POSTGRES_ROLE, right::SELECT);
    let item = AclItem { grantee: EVERYBODY, grantor, privileges, ..AclItem::default() };
    (relation == "pg_subscription" && column != "subconninfo").then(|| vec![item])
}

fn add_index(table: &mut Table, line: &str) {
    // The line has the name, the OID, the kind (`p` for a primary key, `-` for an index that is not
    // unique) and the columns.
    let mut words = line.split(' ');
    let (Some(name), Some(oid), Some(kind)) = (words.next(), words.next(), words.next()) else {
        return;
    };
    let columns = words.filter_map(|word| table.column_named(word).map(|column| column.id));
    let columns = columns.map(|id| IndexColumn::new(id, Direction::Asc)).collect();

    table.indexes.push(Index {
        id: table.next_index,
        oid: oid.parse().unwrap_or_default(),
        name: name.to_owned(),
        columns,
        is_unique: kind != "-",
        is_primary: kind == "p",
        ..Index::default()
    });
    table.next_index += 1;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_line_is_read() {
        let lines = include_str!("shapes.txt").lines().filter(|line| !line.starts_with('+'));
        let own = crate::sharddb::SHAPES.lines();
        let [old, new] = PostgresVersion::ALL.map(shapes);
        assert_eq!((new.len() - old.len(), new[&1259].table.columns.len()), (5, 34));
        assert_eq!(old.len(), lines.count() + own.count());
        let class = &old[&1259].table;
        assert_eq!((&*class.name, class.columns.len(), class.indexes.len()), ("pg_class", 33, 3));
        for shape in old.values().chain(new.values()) {
            let has_query = shape.view.as_ref().is_none_or(|view| !view.query.is_empty());
            assert!(has_query || shape.table.schema == SHARDDB, "{}", shape.table.name);
        }
    }

    #[test]
    fn no_two_things_have_one_oid() {
        let mut known = std::collections::BTreeMap::new();
        for RelationSchema { table, view } in
            PostgresVersion::ALL.into_iter().flat_map(|version| shapes(version).values())
        {
            let rule = view.as_ref().map_or(0, |view| view.rule_oid);
            let indexes = table.all_indexes().map(|index| index.oid);
            let all = [table.oid, table.row_type, table.array_type, rule].into_iter();
            for oid in all.chain(indexes).filter(|oid| *oid != 0) {
                assert_eq!(*known.entry(oid).or_insert(&table.name), &table.name, "{oid}");
            }
        }
    }
}
