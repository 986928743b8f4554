//! Columns give back what they were made of, in less memory.

use super::Column;
use functions::vector::Vector;
use types::{Datum, oid};

fn vector(ty: types::Oid, values: impl Iterator<Item = Datum>) -> Vector {
    let mut vector = Vector::for_type(ty, 0);
    values.for_each(|value| vector.push(value));
    vector
}

#[test]
fn columns_keep_their_values_in_few_bytes() {
    let or_null = |n: i64, value| if n % 7 == 0 { Datum::Null } else { value };
    let text = |n: i64| Datum::Text(format!("colour {n}").as_str().into());
    for (values, bytes_max) in [
        (vector(oid::INT8, (0..1000).map(|n| Datum::Int8((1 << 40) + n % 200))), 1_000),
        (vector(oid::INT4, (0..1000).map(|n| or_null(n, Datum::Int4(-(n as i32))))), 3_000),
        (vector(oid::DATE, (0..1000).map(|n| Datum::Date(n * 100))), 4_000),
        (vector(oid::INT8, (0..1000).map(|n| Datum::Int8([i64::MIN, 0, i64::MAX][n % 3]))), 8_000),
        (vector(oid::INT4, (0..1000).map(|_| Datum::Null)), 2_000),
        (vector(oid::TEXT, (0..1000).map(|n| or_null(n, text(n % 5)))), 1_200),
        (vector(oid::TEXT, (0..1000).map(text)), 20_000),
    ] {
        let column = Column::of(&values).unwrap();
        assert!(column.bytes() <= bytes_max, "{} bytes", column.bytes());

        for rows in [(0..1000).collect(), vec![0, 1, 500, 999]] {
            let (found, expected) = (column.gather(&rows), values.gather(&rows));
            let datums = |vector: &Vector| {
                (0..rows.len()).map(|row| format!("{:?}", vector.get(row))).collect::<Vec<_>>()
            };
            assert_eq!(datums(&found), datums(&expected));
        }
    }
    assert!(
        Column::of(&vector(
            oid::TEXT,
            (0..9).map(|_| Datum::Text("x".repeat(500).as_str().into()))
        ))
        .is_none()
    );
}
