//! The text, binary and stored forms of types. A variant is the name of a type.

use crate::input::{Input, kept, testdata};
use crate::runner::{fuzz, text};
use base::codec::KeyReader;
use std::sync::Arc;
use types::{
    Composite, Datum, Definition, DefinitionKind, Direction, Field, RowType, Settings, SqlType,
};

/// A composite type, as a user would create it.
const PAIR: u32 = 20_000;

fn define_pair() {
    let field = |(name, ty): (&str, SqlType)| Field { name: name.into(), ty };
    let fields = [("a", SqlType::INT4), ("b", SqlType::new(types::oid::TEXT_ARRAY))].map(field);
    let row_type = Arc::new(RowType { fields: fields.into_iter().collect() });
    types::define(Definition {
        oid: PAIR,
        array_oid: 0,
        version: 1,
        name: "pair".to_owned(),
        array_name: String::new(),
        sql_name: "pair".to_owned(),
        kind: DefinitionKind::Composite(Composite { row_type, numbers: vec![1, 2] }),
    });
}

/// `int4`, `int4[]`, or with a modifier as `atttypmod` has it: `varchar/7`.
fn type_named(name: &str) -> Option<SqlType> {
    let (name, typmod) = name.split_once('/').unwrap_or((name, "-1"));
    let oid = match name.strip_suffix("[]") {
        Some(element) => types::array_of(type_named(element)?.oid)?,
        None if name == "pair" => PAIR,
        None => types::extension_code(name).or_else(|| Some(types::type_by_name(name)?.oid))?,
    };
    Some(SqlType::with_typmod(oid, typmod.parse().ok()?))
}

/// The inputs whose answers are recorded from PostgreSQL.
fn recorded() -> Vec<Input> {
    define_pair();
    spatial::install();
    let sample = |line: &str| {
        let mut fields = line.split('\t');
        let name = fields.next().filter(|name| type_named(name).is_some())?;
        Some(Input::new(name, fields.next()?.replace("\\\\", "\\")))
    };
    testdata("types").lines().filter_map(sample).collect()
}

/// The valid samples, in another form.
fn written(write: fn(&Datum, SqlType) -> Vec<u8>) -> Vec<Input> {
    let settings = Settings::default();
    let sample = |input: Input| {
        let ty = type_named(&input.variant)?;
        let value = types::text::parse(ty, text(&input.pieces.concat())?, &settings).ok()?;
        Some(Input::new(&input.variant, write(&value, ty)))
    };
    recorded().into_iter().chain(kept("text")).filter_map(sample).collect()
}

fn binary(value: &Datum, ty: SqlType) -> Vec<u8> {
    let mut out = Vec::new();
    types::binary::encode(value, ty, &mut out);
    out
}

fn row(value: &Datum, _: SqlType) -> Vec<u8> {
    types::tuple::encode([(1, value), (2, value)].into_iter())
}

fn read_row(row: &[u8]) -> Option<Datum> {
    let mut slots = [Datum::Null, Datum::Null];
    types::tuple::read_into(row, &[(1, 0), (2, 1)], &mut slots).ok()?;
    slots.into_iter().next()
}

/// PostgreSQL too prints these values, and does not read them back.
fn is_lossy_in_postgresql(ty: SqlType, shown: &str, error: &str) -> bool {
    match ty.oid {
        // The offset of `23:59PDT59`. One of 100 hours is read as 1:00.
        types::oid::TIMETZ => {
            let hours = shown.rsplit(['+', '-']).next().and_then(|offset| offset.split(':').next());
            error.contains("displacement") || hours.is_some_and(|hours| hours.len() > 2)
        }
        // The last second, rounded up.
        types::oid::TIMESTAMP | types::oid::TIMESTAMPTZ => {
            shown.starts_with("294277-01-01 00:00:00")
        }
        // Binary input does not check it.
        types::oid::TSQUERY => error.starts_with("distance in phrase operator"),
        // Output drops a leading newline.
        types::oid::XML => shown.starts_with('\n'),
        // The least interval.
        _ => shown.contains("-2562047788:00:54.775808"),
    }
}

/// A value that was let in can be stored, indexed, dumped and restored.
fn check_value(value: &Datum, ty: SqlType, settings: &Settings) {
    let show = |value: &Datum| types::text::to_string(value, ty, settings);
    let shown = show(value);
    assert_eq!(show(&read_row(&row(value, ty)).expect("its row is read")), shown, "stored");

    let mut key = Vec::new();
    types::key::put(value, ty, Direction::Asc, &mut key);
    if !types::is_row_type(ty.oid) {
        types::key::read(ty, Direction::Asc, &mut KeyReader::new(&key)).expect("its key is read");
    }

    let parsed = types::text::parse(ty, &shown, settings).map(|value| show(&value));
    if is_lossy_in_postgresql(ty, &shown, parsed.as_ref().err().map_or("", |error| &error.message))
    {
        return;
    }
    assert_eq!(parsed.map_err(|error| error.message.clone()), Ok(shown.clone()), "as text");
    match types::binary::decode(ty, &binary(value, ty)) {
        Ok(decoded) => assert_eq!(show(&decoded), shown, "in binary"),
        Err(error) => assert!(error.message.starts_with("no binary input"), "{}", error.message),
    }
}

#[test]
fn text_forms() {
    let settings = Settings::default();
    fuzz("text", recorded(), &|name, bytes| {
        let ty = type_named(name).expect("a type");
        let value = text(bytes).and_then(|text| types::text::parse(ty, text, &settings).ok());
        value.inspect(|value| check_value(value, ty, &settings)).is_some()
    });
}

#[test]
fn binary_forms() {
    let settings = Settings::default();
    fuzz("binary", written(binary), &|name, bytes| {
        let ty = type_named(name).expect("a type");
        types::binary::decode(ty, bytes).inspect(|value| check_value(value, ty, &settings)).is_ok()
    });
}

/// Backups hold these.
#[test]
fn stored_rows() {
    fuzz("rows", written(row), &|_, bytes| {
        let renumbered = types::tuple::renumber(bytes, &[1], &|oid| oid ^ 1);
        read_row(bytes).is_some() && renumbered.is_ok()
    });
}
