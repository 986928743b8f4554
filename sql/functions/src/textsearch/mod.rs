//! Full-text search: documents become sorted lexemes (`tsvector`), queries say which of them must be
//! there (`tsquery`).
//!
//! ```text
//! text → parser (tokens) → dictionary (lexemes) → documents → matching, rank, headline
//! ```

mod configuration;
mod dictionary;
mod documents;
mod french;
mod headline;
mod ispell;
mod json;
mod letters;
mod locations;
mod matching;
mod parser;
mod queries;
mod rank;
mod rank_cover;
mod rewrite;
mod scripts;
pub(crate) mod statistics;
mod stemmer;
mod stems_18;
mod thesaurus;
mod tokens;
mod vectors;

use super::native::{bytes_of, text_of};
use super::{EvalContext, Function, Operator};
use configuration::Configuration;
pub use dictionary::Dictionary;
pub use parser::KINDS;
use types::oid::REGCONFIG;
use types::textsearch::{TsQuery, TsVector, config};
use types::{Datum, SqlError, SqlResult, sqlstate};

pub(super) const FUNCTIONS: &[&[Function]] = &[
    documents::FUNCTIONS,
    json::FUNCTIONS,
    queries::FUNCTIONS,
    vectors::FUNCTIONS,
    rank::FUNCTIONS,
    headline::FUNCTIONS,
    rewrite::FUNCTIONS,
    tokens::FUNCTIONS,
    scripts::FUNCTIONS,
    statistics::FUNCTIONS,
];

pub(super) const OPERATORS: &[&[Operator]] =
    &[matching::OPERATORS, vectors::OPERATORS, queries::OPERATORS];

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

fn vector_of(datum: &Datum) -> SqlResult<TsVector> {
    Ok(TsVector::from_bytes(bytes_of(datum)?))
}

fn query_of(datum: &Datum) -> SqlResult<TsQuery> {
    Ok(TsQuery::from_bytes(bytes_of(datum)?))
}

fn put_vector(vector: &TsVector) -> SqlResult<Datum> {
    Ok(Datum::Bytea(vector.to_bytes()?.into()))
}

/// No row can hold a longer query.
const QUERY_BYTES_MAX: usize = 32 << 20;

fn put_query(query: &TsQuery) -> SqlResult<Datum> {
    query.check_depth()?;
    let bytes = query.to_bytes();
    if bytes.len() > QUERY_BYTES_MAX {
        return Err(SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, "tsquery is too large"));
    }
    Ok(Datum::Bytea(bytes.into()))
}

/// The configuration that a call names with its first argument, or the session's, and the other
/// arguments.
fn configured<'a>(
    args: Args<'a>,
    context: Context<'_, '_>,
) -> SqlResult<(Configuration, Args<'a>)> {
    match args {
        [Datum::Oid(oid), rest @ ..] => Ok((Configuration::find(*oid, context.settings)?, rest)),
        rest => Ok((Configuration::find(default_configuration(context)?, context.settings)?, rest)),
    }
}

fn default_configuration(context: Context<'_, '_>) -> SqlResult<u32> {
    match context.env.setting("default_text_search_config") {
        Some(name) => config::find(&name, REGCONFIG)
            .or_else(|missing| context.env.reg_lookup(REGCONFIG, &name)?.ok_or(missing)),
        None => Ok(config::ENGLISH),
    }
}

/// The text of an argument, which may be a document of type json.
fn text_at(args: Args<'_>, at: usize) -> SqlResult<&str> {
    match args.get(at) {
        Some(datum) => text_of(datum),
        None => Err(SqlError::internal("an argument is missing")),
    }
}
