//! Texts that a released version has stored in its catalog. They were cut from its data directory, by the marks
//! `'<<'` and `'>>'` in each definition.

use grammar::ast::Statement;
use grammar::{column_reference, function_body, is_quoted_body, parse_expression, parse_statement};

/// Spellings that are printed as PostgreSQL has them now.
const RESPELLED: &[&str] = &[
    ":=",
    "=> VARIADIC",
    "FORMAT",
    "FLOAT(10,2)",
    "Float32",
    "FLOAT64",
    "DOUBLE)",
    "MAX",
    "OCTETS",
    "CHARACTERS",
    "NVARCHAR",
    "ARRAY<",
];

fn stored(name: &str) -> Vec<String> {
    let path = format!("{}/../../testdata/stored/{name}.txt", env!("CARGO_MANIFEST_DIR"));
    let all = std::fs::read_to_string(&path).expect(&path);
    all.trim_end().split("\n\n").map(str::to_owned).collect()
}

/// The printer shows a reference as an identifier in quotes that begins with a zero byte.
fn with_references(printed: &str) -> String {
    let mut parts = printed.split("\"\0");
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (reference, rest) = part.split_once('"').expect("the closing quote");
        out += &match reference.split_once(':') {
            Some((object, name)) => format!("[{}:{}:\"{name}\"]", &object[..1], &object[1..]),
            None => column_reference(reference.parse().expect("a column number")),
        };
        out += rest;
    }
    out
}

#[test]
fn expressions_print_as_they_were_stored() {
    let mut changed = Vec::new();
    for text in stored("expressions") {
        let tree = parse_expression(&text).expect(&text);
        let printed = with_references(&tree.to_string());
        assert_eq!(parse_expression(&printed).expect(&printed), tree, "{text}");

        // The reference to a relation is put into the printed text afterwards.
        let text = text.replace("::regclass", "::REGCLASS");
        let is_same = text.split("\n[o:").next() == Some(printed.as_str());
        if !is_same && !RESPELLED.iter().any(|spelling| text.contains(spelling)) {
            changed.push((text, printed));
        }
    }
    assert!(changed.is_empty(), "{changed:#?}");
}

#[test]
fn statements_keep_their_meaning_when_printed() {
    let parsed = |text: &str| match is_quoted_body(text) {
        // The query of a view, or the action of a rule.
        true => parse_statement(text).expect(text),
        false => function_body(text).expect(text).remove(0).ast,
    };
    for text in stored("statements") {
        let tree = parsed(&text);
        let printed = match &tree {
            Statement::Query(query) => query.to_string(),
            Statement::Dml(dml) => dml.to_string(),
            other => panic!("{other:?}"),
        };
        assert_eq!(parsed(&with_references(&printed)), tree, "{text}");
    }
}
