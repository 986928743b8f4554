//! Whatever form a vector takes, it gives back what was put in.

use super::*;
use std::sync::Arc;
use types::{Numeric, numeric, tuple};

fn number(text: &str) -> Datum {
    Datum::Numeric(Arc::new(numeric::parse(text).expect("a number")))
}

fn columns() -> Vec<(Oid, Vec<Datum>)> {
    let text = |text: &str| Datum::Text(text.into());
    vec![
        (oid::BOOL, vec![Datum::Bool(true), Datum::Null, Datum::Bool(false)]),
        (oid::INT4, vec![Datum::Int4(1), Datum::Int4(-7), Datum::Null]),
        (oid::INT8, vec![Datum::Null, Datum::Null, Datum::Int8(i64::MIN)]),
        (oid::DATE, vec![Datum::Date(1), Datum::Date(2), Datum::Date(3)]),
        (oid::TIMESTAMPTZ, vec![Datum::Timestamptz(5), Datum::Null, Datum::Timestamptz(-5)]),
        (oid::TEXT, vec![text(""), Datum::Null, text("é"), text("abc")]),
        (oid::NUMERIC, vec![Datum::Null, number("1.50"), number("-2.25"), Datum::Null]),
        // Other scales, more digits and no number at all: the vector becomes a generic one.
        (oid::NUMERIC, vec![number("1.50"), number("2.5")]),
        (oid::NUMERIC, vec![number("1"), number("123456789012345678901234567890")]),
        (oid::NUMERIC, vec![Datum::Null, Datum::Numeric(Arc::new(Numeric::NaN)), number("1")]),
        (oid::UUID, vec![Datum::Uuid([7; 16]), Datum::Null]),
    ]
}

fn shown(vector: &Vector) -> Vec<String> {
    (0..vector.len()).map(|at| format!("{:?}", vector.get(at))).collect()
}

#[test]
fn values_come_back_from_every_way_in() {
    for (ty, values) in columns() {
        let expected: Vec<String> = values.iter().map(|value| format!("{value:?}")).collect();
        let mut pushed = Vector::for_type(ty, 0);
        values.iter().for_each(|value| pushed.push(value.clone()));
        assert_eq!(shown(&pushed), expected);

        // From rows.
        let mut read = Vector::for_type(ty, 0);
        let mut columns = tuple::Columns::new([1]);
        for value in &values {
            let row = tuple::encode([(1, value)].into_iter());
            columns.fit(&row).expect("a row");
            read.push_raw(columns.get(0, &row).expect("a row").expect("a column"))
                .expect("a value");
        }
        assert_eq!(shown(&read), expected);

        // One by one from another vector.
        let mut copied = Vector::for_type(ty, 0);
        (0..values.len()).for_each(|row| copied.push_from(&pushed, row));
        assert_eq!(shown(&copied), expected);

        // Appended to itself, and picked.
        let mut twice = pushed.clone();
        twice.extend(&read);
        assert_eq!(shown(&twice), [expected.clone(), expected.clone()].concat());
        let rows: Vec<u32> = (0..values.len() as u32).rev().collect();
        let backward: Vec<String> = expected.iter().rev().cloned().collect();
        assert_eq!(shown(&twice.gather(&rows)), backward);
        assert_eq!(shown(&twice.slice(1..4)), [&expected[1..], &expected[..]].concat()[..3]);
        for (at, value) in values.iter().enumerate() {
            assert_eq!(twice.is_null(at), matches!(value, Datum::Null));
        }

        // Picked for rows of which one has no partner.
        let padded = shown(&pushed.gather_padded(&[1, NO_ROW, 0]));
        assert_eq!(padded, [expected[1].as_str(), "Null", &expected[0]]);
        let one = Vector::Const(values[0].clone(), 2);
        assert_eq!(shown(&one.gather_padded(&[NO_ROW, 1])), ["Null", &expected[0]]);
    }
}

#[test]
fn extremes_are_those_of_the_order_of_values() {
    for (ty, values) in columns() {
        let mut column = Vector::for_type(ty, 0);
        values.iter().for_each(|value| column.push(value.clone()));
        for largest in [false, true] {
            let Some(found) = extreme(&column, 0..column.len(), largest) else { continue };
            let present = values.iter().filter(|value| !matches!(value, Datum::Null));
            let order = |a: &&Datum, b: &&Datum| types::compare::cmp(a, b);
            let expected =
                if largest { present.max_by(order) } else { present.rev().min_by(order) };
            let found = found.map(|at| format!("{:?}", column.get(at)));
            assert_eq!(found, expected.map(|value| format!("{value:?}")));
        }
    }
}
