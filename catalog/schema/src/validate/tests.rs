//! Defects that releases had are planted in a sound catalog, and each has to be found.

use super::Invariant::*;
use super::*;
use crate::descriptor::{
    Check, Column, Dependency, ForeignKey, Function, Header, Index, IndexColumn, IndexState,
    Object, PartitionBound, PartitionKey, PartitionKeyPart, Role, Schema, TableKind,
};
use base::codec::Direction;
use std::collections::BTreeMap;
use types::SqlType;
use types::collation::Rules;

const SCHEMA: Oid = 20_000;
const TEMPORARY_SCHEMA: Oid = 20_001;
const OWNER: Oid = 20_002;
const FUNCTION: Oid = 20_003;
const TEMPORARY_FUNCTION: Oid = 20_004;
const PARENT: Oid = 21_000;
const PARTITION: Oid = 22_000;
const REFERRING: Oid = 23_000;

/// The parts of a table have these offsets from its OID.
const INDEX: Oid = 1;
const CHECK: Oid = 2;
const KEY: Oid = 3;
const COPY: Oid = 4;

type Change = (Oid, Option<Descriptor>);

fn header(oid: Oid, schema: Oid, name: &str) -> Header {
    Header { notes_needs: true, ..Header::new(oid, schema, name).owned_by(OWNER) }
}

/// `(a text NOT NULL UNIQUE CHECK (…), b text)`.
fn table(oid: Oid, name: &str) -> Table {
    let mut table = Table::new(header(oid, SCHEMA, name), TableKind::Ordinary);
    table.columns.push(Column { is_not_null: true, ..Column::new(1, 1, "a", SqlType::TEXT) });
    table.columns.push(Column::new(2, 2, "b", SqlType::TEXT));
    table.checks.push(Check { oid: oid + CHECK, name: "short".into(), ..Check::default() });
    table.indexes.push(Index {
        oid: oid + INDEX,
        name: format!("{name}_key"),
        columns: vec![IndexColumn::new(1, Direction::Asc)],
        is_unique: true,
        ..Index::default()
    });
    table
}

fn partition(oid: Oid) -> Table {
    let mut table = table(oid, &format!("p{oid}"));
    (table.parents, table.bound) = (vec![PARENT], Some(PartitionBound::default()));
    table.indexes[0].parent = PARENT + INDEX;
    table
}

fn parent(children: Vec<Oid>) -> Table {
    let part = PartitionKeyPart {
        column: 1,
        expression: None,
        ty: SqlType::TEXT,
        hash: 0,
        collation: 0,
        order: 0,
        pattern_class: 0,
        unknown: Default::default(),
    };
    let key = PartitionKey { parts: vec![part], ..PartitionKey::default() };
    Table { children, partition_key: Some(key), ..table(PARENT, "parent") }
}

/// It refers to the partitioned table, and needs both functions.
fn referring() -> Table {
    let key = |offset: Oid, references: Oid, parent: Oid| ForeignKey {
        oid: REFERRING + offset,
        name: format!("fkey{offset}"),
        columns: vec![1],
        references,
        referenced_columns: vec![1],
        parent,
        index: references + INDEX,
        ..ForeignKey::default()
    };
    let mut table = table(REFERRING, "referring");
    table.foreign_keys = vec![key(KEY, PARENT, 0), key(COPY, PARTITION, REFERRING + KEY)];
    table.header.dependencies =
        [FUNCTION, TEMPORARY_FUNCTION].map(|oid| Dependency::on(Function::CLASS, oid)).into();
    table
}

fn surroundings() -> Vec<Descriptor> {
    let schema = |oid, name: &str| Schema { header: header(oid, 0, name), ..Schema::default() };
    let function =
        |oid, schema| Function { header: header(oid, schema, "f"), ..Function::default() };
    vec![
        Role { header: header(OWNER, 0, "owner"), ..Role::default() }.into(),
        schema(SCHEMA, "app").into(),
        schema(TEMPORARY_SCHEMA, "pg_temp_1_1").into(),
        function(FUNCTION, SCHEMA).into(),
        function(TEMPORARY_FUNCTION, TEMPORARY_SCHEMA).into(),
    ]
}

fn sound() -> CatalogSnapshot {
    let tables = [parent(vec![PARTITION]), partition(PARTITION), referring()];
    CatalogSnapshot::new(surroundings().into_iter().chain(tables.map(Descriptor::from)))
}

fn altered(catalog: &CatalogSnapshot, oid: Oid, alter: impl FnOnce(&mut Table)) -> Change {
    let mut table = Table::clone(catalog.table(oid).unwrap());
    alter(&mut table);
    (oid, Some(table.into()))
}

fn applied(before: &CatalogSnapshot, changes: &[Change]) -> (CatalogSnapshot, Vec<Oid>) {
    let after = before.next(changes.iter().map(|(oid, object)| (oid, object)));
    (after, changes.iter().map(|(oid, _)| *oid).collect())
}

/// The rules that a commit of these changes breaks, each with its object.
fn broken(before: &CatalogSnapshot, changes: &[Change]) -> Vec<(Invariant, Oid)> {
    let (after, changed) = applied(before, changes);
    new_violations(before, &after, &changed).iter().map(|own| (own.rule, own.object)).collect()
}

fn broken_by(oid: Oid, alter: impl FnOnce(&mut Table)) -> Vec<(Invariant, Oid)> {
    broken(&sound(), &[altered(&sound(), oid, alter)])
}

#[test]
fn a_sound_catalog_breaks_no_rule() {
    let catalog = sound();
    assert_eq!(catalog.objects().flat_map(|own| violations(&catalog, own)).collect::<Vec<_>>(), []);
}

#[test]
fn a_unique_key_lacks_the_partition_key() {
    let catalog = sound();
    let add = |table: &mut Table| {
        let columns = vec![IndexColumn::new(2, Direction::Asc)];
        let parent = if table.is_partition() { PARENT + 9 } else { 0 };
        let (oid, name) = (table.oid + 9, format!("{}_b", table.name));
        table.indexes.push(Index {
            oid,
            name,
            columns,
            parent,
            is_unique: true,
            ..Index::default()
        });
    };
    let changes = [PARENT, PARTITION].map(|oid| altered(&catalog, oid, add));
    assert_eq!(broken(&catalog, &changes), [(KeyCoversPartitionKey, PARENT)]);
}

#[test]
fn a_unique_key_has_another_collation_than_the_partition_key() {
    let collated = |rules: Rules| {
        broken_by(PARENT, |table| {
            table.indexes[0].columns[0] = table.indexes[0].columns[0].ordered_by(Some(rules));
        })
    };
    let rules = Rules::of_icu("und-u-ks-level2").unwrap();
    assert_eq!(collated(rules), []);
    assert_eq!(collated(rules.nondeterministic()), [(KeyCoversPartitionKey, PARENT)]);
}

#[test]
fn a_part_differs_in_nulls_not_distinct() {
    for oid in [PARENT, PARTITION] {
        let found = broken_by(oid, |table| table.indexes[0].nulls_not_distinct = true);
        assert_eq!(found, [(IndexIsInherited, PARTITION)]);
    }
}

#[test]
fn a_valid_index_has_an_unfinished_part_or_none() {
    let defects: [fn(&mut Table); 3] = [
        |table| table.indexes[0].lacks_partitions = true,
        |table| table.indexes[0].state = IndexState::Failed,
        |table| table.indexes.clear(),
    ];
    for defect in defects {
        assert_eq!(broken_by(PARTITION, defect), [(IndexIsInherited, PARTITION)]);
    }
}

#[test]
fn a_foreign_key_rests_on_an_unfinished_index() {
    let found = broken_by(PARENT, |table| table.indexes[0].lacks_partitions = true);
    assert_eq!(found, [(ForeignKeyHasIndex, REFERRING)]);
}

#[test]
fn a_partition_lacks_the_not_null_of_its_parent() {
    let found = broken_by(PARENT, |table| table.columns[1].is_not_null = true);
    assert_eq!(found, [(NotNullIsInherited, PARTITION)]);
}

#[test]
fn the_check_of_a_child_is_not_valid() {
    let found = broken_by(PARTITION, |table| table.checks[0].is_not_valid = true);
    assert_eq!(found, [(CheckIsInherited, PARTITION)]);
    assert_eq!(broken_by(PARENT, |table| table.checks[0].is_not_valid = true), []);
}

#[test]
fn a_dependency_is_gone() {
    assert_eq!(broken(&sound(), &[(FUNCTION, None)]), [(DependencyExists, REFERRING)]);
    assert_eq!(broken(&sound(), &[(PARTITION, None)]), [(DependencyExists, REFERRING)]);

    let found = broken(&sound(), &[(TEMPORARY_SCHEMA, None)]);
    assert_eq!(found, [(DependencyExists, TEMPORARY_FUNCTION)]);
}

#[test]
fn an_owner_is_gone() {
    let owned =
        [SCHEMA, TEMPORARY_SCHEMA, FUNCTION, TEMPORARY_FUNCTION, PARENT, PARTITION, REFERRING];
    assert_eq!(broken(&sound(), &[(OWNER, None)]), owned.map(|oid| (DependencyExists, oid)));
}

/// The sound catalog as a copier writes it that leaves all temporary objects out.
fn lasting_objects(number: impl Fn(Oid) -> Oid) -> Vec<Change> {
    let catalog = sound();
    let copy = |object: &Descriptor| {
        let mut object = object.clone();
        object.renumber(&mut |oid| number(oid));
        (object.oid(), Some(object))
    };
    catalog.objects().filter(|own| !catalog.is_temporary(own)).map(copy).collect()
}

#[test]
fn a_restore_leaves_out_a_temporary_object() {
    let found = broken(&CatalogSnapshot::default(), &lasting_objects(|oid| oid));
    assert_eq!(found, [(DependencyExists, REFERRING)]);
}

#[test]
fn a_copy_of_a_template_leaves_out_a_temporary_object() {
    let number = |oid| if oid >= SCHEMA && oid != OWNER { oid + 10_000 } else { oid };
    let found = broken(&sound(), &lasting_objects(number));
    assert_eq!(found, [(DependencyExists, number(REFERRING))]);
}

#[test]
fn a_standby_leaves_out_a_temporary_object() {
    let mut objects: BTreeMap<_, _> = lasting_objects(|oid| oid).into_iter().collect();
    let step = (REFERRING, objects.remove(&REFERRING).unwrap());
    let standby = CatalogSnapshot::new(objects.into_values().flatten());
    assert_eq!(broken(&standby, &[step]), [(DependencyExists, REFERRING)]);
}

#[test]
fn the_other_rules_are_kept_too() {
    let found = broken_by(REFERRING, |table| table.indexes[0].include.push(7));
    assert_eq!(found, [(ColumnExists, REFERRING)]);
    let found = broken_by(REFERRING, |table| {
        table.indexes[0].is_primary = true;
        table.indexes.push(Index { oid: REFERRING + 9, ..table.indexes[0].clone() });
    });
    assert_eq!(found, [(OnePrimaryKey, REFERRING)]);
    let found = broken_by(REFERRING, |table| table.foreign_keys.truncate(1));
    assert_eq!(found, [(ForeignKeyCoversPartitions, REFERRING)]);

    // The parent changes, and its partition does not follow.
    assert_eq!(broken_by(PARENT, |table| table.children.clear()), [(ParentListsChild, PARTITION)]);
    let found = broken_by(PARENT, |table| table.columns[1].ty = SqlType::INT8);
    assert_eq!(found, [(ColumnIsInherited, PARTITION)]);
    let found = broken_by(PARENT, |table| {
        let key = ForeignKey {
            oid: PARENT + KEY,
            references: REFERRING,
            ..referring().foreign_keys[0].clone()
        };
        table.foreign_keys.push(key);
    });
    assert_eq!(found, [(ForeignKeyIsInherited, PARTITION)]);
}

#[test]
fn old_damage_blocks_no_change_and_hides_no_new_damage() {
    let (damaged, _) = applied(&sound(), &[(FUNCTION, None)]);
    let renamed = altered(&damaged, REFERRING, |table| table.name = "renamed".into());
    assert_eq!(broken(&damaged, &[renamed]), []);
    assert_eq!(broken(&damaged, &[(TEMPORARY_FUNCTION, None)]), [(DependencyExists, REFERRING)]);
}

#[test]
fn a_violation_names_its_rule_and_its_object() {
    let (damaged, _) = applied(&sound(), &[altered(&sound(), PARENT, |own| own.indexes.clear())]);
    assert_eq!(
        violations(&damaged, damaged.object(REFERRING).unwrap())[0].to_string(),
        "\"fkey3\" of \"referring\" breaks the rule ForeignKeyHasIndex: \
         table parent has no unique key on the referenced columns"
    );
}

#[test]
fn a_foreign_key_keeps_its_index_in_any_state() {
    let (mut table, mut key) = (parent(Vec::new()), referring().foreign_keys[0].clone());
    table.indexes.push(Index { oid: PARENT + 9, ..table.indexes[0].clone() });
    table.indexes[0].lacks_partitions = true;
    assert_eq!(table.index_for(&key).unwrap().oid, PARENT + INDEX);

    // A key of an earlier release names none, and takes an unfinished index last.
    key.index = 0;
    assert_eq!(table.index_for(&key).unwrap().oid, PARENT + 9);
    table.indexes.pop();
    assert_eq!(table.index_for(&key).unwrap().oid, PARENT + INDEX);
}

#[test]
fn a_child_is_a_table_that_names_its_parent() {
    // The first was dropped, and the OID of the second belongs to another table by now.
    let children = vec![PARTITION + 100, REFERRING, PARTITION];
    let found: Vec<Oid> = sound().children(&parent(children)).map(|own| own.oid).collect();
    assert_eq!(found, [PARTITION]);
}

#[test]
fn a_new_partition_visits_no_sibling() {
    let mut catalog =
        CatalogSnapshot::new(surroundings().into_iter().chain([parent(Vec::new()).into()]));
    for oid in (0..2_000).map(|at| PARTITION + 10 * at) {
        let listed = altered(&catalog, PARENT, |table| table.children.push(oid));
        let (after, changed) = applied(&catalog, &[listed, (oid, Some(partition(oid).into()))]);
        assert_eq!(concerned(&catalog, &after, &changed), BTreeSet::from([PARENT, oid]));
        assert_eq!(new_violations(&catalog, &after, &changed), []);
        catalog = after;
    }

    // A drop visits none either, and a change that all have to follow visits each once.
    let visited = |change: Change| {
        let (after, changed) = applied(&catalog, &[change]);
        concerned(&catalog, &after, &changed).len()
    };
    assert_eq!(visited((PARTITION, None)), 1);
    assert_eq!(visited(altered(&catalog, PARENT, |table| table.checks.clear())), 2_001);
}

#[test]
fn a_change_of_a_referenced_table_visits_only_what_rests_on_it() {
    const LOOKUP: Oid = REFERRING + 100;
    let refer = |mut table: Table, parent| {
        let key = referring().foreign_keys[0].clone();
        let oid = table.oid + KEY;
        table.foreign_keys = vec![ForeignKey { oid, parent, references: LOOKUP, ..key }];
        Descriptor::from(table)
    };
    let lookup = Table { header: header(LOOKUP, SCHEMA, "lookup"), ..referring() };
    let mut reader = Function { header: header(LOOKUP + 50, SCHEMA, "g"), ..Function::default() };
    reader.header.dependencies =
        vec![Dependency { column: 2, ..Dependency::on(Table::CLASS, LOOKUP) }];
    let catalog = CatalogSnapshot::new([
        Table { foreign_keys: Vec::new(), indexes: vec![Index::default()], ..lookup }.into(),
        refer(parent(vec![PARTITION]), 0),
        refer(partition(PARTITION), PARENT + KEY),
        reader.into(),
    ]);

    let visited = |alter: fn(&mut Table)| {
        let (after, changed) = applied(&catalog, &[altered(&catalog, LOOKUP, alter)]);
        concerned(&catalog, &after, &changed)
    };
    assert_eq!(visited(|table| table.columns[1].is_not_null = true), [LOOKUP].into());
    assert_eq!(visited(|table| table.columns[1].is_dropped = true), [LOOKUP, LOOKUP + 50].into());
    assert_eq!(visited(|table| table.indexes[0].is_unique = true), [LOOKUP, PARENT].into());
}
