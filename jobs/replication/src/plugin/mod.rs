//! Output plugins: the forms in which a slot sends changes.
//!
//! `pgoutput` sends what publications choose, in [binary messages](crate::pgoutput). The other plugins send all tables of
//! their database as text. The decoder tells them of each step of a transaction, as PostgreSQL calls a plugin's callbacks.

mod test_decoding;
mod wal2json;

use crate::Lsn;
use crate::pgoutput::Value;
use std::borrow::Cow;
use types::{Datum, Oid, PostgresVersion, Settings, SqlError, SqlResult, SqlType, oid, sqlstate};

/// An output plugin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Plugin {
    PgOutput,
    TestDecoding,
    Wal2Json,
}

impl Plugin {
    pub fn name(self) -> &'static str {
        match self {
            Plugin::PgOutput => "pgoutput",
            Plugin::TestDecoding => "test_decoding",
            Plugin::Wal2Json => "wal2json",
        }
    }

    pub fn named(name: &str) -> SqlResult<Plugin> {
        let all = [Plugin::PgOutput, Plugin::TestDecoding, Plugin::Wal2Json];
        all.into_iter().find(|plugin| plugin.name() == name).ok_or_else(|| {
            let message = format!("output plugin \"{name}\" does not exist");
            SqlError::new(sqlstate::UNDEFINED_FILE, message)
                .with_hint("The output plugins are pgoutput, test_decoding and wal2json.")
        })
    }

    /// Starts it for a consumer, unless it is `pgoutput`.
    pub fn start(
        self,
        options: &[PluginOption],
        version: PostgresVersion,
    ) -> SqlResult<Option<Box<dyn TextPlugin>>> {
        Ok(match self {
            Plugin::PgOutput => None,
            Plugin::TestDecoding => Some(Box::new(test_decoding::start(options, version)?)),
            Plugin::Wal2Json => Some(wal2json::start(options)?),
        })
    }
}

/// What a consumer tells a plugin. The replication protocol may leave the value out.
#[derive(Clone, Debug)]
pub struct PluginOption {
    pub name: String,
    pub value: Option<String>,
}

impl PluginOption {
    /// Without a value it is on.
    fn flag(&self) -> SqlResult<bool> {
        let Some(value) = &self.value else { return Ok(true) };
        match types::text::parse(SqlType::BOOL, value, &Settings::default()) {
            Ok(Datum::Bool(is_on)) => Ok(is_on),
            _ => Err(self.unparsable(sqlstate::INVALID_PARAMETER_VALUE, value)),
        }
    }

    fn unparsable(&self, code: types::SqlState, value: &str) -> SqlError {
        let name = &self.name;
        SqlError::new(code, format!("could not parse value \"{value}\" for parameter \"{name}\""))
    }

    fn unknown(&self) -> SqlError {
        let (name, value) = (&self.name, self.value.as_deref().unwrap_or("(null)"));
        let message = format!("option \"{name}\" = \"{value}\" is unknown");
        SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
    }
}

/// A plugin that needs no publication, at work for one consumer.
pub trait TextPlugin: Send {
    /// False if the consumer has asked for it as bytes.
    fn is_textual(&self) -> bool {
        true
    }

    /// True if transactions that a subscription has applied are left out.
    fn skips_replicated(&self) -> bool;

    /// False if it sends no change of a table, whose rows then need not be read.
    fn wants(&self, _table: &TableInfo) -> bool {
        true
    }

    fn begin(&mut self, step: &mut Step<'_>);
    fn change(&mut self, step: &mut Step<'_>, change: &Change<'_>) -> SqlResult<()>;
    fn truncate(&mut self, step: &mut Step<'_>, truncation: &Truncation<'_>);
    fn message(&mut self, step: &mut Step<'_>, message: &Emitted<'_>) -> SqlResult<()>;
    fn commit(&mut self, step: &mut Step<'_>);
}

/// Where a plugin is in the stream, and what it makes of that.
pub struct Step<'a> {
    pub(crate) at: Lsn,
    pub(crate) transaction: &'a TransactionInfo,
    pub(crate) messages: Vec<Vec<u8>>,
    pub(crate) warnings: Vec<String>,
}

impl Step<'_> {
    fn send(&mut self, message: impl Into<Vec<u8>>) {
        self.messages.push(message.into());
    }
}

#[derive(Default)]
pub(crate) struct TransactionInfo {
    pub xid: u32,
    pub commit: Lsn,
    pub end: Lsn,
    /// That of the commit, in the ISO style.
    pub time: String,
    /// A subscription has applied it.
    pub is_replicated: bool,
}

/// A table, in the words of the consumer's session.
pub struct TableInfo {
    pub(crate) schema: String,
    pub(crate) name: String,
    /// Both as SQL spells them.
    pub(crate) qualified_name: String,
    pub(crate) columns: Vec<ColumnInfo>,
    pub(crate) has_default_identity: bool,
}

impl TableInfo {
    /// False if nothing tells which row an update or deletion means.
    pub(crate) fn has_identity(&self) -> bool {
        self.columns.iter().any(|column| column.is_identity)
    }
}

pub(crate) struct ColumnInfo {
    pub name: String,
    pub quoted_name: String,
    pub number: i16,
    pub ty: TypeNames,
    /// That over which its domain is declared.
    pub base: Option<TypeNames>,
    pub default: Option<String>,
    pub is_not_null: bool,
    pub is_primary: bool,
    /// It belongs to the replica identity.
    pub is_identity: bool,
}

pub(crate) struct TypeNames {
    pub oid: Oid,
    /// `typname`.
    pub internal: String,
    /// What `format_type` gives without and with the modifier.
    pub plain: String,
    pub full: String,
}

impl TypeNames {
    /// Its values go without quotes.
    fn is_number(&self) -> bool {
        [oid::INT2, oid::INT4, oid::INT8, oid::OID, oid::FLOAT4, oid::FLOAT8, oid::NUMERIC]
            .contains(&self.oid)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Action {
    Insert,
    Update,
    Delete,
}

/// A changed row.
pub struct Change<'a> {
    pub(crate) table: &'a TableInfo,
    pub(crate) action: Action,
    /// The replica identity, with NULL in other columns. An update has none if that is an index whose values stay.
    pub(crate) old: Option<&'a [Value]>,
    pub(crate) new: Option<&'a [Value]>,
}

impl<'a> Change<'a> {
    /// The columns of one of its rows, with their values.
    fn fields(&self, row: &'a [Value]) -> impl Iterator<Item = Field<'a>> + use<'a> {
        self.table.columns.iter().zip(row).map(|(column, value)| match value {
            Value::Text(text) => (column, Some(String::from_utf8_lossy(text))),
            _ => (column, None),
        })
    }
}

type Field<'a> = (&'a ColumnInfo, Option<Cow<'a, str>>);

pub struct Truncation<'a> {
    pub(crate) tables: Vec<&'a TableInfo>,
    pub(crate) cascades: bool,
    pub(crate) restarts_identity: bool,
}

/// A message of `pg_logical_emit_message`.
pub struct Emitted<'a> {
    pub(crate) is_transactional: bool,
    pub(crate) prefix: &'a str,
    pub(crate) content: &'a [u8],
}

/// Bytes as a text, which can have neither a zero byte nor broken characters. An error would stop its slot for good.
pub fn as_text(bytes: &[u8]) -> Cow<'_, str> {
    String::from_utf8_lossy(bytes.split(|byte| *byte == 0).next().unwrap_or_default())
}
