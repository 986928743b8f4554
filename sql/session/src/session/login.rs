//! Who may begin a session, and the parameters that it begins with.

use crate::common::api::ConnectParams;
use crate::state::engine::Engine;
use crate::state::guc::stored::Holder;
use crate::state::guc::{Context, Guc, Parameter, honoured_part, parameter, role_value};
use crate::state::identity::{self, check_may_set};
use crate::state::listed_session::SessionInfo;
use crate::state::unattended::has_rights;
use catalog::acl::{AclKind, held_by_any, right};
use catalog::stored_hint::StoredHint;
use catalog::{CatalogSnapshot, Database, DbRoleSetting, Oid, Role, SYSTEM, Through};
use std::sync::Arc;
use types::{PostgresVersion, SqlError, SqlResult, sqlstate};

/// The role that a client names, if it may log in.
pub(super) fn role(engine: &Engine, catalog: &CatalogSnapshot, name: &str) -> SqlResult<Arc<Role>> {
    let refused = |code, message: String| Err(SqlError::new(code, message));
    let Some(role) = catalog.role_named(name) else {
        let message = format!("role \"{name}\" does not exist");
        return refused(sqlstate::INVALID_AUTHORIZATION_SPECIFICATION, message);
    };
    if !role.can_login {
        let message = format!("role \"{name}\" is not permitted to log in");
        return refused(sqlstate::INVALID_AUTHORIZATION_SPECIFICATION, message);
    }

    if !role.is_superuser && is_full(engine, role.connection_limit, |other| other.role == role.oid)
    {
        let message = format!("too many connections for role \"{name}\"");
        return refused(sqlstate::TOO_MANY_CONNECTIONS, message);
    }
    Ok(role.clone())
}

/// Connecting to a database is a privilege, and the database may be closed or full.
pub(super) fn check_database(
    engine: &Engine,
    catalog: &CatalogSnapshot,
    role: &Role,
    database: &Database,
) -> SqlResult<()> {
    if database.is_closed {
        let message =
            format!("database \"{}\" is not currently accepting connections", database.name);
        return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
    }

    if !may_connect(catalog, role, database) {
        let message = format!("permission denied for database \"{}\"", database.name);
        return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
            .with_detail("User does not have CONNECT privilege."));
    }

    let is_there = |other: &SessionInfo| other.database == database.oid;
    if !role.is_superuser && is_full(engine, database.connection_limit, is_there) {
        let message = format!("too many connections for database \"{}\"", database.name);
        return Err(SqlError::new(sqlstate::TOO_MANY_CONNECTIONS, message));
    }
    Ok(())
}

/// True when the sessions that count against a connection limit have reached it.
fn is_full(engine: &Engine, limit: Option<i32>, counts: impl Fn(&SessionInfo) -> bool) -> bool {
    let Some(limit) = limit else { return false };

    // Each node counts its own sessions.
    let sessions = engine.sessions().iter().filter(|session| counts(session)).count();
    sessions >= usize::try_from(limit).unwrap_or(usize::MAX)
}

fn may_connect(catalog: &CatalogSnapshot, role: &Role, database: &Database) -> bool {
    let roles = catalog.roles_of(role.oid, database.oid, Through::Inheritance);

    // Without a list of its own, a database has the usual privileges.
    let default = AclKind::Database.default(database.owner);
    let acl = database.acl.as_ref().unwrap_or(&default);
    role.is_superuser || held_by_any(acl, &|role| roles.contains(&role), right::CONNECT)
}

fn set_initial(
    guc: &mut Guc,
    catalog: &CatalogSnapshot,
    role: &Role,
    name: &str,
    value: &str,
) -> SqlResult<()> {
    match parameter(name).is_some_and(Parameter::is_role) {
        true => act_as(guc, catalog, role, name, value),
        false => guc.set_initial(name, value),
    }
}

/// What is set for all sessions, for the database and for the role. As in PostgreSQL, a setting that is refused by now
/// keeps nobody from logging in: it is left out, with a warning.
fn set_stored(
    guc: &mut Guc,
    catalog: &CatalogSnapshot,
    role: &Role,
    database: Oid,
    takes_from_database: fn(&str) -> bool,
) {
    for preset in catalog.db_role_settings(database) {
        let is_taken = |name: &str| preset.database == 0 || takes_from_database(name);
        for own in preset.settings.iter().filter(|own| is_taken(&own.name)) {
            if preset.database != 0 && own.name.eq_ignore_ascii_case(DbRoleSetting::LEADER_ZONE) {
                guc.store_initial(DbRoleSetting::LEADER_ZONE.to_owned(), own.value.clone());
            } else if StoredHint::of(&own.name, &own.value).is_none() {
                let holder = Holder::of_preset(preset);
                if set_stored_one(guc, catalog, role, holder, (&own.name, &own.value))
                    && preset.role == SYSTEM
                {
                    guc.note_from_system(&own.name);
                }
            }
        }
    }
    // What counts for one database comes on top of what counts for all.
    for place in [0, database] {
        for own in role.settings.iter().filter(|setting| setting.database == place) {
            set_stored_one(
                guc,
                catalog,
                role,
                Holder { role: role.oid, database: place },
                (&own.name, &own.value),
            );
        }
    }
}

/// True if the parameter has got a value.
fn set_stored_one(
    guc: &mut Guc,
    catalog: &CatalogSnapshot,
    role: &Role,
    holder: Holder,
    (name, value): (&str, &str),
) -> bool {
    let Err(error) = set_initial(guc, catalog, role, name, value) else { return true };
    let remedy = holder.reset_statement(catalog, name);
    tracing::warn!(%error, remedy, "a stored setting was left out");
    guc.left_out.push(
        error
            .with_severity(types::Severity::Warning)
            .with_detail(format!("The stored setting does not count. {remedy} removes it.")),
    );
    honoured_part(name, value).is_some_and(|part| guc.set_initial(name, &part).is_ok())
}

/// The parameters of a new session: those of all sessions, of the database and of the role, then what the
/// client asks for.
pub(super) fn parameters(
    catalog: &CatalogSnapshot,
    role: &Role,
    database: Oid,
    params: &ConnectParams,
) -> SqlResult<Guc> {
    chosen_parameters(catalog, role, database, params, |_| true)
}

/// The same for a job. The owner of the database has a say in them only if it has the role's rights anyway.
pub(super) fn job_parameters(
    catalog: &CatalogSnapshot,
    role: &Role,
    database: &Database,
    params: &ConnectParams,
) -> SqlResult<Guc> {
    match has_rights(catalog, database.oid, database.owner, role.oid) {
        true => parameters(catalog, role, database.oid, params),
        false => chosen_parameters(catalog, role, database.oid, params, counts_for_any_job),
    }
}

/// True for custom settings, those that need a superuser, and the two under which the database's rows were written.
fn counts_for_any_job(name: &str) -> bool {
    parameter(name).is_none_or(|own| {
        own.context == Context::Superuser
            || own.name.eq_ignore_ascii_case("timezone")
            || own.name == PostgresVersion::PARAMETER
    })
}

fn chosen_parameters(
    catalog: &CatalogSnapshot,
    role: &Role,
    database: Oid,
    params: &ConnectParams,
    takes_from_database: fn(&str) -> bool,
) -> SqlResult<Guc> {
    let mut guc = Guc::new(role.oid, &role.name, role.is_superuser);
    if let Some(locale) = catalog.database(database).map(|database| &database.locale) {
        for (name, value) in [("lc_collate", &locale.collate), ("lc_ctype", &locale.ctype)] {
            value.iter().for_each(|value| guc.store_initial(name.to_owned(), value.clone()));
        }
    }
    set_stored(&mut guc, catalog, role, database, takes_from_database);
    if let Some(identity) = &params.system_user {
        guc.set_system_user(identity.clone());
    }

    // The client may ask for what its role may SET.
    let asked = |guc: &mut Guc, name: &str, value: &str| -> SqlResult<()> {
        check_may_set(name, role.is_superuser)?;
        set_initial(guc, catalog, role, name, value)
    };
    for (name, value) in &params.options {
        match name.as_str() {
            "options" => {
                for (name, value) in command_line_options(value) {
                    asked(&mut guc, &name, &value)?;
                }
            }
            // It chooses the kind of connection.
            "replication" => {}
            _ => asked(&mut guc, name, value)?,
        }
    }

    // The client gets all parameters at the start of the session.
    guc.take_reports();
    Ok(guc)
}

/// A session that begins as another role than the one that logs in.
fn act_as(
    guc: &mut Guc,
    catalog: &CatalogSnapshot,
    login: &Role,
    parameter: &str,
    name: &str,
) -> SqlResult<()> {
    // A session begins without another role anyway.
    if name == "none" {
        return Ok(());
    }
    let role = identity::find(catalog, name)?;

    // A role can be any that the login is a member of, but the session's user only the login
    // itself.
    let may_become = match parameter {
        "role" => catalog.roles_of(login.oid, 0, Through::SetRole).contains(&role.oid),
        _ => role.oid == login.oid,
    };

    if !may_become && !login.is_superuser {
        let message = format!("permission denied to set role \"{name}\"");
        return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
    }
    guc.begin_as(parameter, role_value(role.oid, name), role.is_superuser);
    Ok(())
}

/// `-c name=value` and `--name=value`, with backslashes in front of blanks in values.
fn command_line_options(text: &str) -> Vec<(String, String)> {
    let mut words = vec![String::new()];
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        let last = words.len() - 1;
        match c {
            // A backslash takes the next character as it is.
            '\\' => words[last].extend(chars.next()),
            c if c.is_whitespace() => words.push(String::new()),
            c => words[last].push(c),
        }
    }

    words
        .iter()
        .filter_map(|word| {
            // `-c` and its setting may be two words. The first one has no `=` then.
            let word = word.strip_prefix("-c").or_else(|| word.strip_prefix("--")).unwrap_or(word);
            let (name, value) = word.split_once('=')?;
            Some((name.replace('-', "_"), value.to_owned()))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_are_read_as_postgres_reads_them() {
        let options = command_line_options("-c a=b --search-path=x\\ y  -c work_mem=1MB");
        let want = [("a", "b"), ("search_path", "x y"), ("work_mem", "1MB")];
        assert_eq!(options, want.map(|(name, value)| (name.to_owned(), value.to_owned())));
    }
}
