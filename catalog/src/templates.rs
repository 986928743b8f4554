//! The databases `template1` and `template0`.
//!
//! A cluster that began before version 7 lacks them, and gets them when it starts. They are made
//! only while neither exists, so one that was dropped or renamed does not come back. A user's database keeps its name.

use crate::pending::CatalogChanges;
use crate::{Catalog, CatalogError, public_schema, store};
use base::Version;
use schema::acl::{AclKind, EVERYBODY, right};
use schema::descriptor::{Database, Descriptor, Header, Oid};
use schema::{POSTGRES_ROLE, PUBLIC};
use std::sync::Arc;
use txn::Isolation;

pub(crate) struct Template {
    /// As in PostgreSQL.
    oid: Oid,
    /// Its schema `public`.
    schema: Oid,
    name: &'static str,
    comment: &'static str,
    is_closed: bool,
}

pub(crate) const TEMPLATES: &[Template] = &[
    Template {
        oid: 1,
        schema: 13_002,
        name: "template1",
        comment: "default template for new databases",
        is_closed: false,
    },
    Template {
        oid: 4,
        schema: 13_003,
        name: "template0",
        comment: "unmodifiable empty database",
        is_closed: true,
    },
];

impl Template {
    pub(crate) fn objects(&self, active: Version) -> [Descriptor; 2] {
        // Others may connect, but make no temporary tables.
        let mut acl = AclKind::Database.default(POSTGRES_ROLE);
        acl.iter_mut()
            .filter(|item| item.grantee == EVERYBODY)
            .for_each(|item| item.privileges = right::CONNECT);

        let mut header =
            Header::new(self.oid, 0, self.name).owned_by(POSTGRES_ROLE).with_comment(self.comment);
        header.acl = Some(acl);
        let database = Database {
            header,
            is_closed: self.is_closed,
            is_template: true,
            ..Database::first(active)
        };
        [database.into(), public_schema(self.schema, self.oid).into()]
    }
}

/// True for the two, whatever they are called now.
pub fn is_builtin_template(database: Oid) -> bool {
    TEMPLATES.iter().any(|template| template.oid == database)
}

/// True for the schemas `public` that have an OID of the system.
pub fn is_builtin_public(schema: Oid) -> bool {
    schema == PUBLIC || TEMPLATES.iter().any(|template| template.schema == schema)
}

impl Catalog {
    fn missing_templates(&self) -> Vec<&'static Template> {
        let catalog = self.current();
        let has_none = TEMPLATES.iter().all(|template| catalog.database(template.oid).is_none());
        TEMPLATES
            .iter()
            .filter(|template| has_none && catalog.database_named(template.name).is_none())
            .collect()
    }

    /// True for a cluster that began at an earlier version, until [`Catalog::add_templates`] has done its work.
    pub fn lacks_templates(&self) -> bool {
        !self.missing_templates().is_empty()
    }

    /// Creates them unless the cluster is a standby. Several nodes may try at once.
    pub async fn add_templates(self: &Arc<Self>) -> Result<(), CatalogError> {
        let client = self.client();
        if self.is_standby() {
            return Ok(());
        }

        let (mut txn, mut changed) =
            (client.begin(Isolation::ReadCommitted, false), CatalogChanges::default());
        let created = async {
            // Under these locks the catalog shows what another node has made.
            for template in TEMPLATES {
                store::lock(&mut txn, template.oid).await?;
            }
            self.adopt(client.now().await?, None).await?;
            let missing = self.missing_templates();
            for template in &missing {
                for object in template.objects(client.active_version()) {
                    store::create(&mut txn, &mut changed, object).await?;
                }
            }
            Ok::<_, CatalogError>(!missing.is_empty())
        };
        match created.await {
            Ok(true) => self.commit(txn, &changed).await,
            other => {
                txn.rollback().await;
                other.map(drop)
            }
        }
    }
}
