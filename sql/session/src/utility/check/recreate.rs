//! `sharddb.recreate_schema` and `sharddb.recreate_role`. No statement can name what lies in a lost schema, or revoke from
//! a lost role, so these functions make a new one under the old OID.

use super::dependencies::database_by_ties;
use crate::resolve::statement_context::StatementContext;
use crate::state::cancel::Irreversible;
use crate::state::errors::{self, from_job};
use crate::transaction::misplaced::read_only;
use catalog::{CatalogChanges, Descriptor, Header, Oid, Role, Schema, store};
use txn::Isolation;
use types::{SqlError, SqlResult, sqlstate};

const NAME_BYTES_MAX: usize = 63;

/// Makes the schema in the session's database.
pub(crate) async fn schema(view: &StatementContext, oid: Oid, name: &str) -> SqlResult<()> {
    let (catalog, database) = (view.shared.engine.catalog().current(), view.shared.database);
    let is_lost = oid != 0
        && catalog.object_with(oid).is_none()
        && catalog.referencing(oid).any(|object| object.header().schema == oid)
        && database_by_ties(&catalog, oid).is_none_or(|own| own == database);
    if !is_lost {
        return Err(not_lost("schema", oid));
    }

    let header = Header::new(oid, 0, name).owned_by(view.role);
    create(view, Schema { header, database, ..Schema::default() }.into()).await
}

/// Makes the role, without any attribute that gives a right.
pub(crate) async fn role(view: &StatementContext, oid: Oid, name: &str) -> SqlResult<()> {
    let catalog = view.shared.engine.catalog().current();
    let is_lost = catalog.lacks_role(oid)
        && catalog.object_with(oid).is_none()
        && catalog.objects().any(|object| object.roles().contains(&oid));
    if !is_lost {
        return Err(not_lost("role", oid));
    }

    let header = Header::new(oid, 0, name);
    create(view, Role { header, inherits: true, ..Role::default() }.into()).await
}

fn not_lost(kind: &str, oid: Oid) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("no object here has lost a {kind} {oid}"))
        .with_hint("sharddb.check() names the lost ones.")
}

/// Commits by itself, as the other functions that change the cluster do.
async fn create(view: &StatementContext, mut object: Descriptor) -> SqlResult<()> {
    let (engine, name) = (&view.shared.engine, object.name());
    if engine.catalog().is_standby() {
        return Err(read_only("CREATE"));
    }
    if !(1..=NAME_BYTES_MAX).contains(&name.len())
        || name.starts_with("pg_")
        || matches!(object, Descriptor::Role(_)) && ["public", "none"].contains(&name)
        || matches!(object, Descriptor::Schema(_)) && view.catalog.schema_named(0, name).is_some()
    {
        return Err(SqlError::new(
            sqlstate::RESERVED_NAME,
            format!("unacceptable name \"{name}\""),
        ));
    }

    object.header_mut().notes_needs = true;
    let mut txn = engine.client().begin(Isolation::ReadCommitted, false);
    let mut changes = CatalogChanges::default();
    let created = store::create(&mut txn, &mut changes, object).await;
    created.map_err(|error| errors::from_catalog(error, &view.catalog))?;
    let _guard = Irreversible::begin(&view.shared)?;
    backup::commit_and_publish(engine.catalog(), txn, changes).await.map_err(from_job)
}
