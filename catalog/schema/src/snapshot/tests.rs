use super::*;
use crate::descriptor::{Column, ForeignKey, Header, TableKind};
use types::SqlType;

fn table(oid: Oid, name: &str) -> Table {
    let mut table = Table::new(Header::new(oid, 2200, name), TableKind::Ordinary);
    table.columns.push(Column::new(1, 1, "a", SqlType::INT4));
    table
}

fn changed(table: Table) -> (Oid, Option<Descriptor>) {
    (table.oid, Some(table.into()))
}

#[test]
fn names_may_move_between_objects() {
    let (mut first, mut second) = (table(1, "t"), table(2, "u"));
    let before = CatalogSnapshot::new([first.clone().into(), second.clone().into()]);
    std::mem::swap(&mut first.header.name, &mut second.header.name);
    let changes = [changed(first), changed(second)];
    let after = before.with_changes(changes.iter().map(|(oid, change)| (oid, change)));
    assert_eq!(after.relation(2200, "t").map(Relation::oid), Some(2));
    assert_eq!(after.relation(2200, "u").map(Relation::oid), Some(1));
    assert_eq!(after.named(NameKind::Type, 2200, "t"), Some(2));
    assert_eq!(before.relation(2200, "t").map(Relation::oid), Some(1));
    assert_eq!(after.base_id(), before.id());
    assert_ne!(after.id(), before.id());
}

#[test]
fn a_table_knows_who_refers_to_it() {
    let (mut parent, mut child) = (table(1, "parent"), table(2, "child"));
    parent.foreign_keys.push(ForeignKey { references: 1, ..ForeignKey::default() });
    child.foreign_keys.push(ForeignKey { references: 1, ..ForeignKey::default() });
    let before = CatalogSnapshot::new([parent.into(), child.clone().into()]);
    let referencing = |catalog: &CatalogSnapshot| -> Vec<Oid> {
        catalog.referencing(1).map(Descriptor::oid).collect()
    };
    assert_eq!(referencing(&before), [1, 2]);
    child.foreign_keys.clear();
    let (oid, change) = changed(child);
    assert_eq!(referencing(&before.with_changes([(&oid, &change)])), [1]);
    assert_eq!(referencing(&before.with_changes([(&oid, &None)])), [1]);
}

#[test]
fn a_dropped_table_leaves_nothing() {
    let before = CatalogSnapshot::new([table(1, "t").into()]);
    let after = before.with_changes([(&1, &None)]);
    assert!(after.relation(2200, "t").is_none());
    assert!(after.relation_by_oid(1).is_none());
    assert!(after.table_by_storage(1).is_none());
    assert_eq!(after.named(NameKind::Type, 2200, "t"), None);
    assert_eq!(after.relations(2200).count(), 0);
}
