//! The past in which a session reads while `sharddb.read_at` is set.
//!
//! **Rows and catalog are those of one timestamp, which is never above a draw of the oracle.** Nothing is written
//! there, and nothing is locked.

use super::errors;
use super::session_state::{EPOCH_MICROS, SessionState};
use crate::access::history::HistoryAccess;
use base::layout::FIRST_USER_OID;
use base::oracle_time::snapshot_at;
use base::{KvResult, Timestamp};
use catalog::{CatalogSnapshot, Descriptor, Object, Oid, TypeBody, with_present_privileges};
use std::sync::Arc;
use txn::{Isolation, Txn, TxnClient};
use types::{Datum, Definition, Settings, SqlError, SqlResult, SqlType, sqlstate};

/// The name of the parameter.
pub(crate) const READ_AT: &str = "sharddb.read_at";

const DAY_MICROS: i128 = 86_400_000_000;

/// One moment of the past, for one session.
#[derive(Clone)]
pub(crate) struct Past {
    /// The value of the parameter that it stands for.
    pub text: String,
    pub at: Timestamp,
    /// SET TRANSACTION SNAPSHOT has chosen it, for one transaction.
    pub is_imported: bool,
    /// What the session sees.
    pub catalog: Arc<CatalogSnapshot>,
    pub access: HistoryAccess,
    stored: Arc<CatalogSnapshot>,
}

impl Past {
    /// The moment that a value of the parameter means now.
    pub(crate) async fn named(shared: &SessionState, text: &str) -> SqlResult<Past> {
        let now = shared.now_micros();
        let wall = time_of(text, now, &shared.settings()).ok_or_else(|| {
            invalid(text).with_hint("Give a time, or an interval back such as '-5 minutes'.")
        })?;
        if wall > now {
            return Err(invalid(text).with_detail("This time lies in the future."));
        }
        Past::at_time(shared, text, wall).await
    }

    /// The moment of a time that has passed, in microseconds since 2000.
    pub(crate) async fn at_time(shared: &SessionState, text: &str, wall: i64) -> SqlResult<Past> {
        let client = shared.engine.client();
        let at = snapshot(client, shared.database, wall.saturating_add(EPOCH_MICROS).max(0) as u64)
            .await;
        let at = at.map_err(|error| errors::from_kv(error, &shared.engine.catalog().current()))?;
        Past::at(shared, text, at.ok_or_else(|| forgotten(text))?).await
    }

    /// The moment of a timestamp.
    pub(crate) async fn at(shared: &SessionState, text: &str, at: Timestamp) -> SqlResult<Past> {
        let catalog = shared.engine.catalog();
        let access =
            HistoryAccess::new(catalog.current(), shared.database, shared.identity().current);
        access.check_any()?;

        let stored = catalog.known_as_of(at).await;
        let stored = stored.map_err(|error| errors::from_catalog(error, &catalog.current()))?;
        if stored.database(shared.database).is_none() {
            let message =
                format!("database \"{}\" did not exist at \"{text}\"", shared.database_name);
            return Err(SqlError::new(sqlstate::UNDEFINED_DATABASE, message));
        }

        let text = text.to_owned();
        Ok(Past { text, at, is_imported: false, catalog: stored.clone(), access, stored }
            .renewed(shared))
    }

    /// The same moment, under the privileges of now.
    pub(crate) fn renewed(&self, shared: &SessionState) -> Past {
        self.for_reader(shared, shared.identity().current)
    }

    /// The same for a role.
    pub(crate) fn for_reader(&self, shared: &SessionState, reader: Oid) -> Past {
        let now = shared.engine.catalog().current();
        let catalog = Arc::new(with_present_privileges(&self.stored, &now, shared.login, reader));
        Past { catalog, access: HistoryAccess::new(now, shared.database, reader), ..self.clone() }
    }

    /// A type of users as it was then.
    pub(crate) fn definition(&self, oid: Oid) -> Option<Definition> {
        match self.stored.object_with(oid).filter(|_| oid >= FIRST_USER_OID)? {
            Descriptor::Type(ty) => Some(self.stored.definition(ty)),
            relation => self.stored.rows_of(relation),
        }
    }
}

impl SessionState {
    /// The past in which the session reads, if it does.
    pub(crate) fn past(&self) -> Option<Arc<Past>> {
        self.past.lock().clone()
    }

    /// Reads beside the session's transaction: what is newest, or what was there in its past.
    pub fn reader_apart(&self) -> Txn {
        let mut txn = self.engine.client().begin(Isolation::ReadCommitted, true);
        txn.begin_statement(true);
        self.past().into_iter().for_each(|past| txn.set_snapshot(past.at));
        txn
    }

    /// True while the session reads in the past.
    pub fn is_in_past(&self) -> bool {
        self.past.lock().is_some()
    }

    /// False if the parameter has changed, and the session has not followed it.
    pub(crate) fn follows_read_at(&self) -> bool {
        let guc = self.guc.lock();
        guc.derived().read_at.as_ref() == self.past.lock().as_ref().map(|past| &past.text)
    }

    /// A transaction cannot follow the parameter once it has read, and must not ignore it.
    pub(crate) fn check_read_at(&self) -> SqlResult<()> {
        if self.follows_read_at() { Ok(()) } else { Err(too_late()) }
    }
}

/// A domain anywhere in these types whose constraints may refuse a value of then. Only casts check those.
pub(crate) fn altered_domain<'a>(
    (then, now): (&CatalogSnapshot, &'a CatalogSnapshot),
    mut types: Vec<Oid>,
) -> Option<&'a str> {
    while let Some(oid) = types.pop() {
        match (then.object_with(oid), now.object_with(oid)) {
            (Some(Descriptor::Type(before)), Some(Descriptor::Type(ty))) => {
                if matches!(ty.body, TypeBody::Domain(_)) && before.body != ty.body {
                    return Some(&ty.name);
                }

                types.extend(ty.refers_to());
            }
            // A column takes a domain without constraints and keeps its storage. The constraints may follow.
            (None, Some(Descriptor::Type(ty))) => {
                if matches!(&ty.body, TypeBody::Domain(own) if own.is_not_null || !own.checks.is_empty())
                {
                    return Some(&ty.name);
                }

                types.extend(ty.refers_to());
            }
            (Some(_), Some(Descriptor::Table(table))) => {
                types.extend(table.visible_columns().map(|own| own.ty.oid))
            }
            _ => {}
        }
    }
    None
}

/// The error for a change of the parameter in the middle of a transaction.
pub(crate) fn too_late() -> SqlError {
    let message = format!("{READ_AT} must be set before any query of the transaction");
    SqlError::new(sqlstate::ACTIVE_SQL_TRANSACTION, message)
}

/// The error for what changes or locks something.
pub(crate) fn unchangeable(command: &str) -> SqlError {
    let message = format!("cannot execute {command} while {READ_AT} is set");
    SqlError::new(sqlstate::READ_ONLY_SQL_TRANSACTION, message)
}

/// The snapshot for a time of the wall clock; `None` if its history is not kept.
async fn snapshot(client: &TxnClient, database: Oid, wall: u64) -> KvResult<Option<Timestamp>> {
    let drawn = client.now().await?;
    let samples = client.clock_samples().await?;
    let oldest = client.safe_points().await?.of(Some(database));

    // A read above the last draw would push all writers.
    Ok(snapshot_at(&samples, wall).map(|at| at.min(drawn)).filter(|at| *at >= oldest))
}

/// Microseconds since 2000. An interval counts back, whatever its sign.
fn time_of(text: &str, now: i64, settings: &Settings) -> Option<i64> {
    // Some dates would pass for intervals.
    if let Ok(Datum::Timestamptz(time)) = types::text::parse(SqlType::TIMESTAMPTZ, text, settings) {
        return Some(time);
    }
    let Ok(Datum::Interval(back)) = types::text::parse(SqlType::INTERVAL, text, settings) else {
        return None;
    };
    let days = 30 * i128::from(back.months) + i128::from(back.days);
    let micros = (days * DAY_MICROS + i128::from(back.micros)).abs();
    Some(now.saturating_sub(i64::try_from(micros).unwrap_or(i64::MAX)))
}

fn invalid(text: &str) -> SqlError {
    let message = format!("invalid value for parameter \"{READ_AT}\": \"{text}\"");
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

fn forgotten(text: &str) -> SqlError {
    SqlError::new(
        sqlstate::SNAPSHOT_TOO_OLD,
        format!("no history is kept as far back as \"{text}\""),
    )
    .with_hint("The cluster setting gc.retention_ms says for how long it is kept.")
}
