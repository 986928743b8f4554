//! The objects that exist from the start.

use crate::pending::CatalogChanges;
use crate::templates::TEMPLATES;
use crate::{CatalogError, changes, store};
use base::{KvError, Version};
use schema::acl::{AclKind, EVERYBODY, right};
use schema::descriptor::{AclItem, Database, Descriptor, Header, Locale, Oid, Role, Schema};
use schema::{
    INFORMATION_SCHEMA, PG_CATALOG, PG_DATABASE_OWNER, PG_TOAST, POSTGRES_DATABASE, POSTGRES_ROLE,
    PUBLIC, SHARDDB,
};
use std::sync::Arc;
use txn::{Isolation, TxnClient};

/// Writes the first descriptors unless they are there. Several processes may try at once: names
/// are unique, so one of them wins and the others see its work.
pub(crate) async fn run(client: &TxnClient, locale: &Locale) -> Result<(), CatalogError> {
    loop {
        let mut txn = client.begin(Isolation::Serializable, false);
        if changes::is_set_up(&mut txn).await? {
            txn.rollback().await;
            return Ok(());
        }

        let mut changes = CatalogChanges::default();
        for mut descriptor in first_objects(client.active_version()) {
            if let Descriptor::Database(database) = &mut descriptor {
                Arc::make_mut(database).locale.clone_from(locale);
            }
            store::create(&mut txn, &mut changes, descriptor).await?;
        }
        changes::set_up(&mut txn);
        match txn.commit().await {
            Ok(_) => return Ok(()),
            // Another process was faster, or the answer was lost: the next round sees what is
            // there.
            Err(KvError::WriteConflict { .. } | KvError::KeyExists { .. }) => {}
            Err(error) if error.is_ambiguous() => {}
            Err(error) => return Err(error.into()),
        }
    }
}

/// Schemas that are in every database and in no row.
pub(crate) fn builtin_schemas() -> impl Iterator<Item = Schema> {
    let mut own = schema(PG_CATALOG, 0, "pg_catalog", POSTGRES_ROLE);
    own.header.comment = Some("system catalog schema".to_owned());
    let standard = schema(INFORMATION_SCHEMA, 0, "information_schema", POSTGRES_ROLE);
    let cluster = schema(SHARDDB, 0, "sharddb", POSTGRES_ROLE);

    // Only its owner may look into this one.
    let header = Header::new(PG_TOAST, 0, "pg_toast").owned_by(POSTGRES_ROLE);
    let header = header.with_comment("reserved schema for TOAST tables");
    [own, standard, cluster, Schema { header, ..Schema::default() }].into_iter()
}

fn first_objects(active: Version) -> Vec<Descriptor> {
    // Clients expect a superuser and a database of this name in a new cluster.
    let role = Role {
        header: Header::new(POSTGRES_ROLE, 0, "postgres"),
        is_superuser: true,
        can_login: true,
        can_create_db: true,
        can_create_role: true,
        inherits: true,
        can_replicate: true,
        bypasses_policies: true,
        ..Role::default()
    };

    let header = Header::new(POSTGRES_DATABASE, 0, "postgres")
        .with_comment("default administrative connection database");
    let database = Database { header, ..Database::first(active) };
    let mut objects =
        vec![role.into(), database.into(), public_schema(PUBLIC, POSTGRES_DATABASE).into()];
    objects.extend(TEMPLATES.iter().flat_map(|template| template.objects(active)));
    objects
}

/// The schema `public` that a database begins with: its owner may create objects in it, everybody
/// may use them.
pub fn public_schema(oid: Oid, database: Oid) -> Schema {
    let mut public = schema(oid, database, "public", PG_DATABASE_OWNER);
    public.header.comment = Some("standard public schema".to_owned());
    public
}

/// A schema that everybody may use.
fn schema(oid: Oid, database: Oid, name: &str, owner: Oid) -> Schema {
    let mut header = Header::new(oid, 0, name).owned_by(owner);
    let mut acl = AclKind::Schema.default(owner);
    let of_all = AclItem { grantee: EVERYBODY, grantor: owner, ..AclItem::default() };

    // As after `GRANT USAGE ON SCHEMA … TO PUBLIC`.
    acl.push(AclItem { privileges: right::USAGE, ..of_all });
    header.acl = Some(acl);
    Schema { header, database, ..Schema::default() }
}
