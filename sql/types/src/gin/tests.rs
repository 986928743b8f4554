use super::*;
use crate::{Array, Settings, text};
use std::sync::Arc;

fn parse(ty: SqlType, input: &str) -> Datum {
    text::parse(ty, input, &Settings::default()).unwrap()
}

/// Whether a search finds a value by its keys.
fn is_found(search: &Search, keys: &[Vec<u8>]) -> bool {
    match search {
        Search::Everything => true,
        Search::Key(key) => keys.contains(key),
        Search::Range(from, to) => keys.iter().any(|key| {
            key >= from && to.as_ref().is_none_or(|to| key <= to || key.starts_with(to))
        }),
        Search::Some(least, parts) => {
            parts.iter().filter(|part| is_found(part, keys)).count() >= *least
        }
    }
}

/// Whether `value operator operand` may hold by the keys.
fn finds(class: &dyn Class, ty: SqlType, value: &str, operator: &str, operand: Datum) -> bool {
    let mut keys = Vec::new();
    class.keys(&parse(ty, value), ty, &mut keys);
    is_found(&class.search(operator, &[operand], ty), &keys)
}

#[test]
fn arrays_are_found_by_their_elements() {
    let ty = SqlType::new(oid::INT4_ARRAY);
    let holds = |value: &str, operator: &str, operand: &str| {
        finds(class(0, ty), ty, value, operator, parse(ty, operand))
    };
    assert!(holds("{1,2}", "@>", "{2}") && !holds("{1,2}", "@>", "{2,3}"));
    assert!(holds("{1}", "@>", "{}") && !holds("{1,NULL}", "@>", "{NULL}"));
    assert!(holds("{1,2}", "&&", "{2,3}") && !holds("{1,2}", "&&", "{3,NULL}"));
    assert!(holds("{}", "<@", "{3}") && holds("{3}", "<@", "{3}") && !holds("{1}", "<@", "{3}"));
    assert!(holds("{}", "=", "{}") && !holds("{1}", "=", "{}"));
    assert!(holds("{1,NULL}", "=", "{1,NULL}") && !holds("{1}", "=", "{NULL}"));
}

#[test]
fn documents_are_found_by_names_and_scalars() {
    let document = r#"{"a": {"b": [1, "x"]}, "c": "d", "e": null}"#;
    let paths = [
        (r#"$.a.b == 1"#, true, true),
        (r#"$.a.b == 2"#, false, false),
        (r#"$.c == "d""#, true, true),
        (r#"$.a.b[*] == "x" && $.e == null"#, true, true),
        (r#"$.b.a == 1"#, true, false),
        (r#"$.a.* == 1.0"#, true, true),
        (r#"!($.none == 1)"#, true, true),
        (r#"$.none > 1"#, false, true),
        (r#"exists($.a ? (@.b == 1))"#, true, true),
        (r#"$.c.type() == "string""#, true, true),
    ];
    for (path, by_names, by_paths) in paths {
        for (class_oid, expected) in [(0, by_names), (JSONB_PATH_OPS, by_paths)] {
            let class = class(class_oid, SqlType::JSONB);
            let path_value = Datum::Text(path.into());
            assert_eq!(
                finds(class, SqlType::JSONB, document, "@@", path_value),
                expected,
                "{path} {class_oid}"
            );
        }
    }
    let names = Array::one_dimensional(oid::TEXT, vec![Datum::Text("z".into())]);
    let names = Datum::Array(Arc::new(names));
    assert!(!finds(class(0, SqlType::JSONB), SqlType::JSONB, document, "?|", names));
}

#[test]
fn patterns_need_trigrams() {
    let ty = SqlType::TEXT;
    let holds = |value: &str, operator: &str, pattern: &str| {
        finds(class(TRIGRAM_OPS, ty), ty, value, operator, Datum::Text(pattern.into()))
    };
    for (operator, pattern, is_possible) in [
        ("~~", "%lo wor%", true),
        ("~~", "%low%", false),
        ("~~", "hello%", true),
        ("~~", "ello%", false),
        ("~~", "%\\%%", true),
        ("~~*", "%WORLD", true),
        ("~", "^hel+o", true),
        ("~", "(jello|hello) w", true),
        ("~", "(jello|cello)", false),
        ("~", "hel(x|lo)?", true),
        ("~", "h[a-f]llo x*world", true),
        ("~", "wor\\mld", true),
        ("~", "worldly", false),
        ("~", "\\u0077orldly", true),
        ("=", "hello", true),
        ("=", "hello world you", false),
    ] {
        assert_eq!(holds("Hello world", operator, pattern), is_possible, "{operator} {pattern}");
    }
    // The sign of Kelvin is a K where case does not matter.
    assert!(holds("ab\u{212a}cd", "~~*", "%abkcd%") && holds("abkcd", "~~*", "%ab\u{212a}cd%"));
}

#[test]
fn long_keys_keep_their_order() {
    let (a, b) = (vec![b'a'; 2000], [vec![b'a'; 1999], vec![b'b']].concat());
    assert_ne!(stored(a.clone()), stored(b));
    assert!(stored(a.clone()) > stored_bound(a) && stored(vec![1]) == [1]);
}

#[test]
fn hstores_are_found_by_their_keys_and_pairs() {
    let ty = SqlType::new(oid::HSTORE);
    let names = |text: &str| parse(SqlType::new(oid::TEXT_ARRAY), text);
    let holds = |operator: &str, operand: Datum| {
        finds(class(0, ty), ty, "a=>1, b=>NULL, c=>\"\"", operator, operand)
    };
    assert!(holds("?", Datum::Text("a".into())) && !holds("?", Datum::Text("1".into())));
    assert!(holds("?|", names("{x,b}")) && !holds("?|", names("{x,NULL}")));
    assert!(holds("?&", names("{a,b,NULL}")) && !holds("?&", names("{a,x}")));
    assert!(holds("@>", parse(ty, "a=>1, b=>NULL")) && !holds("@>", parse(ty, "b=>\"\"")));
    assert!(holds("@>", parse(ty, "")) && !holds("@>", parse(ty, "c=>NULL")));
}
