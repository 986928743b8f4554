//! Who may ask for the size of a database or a tablespace.

use crate::access::refused;
use crate::common::missing::no_object;
use crate::resolve::statement_context::StatementContext;
use catalog::PG_READ_ALL_STATS;
use catalog::acl::right;
use types::{Datum, SqlResult};

pub(super) fn check(
    view: &StatementContext,
    function: &str,
    object: Option<&Datum>,
) -> SqlResult<()> {
    let catalog = &view.catalog;
    let (oid, needed) = match (function, object) {
        ("pg_database_size", Some(Datum::Oid(oid))) => {
            (catalog.database(*oid).map(|own| own.oid), right::CONNECT)
        }
        ("pg_database_size", Some(Datum::Text(name))) => {
            (catalog.database_named(name).map(|own| own.oid), right::CONNECT)
        }
        ("pg_tablespace_size", Some(Datum::Oid(oid))) => {
            (catalog.tablespace(*oid).map(|own| own.oid), right::CREATE)
        }
        ("pg_tablespace_size", Some(Datum::Text(name))) => {
            let found =
                catalog.tablespace_named(name).ok_or_else(|| no_object("tablespace", name))?;
            (Some(found.oid), right::CREATE)
        }
        _ => return Ok(()),
    };

    let is_free = view.is_superuser || view.current().has(PG_READ_ALL_STATS);
    let usual = catalog.tablespace_of_database(view.shared.database);
    let Some(oid) = oid.filter(|oid| !is_free && *oid != usual) else { return Ok(()) };
    match catalog.tablespace(oid).filter(|_| catalog.object(oid).is_none()) {
        Some(built_in) => {
            Err(refused(format!("permission denied for tablespace {}", built_in.name)))
        }
        None => view.need_of(oid, needed),
    }
}
