//! Rows on their way out of line and back.

use super::*;
use crate::descriptor::{Column, Header, IndexColumn, Table, TableKind};
use crate::layout::{RowReader, row_key, row_value};
use base::codec::Direction;
use types::{Datum, SqlType};

fn table() -> Table {
    let mut table = Table::new(Header::new(1, 2200, "t"), TableKind::Ordinary);
    table.columns.push(Column::new(1, 1, "a", SqlType::INT4));
    table.columns.push(Column::new(3, 2, "b", SqlType::TEXT));
    table.key.push(IndexColumn::new(1, Direction::Asc));
    table
}

fn write(id: i32, value: &Datum, previous: &[u8]) -> SqlResult<Externalized> {
    let (table, row) = (table(), [Datum::Int4(id), value.clone()]);
    externalize(
        &table,
        &row_key(&table, &row)?,
        (&row, &row_value(&table, &row)?),
        previous,
        Some(4),
    )
}

#[test]
fn values_come_back_from_all_their_chunks_only() {
    for bytes in [5, CHUNK_BYTES, CHUNK_BYTES + 1, 3 * CHUNK_BYTES] {
        let value = Datum::Text("x".repeat(bytes).into());
        let Externalized { row, added, .. } = write(1, &value, &[]).unwrap();
        let chunks: Vec<Bytes> = added.into_iter().map(|(_, chunk)| chunk).collect();
        assert!(row.len() + chunks.concat().len() < 300);

        let whole = inline(&row, &[3], &chunks).unwrap();
        assert_eq!(whole, row_value(&table(), &[Datum::Int4(1), value]).unwrap());
        assert_eq!(has_right_digests(&row, &whole), Ok(true));
        assert!(inline(&row, &[3], &chunks[1..]).is_err());
        assert!(RowReader::new(&table()).unwrap().read(&row).is_err());
    }
}

#[test]
fn a_reference_is_kept_for_the_same_value_under_the_same_key() {
    let value = Datum::Text("hello".into());
    let first = write(1, &value, &[]).unwrap().row;
    let masked = with_deferred_values(1, &first, |_| true).unwrap();
    let unread = RowReader::new(&table()).unwrap().read(&masked).unwrap().remove(1);

    let changes = |id, value: &Datum| {
        write(id, value, &first).map(|own| (own.added.len(), own.removed.len())).ok()
    };
    assert_eq!(changes(1, &value), Some((0, 0)));
    assert_eq!(write(1, &unread, &first).unwrap().row, first);
    assert_eq!(changes(1, &Datum::Text("world".into())), Some((1, 1)));
    assert_eq!(changes(1, &Datum::Null), Some((0, 1)));
    assert_eq!(changes(2, &value), Some((1, 1)));
    assert_eq!(changes(2, &unread), None);

    // A deferred value is never stored, whatever has become of the row.
    let other = write(1, &Datum::Text("world".into()), &[]).unwrap().row;
    let inline = write(1, &Datum::Text("a".into()), &[]).unwrap().row;
    assert!([&other[..], &inline[..], &[]].iter().all(|now| write(1, &unread, now).is_err()));
}

#[test]
fn the_stored_form_stays() {
    let (table, stored) = (table(), write(1, &Datum::Text("hello".into()), &[]).unwrap());
    let key = row_key(&table, &[Datum::Int4(1)]).unwrap();
    let address =
        [&key[7..], b"\0\0\0\x03", &0x88a6_a569_80b4_2363_afd2_c427_3589_f7f9_u128.to_be_bytes()]
            .concat();
    let head =
        [6, 4, 0x60, 0xff, 1, 0xe8, 1, 0, 0, 0, address.len() as u8 + 5, 0, 0xe0, 5, 0, 0, 0];
    assert_eq!(stored.row, [&head[..], &address].concat());

    let chunk = [&key[..5], b"\xff\xff", &address, b"\0\0"].concat();
    assert_eq!(stored.added, [(chunk.into(), Bytes::from_static(b"\0hello"))]);
}
