//! What parser and dictionaries do, to look at: `ts_parse`, `ts_token_type`, `ts_lexize`.

use super::dictionary::{Answer, Dictionary, unknown};
use super::letters::Letters;
use super::parser::{KINDS, Tokens};
use super::{Args, Context};

use crate::native::{plain_array, text_of};
use crate::{Function, SetRows};
use types::oid::*;
use types::textsearch::config::DEFAULT_PARSER;
use types::{Datum, SqlError, SqlResult, sqlstate};

/// There is one parser.
fn check_parser(datum: &Datum) -> SqlResult<()> {
    match datum {
        Datum::Oid(DEFAULT_PARSER) => Ok(()),
        Datum::Oid(oid) => Err(unknown("parser", *oid)),
        name => match text_of(name)? {
            // The name may have its schema.
            "default" | "pg_catalog.default" => Ok(()),
            name => {
                let message = format!("text search parser \"{name}\" does not exist");
                Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message))
            }
        },
    }
}

fn parse(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<SetRows> {
    check_parser(&args[0])?;
    let row = |(kind, text): (i32, &str)| Ok(vec![Datum::Int4(kind), Datum::Text(text.into())]);
    let tokens = Tokens::new(text_of(&args[1])?, Letters::of_database(context.settings))
        .map(|token| (token.kind as i32, token.text));
    Ok(Box::new(tokens.map(row).collect::<Vec<_>>().into_iter()))
}

fn kinds(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<SetRows> {
    check_parser(&args[0])?;
    let row = |(number, (name, description)): (i32, (&str, &str))| {
        Ok(vec![Datum::Int4(number), Datum::Text(name.into()), Datum::Text(description.into())])
    };
    Ok(Box::new((1..).zip(KINDS).map(row)))
}

fn lexize(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let Datum::Oid(dictionary) = args[0] else { return Ok(Datum::Null) };
    let dictionary = Dictionary::find(dictionary, context.settings)?;
    Ok(match dictionary.answer(text_of(&args[1])?, Letters::of_database(context.settings)) {
        Answer::Unknown => Datum::Null,
        Answer::Forms(forms) => {
            plain_array(TEXT, forms.into_iter().map(|form| Datum::Text(form.word.into())).collect())
        }
        Answer::Filtered(word) => plain_array(TEXT, vec![Datum::Text(word.into())]),
    })
}

const TOKENS: &[(&str, Oid)] = &[("tokid", INT4), ("token", TEXT)];
const TOKEN_TYPES: &[(&str, Oid)] = &[("tokid", INT4), ("alias", TEXT), ("description", TEXT)];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::set("ts_parse", &[OID, TEXT], RECORD, parse).columns(TOKENS),
    Function::set("ts_parse", &[TEXT, TEXT], RECORD, parse).stable().columns(TOKENS),
    Function::set("ts_token_type", &[OID], RECORD, kinds).columns(TOKEN_TYPES),
    Function::set("ts_token_type", &[TEXT], RECORD, kinds).stable().columns(TOKEN_TYPES),
    Function::new("ts_lexize", &[REGDICTIONARY, TEXT], TEXT_ARRAY, lexize),
];
