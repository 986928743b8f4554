//! `unaccent`: texts without accents, ligatures and other signs that have a plain form.

use crate::native::{text, text_of};
use crate::{EvalContext, Function};
use std::collections::HashMap;
use std::sync::LazyLock;
use types::oid::*;
use types::{Datum, SqlResult};

/// The rules that PostgreSQL brings: in each line a text, and the characters that it replaces.
const RULES: &str = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/data/unaccent.txt"));

static PLAIN: LazyLock<HashMap<char, &'static str>> = LazyLock::new(|| {
    let rules = RULES.lines().filter_map(|line| line.split_once('\t'));
    rules.flat_map(|(plain, accented)| accented.chars().map(move |c| (c, plain))).collect()
});

fn unaccent(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    match text_of(&args[0])? {
        plain if plain.is_ascii() => Ok(args[0].clone()),
        accented => text(unaccented(accented)),
    }
}

/// The text in its plain form.
pub(crate) fn unaccented(accented: &str) -> String {
    let mut out = String::with_capacity(accented.len());
    for c in accented.chars() {
        match PLAIN.get(&c) {
            Some(plain) => out.push_str(plain),
            None => out.push(c),
        }
    }
    out
}

pub(super) const FUNCTIONS: &[Function] =
    &[Function::new("unaccent.unaccent", &[TEXT], TEXT, unaccent)];
