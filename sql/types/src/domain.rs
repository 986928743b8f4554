//! Domains: values of another type that satisfy conditions. What the conditions mean is known to
//! the crate that evaluates expressions; it says so once ([`set_domain_checker`]), and from then on
//! no value becomes one of a domain without them, whichever way it comes.

use crate::oid::Oid;
use crate::{Datum, Domain, Settings, SqlError, SqlResult, SqlType, domain_of, sqlstate};
use std::sync::{Arc, OnceLock};

/// Fails when a value does not satisfy the conditions of a domain.
pub type DomainChecker = fn(Oid, &Arc<Domain>, &Datum, &Settings) -> SqlResult<()>;

static CHECKER: OnceLock<DomainChecker> = OnceLock::new();

/// Says how conditions of domains are evaluated; the first one stays.
pub fn set_domain_checker(checker: DomainChecker) {
    let _ = CHECKER.set(checker);
}

/// Fails when a value of the base type is none of the domain's.
pub fn check_domain(type_oid: Oid, value: &Datum, settings: &Settings) -> SqlResult<()> {
    if settings.reads_stored_value {
        return Ok(());
    }
    check_level(type_oid, type_oid, value, settings)
}

/// An error that names a domain in its fields, too.
pub fn about_domain(mut error: SqlError, type_oid: Oid, settings: &Settings) -> SqlError {
    error.data_type = crate::type_by_oid(type_oid).map(|info| info.name.to_string());
    error.schema = settings.names.as_ref().and_then(|names| names.0.type_schema(type_oid));
    error
}

/// NULL as a value of a type: a domain may refuse it.
pub fn null_of(ty: SqlType, settings: &Settings) -> SqlResult<Datum> {
    check_domain(ty.oid, &Datum::Null, settings)?;
    Ok(Datum::Null)
}

/// Checks the conditions of a domain below, then its own. `wanted`: the domain that errors name.
fn check_level(wanted: Oid, type_oid: Oid, value: &Datum, settings: &Settings) -> SqlResult<()> {
    let Some(domain) = domain_of(type_oid) else { return Ok(()) };

    // The base may be a domain too. PostgreSQL checks its conditions first.
    check_level(wanted, domain.base.oid, value, settings)?;

    if domain.is_not_null && matches!(value, Datum::Null) {
        let name = crate::type_in_sight(wanted, settings);
        let message = format!("domain {name} does not allow null values");
        let error = SqlError::new(sqlstate::NOT_NULL_VIOLATION, message);
        return Err(about_domain(error, wanted, settings));
    }

    if domain.checks.is_empty() {
        return Ok(());
    }

    // Without an evaluator the value could break the conditions, so it is refused.
    match CHECKER.get() {
        Some(checker) => checker(wanted, &domain, value, settings),
        None => Err(SqlError::internal("nothing evaluates the conditions of domains")),
    }
}
