//! The settings of a session that change how values are read and shown.

mod time_zone;
mod version;

pub use time_zone::TimeZone;
pub use version::PostgresVersion;

use crate::locale::FormatLocale;
use crate::oid::Oid;
use crate::{Datum, SqlResult, SqlType};
use std::fmt;
use std::sync::Arc;

/// The settings that text input, text output and date arithmetic depend on. It is cheap to clone.
#[derive(Clone, Debug, PartialEq)]
pub struct Settings {
    /// `TimeZone`.
    pub time_zone: TimeZone,
    /// `DateStyle`, first word.
    pub date_style: DateStyle,
    /// `DateStyle`, second word.
    pub date_order: DateOrder,
    /// `IntervalStyle`.
    pub interval_style: IntervalStyle,
    /// `extra_float_digits`: above 0 prints the shortest text that reads back exactly.
    pub extra_float_digits: i32,
    /// `bytea_output`.
    pub bytea_output: ByteaOutput,
    /// Start of the transaction, microseconds since 2000-01-01 UTC: `now()` and the input `now`.
    pub transaction_timestamp: i64,
    /// Arrival of the statement, same unit.
    pub statement_timestamp: i64,
    /// The catalog from which `regclass` and similar types take the names of objects. Without it
    /// they show numbers.
    pub names: Option<Names>,
    /// A label of an enum may be given by a name that it had before ALTER TYPE … RENAME VALUE. The catalog keeps
    /// such texts, which are read under the default settings; what clients send is not.
    pub reads_former_labels: bool,
    /// The text is that of a stored value: domains have accepted it, and composite types may have gained fields since.
    pub reads_stored_value: bool,
    /// `xmloption`: a text has to be a document to become `xml`.
    pub xml_is_document: bool,
    /// `sharddb.tid_aliases`: the text of a long `tid` is always an alias, as its binary form is.
    pub uses_tid_aliases: bool,
    /// `isn.weak`: a wrong check digit marks a product number as invalid, and is no error.
    pub has_weak_isn: bool,
    /// `array_nulls`: NULL without quotes in the text of an array is the null value, and not that word.
    pub array_nulls: bool,
    /// `transform_null_equals`: `a = NULL` means `a IS NULL`.
    pub transforms_null_equals: bool,
    /// `quote_all_identifiers`: printed names have quotes even if they need none.
    pub quotes_all_identifiers: bool,
    /// `standard_conforming_strings` is off: `'…'` has escapes like `E'…'`.
    pub strings_have_escapes: bool,
    /// The library `safeupdate` is loaded and enabled: UPDATE and DELETE need a WHERE clause.
    pub requires_where: bool,
    pub lc_monetary: FormatLocale,
    pub lc_numeric: FormatLocale,
    pub lc_time: FormatLocale,
    /// The session's. Shards and stored texts have the default, so no immutable function may take its result from it.
    pub version: PostgresVersion,
    /// Longer values are stored out of line. `None` outside a session: all new values stay inline.
    pub inline_bytes_max: Option<u32>,
    /// An UPDATE changes the row's `ctid`. False while the cluster may have nodes that know only its key.
    pub has_versioned_tids: bool,
}

/// Names of the objects of a catalog.
pub trait ObjectNames: Send + Sync {
    /// The name of an object as this type shows it. `None` if there is no such object.
    fn object_name(&self, reg_type: Oid, object: Oid) -> Option<String>;
    /// The inverse. `None` if only the built-in objects are known.
    fn object_named(&self, _reg_type: Oid, _name: &str) -> Option<SqlResult<Datum>> {
        None
    }
    /// Whether a condition of a domain holds for a value of the base type: an SQL text that names
    /// functions of users. If these read tables the answer is NULL, and the statement may fail later with `violation`.
    fn domain_condition(
        &self,
        base: SqlType,
        condition: &str,
        value: &Datum,
        violation: &dyn Fn() -> crate::SqlError,
    ) -> SqlResult<Datum>;
    /// The name of the schema that a type is in.
    fn type_schema(&self, _type_oid: Oid) -> Option<String> {
        None
    }
    /// Whether the running transaction has added this label to an enum. No value can have it before the
    /// transaction has committed.
    fn is_new_label(&self, _type_oid: Oid, _label: &str) -> bool {
        false
    }

    /// True if REVOKE has taken a built-in function from the role.
    fn denies_built_in_function(&self) -> bool {
        false
    }

    /// True unless the database sorts text by bytes and maps the case of each letter by itself.
    fn has_locale(&self) -> bool {
        false
    }

    /// True if the database's LC_CTYPE is `C`, which knows only the letters of ASCII.
    fn has_ascii_letters(&self) -> bool {
        false
    }

    /// Those of the database.
    fn stems(&self) -> crate::textsearch::config::Stems {
        Default::default()
    }

    /// The dictionaries of a user's configuration of text search, each with its kind of token.
    fn search_mappings(&self, _configuration: Oid) -> Option<Vec<(u8, Oid)>> {
        None
    }

    fn search_dictionary(
        &self,
        _dictionary: Oid,
    ) -> Option<crate::textsearch::config::Definition<'_>> {
        None
    }
}

/// A catalog that knows the names of objects.
#[derive(Clone)]
pub struct Names(pub Arc<dyn ObjectNames>);

impl fmt::Debug for Names {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Names")
    }
}

impl PartialEq for Names {
    fn eq(&self, other: &Names) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Default for Settings {
    fn default() -> Self {
        Settings {
            time_zone: TimeZone::UTC,
            date_style: DateStyle::Iso,
            date_order: DateOrder::Mdy,
            interval_style: IntervalStyle::Postgres,
            extra_float_digits: 1,
            bytea_output: ByteaOutput::Hex,
            transaction_timestamp: 0,
            statement_timestamp: 0,
            names: None,
            reads_former_labels: true,
            reads_stored_value: false,
            xml_is_document: false,
            uses_tid_aliases: false,
            has_weak_isn: false,
            array_nulls: true,
            transforms_null_equals: false,
            quotes_all_identifiers: false,
            strings_have_escapes: false,
            requires_where: false,

            lc_monetary: FormatLocale::default(),
            lc_numeric: FormatLocale::default(),
            lc_time: FormatLocale::default(),
            version: PostgresVersion::default(),
            inline_bytes_max: None,
            has_versioned_tids: false,
        }
    }
}

/// The format of dates: the first word of `DateStyle`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DateStyle {
    Iso,
    Sql,
    Postgres,
    German,
}

/// The order of day, month and year in ambiguous dates: the second word of `DateStyle`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DateOrder {
    Ymd,
    Dmy,
    Mdy,
}

/// `IntervalStyle`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IntervalStyle {
    Postgres,
    PostgresVerbose,
    SqlStandard,
    Iso8601,
}

/// `bytea_output`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ByteaOutput {
    Hex,
    Escape,
}
