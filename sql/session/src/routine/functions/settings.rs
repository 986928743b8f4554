//! Cluster settings: what may be set, and to what.

use super::{text_arg, void};
use crate::monitor::events;
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use base::codec::Blob;
use base::meta_api::{
    GC_PROTECTION_DEFAULT_MS, GC_PROTECTION_MS, GC_RETENTION_DEFAULT, GC_RETENTION_MS, MetaRequest,
};
use base::placement::{
    EventKind, LOAD_WINDOW_MS, NumberSetting, PLACEMENT_MODE, PlacementMode, RANGE_MAX_BYTES,
    RANGE_MAX_COLOCATED_BYTES, RANGE_MAX_LOAD, RANGE_READ_LEASES, REPAIR_AFTER_MS,
    REPLICATION_FACTOR,
};
use std::fmt::Display;
use types::{Datum, SqlError, SqlResult, sqlstate};

/// The longest time that versions may be kept, in milliseconds: a year.
const RETENTION_MS_MAX: u64 = 366 * 24 * 3600 * 1000;

/// A setting that operators may change.
struct Setting {
    name: &'static str,
    default: &'static (dyn Display + Sync),
    /// Answers what is wrong with a value.
    check: fn(&str) -> Result<(), String>,
}

const SETTINGS: &[Setting] = &[
    Setting { name: GC_RETENTION_MS, default: &GC_RETENTION_DEFAULT.as_millis(), check: retention },
    Setting { name: GC_PROTECTION_MS, default: &GC_PROTECTION_DEFAULT_MS, check: retention },
    Setting { name: PLACEMENT_MODE, default: &"balance", check: placement_mode },
    Setting {
        name: RANGE_MAX_BYTES.name,
        default: &RANGE_MAX_BYTES.default,
        check: |value| number(&RANGE_MAX_BYTES, value),
    },
    Setting {
        name: RANGE_MAX_COLOCATED_BYTES.name,
        default: &RANGE_MAX_COLOCATED_BYTES.default,
        check: |value| number(&RANGE_MAX_COLOCATED_BYTES, value),
    },
    Setting {
        name: RANGE_MAX_LOAD.name,
        default: &RANGE_MAX_LOAD.default,
        check: |value| number(&RANGE_MAX_LOAD, value),
    },
    Setting { name: RANGE_READ_LEASES.name, default: &"on", check: read_leases },
    Setting {
        name: LOAD_WINDOW_MS.name,
        default: &LOAD_WINDOW_MS.default,
        check: |value| number(&LOAD_WINDOW_MS, value),
    },
    Setting {
        name: REPAIR_AFTER_MS.name,
        default: &REPAIR_AFTER_MS.default,
        check: |value| number(&REPAIR_AFTER_MS, value),
    },
    Setting {
        name: REPLICATION_FACTOR.name,
        default: &REPLICATION_FACTOR.default,
        check: replication_factor,
    },
];

/// The name and the default of each setting.
pub fn defaults() -> Vec<(&'static str, String)> {
    SETTINGS.iter().map(|setting| (setting.name, setting.default.to_string())).collect()
}

/// `sharddb.set_setting(name, value)`, for superusers; the value `default` removes the setting.
pub(super) async fn set(view: &StatementContext, args: &[Datum]) -> SqlResult<Datum> {
    let (name, value) = (text_arg(args, 0)?, text_arg(args, 1)?);
    if !view.is_superuser {
        let message = "must be superuser to change cluster settings";
        return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
    }
    let Some(setting) = SETTINGS.iter().find(|setting| setting.name == name) else {
        let message = format!("unrecognized cluster setting \"{name}\"");
        return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
    };

    let stored = match value {
        "default" => None,
        value => {
            let plain = base::units::convert(name, value)
                .map_or_else(|| value.to_owned(), |n| n.to_string());
            (setting.check)(&plain).map_err(|hint| {
                let message = format!("invalid value for cluster setting \"{name}\": \"{value}\"");
                SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message).with_hint(hint)
            })?;
            Some(Blob::from(plain.into_bytes()))
        }
    };

    // The setting belongs to the cluster, not to the transaction: ROLLBACK does not take it back.
    let request = MetaRequest::SetSetting { name: name.to_owned(), value: stored };
    let done = view.shared.engine.client().meta(request).await;
    done.map_err(|error| errors::from_kv(error, &view.catalog))?;
    events::record(&view.shared, vec![(EventKind::Setting, format!("set {name} to {value}"))])
        .await;
    Ok(void())
}

fn retention(value: &str) -> Result<(), String> {
    match value.parse::<u64>() {
        Ok(ms) if ms <= RETENTION_MS_MAX => Ok(()),
        _ => Err(format!("Milliseconds from 0 to {RETENTION_MS_MAX}.")),
    }
}

fn placement_mode(value: &str) -> Result<(), String> {
    let mode = PlacementMode::parse(value.as_bytes());
    mode.map(drop).ok_or_else(|| "Available values: balance, repair, off.".into())
}

fn read_leases(value: &str) -> Result<(), String> {
    let is_on = RANGE_READ_LEASES.parse(value.as_bytes());
    is_on.map(drop).ok_or_else(|| "Available values: on, off.".into())
}

fn number(setting: &NumberSetting, value: &str) -> Result<(), String> {
    let (min, max) = (setting.allowed.start(), setting.allowed.end());
    setting
        .parse(value.as_bytes())
        .map(drop)
        .ok_or_else(|| format!("A number from {min} to {max}."))
}

fn replication_factor(value: &str) -> Result<(), String> {
    let factor = REPLICATION_FACTOR.parse(value.as_bytes()).filter(|factor| factor % 2 == 1);
    factor.map(drop).ok_or_else(|| "Available values: 3, 5, 7.".into())
}
