//! Keys sort as their values compare, rows read back what was written, damaged bytes are refused.

use primitives::codec::KeyReader;
use proptest::prelude::*;
use std::sync::Arc;
use types::jsonb::{Node, Writer};
use types::oid::*;
use types::tuple::{self, Columns};
use types::{
    Array, ArrayDimension, Datum, Direction, Interval, Jsonb, Numeric, Settings, SqlType, binary,
    compare, key, numeric, text,
};

fn numerics() -> impl Strategy<Value = Numeric> {
    prop_oneof![
        8 => (any::<i64>(), 0u16..30).prop_map(|(m, s)| Numeric::from_parts(i128::from(m), s)),
        4 => (-1000i128..1000, 0u16..4).prop_map(|(m, s)| Numeric::from_parts(m, s)),
        2 => ("-?[0-9]{1,60}", "[0-9]{0,40}").prop_map(|(whole, fraction)| {
            numeric::parse(&format!("{whole}.{fraction}")).expect("digits")
        }),
        1 => Just(Numeric::NaN),
        1 => Just(Numeric::Infinity),
        1 => Just(Numeric::NegInfinity),
    ]
}

fn documents() -> impl Strategy<Value = Jsonb> {
    let leaf = prop_oneof![
        Just(Jsonb::from(Node::NULL)),
        any::<bool>().prop_map(|truth| Jsonb::from(Node::of_bool(truth))),
        numerics()
            .prop_filter("json has no NaN", Numeric::is_finite)
            .prop_map(|n| Jsonb::number(&n)),
        "[a-c\\x00é]{0,4}".prop_map(|s| Jsonb::string(&s)),
    ];
    leaf.prop_recursive(3, 24, 4, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(|values| {
                let write =
                    |out: &mut Writer| values.iter().try_for_each(|own| out.node(own.root()));
                Jsonb::build(|out| out.array(write)).unwrap()
            }),
            prop::collection::vec(("[a-c]{0,3}", inner), 0..4).prop_map(|pairs| {
                let write = |out: &mut Writer| {
                    pairs.iter().try_for_each(|(key, own)| out.key(key).and(out.node(own.root())))
                };
                Jsonb::build(|out| out.object(write)).unwrap()
            }),
        ]
    })
}

fn intervals() -> impl Strategy<Value = Interval> {
    (-50i32..50, -100i32..100, prop_oneof![any::<i32>().prop_map(i64::from), any::<i64>()])
        .prop_map(|(months, days, micros)| Interval::new(months, days, micros))
}

fn arrays<S>(element_oid: u32, element: S) -> impl Strategy<Value = Array>
where
    S: Strategy<Value = Datum> + 'static,
{
    let element = prop_oneof![4 => element, 1 => Just(Datum::Null)];
    (prop::collection::vec(element, 0..5), -1i32..2).prop_map(move |(values, lower_bound)| {
        let dimensions = match values.len() {
            0 => Vec::new(),
            length => vec![ArrayDimension { length: length as i32, lower_bound }],
        };
        Array { element_oid, dimensions, values }
    })
}

fn of_array<S>(element_oid: u32, element: S) -> BoxedStrategy<Datum>
where
    S: Strategy<Value = Datum> + 'static,
{
    arrays(element_oid, element).prop_map(|a| Datum::Array(Arc::new(a))).boxed()
}

/// A type and two values of it, NULLs among them.
fn pairs() -> impl Strategy<Value = (SqlType, Datum, Datum)> {
    fn of<S>(oid: u32, value: S) -> BoxedStrategy<(SqlType, Datum, Datum)>
    where
        S: Strategy<Value = Datum> + Clone + 'static,
    {
        let value = prop_oneof![12 => value, 1 => Just(Datum::Null)];
        (value.clone(), value).prop_map(move |(a, b)| (SqlType::new(oid), a, b)).boxed()
    }
    let text = "[ab\\x00 é]{0,5}".prop_map(|s| Datum::Text(s.into()));
    let floats = prop_oneof![
        any::<f64>(),
        prop::sample::select(vec![0.0, -0.0, f64::NAN, f64::INFINITY, f64::NEG_INFINITY, 1.5])
    ];
    prop_oneof![
        of(BOOL, any::<bool>().prop_map(Datum::Bool)),
        of(INT2, any::<i16>().prop_map(Datum::Int2)),
        of(INT4, any::<i32>().prop_map(Datum::Int4)),
        of(INT8, any::<i64>().prop_map(Datum::Int8)),
        of(FLOAT8, floats.clone().prop_map(Datum::Float8)),
        of(FLOAT4, floats.prop_map(|f| Datum::Float4(f as f32))),
        of(NUMERIC, numerics().prop_map(|n| Datum::Numeric(Arc::new(n))).boxed()),
        of(TEXT, text.clone().boxed()),
        of(BPCHAR, text.clone().boxed()),
        of(BYTEA, prop::collection::vec(0u8..3, 0..6).prop_map(|b| Datum::Bytea(b.into())).boxed()),
        of(DATE, any::<i32>().prop_map(Datum::Date)),
        of(TIME, (0i64..86_400_000_001).prop_map(Datum::Time)),
        of(TIMESTAMP, any::<i64>().prop_map(Datum::Timestamp)),
        of(TIMESTAMPTZ, any::<i64>().prop_map(Datum::Timestamptz)),
        of(
            INTERVAL,
            prop_oneof![9 => intervals(), 1 => any::<bool>().prop_map(Interval::infinity)]
                .prop_map(Datum::Interval)
                .boxed()
        ),
        of(UUID, any::<[u8; 16]>().prop_map(Datum::Uuid)),
        of(JSONB, documents().prop_map(Datum::Jsonb).boxed()),
        of(OID, any::<u32>().prop_map(Datum::Oid)),
        of(CHAR, any::<u8>().prop_map(Datum::Char)),
        of(INT4_ARRAY, of_array(INT4, (-3i32..3).prop_map(Datum::Int4))),
        of(TEXT_ARRAY, of_array(TEXT, text.clone())),
        of(NUMERIC_ARRAY, of_array(NUMERIC, numerics().prop_map(|n| Datum::Numeric(Arc::new(n))))),
    ]
}

fn directions() -> impl Strategy<Value = Direction> {
    prop_oneof![Just(Direction::Asc), Just(Direction::Desc)]
}

fn put(value: &Datum, ty: SqlType, direction: Direction) -> Vec<u8> {
    let mut out = Vec::new();
    key::put(value, ty, direction, &mut out);
    out
}

/// Each type that has values has a line in `key.rs`.
#[test]
fn keys_of_all_types_read_back() {
    let inputs = ["1", "a", "{}", "1:1:", "(1,2)", "[1,2]", "(1,2),(3,4)", "<(1,2),3>", "{1,2,3}"];
    let further =
        ["::1", "08:00:2b:01:02:03", "2024-01-02 03:04:05", "1/2", "=r/1", "$.a", "empty"];
    let settings = Settings::default();
    for info in types::all_types() {
        let ty = SqlType::new(info.oid);
        let values = inputs.iter().chain(&further).chain(&["a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"]);
        for value in values.filter_map(|input| text::parse(ty, input, &settings).ok()) {
            let bytes = put(&value, ty, Direction::Asc);
            let back = key::read(ty, Direction::Asc, &mut KeyReader::new(&bytes));
            let back = back.unwrap_or_else(|error| panic!("{}: {error:?}", info.name));
            assert!(compare::eq_as(ty.oid, &value, &back), "{}: {value:?}, {back:?}", info.name);
        }
    }
}

#[test]
fn keys_of_unknown_types_are_refused() {
    let bytes = put(&Datum::Text("a".into()), SqlType::TEXT, Direction::Asc);
    assert!(key::read(SqlType::new(99_999), Direction::Asc, &mut KeyReader::new(&bytes)).is_err());
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(4000))]

    #[test]
    fn keys_sort_as_values_compare((ty, a, b) in pairs(), direction in directions()) {
        let (x, y) = (put(&a, ty, direction), put(&b, ty, direction));
        let wanted = compare::cmp_as(ty.oid, &a, &b);
        let wanted = if direction == Direction::Desc { wanted.reverse() } else { wanted };
        prop_assert_eq!(x.cmp(&y), wanted);
        // No key is the start of a different one.
        prop_assert!(x == y || !(x.starts_with(&y) || y.starts_with(&x)));
    }

    #[test]
    fn keys_read_back((ty, a, b) in pairs(), direction in directions()) {
        let mut bytes = put(&a, ty, direction);
        bytes.extend(put(&b, ty, direction));
        let mut reader = KeyReader::new(&bytes);
        for value in [&a, &b] {
            let back = key::read(ty, direction, &mut reader).expect("own key");
            prop_assert!(compare::eq_as(ty.oid, value, &back), "{value:?} came back as {back:?}");
        }
        prop_assert!(reader.rest().is_empty());
    }

    #[test]
    fn equal_values_hash_alike((ty, a, b) in pairs()) {
        use std::hash::{DefaultHasher, Hasher};
        let hash = |value: &Datum| {
            let mut state = DefaultHasher::new();
            compare::hash_as(ty.oid, value, &mut state);
            state.finish()
        };
        if compare::eq_as(ty.oid, &a, &b) {
            prop_assert_eq!(hash(&a), hash(&b));
        }
    }

    #[test]
    fn rows_read_back(
        columns in prop::collection::btree_map(1u32..200, pairs().prop_map(|pair| pair.1), 0..12),
        wanted in prop::collection::btree_set(1u32..200, 0..12),
    ) {
        let bytes = tuple::encode(columns.iter().map(|(id, value)| (*id, value)));
        let wanted: Vec<(u32, usize)> = wanted.into_iter().zip(0..).collect();
        let mut reader = Columns::new(wanted.iter().map(|(id, _)| *id));
        let missing = Datum::Text("missing".into());
        let mut slots = vec![missing.clone(); wanted.len()];
        tuple::read_into(&bytes, &wanted, &mut slots).expect("own row");
        reader.fit(&bytes).expect("own row");
        for (id, slot) in wanted {
            let expected = columns.get(&id).unwrap_or(&missing);
            prop_assert_eq!(&slots[slot], expected);
            let found = reader.get(slot, &bytes).expect("own row");
            prop_assert_eq!(found.map(|raw| raw.to_datum().expect("own value")), columns.get(&id).cloned());
        }
    }

    /// One reader meets rows of any shapes, one after the other, long ones among them.
    #[test]
    fn a_reader_follows_the_shapes(
        rows in prop::collection::vec(
            (prop::collection::btree_map(1u32..6, pairs().prop_map(|pair| pair.1), 0..5), 0usize..70_000),
            1..6,
        ),
    ) {
        let mut reader = Columns::new(1..8);
        for (mut columns, padding) in rows {
            columns.insert(7, Datum::Text("x".repeat(padding).into()));
            let row = tuple::encode(columns.iter().map(|(id, value)| (*id, value)));
            reader.fit(&row).expect("own row");
            for id in 1u32..8 {
                let found = reader.get(id as usize - 1, &row).expect("own row");
                prop_assert_eq!(found.map(|raw| raw.to_datum().expect("own value")), columns.get(&id).cloned());
            }
        }
    }

    #[test]
    fn text_and_binary_read_back((ty, a, _) in pairs()) {
        prop_assume!(!matches!(a, Datum::Null));
        // Text has no NUL; dates and times beyond their types' ranges cannot be written at all.
        if let Datum::Text(value) = &a { prop_assume!(!value.contains('\0')); }
        let settings = Settings::default();
        let shown = text::to_string(&a, ty, &settings);
        if let Ok(back) = text::parse(ty, &shown, &settings) {
            prop_assert!(compare::eq(&a, &back), "{shown} read as {back:?}");
        } else {
            prop_assert!(
                matches!(ty.oid, DATE | TIMESTAMP | TIMESTAMPTZ | JSONB | INTERVAL | CHAR),
                "{shown} is not read"
            );
        }
        let mut sent = Vec::new();
        binary::encode(&a, ty, &mut sent);
        if let Ok(back) = binary::decode(ty, &sent) {
            prop_assert!(compare::eq(&a, &back));
        }
    }

    #[test]
    fn damaged_bytes_do_not_panic(bytes in prop::collection::vec(any::<u8>(), 0..80), oid in prop::sample::select(vec![
        BOOL, INT4, NUMERIC, TEXT, BYTEA, INTERVAL, UUID, JSONB, INT4_ARRAY, RECORD, TIMESTAMP, NAME,
    ])) {
        let ty = SqlType::new(oid);
        let _ = binary::decode(ty, &bytes);
        let _ = key::read(ty, Direction::Asc, &mut KeyReader::new(&bytes));
        let mut row = vec![tuple::NARROW];
        row.extend(&bytes);
        let mut slots = vec![Datum::Null; 8];
        let wanted: Vec<(u32, usize)> = (1..9).zip(0..).collect();
        let _ = tuple::read_into(&row, &wanted, &mut slots);
        let mut reader = Columns::new(1..9);
        if reader.fit(&row).is_ok() {
            let _ = (0..8).map(|column| reader.get(column, &row)).collect::<Vec<_>>();
        }
    }

    #[test]
    fn any_text_is_answered(input in "\\PC{0,24}", oid in prop::sample::select(vec![
        BOOL, INT4, FLOAT8, NUMERIC, BYTEA, DATE, TIME, TIMESTAMP, TIMESTAMPTZ, INTERVAL, UUID,
        JSONB, JSON, INT4_ARRAY, CHAR, OID,
    ])) {
        let _ = text::parse(SqlType::new(oid), &input, &Settings::default());
    }

    #[test]
    fn any_date_like_text_is_answered(input in "[0-9a-z:. +/,TP-]{0,30}", oid in prop::sample::select(vec![
        DATE, TIME, TIMESTAMPTZ, INTERVAL,
    ])) {
        let _ = text::parse(SqlType::new(oid), &input, &Settings::default());
    }

    #[test]
    fn numeric_arithmetic_holds_together(
        a in numerics().prop_filter("finite", Numeric::is_finite),
        b in numerics().prop_filter("finite", Numeric::is_finite),
    ) {
        let sum = numeric::add(&a, &b).expect("in range");
        prop_assert_eq!(&numeric::sub(&sum, &b).expect("in range"), &a);
        prop_assert_eq!(numeric::mul(&a, &b).expect("in range"), numeric::mul(&b, &a).expect("in range"));
        if !b.is_zero() {
            let quotient = numeric::div_trunc(&a, &b).expect("in range");
            let back = numeric::add(
                &numeric::mul(&quotient, &b).expect("in range"),
                &numeric::rem(&a, &b).expect("in range"),
            );
            prop_assert_eq!(back.expect("in range"), a);
        }
    }
}

/// Indexes store these keys. See `KEY_VERSION` before you change the number.
#[test]
fn sort_keys_are_those_of_their_version() {
    use types::collation::{KEY_VERSION, LOCALES, Rules};

    let mut hash = 0u64;
    let mut add = |rules: Rules, text: &str| {
        let key = put(&Datum::Text(text.into()), rules.sql_type(), Direction::Asc);
        hash = key
            .iter()
            .fold(hash, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3));
    };
    let root = Rules::of_icu("und").unwrap();
    ('\0'..='\u{1ffff}').for_each(|c| add(root, c.encode_utf8(&mut [0; 4])));

    // The one variant among the locales is refused.
    let options = ["de-u-co-phonebk", "und-u-kn-ka-shifted-ks-level4", "und-u-kc-kf-upper"];
    for name in LOCALES.iter().filter(|name| !name.ends_with("-va-posix")).chain(&options) {
        add(Rules::of_icu(name).unwrap(), "aÄ-å 10 ch llıİñőšß Ωя 中文 あア 한 ก");
    }
    assert_eq!((KEY_VERSION, hash), (1, 305_477_930_732_664_599));
}
