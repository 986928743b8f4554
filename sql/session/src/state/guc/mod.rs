//! Configuration parameters of a session: SET, RESET, SHOW, and what follows from them.
//!
//! Changes belong to the transaction that makes them: they go back with ROLLBACK (also to a
//! savepoint), SET LOCAL goes back at the end of the transaction in any case.

mod audit;
mod change;
pub(crate) mod connection;
mod derived;
pub(crate) mod encoding;
mod extra;
mod flags;
mod identity;
mod logging;
mod parameter;
mod planner;
mod reload;
mod snapshot;
pub(crate) mod stored;
mod support;
pub mod system;
mod table;
#[cfg(test)]
mod tests;
mod undo;
pub(crate) mod units;
mod values;

pub(crate) use audit::{AuditClass, AuditSettings};
pub use change::check;
pub use connection::TcpSettings;
pub(crate) use derived::{Derived, given_isolation, isolation};
pub(crate) use extra::ExtraChecks;
pub use flags::flags;
pub(crate) use identity::{ActingAs, Identity, role_value};
pub(crate) use logging::{LogStatement, Logging};
pub(crate) use parameter::Context;
pub use parameter::{Parameter, parse_bool};
pub(crate) use planner::PlannerSettings;
pub(crate) use snapshot::GucSnapshot;
pub(crate) use support::{honoured_part, is_built_in_library, missing_tablespace};
pub use undo::GucMark;
pub(crate) use values::on_off;
pub use values::{boolean_option, has_names, split_names};

use catalog::Oid;
use change::{WITH_OIDS, changeable, check_without_oids, checked, unrecognized};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};
use types::{PostgresVersion, SqlResult};

/// What the server's own sessions take from the settings of a database, because functions may rely on it.
pub(crate) const INHERITED: [&str; 2] = ["search_path", PostgresVersion::PARAMETER];

/// Values that differ from the defaults, by name in lower case.
type Values = Arc<BTreeMap<String, String>>;

/// The parameters of one session.
#[derive(Clone, Debug)]
pub struct Guc {
    values: Values,
    /// What RESET goes back to: defaults and what the StartupMessage said.
    initial: Values,
    /// The parameters that have their initial value from ALTER SYSTEM.
    from_system: BTreeSet<String>,
    /// Values of before SET LOCAL, to return to at the end of the transaction.
    before_local: BTreeMap<String, Option<String>>,
    /// Values at the start of the transaction, once it has changed some.
    at_start: Option<Values>,
    derived: Derived,
    /// Reported parameters that have changed since they were last told.
    to_report: Vec<&'static str>,
    /// What the client was told of parameters that have changed.
    reported: BTreeMap<&'static str, String>,
    path_version: u64,
    version: u64,
    /// The options that the client's socket has unless the session sets others.
    pub(crate) system_tcp: TcpSettings,
    /// `in_hot_standby`, which no rollback changes.
    is_standby: bool,
    /// The warnings about stored settings that the session has begun without, until it has sent them.
    pub(crate) left_out: Vec<types::SqlError>,
}

/// All parameters, sorted by name.
pub fn parameters() -> &'static [Parameter] {
    table::TABLE
}

/// A parameter by name, in any case.
pub fn parameter(name: &str) -> Option<&'static Parameter> {
    static BY_NAME: LazyLock<rustc_hash::FxHashMap<String, &Parameter>> = LazyLock::new(|| {
        table::TABLE.iter().map(|own| (own.name.to_ascii_lowercase(), own)).collect()
    });
    BY_NAME.get(name).or_else(|| BY_NAME.get(&name.to_ascii_lowercase())).copied()
}

impl Guc {
    /// The parameters of a new session of a role.
    pub(crate) fn new(role: Oid, name: &str, is_superuser: bool) -> Guc {
        let mut initial = BTreeMap::new();

        // RESET returns to these values.
        initial.insert("session_authorization".to_owned(), role_value(role, name));
        initial.insert("is_superuser".to_owned(), on_off(is_superuser));
        let initial = Arc::new(initial);

        let mut guc = Guc {
            values: initial.clone(),
            initial,
            from_system: BTreeSet::new(),
            before_local: BTreeMap::new(),
            at_start: None,
            derived: Derived::default(),
            to_report: Vec::new(),
            reported: BTreeMap::new(),
            path_version: 0,
            version: 0,
            system_tcp: TcpSettings::default(),
            is_standby: false,
            left_out: Vec::new(),
        };

        guc.derive();
        guc
    }

    /// What follows from the values.
    pub fn derived(&self) -> &Derived {
        &self.derived
    }

    /// The version of PostgreSQL that the session answers as.
    pub fn postgres_version(&self) -> PostgresVersion {
        self.derived.types.version
    }

    /// Grows with every change of [`Guc::derived`].
    pub(crate) fn version(&self) -> u64 {
        self.version
    }

    /// Grows with every change of the version, of the search path, of quoting, of the planner's settings and of the role that the session acts as.
    pub(crate) fn path_version(&self) -> u64 {
        self.path_version
    }

    /// The canonical value of a parameter; `None` when there is no such parameter.
    pub fn get(&self, name: &str) -> Option<&str> {
        let key = name.to_ascii_lowercase();
        match self.values.get(&key) {
            Some(value) => Some(value),
            None if self.is_standby && key == "in_hot_standby" => Some("on"),
            None => match parameter(&key) {
                Some(parameter) => Some(parameter.default),
                None => self.initial.get(&key).map(String::as_str),
            },
        }
    }

    /// The OIDs by which the labels of a new enum are hashed, with commas between them.
    pub fn enum_hash_oids(&self) -> Option<&str> {
        self.get("sharddb.enum_hash_oids").filter(|list| !list.is_empty())
    }

    /// The canonical value of a parameter that was set; `None` while it has its default.
    fn written(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(String::as_str)
    }

    /// What SHOW prints.
    pub fn show(&self, name: &str) -> SqlResult<String> {
        let value = self.get(name).ok_or_else(|| unrecognized(name))?;
        let Some(parameter) = parameter(name) else { return Ok(value.to_owned()) };
        let of_socket = self.shown_tcp(parameter.name).map(|number| number.to_string());
        Ok(of_socket.unwrap_or_else(|| parameter.shown(value)))
    }

    /// What a parameter is reset to.
    pub fn reset_value(&self, name: &str) -> Option<&str> {
        let key = name.to_ascii_lowercase();
        match self.initial.get(&key) {
            Some(value) => Some(value),
            None => parameter(&key).map(|p| p.default),
        }
    }

    /// SET. `value` `None` is DEFAULT. `is_local`: until the end of the transaction.
    pub fn set(&mut self, name: &str, value: Option<&str>, is_local: bool) -> SqlResult<()> {
        // Parameters are found in any case of letters, but errors show the name as it was written.
        let key = name.to_ascii_lowercase();
        if key == WITH_OIDS {
            return check_without_oids(value);
        }
        change::check_not_fixed(&key)?;
        let new = match value {
            Some(value) if key == "datestyle" => {
                // What it does not say stays as it is.
                let whole = format!("{}, {value}", self.get(&key).unwrap_or_default());
                checked(&key, name, value).and_then(|_| checked(&key, name, &whole)).map(Some)?
            }
            Some(value) => Some(checked(&key, name, value)?),
            None => {
                changeable(&key, name)?;
                self.initial.get(&key).cloned()
            }
        };

        // Once it was set, a parameter of an application is known to the session: its own value is empty.
        if value.is_some() && parameter(&key).is_none() && !self.initial.contains_key(&key) {
            Arc::make_mut(&mut self.initial).insert(key.clone(), String::new());
        }
        self.note_chosen(&key, value.is_some(), is_local);
        self.change(key, new, is_local);
        Ok(())
    }

    /// Gives a parameter a value that was checked.
    fn change(&mut self, key: String, new: Option<String>, is_local: bool) {
        let old = self.values.get(&key).cloned();
        self.keep_for_rollback();
        if is_local {
            self.before_local.entry(key.clone()).or_insert(old);
        } else {
            self.before_local.remove(&key);
        }
        self.store(key, new);
    }

    /// A parameter of the StartupMessage: RESET returns to it.
    pub(crate) fn set_initial(&mut self, name: &str, value: &str) -> SqlResult<()> {
        let key = name.to_ascii_lowercase();
        let value = checked(&key, name, value)?;
        if key == PostgresVersion::PARAMETER {
            let version = PostgresVersion::parse(&value).unwrap_or_default();
            self.store_initial("server_version".to_owned(), version.text().to_owned());
            self.store_initial("server_version_num".to_owned(), version.number().to_owned());
        }
        self.store_initial(key, value);
        Ok(())
    }

    /// Gives a parameter a value to which RESET returns, too.
    pub(crate) fn store_initial(&mut self, key: String, value: String) {
        self.from_system.remove(&key);
        Arc::make_mut(&mut self.initial).insert(key.clone(), value.clone());
        self.store(key, Some(value));
    }

    /// The same for many parameters. The derived settings are computed once.
    pub(crate) fn store_all_initial(&mut self, all: &[(&str, String)]) {
        for (key, value) in all {
            Arc::make_mut(&mut self.initial).insert((*key).to_owned(), value.clone());
            self.replace_value((*key).to_owned(), Some(value.clone()));
        }
        self.derive();
    }

    pub(crate) fn set_standby(&mut self, is_standby: bool) {
        if std::mem::replace(&mut self.is_standby, is_standby) != is_standby {
            self.report("in_hot_standby");
        }
    }

    /// RESET ALL. Who the session is and acts as stays.
    pub(crate) fn reset_all(&mut self) {
        self.keep_for_rollback();
        let mut next = (*self.initial).clone();
        for key in identity::KEYS {
            match self.values.get(key) {
                Some(value) => next.insert(key.to_owned(), value.clone()),
                None => next.remove(key),
            };
        }
        self.restore(Arc::new(next));
    }

    /// Reported parameters that are not as they were reported last, with their values.
    pub(crate) fn take_reports(&mut self) -> Vec<(&'static str, String)> {
        let mut out = Vec::new();
        for name in std::mem::take(&mut self.to_report) {
            let value = self.show(name).unwrap_or_default();
            // A session begins with the values to which RESET returns.
            let first = || Some(parameter(name)?.shown(self.reset_value(name)?));
            let known = self.reported.get(name).cloned().or_else(first);
            if known.as_ref() != Some(&value) {
                self.reported.insert(name, value.clone());
                out.push((name, value));
            }
        }
        out
    }

    /// All reported parameters, for the start of a session.
    pub(crate) fn reports(&self) -> Vec<(String, String)> {
        parameters()
            .iter()
            .filter(|p| p.is_reported_by(self.postgres_version()))
            .map(|p| (p.name.to_owned(), self.show(p.name).unwrap_or_default()))
            .collect()
    }

    /// Marks the start of a transaction or statement in what `now()` reads.
    pub(crate) fn set_times(&mut self, transaction: i64, statement: i64) {
        self.version += 1;
        self.derived.types.transaction_timestamp = transaction;
        self.derived.types.statement_timestamp = statement;
    }

    fn store(&mut self, key: String, value: Option<String>) {
        if self.replace_value(key, value) {
            self.derive();
        }
    }

    /// False for the same value again, which needs neither a report nor new derived settings.
    fn replace_value(&mut self, key: String, value: Option<String>) -> bool {
        if self.values.get(&key) == value.as_ref() {
            return false;
        }

        // Clients keep their own copy of some parameters, such as `TimeZone`.
        if let Some(parameter) =
            parameter(&key).filter(|p| p.is_reported_by(self.postgres_version()))
        {
            self.report(parameter.name);
        }

        let values = Arc::make_mut(&mut self.values);
        match value {
            Some(value) => values.insert(key, value),
            None => values.remove(&key),
        };
        true
    }

    fn report(&mut self, name: &'static str) {
        if !self.to_report.contains(&name) {
            self.to_report.push(name);
        }
    }

    fn derive(&mut self) {
        let (transaction, statement) =
            (self.derived.types.transaction_timestamp, self.derived.types.statement_timestamp);
        let next = Derived::of(self);
        if (&next.search_path, next.identity) != (&self.derived.search_path, self.derived.identity)
            || next.types.version != self.derived.types.version
            || next.types.quotes_all_identifiers != self.derived.types.quotes_all_identifiers
            || next.planner != self.derived.planner
        {
            self.path_version += 1;
        }
        self.derived = next;
        self.set_times(transaction, statement);
    }
}
