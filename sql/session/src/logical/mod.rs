//! Logical replication in a session: the functions on slots, and the sender of a replication connection.

mod change_log;
pub mod functions;
mod host;
pub(crate) mod message;
pub(crate) mod sender;
mod transcoder;
mod upkeep;

use crate::access::refused;
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use crate::state::session_state::SessionState;
use base::{Timestamp, Version};
use catalog::Role;
use jobs::JobResult;
use replication::plugin::{Plugin, PluginOption};
use replication::slot::{self, HeldSlot, Holder, SessionId, Slot};
use replication::{Decoder, Lsn, Options, publication};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// True for roles that may read all changes.
pub(crate) fn may_replicate(role: &Role) -> bool {
    role.is_superuser || role.can_replicate
}

fn check_may_use_slots(view: &StatementContext) -> SqlResult<()> {
    match view.catalog.role(view.role).is_some_and(|role| may_replicate(role)) {
        true => Ok(()),
        false => Err(refused("must be superuser or replication role to use replication slots")),
    }
}

fn session_id(shared: &SessionState) -> SessionId {
    let (node, process_started) = (shared.engine.node(), shared.engine.started_millis());
    SessionId {
        node,
        process_started,
        session: shared.session_id,
        pid: shared.process_id,
        ..SessionId::default()
    }
}

/// Makes a slot. Answers the snapshot behind which its changes begin.
pub(crate) async fn create_slot(
    shared: &SessionState,
    name: &str,
    plugin: &str,
    (is_temporary, has_failover): (bool, bool),
) -> SqlResult<Timestamp> {
    shared.engine.check_primary("logical decoding")?;
    if Plugin::named(plugin)? != Plugin::PgOutput {
        shared
            .engine
            .require_version(Version::OUTPUT_PLUGINS, &format!("output plugin \"{plugin}\""))?;
    }
    shared.engine.clear_abandoned_slot(name).await.map_err(errors::from_job)?;

    let owner = is_temporary.then(|| session_id(shared));
    shared.has_slots.fetch_or(is_temporary, std::sync::atomic::Ordering::Relaxed);
    let catalog = shared.engine.catalog().current();
    let present = publication::of_database(&catalog, shared.database);
    let slot = Slot {
        publications: present.map(|own| (own.name.clone(), Timestamp::ZERO)).collect(),
        name: name.to_owned(),
        database: shared.database,
        owner,
        has_failover,
        ..Slot::default()
    };
    Ok(slot::create(shared.engine.catalog(), slot, plugin).await.map_err(errors::from_job)?.ts())
}

pub(crate) async fn alter_slot(
    shared: &SessionState,
    name: &str,
    has_failover: Option<bool>,
) -> SqlResult<()> {
    slot::alter(shared.engine.client(), name, &session_id(shared), has_failover)
        .await
        .map_err(errors::from_job)
}

/// True for `origin = none`.
pub fn skips_replicated(origin: &str) -> SqlResult<bool> {
    match origin.to_ascii_lowercase().as_str() {
        "none" => Ok(true),
        "any" => Ok(false),
        _ => Err(SqlError::new(
            sqlstate::INVALID_PARAMETER_VALUE,
            format!("unrecognized origin value: \"{origin}\""),
        )),
    }
}

pub(crate) async fn drop_slot(shared: &SessionState, name: &str, waits: bool) -> SqlResult<()> {
    slot::remove(shared.engine.client(), name, &session_id(shared), waits)
        .await
        .map_err(errors::from_job)
}

/// At the end of a session.
pub(crate) async fn drop_temporary_slots(shared: &SessionState) -> JobResult<()> {
    let (client, own) = (shared.engine.client(), Some(session_id(shared)));
    for slot in slot::list(client).await?.iter().filter(|slot| slot.owner == own) {
        slot::remove_abandoned(client, slot).await?;
    }
    Ok(())
}

/// `holder` tells of the client, if the session is a sender.
async fn take_slot(shared: &SessionState, name: &str, holder: Holder) -> JobResult<HeldSlot> {
    let holder = Holder { session: session_id(shared), role: shared.login, ..holder };
    HeldSlot::take(shared.engine.client(), name, shared.database, holder).await
}

/// How a consumer wants to read a slot.
struct Reading<'a> {
    /// It begins here, or where the slot stands if that is later.
    from: Lsn,
    options: &'a [PluginOption],
    /// The function that it has called, if that returns text.
    text_function: Option<&'a str>,
}

/// Takes a slot, and begins to decode it.
async fn decode(
    shared: &Arc<SessionState>,
    name: &str,
    reading: Reading<'_>,
    holder: Holder,
) -> JobResult<(HeldSlot, Decoder)> {
    let from = reading.from;
    if from > Lsn::behind(shared.engine.client().now().await?) {
        let message =
            format!("requested starting point {from} is ahead of the position of this server");
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message).into());
    }

    let slot = take_slot(shared, name, holder).await?;
    match start_decoder(shared, &slot, reading).await {
        Ok(decoder) => Ok((slot, decoder)),
        Err(error) => slot.release().await.and(Err(error)),
    }
}

async fn start_decoder(
    shared: &Arc<SessionState>,
    slot: &HeldSlot,
    Reading { from, options: given, text_function }: Reading<'_>,
) -> JobResult<Decoder> {
    let plugin = slot.plugin()?;
    let started = plugin.start(given, shared.postgres_version())?;
    let mut options = match started {
        Some(_) => Options { database: shared.database, ..Options::default() },
        None => pgoutput_options(shared, given)?,
    };
    options.recall(slot.publications());

    if let Some(function) = text_function
        && !started.as_ref().is_some_and(|started| started.is_textual())
    {
        return Err(SqlError::not_supported(format!(
            "logical decoding output plugin \"{}\" produces binary output, but function \
             \"{function}(name,pg_lsn,integer,text[])\" expects textual data",
            plugin.name()
        ))
        .into());
    }

    let (from, host) = (from.max(slot.confirmed()), host::SessionHost::new(shared.clone()));
    Decoder::start(shared.engine.catalog(), from, (options, started), Box::new(host)).await
}

fn pgoutput_options(shared: &SessionState, given: &[PluginOption]) -> SqlResult<Options> {
    let invalid = |message: String| Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    let (mut options, mut version) =
        (Options { database: shared.database, ..Options::default() }, 0);
    let mut publications = Vec::new();
    for PluginOption { name, value } in given {
        let flag = || crate::state::guc::boolean_option(name, value.as_deref());
        let value = value.as_deref().unwrap_or_default();
        match name.as_str() {
            "proto_version" => version = value.parse().unwrap_or(0),
            "publication_names" => {
                publications = crate::state::guc::split_names(value).unwrap_or_default()
            }
            "binary" => options.is_binary = flag()?,
            "origin" => options.skips_replicated = skips_replicated(value)?,
            "messages" => options.has_messages = flag()?,
            // It only permits: transactions are sent at their commit.
            "streaming" if value.eq_ignore_ascii_case("parallel") => {}
            "streaming" => _ = flag()?,
            "two_phase" if flag()? => return Err(replication::command::two_phase()),
            "two_phase" => {}
            _ => return invalid(format!("unrecognized pgoutput option: {name}")),
        }
    }

    if !(1..=4).contains(&version) {
        return Err(SqlError::not_supported(format!(
            "client sent proto_version={version} but we only support protocol 1 to 4"
        )));
    }
    if publications.is_empty() {
        return invalid("publication_names parameter missing".into());
    }
    let catalog = shared.engine.catalog().current();
    for name in publications {
        let found =
            publication::of_database(&catalog, shared.database).find(|own| own.name == name);
        let found =
            found.ok_or_else(|| crate::common::missing::missing_object("publication", &name))?;
        options.publications.push(replication::Asked::new(&catalog, found));
    }
    options.needs_publications = !shared.postgres_version().is_18();
    Ok(options)
}
