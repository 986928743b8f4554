//! The options of CREATE and ALTER SUBSCRIPTION.

use super::{folded, required};
use catalog::Subscription;
use grammar::utility::replication::Options;
use replication::{Lsn, slot};
use sql::state::guc::boolean_option;
use std::collections::BTreeMap;
use types::{SqlError, SqlResult, sqlstate};

/// What ALTER SUBSCRIPTION … SET takes, and what CREATE takes besides.
pub(super) const SETTABLE: &[&str] = &[
    "slot_name",
    "synchronous_commit",
    "binary",
    "streaming",
    "disable_on_error",
    "origin",
    "failover",
    "password_required",
    "run_as_owner",
    "two_phase",
];
pub(super) const INITIAL: &[&str] = &["connect", "enabled", "create_slot", "copy_data"];

/// The options that say what the statement does.
pub(super) struct Flags(BTreeMap<String, bool>);

impl Flags {
    /// All of them are on unless they are given.
    pub(super) fn is_on(&self, name: &str) -> bool {
        self.0.get(name).copied().unwrap_or(true)
    }

    pub(super) fn given(&self, name: &str) -> Option<bool> {
        self.0.get(name).copied()
    }

    /// Turns off what `connect = false` and `slot_name = NONE` exclude.
    pub(super) fn settle(&mut self, has_slot: bool) -> SqlResult<()> {
        let exclusive = |cause: &str, name: &str| {
            wrong(format!("{cause} and {name} = true are mutually exclusive options"))
        };
        if !self.is_on("connect") {
            for name in ["enabled", "create_slot", "copy_data"] {
                if self.0.insert(name.to_owned(), false) == Some(true) {
                    return Err(exclusive("connect = false", name));
                }
            }
        }

        match ["enabled", "create_slot"].into_iter().find(|name| !has_slot && self.is_on(name)) {
            Some(name) if self.0.contains_key(name) => Err(exclusive("slot_name = NONE", name)),
            Some(name) => Err(wrong(format!(
                "subscription with slot_name = NONE must also set {name} = false"
            ))),
            None => Ok(()),
        }
    }
}

fn wrong(message: String) -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, message)
}

/// Sets the options that a subscription keeps, and answers the others.
pub(super) fn set_options(
    subscription: &mut Subscription,
    options: &Options,
    allowed: &[&str],
) -> SqlResult<Flags> {
    let mut flags = BTreeMap::new();
    for (name, value) in folded(options)? {
        let flag = || boolean_option(&name, value);
        match name.as_str() {
            other if !allowed.contains(&other) => {
                return Err(wrong(format!("unrecognized subscription parameter: \"{name}\"")));
            }
            "slot_name" => {
                subscription.slot =
                    Some(required(&name, value)?.to_owned()).filter(|slot| slot != "none");
                subscription.slot.iter().try_for_each(|slot| slot::check_name(slot))?;
            }
            "synchronous_commit" => {
                subscription.synchronous_commit = synchronous_commit(required(&name, value)?)?
            }

            "binary" => subscription.is_binary = flag()?,
            "streaming" => {
                subscription.is_parallel =
                    value.is_some_and(|value| value.eq_ignore_ascii_case("parallel"));
                subscription.is_streaming = subscription.is_parallel || flag()?;
            }
            "origin" => {
                subscription.skips_replicated =
                    sql::logical::skips_replicated(required(&name, value)?)?
            }
            "password_required" => subscription.waives_password = !flag()?,
            "run_as_owner" => subscription.runs_as_table_owner = !flag()?,
            "disable_on_error" => subscription.disables_on_error = flag()?,
            "two_phase" if flag()? => return Err(replication::command::two_phase()),
            "hold_lsn" => subscription.hold_lsn = position(required(&name, value)?)?,
            "lsn" => subscription.skip_lsn = position(required(&name, value)?)?,
            _ => _ = flags.insert(name.clone(), flag()?),
        }
    }
    Ok(Flags(flags))
}

fn synchronous_commit(value: &str) -> SqlResult<String> {
    let is_level =
        ["local", "remote_write", "remote_apply"].contains(&value.to_ascii_lowercase().as_str());
    if is_level || boolean_option("", Some(value)).is_ok() {
        return Ok(value.to_owned());
    }
    let message = format!("invalid value for parameter \"synchronous_commit\": \"{value}\"");
    Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
        .with_hint("Available values: local, remote_write, remote_apply, on, off."))
}

/// 0 for NONE.
fn position(value: &str) -> SqlResult<u64> {
    match Lsn::parse(value) {
        _ if value == "none" => Ok(0),
        Some(Lsn(0)) => Err(SqlError::new(
            sqlstate::INVALID_PARAMETER_VALUE,
            format!("invalid WAL location (LSN): {value}"),
        )),
        Some(Lsn(position)) => Ok(position),
        None => Err(SqlError::invalid_text("pg_lsn", value)),
    }
}
