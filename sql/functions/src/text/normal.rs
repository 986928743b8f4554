//! `normalize` and `is_normalized`: the forms in which Unicode writes the same text; `unicode_assigned`.

use super::{Args, Context};
use crate::Function;
use crate::errors::invalid_parameter;
use crate::native::{text as text_result, text_of};
use regex::Regex;
use std::sync::LazyLock;
use types::oid::*;
use types::{Datum, SqlResult};
use unicode_normalization::UnicodeNormalization;

fn normalized(args: Args<'_>) -> SqlResult<String> {
    let text = text_of(&args[0])?;

    // NFC is the default.
    let form = args.get(1).map_or(Ok("NFC"), text_of)?;
    Ok(match form.to_ascii_uppercase().as_str() {
        "NFC" => text.nfc().collect(),
        "NFD" => text.nfd().collect(),
        "NFKC" => text.nfkc().collect(),
        "NFKD" => text.nfkd().collect(),
        _ => {
            return Err(invalid_parameter(format!("invalid normalization form: {form}")));
        }
    })
}

fn normalize(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    text_result(normalized(args)?)
}

fn is_normalized(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(normalized(args)? == text_of(&args[0])?))
}

/// That of the tables of `regex`. A test with a character of the next version notices an update.
const UNICODE_VERSION: &str = "16.0";

fn is_assigned(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    static UNASSIGNED: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"\p{Cn}").expect("a pattern"));
    Ok(Datum::Bool(!UNASSIGNED.is_match(text_of(&args[0])?)))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("unicode_assigned", &[TEXT], BOOL, is_assigned),
    Function::new("unicode_version", &[], TEXT, |_, _| text_result(UNICODE_VERSION)),
    Function::new("normalize", &[TEXT, TEXT], TEXT, normalize),
    Function::new("is_normalized", &[TEXT, TEXT], BOOL, is_normalized),
];
