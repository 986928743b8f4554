//! What the session needs from its parameters in a form that costs nothing to use.

use super::PlannerSettings;
use super::extra::ExtraChecks;
use super::support::{PRELOADED, SAFEUPDATE, library_name};
use super::values::{interval_style, parse_date_style, split_names};
use super::{AuditClass, AuditSettings};
use super::{Guc, Identity, parse_bool};
use super::{LogStatement, Logging};
use crate::delegation::Mode;
use ::functions::Charset;
use rustc_hash::FxHasher;
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;
use txn::{Isolation, Shortcuts};
use types::locale::FormatLocale;
use types::{ByteaOutput, DateOrder, DateStyle, PostgresVersion, Settings, TimeZone};

/// Parsed values of the parameters that the session acts on.
#[derive(Clone, Debug)]
pub struct Derived {
    /// What input and output of values depend on.
    pub types: Settings,
    /// Another number for other settings in `types`.
    pub(crate) types_key: u64,
    /// Schemas in the order of `search_path`; `"$user"` is still in it.
    pub search_path: Vec<String>,
    pub identity: Identity,
    /// `None` for 0.
    pub(crate) statement_timeout: Option<Duration>,
    /// `None` for 0.
    pub(crate) lock_timeout: Option<Duration>,
    /// `None` for 0.
    pub(crate) transaction_timeout: Option<Duration>,
    /// `None` for 0.
    pub(crate) idle_in_transaction_timeout: Option<Duration>,
    /// `None` for 0.
    pub(crate) idle_session_timeout: Option<Duration>,
    pub isolation: Isolation,
    /// The same level as it was named.
    pub(crate) isolation_name: &'static str,
    pub(crate) is_read_only: bool,
    pub is_deferrable: bool,
    /// `session_replication_role` is `replica`.
    pub(crate) is_replica: bool,
    /// A setting of our own: plain reads may be answered by this node's replicas.
    pub(crate) follower_reads: bool,
    /// A setting of our own: whether transactions may run on other nodes.
    pub(crate) delegation: Mode,
    /// A setting of our own: if it is off, all sequences are used as if they had a CACHE.
    pub(crate) strict_sequences: bool,
    /// A setting of our own: the time at which the session wants to read.
    pub(crate) read_at: Option<String>,
    /// Whether each run gets a plan of its own, if `plan_cache_mode` does not leave that to the planner.
    pub(crate) custom_plans: Option<bool>,
    pub(crate) planner: Option<Arc<PlannerSettings>>,
    /// Bytes that a transaction may hold in memory until it is committed.
    pub(crate) transaction_bytes_max: usize,
    /// From so many on it spills, where it can.
    pub spill_bytes: usize,
    /// Longer values are stored out of line.
    pub(crate) inline_bytes_max: u32,
    pub(crate) disabled_shortcuts: Shortcuts,
    /// Bytes that an operator may hold, once `work_mem` is set. Until then the executor decides: it can
    /// use far more memory than PostgreSQL's default allows.
    pub(crate) work_mem: Option<usize>,
    /// From so many rows on a join runs in parallel; `None`: never.
    pub(crate) parallel_join_rows: Option<u64>,
    /// Kilobytes that the temporary files of the session may have. `None` for -1.
    pub(crate) temp_file_limit: Option<u64>,
    /// Lowest severity of notices that are sent: position in PostgreSQL's order of levels.
    pub(crate) min_messages: usize,
    pub(crate) logging: Logging,
    /// `None` if nothing is audited.
    pub(crate) audit: Option<Arc<AuditSettings>>,
    pub(super) tcp: super::TcpSettings,
    /// What PL/pgSQL looks for besides errors.
    pub(crate) extra_checks: ExtraChecks,
    /// The client's character set, if it is not UTF-8.
    pub(crate) charset: Option<Charset>,
}

impl Default for Derived {
    fn default() -> Self {
        Derived {
            types: Settings::default(),
            types_key: 0,
            search_path: Vec::new(),
            identity: Identity::default(),
            audit: None,
            statement_timeout: None,
            lock_timeout: None,
            transaction_timeout: None,
            idle_in_transaction_timeout: None,
            idle_session_timeout: None,
            isolation: Isolation::ReadCommitted,
            isolation_name: "read committed",
            is_read_only: false,
            is_deferrable: false,
            is_replica: false,
            follower_reads: false,
            delegation: Mode::On,
            strict_sequences: true,
            read_at: None,

            custom_plans: None,
            planner: None,
            transaction_bytes_max: TRANSACTION_BYTES_MAX,
            spill_bytes: SPILL_BYTES,
            inline_bytes_max: INLINE_BYTES_MAX,
            disabled_shortcuts: Shortcuts::default(),
            work_mem: None,
            parallel_join_rows: Some(PARALLEL_JOIN_ROWS),
            temp_file_limit: None,
            logging: Logging::default(),
            tcp: Default::default(),
            min_messages: 0,
            extra_checks: ExtraChecks::default(),
            charset: None,
        }
    }
}

/// `sharddb.transaction_bytes_max` unless it is set.
const TRANSACTION_BYTES_MAX: usize = 1 << 30;

/// `sharddb.transaction_spill_bytes` unless it is set.
const SPILL_BYTES: usize = 16 << 20;

/// `sharddb.inline_bytes_max` unless it is set.
const INLINE_BYTES_MAX: u32 = 4 << 10;

/// `sharddb.parallel_join_rows` unless it is set.
const PARALLEL_JOIN_ROWS: u64 = 50_000;

const LEVELS: [&str; 9] =
    ["debug5", "debug4", "debug3", "debug2", "debug1", "log", "notice", "warning", "error"];

impl Derived {
    pub(super) fn of(guc: &Guc) -> Derived {
        let text = |name: &str| guc.get(name).unwrap_or("");
        let (types, audit) = (type_settings(guc), AuditSettings::of(guc));
        let kilobytes = |number: usize| number.saturating_mul(1024);
        let bytes = |name| usize::try_from(super::units::parse_integer(text(name), "B")?).ok();
        let transaction_bytes_max =
            bytes("sharddb.transaction_bytes_max").unwrap_or(TRANSACTION_BYTES_MAX);
        let spill_bytes = bytes("sharddb.transaction_spill_bytes").unwrap_or(SPILL_BYTES);

        Derived {
            types_key: key_of(&types),
            types,
            search_path: split_names(text("search_path")).unwrap_or_default(),
            identity: Identity::of(guc, audit.is_some()),
            audit,
            statement_timeout: timeout(text("statement_timeout")),
            lock_timeout: timeout(text("lock_timeout")),
            transaction_timeout: timeout(text("transaction_timeout")),
            idle_in_transaction_timeout: timeout(text("idle_in_transaction_session_timeout")),
            idle_session_timeout: timeout(text("idle_session_timeout")),
            // READ UNCOMMITTED works as READ COMMITTED, but SHOW answers with the given name.
            isolation: isolation(text("default_transaction_isolation")),
            isolation_name: given_isolation(text("default_transaction_isolation")),
            is_read_only: parse_bool(text("default_transaction_read_only")).unwrap_or(false),
            is_deferrable: parse_bool(text("default_transaction_deferrable")).unwrap_or(false),
            is_replica: text("session_replication_role") == "replica",
            custom_plans: Some(text("plan_cache_mode"))
                .filter(|mode| *mode != "auto")
                .map(|mode| mode == "force_custom_plan"),
            follower_reads: parse_bool(text("sharddb.follower_reads")).unwrap_or(false),
            delegation: Mode::parse(text("sharddb.delegation")).unwrap_or_default(),
            strict_sequences: parse_bool(text("sharddb.strict_sequences")).unwrap_or(true),
            read_at: Some(text("sharddb.read_at"))
                .filter(|text| !text.is_empty())
                .map(str::to_owned),
            transaction_bytes_max,
            inline_bytes_max: bytes("sharddb.inline_bytes_max")
                .map_or(INLINE_BYTES_MAX, |bytes| bytes.min(base::layout::VALUE_BYTES_MAX) as u32),
            // So low a limit is meant for all that a transaction writes.
            spill_bytes: if spill_bytes < transaction_bytes_max { spill_bytes } else { usize::MAX },
            disabled_shortcuts: Shortcuts::parse(text("sharddb.disabled_shortcuts"))
                .unwrap_or_default(),
            work_mem: guc.written("work_mem").and_then(|text| text.parse().ok()).map(kilobytes),
            parallel_join_rows: (text("max_parallel_workers_per_gather") != "0")
                .then(|| text("sharddb.parallel_join_rows").parse().unwrap_or(PARALLEL_JOIN_ROWS)),
            temp_file_limit: text("temp_file_limit").parse().ok(),
            logging: Logging::of(guc),
            planner: PlannerSettings::of(guc),
            tcp: guc.parse_tcp_settings(),
            min_messages: least_level(text("client_min_messages")),
            extra_checks: ExtraChecks::of(
                text("plpgsql.extra_errors"),
                text("plpgsql.extra_warnings"),
            ),
            charset: Charset::named(text("client_encoding")).and_then(Charset::if_foreign),
        }
    }

    /// A row that the client's character set lacks must fail before the commit, and a log of statements is kept in one place.
    pub(crate) fn allows_delegation(&self) -> bool {
        self.delegation != Mode::Off
            && !self.types.uses_tid_aliases
            && self.read_at.is_none()
            && self.charset.is_none()
// COMMIT is audited when it is too late to return to the gateway.
&& self.audit.as_ref().is_none_or(|audit| !audit.logs(AuditClass::Misc))
            && !self.types.strings_have_escapes
            // A node of the last release would not honour these.
            && self.types.array_nulls
            && !(self.types.transforms_null_equals || self.types.quotes_all_identifiers || self.types.requires_where)
            && matches!(self.logging.statement, LogStatement::None | LogStatement::Ddl)
    }

    /// Should a notice of this severity be sent?
    pub(crate) fn wants(&self, severity: types::Severity) -> bool {
        let level = match severity {
            types::Severity::Debug => 4,
            types::Severity::Log => 5,
            types::Severity::Notice => 6,
            types::Severity::Warning => 7,
            _ => 8,
        };
        severity == types::Severity::Info || level >= self.min_messages
    }
}

/// SET has checked the values, so one that cannot be read here was never set.
fn type_settings(guc: &Guc) -> Settings {
    let text = |name: &str| guc.get(name).unwrap_or("");
    let (date_style, date_order) =
        parse_date_style(text("datestyle"), (DateStyle::Iso, DateOrder::Mdy))
            .unwrap_or((DateStyle::Iso, DateOrder::Mdy));

    Settings {
        time_zone: TimeZone::parse(text("timezone")).unwrap_or(TimeZone::UTC),
        date_style,
        date_order,
        interval_style: interval_style(text("intervalstyle")),
        extra_float_digits: text("extra_float_digits").parse().unwrap_or(1),
        uses_tid_aliases: parse_bool(text("sharddb.tid_aliases")).unwrap_or(false),
        has_weak_isn: parse_bool(text("isn.weak")).unwrap_or(false),
        array_nulls: text("array_nulls") == "on",
        transforms_null_equals: text("transform_null_equals") == "on",
        quotes_all_identifiers: text("quote_all_identifiers") == "on",
        strings_have_escapes: text("standard_conforming_strings") == "off",
        requires_where: has_safeupdate(guc)
            && parse_bool(text("safeupdate.enabled")) != Some(false),
        xml_is_document: text("xmloption") == "document",
        bytea_output: match text("bytea_output") {
            "escape" => ByteaOutput::Escape,
            _ => ByteaOutput::Hex,
        },
        lc_monetary: FormatLocale::named(text("lc_monetary")).unwrap_or_default(),
        lc_numeric: FormatLocale::named(text("lc_numeric")).unwrap_or_default(),
        lc_time: FormatLocale::named(text("lc_time")).unwrap_or_default(),
        version: PostgresVersion::parse(text(PostgresVersion::PARAMETER)).unwrap_or_default(),
        reads_former_labels: false,
        ..Settings::default()
    }
}

/// Only the libraries count with which the session has begun.
fn has_safeupdate(guc: &Guc) -> bool {
    let libraries = PRELOADED.iter().filter_map(|name| split_names(guc.initial.get(*name)?));
    libraries.flatten().any(|path| library_name(&path) == SAFEUPDATE)
}

/// Another number for other settings.
fn key_of(settings: &Settings) -> u64 {
    // Compiled functions depend on these settings, and are kept under this number.
    let mut hasher = FxHasher::default();
    format!("{settings:?}").hash(&mut hasher);
    hasher.finish()
}

fn timeout(millis: &str) -> Option<Duration> {
    // 0 turns a timeout off.
    millis.parse().ok().filter(|millis| *millis != 0).map(Duration::from_millis)
}

fn least_level(name: &str) -> usize {
    LEVELS.iter().position(|level| *level == name).unwrap_or(6)
}

/// The name of an isolation level as it was given.
pub(crate) fn given_isolation(name: &str) -> &'static str {
    match name {
        "read uncommitted" => "read uncommitted",
        name => isolation_name(isolation(name)),
    }
}

/// The isolation level that a canonical name stands for.
pub(crate) fn isolation(name: &str) -> Isolation {
    match name {
        "serializable" => Isolation::Serializable,
        "repeatable read" => Isolation::RepeatableRead,
        _ => Isolation::ReadCommitted,
    }
}

/// The canonical name of an isolation level.
fn isolation_name(isolation: Isolation) -> &'static str {
    match isolation {
        Isolation::ReadCommitted => "read committed",
        Isolation::RepeatableRead => "repeatable read",
        Isolation::Serializable => "serializable",
    }
}
