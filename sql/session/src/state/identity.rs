//! SET of any parameter by a statement or a function, with the permission that it needs: SET ROLE and
//! SET SESSION AUTHORIZATION are parameters too.

use super::guc::{self, Context, Identity, role_value};
use super::session_state::SessionState;
use catalog::{CatalogSnapshot, Oid, Role, Through};
use types::{SqlError, SqlResult, sqlstate};

/// SET and RESET (without a value) of a parameter.
pub fn set_parameter(
    shared: &SessionState,
    catalog: &CatalogSnapshot,
    name: &str,
    value: Option<&str>,
    is_local: bool,
) -> SqlResult<()> {
    let parameter = guc::parameter(name);

    // These two say who the session is, so the role has to be found and allowed.
    match parameter.map(|parameter| parameter.name) {
        Some("role") => return set_role(shared, catalog, value, is_local),
        Some("session_authorization") => {
            return set_session_authorization(shared, catalog, value, is_local);
        }
        _ => {}
    }

    // The role that the session acts as counts, not the one that has logged in; and the owner of a table for what is
    // called in its expressions.
    let identity = shared.identity();
    let acting = identity.lent.unwrap_or(identity.current);
    check_may_set(name, is_superuser_role(catalog, acting))?;
    if let Some(value) = value
        && let Some(missing) = guc::missing_tablespace(catalog, name, value)
    {
        let message = format!("invalid value for parameter \"{name}\": \"{value}\"");
        let error = SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message);
        return Err(error.with_detail(format!("Tablespace \"{missing}\" does not exist.")));
    }
    shared.guc.lock().set(name, value, is_local)?;
    if let Some(parameter) =
        parameter.filter(|own| identity.is_audited && own.name.starts_with("pgaudit."))
    {
        crate::audit::log_setting(shared, parameter.name, value);
    }

    if parameter.is_some_and(|parameter| parameter.name == "transaction_timeout") {
        shared.require_gateway()?;
        shared.time_transaction(&shared.guc.lock());
    }

    // `SET seed` does what `setseed()` does.
    if parameter.is_some_and(|parameter| parameter.name == "seed") {
        let seed = shared.guc.lock().get("seed").and_then(|seed| seed.parse::<f64>().ok());
        shared.random.lock().seed(seed.unwrap_or_default());
    }
    Ok(())
}

/// Fails for parameters that superusers alone may set, unless one does.
pub fn check_may_set(name: &str, is_superuser: bool) -> SqlResult<()> {
    match guc::parameter(name).filter(|found| found.context == Context::Superuser) {
        Some(parameter) if !is_superuser => {
            Err(denied(format!("permission denied to set parameter \"{}\"", parameter.name)))
        }
        None if !is_superuser && name.eq_ignore_ascii_case("safeupdate.enabled") => {
            Err(denied(format!("permission denied to set parameter \"{name}\"")))
        }
        _ => Ok(()),
    }
}

/// SET ROLE: to a role that the session's user is a member of.
fn set_role(
    shared: &SessionState,
    catalog: &CatalogSnapshot,
    value: Option<&str>,
    is_local: bool,
) -> SqlResult<()> {
    let mut guc = shared.guc.lock();
    let identity = guc.derived().identity;

    check_may_change("role", identity)?;

    // The rights of the session's user count, not those of a role that it has taken since.
    let is_superuser = is_superuser_role(catalog, identity.session);
    let Some(name) = value.filter(|name| *name != "none") else {
        // RESET ROLE goes back to what the session has started with, SET ROLE NONE to no role at
        // all.
        let none = value.map(|_| role_value(0, "none"));
        guc.set_role("role", none, is_superuser, is_local);
        return Ok(());
    };

    let role = find(catalog, name)?;

    // A member may become the role even if it does not inherit its privileges.
    let members = catalog.roles_of(identity.session, shared.database, Through::SetRole);
    if !is_superuser && !members.contains(&role.oid) {
        return Err(denied(format!("permission denied to set role \"{name}\"")));
    }

    let value = Some(role_value(role.oid, &role.name));
    guc.set_role("role", value, role.is_superuser, is_local);
    Ok(())
}

/// SET SESSION AUTHORIZATION: only a session that has logged in as a superuser can become another
/// role.
fn set_session_authorization(
    shared: &SessionState,
    catalog: &CatalogSnapshot,
    value: Option<&str>,
    is_local: bool,
) -> SqlResult<()> {
    let mut guc = shared.guc.lock();
    check_may_change("session_authorization", guc.derived().identity)?;

    // The role that has logged in decides, whatever the session has become since.
    let is_superuser = is_superuser_role(catalog, shared.login);

    // DEFAULT returns to the role that has logged in.
    let Some(name) = value else {
        guc.set_role("session_authorization", None, is_superuser, is_local);
        return Ok(());
    };

    let role = find(catalog, name)?;

    // Every session may return to the role that has logged in.
    if role.oid != shared.login && !is_superuser {
        return Err(denied("permission denied to set session authorization"));
    }

    let value = Some(role_value(role.oid, &role.name));
    guc.set_role("session_authorization", value, role.is_superuser, is_local);
    Ok(())
}

pub(crate) fn find<'c>(catalog: &'c CatalogSnapshot, name: &str) -> SqlResult<&'c Role> {
    let found = catalog.role_named(name).map(|role| &**role);
    found.ok_or_else(|| {
        let message = format!("role \"{name}\" does not exist");
        SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
    })
}

/// False also for a role that is gone.
pub(crate) fn is_superuser_role(catalog: &CatalogSnapshot, role: Oid) -> bool {
    catalog.role(role).is_some_and(|role| role.is_superuser)
}

/// Code that runs for the owner of a function or of a table must not exchange the role.
fn check_may_change(parameter: &str, identity: Identity) -> SqlResult<()> {
    let within = match identity {
        Identity { is_restricted: true, .. } => "security-restricted operation",
        Identity { is_definer: true, .. } => "security-definer function",
        _ => return Ok(()),
    };
    Err(denied(format!("cannot set parameter \"{parameter}\" within {within}")))
}

fn denied(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
}
