//! Names: a qualified one taken apart, and one that tells objects of equal names apart.

use super::{Args, Context};
use crate::Function;
use crate::errors::invalid_parameter;
use crate::native::{Native, plain_array, text_of};
use types::oid::*;
use types::{Datum, SqlError, SqlResult};

fn parse_ident(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let text = text_of(&args[0])?;
    let is_strict = args.get(1).map_or(Ok(true), bool::get)?;
    let invalid = |detail: Option<&str>| {
        let message = format!("string is not a valid identifier: \"{text}\"");
        let error = invalid_parameter(message);
        match detail {
            Some(detail) => error.with_detail(detail),
            None => error,
        }
    };

    let mut names = Vec::new();
    let mut rest = text.trim_start();
    loop {
        let (name, behind) = first_name(rest).map_err(|detail| invalid(Some(detail)))?;

        // Checked only now, because an open quote has a message of its own.
        let begins_well = rest.starts_with(|c: char| c == '"' || is_part(c) && !c.is_ascii_digit());
        if !begins_well {
            return Err(invalid(match (rest.starts_with('.'), names.is_empty()) {
                (true, _) => Some("No valid identifier before \".\"."),
                (false, false) => Some("No valid identifier after \".\"."),
                (false, true) => None,
            }));
        }

        // Names that are too long for SQL stay as they are.
        names.push(Datum::Text(name.into()));

        rest = behind.trim_start();
        match rest.strip_prefix('.') {
            Some(next) => rest = next.trim_start(),
            // If the call is not strict, the rest does not matter: `parse_ident('a.b()', false)`.
            None if rest.is_empty() || !is_strict => break,
            None => return Err(invalid(None)),
        }
    }
    Ok(plain_array(TEXT, names))
}

/// The name at the start of a text, and what follows it. Fails with the detail of a message.
fn first_name(rest: &str) -> Result<(String, &str), &'static str> {
    match rest.strip_prefix('"') {
        Some(quoted) => {
            let (name, behind) = unquote(quoted).ok_or("String has unclosed double quotes.")?;
            if name.is_empty() {
                return Err("Quoted identifier must not be empty.");
            }
            Ok((name, behind))
        }
        None => {
            let end = rest.find(|c| !is_part(c)).unwrap_or(rest.len());
            // As in SQL, a name without quotes is in lower case.
            Ok((rest[..end].to_ascii_lowercase(), &rest[end..]))
        }
    }
}

fn is_part(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_' || c == '$' || !c.is_ascii()
}

/// The name up to its closing quote, and what follows.
fn unquote(text: &str) -> Option<(String, &str)> {
    let mut name = String::new();
    let mut rest = text;
    loop {
        let end = rest.find('"')?;
        name.push_str(&rest[..end]);
        rest = &rest[end + 1..];
        match rest.strip_prefix('"') {
            Some(more) => {
                // Two quotes within a name stand for one.
                name.push('"');
                rest = more;
            }
            None => return Some((name, rest)),
        }
    }
}

/// `nameconcatoid(name, oid)`: both with `_` between them, the name cut so that all is a name.
fn name_with_oid(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    /// The bytes that a name may have.
    const LENGTH_MAX: usize = 63;

    let name = text_of(&args[0])?;
    let Datum::Oid(oid) = args[1] else { return Err(SqlError::internal("no OID")) };
    let end = format!("_{oid}");

    // The OID must be whole, so only the name is cut.
    let cut = name.floor_char_boundary(LENGTH_MAX - end.len());
    Ok(Datum::Text(format!("{}{end}", &name[..cut]).into()))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("parse_ident", &[TEXT, BOOL], TEXT_ARRAY, parse_ident),
    Function::new("nameconcatoid", &[NAME, OID], NAME, name_with_oid),
];
