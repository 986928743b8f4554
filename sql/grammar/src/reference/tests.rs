//! References in stored texts are found, changed and parsed.

use super::*;

#[test]
fn references_are_found_outside_of_literals() {
    assert_eq!(referenced_columns("[c:3] > 0 AND [c:11] <> '[c:4]' AND [c:3] < 9"), [3, 11]);
    assert_eq!(referenced_columns("[c:1][[c:2]:3] = 1"), [1, 2]);
    assert_eq!(referenced_columns("now()"), []);
}

#[test]
fn references_get_other_numbers() {
    let other = |stored: &str| renumbered(stored, |number| (number < 5).then_some(number + 10));
    let text = r"([c:1] > 'it''s [c:2]') AND [c:4] = E'\n'::text";
    let expected = r"([c:11] > 'it''s [c:2]') AND [c:14] = E'\n'::text";
    assert_eq!(other(text).as_deref(), Some(expected));
    assert_eq!(other("[c:7] > 0"), None);
}

#[test]
fn texts_get_their_names_back() {
    let text = format!("SELECT {}(1), 'x'::{}", function_reference(7, "f"), type_reference(8, "t"));
    let shown = with_names(&text, |oid, name| format!("{name}{oid}"));
    assert_eq!(shown, "SELECT f7(1), 'x'::t8");
    assert_eq!(with_names("SELECT a[1]", |_, _| String::new()), "SELECT a[1]");
}

#[test]
fn relations_are_found() {
    assert_eq!(References::of("nextval('16391'::regclass) + 1").relations, [16391]);
    assert_eq!(References::of("'''16391''::regclass'").relations, []);
}

#[test]
fn functions_and_types_are_found_with_their_names() {
    let text = format!("{}('a'::{})", function_reference(7, "My f"), type_reference(8, "mood"));
    let found = References::of(&text);
    assert_eq!((found.functions, found.types), (vec![7], vec![8]));

    let parsed = crate::parse_expression(&text).expect("it is stored");
    let crate::ast::Expr::Function(call) = parsed else { panic!("{parsed}") };
    let name = call.name.0[0].value.clone();
    assert_eq!((referenced_object(&name), plain_name(&name)), (Some(7), "My f"));
    assert_eq!((referenced_object("f"), plain_name("f")), (None, "f"));
}

#[test]
fn operators_are_listed_beside_the_expression() {
    let text = with_operators("a[o:3] === 1 -- why".to_owned(), &[16395, 16396]);
    assert_eq!(References::of(&text).operators, [16395, 16396]);
    let parsed = crate::parse_expression(&text).expect("it is stored");
    assert_eq!(parsed, crate::parse_expression("a[o:3] === 1").expect("it is plain"));
}

#[test]
fn a_reference_is_an_identifier() {
    let parsed = crate::parse_expression(&column_reference(7)).expect("it is stored");
    let crate::ast::Expr::Identifier(ident) = parsed else { panic!("{parsed}") };
    assert_eq!(referenced_column(&ident), Some(7));
}

#[test]
fn objects_get_other_oids() {
    let text = |oid| {
        format!(
            "[f:{oid}:\"é\"]([c:7], '{oid}'::regclass, '7', a[o:7])::[t:{oid}:\"t\"] + 7\n[o:{oid}]"
        )
    };
    assert_eq!(with_oids(&text(7), |oid| oid * 1000), text(7000));
}
