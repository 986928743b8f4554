//! The stored bytes of fields that no directory in `testdata/directory` has. They never change.

use crate::layout::{CHANGE_COUNT_TABLE, counter_key};
use crate::record::{assert_kept_bytes, get_field};
use crate::sampled_keys::SampledKey;
use crate::wire::Wire;
use crate::{
    BoundValue, BuiltInAcl, ClassOptions, Column, ColumnStatistics, Database, Index, Table,
};
use std::fmt::Debug;
use types::SqlType;

/// A change adds exactly these bytes to a record: a tag, a length and a value.
#[track_caller]
fn assert_field<T: Wire + PartialEq + Debug>(mut record: T, change: fn(&mut T), field: &[u8]) {
    let before = record.to_bytes();
    change(&mut record);
    let after = record.to_bytes();

    let same = before.iter().zip(&after).take_while(|(a, b)| a == b).count();
    assert_eq!(after, [&before[..same], field, &before[same..]].concat());
    assert_eq!(get_field(&after), Ok(record));
}

#[test]
fn fields_of_columns() {
    let column = || Column::new(1, 1, "a", SqlType::INT4);
    assert_field(column(), |own| own.missing_encoded = Some("v".into()), &[19, 3, 1, 1, b'v']);
    assert_field(column(), |own| own.is_unstored = true, &[50, 1, 1]);
    assert_field(column(), |own| own.is_retagged = true, &[51, 1, 1]);
}

#[test]
fn fields_of_indexes() {
    assert_field(Index::default(), |own| own.is_ordered_brin = true, &[60, 1, 1]);
    assert_field(Index::default(), |own| own.has_unicode_trigrams = true, &[90, 1, 1]);
    assert_field(Index::default(), |own| own.is_marked_invalid = true, &[91, 1, 1]);
    assert_field(Index::default(), |own| own.is_marked_unready = true, &[92, 1, 1]);
    assert_field(Index::default(), |own| own.has_sized_keys = true, &[93, 1, 1]);
    assert_field(Index::default(), |own| own.membership = 3, &[100, 1, 3]);

    fn options() -> ClassOptions {
        ClassOptions { place: 1, options: vec!["o".into()], ..ClassOptions::default() }
    }
    let bytes = [101, 10, 1, 1, 1, 1, 2, 3, 1, 1, b'o', 0];
    assert_field(Index::default(), |own| own.class_options.push(options()), &bytes);
}

#[test]
fn fields_of_databases() {
    assert_field(Database::default(), |own| own.has_stems_of_18 = true, &[8, 1, 1]);
    assert_field(Database::default(), |own| own.has_revised_text_rules = true, &[10, 1, 1]);
    assert_field(BuiltInAcl::default(), |own| own.column = "c".into(), &[4, 2, 1, b'c']);
}

#[test]
fn fields_of_tables() {
    assert_field(Table::default(), |own| own.has_former_key = true, &[50, 1, 1]);
    assert_field(Table::default(), |own| own.toast_options.push("o".into()), &[90, 3, 1, 1, b'o']);
    assert_field(BoundValue::default(), |own| own.encoded = Some("v".into()), &[3, 3, 1, 1, b'v']);
}

#[test]
fn foreign_data() {
    fn options() -> crate::ForeignOptions {
        crate::ForeignOptions(vec![("a".into(), "b".into())])
    }
    let column = Column::new(1, 1, "a", SqlType::INT4);
    assert_field(column, |own| own.foreign_options = options(), &[84, 5, 1, 1, b'a', 1, b'b']);
    let source = crate::ForeignSource { server: 7, options: options(), ..Default::default() };
    assert_kept_bytes(&source, &[1, 1, 7, 2, 5, 1, 1, b'a', 1, b'b', 0]);

    let bytes = |tag| [tag, 5, 1, 1, b'a', 1, b'b'];
    assert_field(crate::ForeignWrapper::default(), |own| own.options = options(), &bytes(5));
    assert_field(crate::ForeignServer::default(), |own| own.options = options(), &bytes(6));
    assert_field(crate::UserMapping::default(), |own| own.options = options(), &bytes(4));
}

#[test]
fn sampled_search_keys() {
    let search_keys = vec![SampledKey { key: vec![0, 200], rows: 9, ..SampledKey::default() }];
    let statistics = ColumnStatistics { search_keys, ..ColumnStatistics::default() };
    assert_kept_bytes(&statistics, &[7, 11, 1, 1, 4, 2, 0, 200, 1, 2, 1, 9, 0, 0]);
}

#[test]
fn keys_of_change_counts() {
    assert_eq!(counter_key(CHANGE_COUNT_TABLE, 1)[..7], [8, 0, 0, 0, 24, 0, 1]);
}
