//! `pg_get_keywords()`.

use super::{EvalContext, Function, SetRows};
use grammar::keywords::Category::{C, R, T, U};
use grammar::keywords::KEYWORDS;
use types::oid::{BOOL, CHAR, RECORD, TEXT};
use types::{Datum, SqlResult};

fn keywords(_: &[Datum], context: &EvalContext<'_>) -> SqlResult<SetRows> {
    let mut all = Vec::from_iter(KEYWORDS.iter());
    if context.settings.version.is_18() {
        all.retain(|(word, ..)| *word != "recheck");
        all.extend(grammar::keywords::NEWER);
        all.sort_by_key(|(word, ..)| *word);
    }

    Ok(Box::new(all.into_iter().map(|(word, category, is_label)| {
        // PostgreSQL shows a letter and a description for each of these categories.
        let (code, description) = match category {
            U => (b'U', "unreserved"),
            C => (b'C', "unreserved (cannot be function or type name)"),
            T => (b'T', "reserved (can be function or type name)"),
            R => (b'R', "reserved"),
        };

        // A bare label stands without AS: `SELECT 1 name`.
        let label = if *is_label { "can be bare label" } else { "requires AS" };
        Ok(vec![
            Datum::Text((*word).into()),
            Datum::Char(code),
            Datum::Bool(*is_label),
            Datum::Text(description.into()),
            Datum::Text(label.into()),
        ])
    })))
}

pub(super) const FUNCTIONS: &[Function] =
    &[Function::set("pg_get_keywords", &[], RECORD, keywords)
        .columns(&[
            ("word", TEXT),
            ("catcode", CHAR),
            ("barelabel", BOOL),
            ("catdesc", TEXT),
            ("baredesc", TEXT),
        ])
        .stable()];
