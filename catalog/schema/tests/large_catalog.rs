//! What a snapshot answers about a few objects takes the same work beside many tables as beside few.

use schema::map::Map;
use schema::{CatalogSnapshot, Check, Column, Descriptor, Header, Oid, Table, TableKind};
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use types::SqlType;

const FIRST: Oid = 100_000;
/// Types of users: all tables have a column of one of the first two.
const TYPES: [Oid; 3] = [20_000, 20_001, 20_002];

fn table(oid: Oid, ty: Oid) -> Table {
    let mut table = Table::new(Header::new(oid, 2200, format!("t{oid}")), TableKind::Ordinary);
    table.header.notes_needs = true;
    table.columns.push(Column::new(1, 1, "a", SqlType::new(ty)));
    table.checks.push(Check { name: format!("c{oid}"), ..Check::default() });
    table
}

fn catalog(tables: u32) -> CatalogSnapshot {
    CatalogSnapshot::new((0..tables).map(|at| table(FIRST + at, TYPES[at as usize % 2]).into()))
}

fn oids<'a>(objects: impl Iterator<Item = &'a Descriptor>) -> Vec<Oid> {
    objects.map(Descriptor::oid).collect()
}

#[test]
fn a_comparison_of_maps_reads_the_nodes_that_have_changed() {
    for len in [1_000, 100_000] {
        let before: Map<u32, u32> = (0..len).map(|key| (key, key)).collect();
        let mut after = before.clone();
        assert_eq!(after.unshared(&before).count(), 0);

        after.insert(len / 2, 0);
        after.remove(&0);
        after.insert(len, 0);
        let read = after.unshared(&before).count();
        assert!((3..=100).contains(&read), "{read} of {len}");
    }
}

#[test]
fn a_comparison_of_maps_finds_every_difference() {
    let (mut ours, mut known) = (Map::default(), BTreeMap::new());
    let mut number = 1u32;
    for round in 0..400u32 {
        let (before, known_before) = (ours.clone(), known.clone());

        // The map grows first and shrinks later, so the trees differ in height too.
        for _ in 0..round % 40 * 3 {
            number = number.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            let key = number >> 21;
            if round >= 150 || number & 0x300 == 0 {
                assert_eq!(ours.remove(&key), known.remove(&key));
            } else {
                ours.insert(key, round);
                known.insert(key, round);
            }
        }

        let keys: BTreeSet<&u32> = known.keys().chain(known_before.keys()).collect();
        let expected = keys.into_iter().map(|key| (key, known.get(key), known_before.get(key)));
        let differs = |(_, now, before): &(&u32, Option<&u32>, Option<&u32>)| now != before;
        assert!(ours.unshared(&before).filter(differs).eq(expected.filter(differs)), "{round}");
        assert_eq!(ours == before, known == known_before);
    }
}

#[test]
fn each_type_of_columns_is_tested_once() {
    for tables in [10, 1_000] {
        let special = Some(table(FIRST + 3, TYPES[2]).into());
        let catalog = catalog(tables).with_changes([(&(FIRST + 3), &special)]);

        let tests = Cell::new(0);
        let found = catalog.tables_with_column(|ty| {
            tests.set(tests.get() + 1);
            ty == TYPES[2]
        });
        assert_eq!(found.iter().map(|table| table.oid).collect::<Vec<_>>(), [FIRST + 3]);
        assert_eq!(tests.get(), TYPES.len());
        assert_eq!(catalog.tables_with_column(|_| true).len(), tables as usize);
    }
}

#[test]
fn indexes_follow_the_changes_of_objects() {
    let before = catalog(200);
    let (oid, gone) = (FIRST + 7, FIRST + 9);
    let mut changed = table(oid, TYPES[0]);
    changed.checks[0].name = format!("c{FIRST}");
    changed.header.notes_needs = false;
    let after = before.with_changes([(&oid, &Some(changed.into())), (&gone, &None)]);

    assert_eq!(oids(after.changed_since(&before)), [oid]);
    assert_eq!(oids(after.changed_since(&catalog(200))), [oid], "after a load of everything");
    assert_eq!(oids(after.with_constraint(&format!("c{FIRST}"))), [FIRST, oid]);
    assert_eq!(after.with_constraint(&format!("c{oid}")).count(), 0);
    assert_eq!(after.tables().count(), 199);

    assert_eq!(oids(after.unnoted()), [oid]);
    assert_eq!(after.with_changes([(&oid, &None)]).unnoted().count(), 0);
}
