//! Short calls whose results would take all memory, or a very deep stack, are refused before that happens.

use functions::{EvalContext, NoEnv};
use std::sync::Arc;
use types::oid::*;
use types::{Array, Datum, Settings, SqlResult, jsonb, textsearch};

fn call(name: &str, declared: &[Oid], args: &[Datum]) -> SqlResult<Datum> {
    let function = functions::all_functions().find(|f| f.name == name && f.args == declared);
    let settings = Settings::default();
    function.expect(name).eval(args, &EvalContext::new(&settings, &NoEnv))
}

/// The code of the error that a call ends with.
fn refusal(name: &str, declared: &[Oid], args: &[Datum]) -> &'static str {
    call(name, declared, args).expect_err(name).code.0
}

fn text(text: impl Into<Arc<str>>) -> Datum {
    Datum::Text(text.into())
}

#[test]
fn long_texts_are_refused() {
    let (many, other) = (text("a".repeat(100_000)), text("b".repeat(100_000)));
    assert_eq!(refusal("replace", &[TEXT, TEXT, TEXT], &[many, text("a"), other]), "54000");
    assert_eq!(refusal("format", &[TEXT, ANY], &[text("%2000000000s"), text("a")]), "54000");
}

#[test]
fn large_arrays_are_refused() {
    let lengths = Array::one_dimensional(INT4, vec![Datum::Int4(100_000_000)]);
    let args = [Datum::Int4(1), Datum::Array(Arc::new(lengths))];
    assert_eq!(refusal("array_fill", &[ANYELEMENT, INT4_ARRAY], &args), "54000");
}

#[test]
fn long_searches_are_refused() {
    let search = |words: usize| [Datum::Oid(textsearch::config::SIMPLE), text("a ".repeat(words))];
    let declared = [REGCONFIG, TEXT];
    assert!(call("plainto_tsquery", &declared, &search(1_500)).is_ok());
    assert_eq!(refusal("plainto_tsquery", &declared, &search(130_000)), "54001");
}

#[test]
fn patterns_of_very_many_groups_are_refused() {
    let search = |groups: usize| [text("aaa"), text("(a?)".repeat(groups))];
    assert!(call("regexp_match", &[TEXT, TEXT], &search(200)).is_ok());
    assert_eq!(refusal("regexp_match", &[TEXT, TEXT], &search(20_000)), "2201B");
}

#[test]
fn documents_that_could_not_be_read_again_are_refused() {
    let nested = |inner: Datum| call("jsonb_build_array", &[ANY], &[inner]);
    let first = Datum::Jsonb(jsonb::Node::NULL.into());
    let deepest = (0..jsonb::DEPTH_MAX).try_fold(first, |inner, _| nested(inner)).unwrap();
    assert_eq!(nested(deepest).unwrap_err().code.0, "54001");
}
