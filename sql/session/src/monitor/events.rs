//! Changes of roles and settings, for `sharddb.events` and the audit log. Passwords and the values of parameters are left out.

use crate::state::session_state::SessionState;
use base::BoxFuture;
use base::meta_api::MetaRequest;
use base::placement::{Event, EventKind};
use catalog::{CatalogChanges, CatalogSnapshot, DbRoleSetting, Role, SYSTEM};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Of one transaction. Further changes are only logged and counted.
const EVENTS_MAX: usize = 10;
const ACTION_BYTES_MAX: usize = 500;

/// What has been done, in words.
pub(crate) type Action = (EventKind, String);

/// What a transaction is about to change.
pub(crate) fn actions(shared: &SessionState, changes: &CatalogChanges) -> Vec<Action> {
    if changes.is_empty() {
        return Vec::new();
    }

    let before = shared.engine.catalog().current();
    let (after, mut found) = (changes.over(&before), Vec::new());
    for oid in changes.changed() {
        let role = of_role(before.role(oid), after.role(oid), &after);
        found.extend(role.map(|action| (EventKind::Role, action)));
        let settings = of_settings(before.get(oid), after.get(oid), &after);
        found.extend(settings.map(|action| (EventKind::Setting, action)));
    }
    found
}

/// Records what has taken effect. A failure cannot undo that, so it is only logged.
#[inline(never)]
pub(crate) fn record(shared: &SessionState, mut actions: Vec<Action>) -> BoxFuture<'_, ()> {
    Box::pin(async move {
        let (client, catalog) = (shared.engine.client(), shared.engine.catalog().current());
        let user = catalog
            .role(shared.identity().session)
            .map_or("a dropped role", |own| own.name.as_str());
        for (kind, action) in &actions {
            tracing::info!(target: "audit", user, action = action.as_str(), "a {} has changed", kind.name());
        }

        if actions.len() > EVENTS_MAX {
            let rest = actions.split_off(EVENTS_MAX - 1);
            actions.push((rest[0].0, format!("{} more changes", rest.len())));
        }
        for (kind, mut action) in actions {
            action.truncate(action.floor_char_boundary(ACTION_BYTES_MAX));
            let event =
                Event::new(kind, client.clock().wall_millis(), action, format!("by {user}"));
            if let Err(error) = client.meta(MetaRequest::RecordEvent(Box::new(event))).await {
                tracing::warn!(%error, "an event could not be recorded");
                return;
            }
        }
    })
}

fn of_role(
    old: Option<&Arc<Role>>,
    new: Option<&Arc<Role>>,
    catalog: &CatalogSnapshot,
) -> Option<String> {
    let Some(new) = new else { return Some(format!("drop role {}", old?.name)) };
    let plain = Role { header: new.header.clone(), inherits: true, ..Role::default() };
    let base = old.map_or(&plain, |old| &**old);

    let mut parts = changed_attributes(base, new);
    let granted = new.memberships.iter().filter(|own| !base.memberships.contains(own));
    parts.extend(granted.filter_map(|own| Some(format!("grant {}", catalog.role(own.role)?.name))));
    let revoked = base
        .memberships
        .iter()
        .filter(|own| new.memberships.iter().all(|kept| kept.role != own.role));
    parts
        .extend(revoked.filter_map(|own| Some(format!("revoke {}", catalog.role(own.role)?.name))));
    let settings: BTreeSet<&str> =
        differing(&base.settings, &new.settings).map(|own| own.name.as_str()).collect();
    parts.extend(settings.into_iter().map(|name| format!("change {name}")));

    let action = format!("{} role {}", if old.is_some() { "alter" } else { "create" }, base.name);
    match parts.is_empty() {
        true => old.is_none().then_some(action),
        false => Some(format!("{action}: {}", parts.join(", "))),
    }
}

fn changed_attributes(old: &Role, new: &Role) -> Vec<String> {
    let flags = [
        ("superuser", old.is_superuser, new.is_superuser),
        ("login", old.can_login, new.can_login),
        ("createdb", old.can_create_db, new.can_create_db),
        ("createrole", old.can_create_role, new.can_create_role),
        ("inherit", old.inherits, new.inherits),
        ("replication", old.can_replicate, new.can_replicate),
        ("bypassrls", old.bypasses_policies, new.bypasses_policies),
    ];
    let flags = flags.into_iter().filter(|(_, was, is)| was != is);
    let flags = flags.map(|(name, _, is)| format!("{}{name}", if is { "" } else { "no" }));

    let others = [
        (old.name != new.name).then(|| format!("rename to {}", new.name)),
        (old.password != new.password).then(|| "password".to_owned()),
        (old.valid_until != new.valid_until).then(|| "valid until".to_owned()),
        (old.connection_limit != new.connection_limit).then(|| "connection limit".to_owned()),
    ];
    flags.chain(others.into_iter().flatten()).collect()
}

fn of_settings(
    old: Option<&Arc<DbRoleSetting>>,
    new: Option<&Arc<DbRoleSetting>>,
    catalog: &CatalogSnapshot,
) -> Option<String> {
    let scope = match new.or(old)? {
        own if own.role == SYSTEM => "system".to_owned(),
        own if own.database == 0 => "role all".to_owned(),
        own => format!("database {}", catalog.database(own.database)?.name),
    };

    let [old, new] =
        [old, new].map(|own| own.map(|own| own.settings.as_slice()).unwrap_or_default());
    let names: BTreeSet<&str> = differing(old, new).map(|own| own.name.as_str()).collect();
    (!names.is_empty())
        .then(|| format!("alter {scope}: change {}", Vec::from_iter(names).join(", ")))
}

/// The items that only one of two lists has.
fn differing<'a, T: PartialEq>(old: &'a [T], new: &'a [T]) -> impl Iterator<Item = &'a T> {
    old.iter().chain(new).filter(move |item| old.contains(item) != new.contains(item))
}
