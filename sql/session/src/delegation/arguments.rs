//! The values by which a transaction may be routed, found without parsing it.

use crate::common::api::BindParams;
use crate::common::sink::Format;
use crate::monitor::fingerprint::is_constant;
use crate::state::guc::Guc;
use bytes::Bytes;
use bytestring::ByteString;
use grammar::scanner::{self, Kind, Token};
use std::hash::Hasher;
use types::{Datum, Settings, SqlType, oid};

/// Most values of each kind that are considered.
const ARGUMENTS_MAX: usize = 64;

/// Longer values are no keys.
const ARGUMENT_BYTES_MAX: usize = 256;

/// A text of the client, with its parameters in the extended protocol.
pub(crate) type Call<'a> = (ByteString, Option<&'a BindParams>);

/// Where a value stands: by the number of its call and its own, or by name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Source {
    Parameter(usize, usize),
    Constant(usize, usize),
    Setting(String),
}

/// A value as the client has sent it.
pub(crate) struct Argument(Format, Bytes);

/// The tokens without blanks and comments. A sign belongs to its number.
fn tokens(sql: &str) -> impl Iterator<Item = Token<'_>> {
    let token_at = move |start: usize| {
        let sign = usize::from(matches!(sql.as_bytes()[start..], [b'-', b'0'..=b'9', ..]));
        let token = scanner::token_at(sql, start + sign)?;
        Some(Token { text: &sql[start..token.end()], start, ..token })
    };
    std::iter::successors(token_at(0), move |token| token_at(token.end()))
        .filter(|token| !token.is_blank())
}

/// Hashes a text without its constants and comments.
pub(crate) fn hash_shape(sql: &str, hasher: &mut impl Hasher) {
    for token in tokens(sql) {
        match is_constant(token.kind) {
            true => hasher.write_u8(0),
            false => hasher.write(token.text.as_bytes()),
        }
    }
}

/// The number of statements in a text.
pub(crate) fn statement_count(sql: &str) -> usize {
    let ends = tokens(sql).map(|token| token.text == ";");
    ends.fold((0, true), |(count, was_end), is_end| {
        (count + usize::from(was_end && !is_end), is_end)
    })
    .0
}

fn constants(sql: &ByteString) -> impl Iterator<Item = Argument> {
    let text: &Bytes = sql.as_bytes();
    tokens(sql).filter(|token| matches!(token.kind, Kind::String | Kind::Number)).map(|token| {
        let quotes = usize::from(matches!(token.text.as_bytes(), [b'\'', .., b'\'']));
        Argument(Format::Text, text.slice(token.start + quotes..token.end() - quotes))
    })
}

fn parameter(bind: &BindParams, at: usize) -> Option<Argument> {
    Some(Argument(bind.param_format(at), bind.params.get(at)?.clone()?))
}

fn setting(value: &str) -> Argument {
    Argument(Format::Text, Bytes::copy_from_slice(value.as_bytes()))
}

impl Source {
    pub(crate) fn find(&self, calls: &[Call<'_>], guc: &Guc) -> Option<Argument> {
        match self {
            Source::Parameter(call, at) => parameter(calls.get(*call)?.1?, *at),
            Source::Constant(call, at) => constants(&calls.get(*call)?.0).nth(*at),
            Source::Setting(name) => guc.get(name).map(setting),
        }
    }
}

/// The first values of each kind.
pub(crate) fn all(calls: &[Call<'_>], guc: &Guc) -> Vec<(Source, Argument)> {
    let bound = calls.iter().enumerate().filter_map(|(call, (_, bind))| Some((call, (*bind)?)));
    let parameters = bound.flat_map(|(call, bind)| {
        (0..bind.params.len())
            .filter_map(move |at| Some((Source::Parameter(call, at), parameter(bind, at)?)))
    });
    let written = calls.iter().enumerate().flat_map(|(call, (sql, _))| {
        constants(sql).enumerate().map(move |(at, value)| (Source::Constant(call, at), value))
    });

    let settings = guc.custom().filter(|(_, value)| value.len() <= ARGUMENT_BYTES_MAX);
    let settings = settings.map(|(name, value)| (Source::Setting(name.clone()), setting(value)));
    parameters
        .take(ARGUMENTS_MAX)
        .chain(written.take(ARGUMENTS_MAX))
        .chain(settings.take(ARGUMENTS_MAX))
        .collect()
}

impl Argument {
    /// As the value of a key column, if the type's input is cheap and runs no code of users.
    pub(crate) fn to_datum(&self, ty: SqlType, settings: &Settings) -> Option<Datum> {
        let Argument(format, bytes) = self;
        let text = || std::str::from_utf8(bytes).ok();

        // Drivers choose the width of an integer by its value.
        let integer = || match (format, &bytes[..]) {
            (Format::Text, _) => text()?.parse::<i64>().ok(),
            (Format::Binary, [first, rest @ ..]) if rest.len() < 8 => Some(
                rest.iter()
                    .fold(i64::from(*first as i8), |high, low| (high << 8) | i64::from(*low)),
            ),
            (Format::Binary, _) => None,
        };

        match types::base_oid(ty.oid) {
            _ if bytes.len() > ARGUMENT_BYTES_MAX => None,
            oid::INT2 => integer()?.try_into().ok().map(Datum::Int2),
            oid::INT4 => integer()?.try_into().ok().map(Datum::Int4),
            oid::INT8 => integer().map(Datum::Int8),
            oid::TEXT | oid::VARCHAR | oid::BPCHAR | oid::CITEXT | oid::UNICODE_CITEXT => {
                Some(Datum::Text(text()?.into()))
            }
            plain @ (oid::UUID | oid::NUMERIC | oid::DATE | oid::BYTEA) => match format {
                Format::Text => types::text::parse(SqlType::new(plain), text()?, settings).ok(),
                Format::Binary => types::binary::decode(SqlType::new(plain), bytes).ok(),
            },
            _ => None,
        }
    }
}
