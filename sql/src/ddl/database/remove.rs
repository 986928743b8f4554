//! DROP DATABASE.

use crate::ddl::Ddl;
use crate::ddl::drop::plain_name;
use crate::ddl::messages::no_database;
use crate::session::errors;
use catalog::{Database, Descriptor};
use sqlparser::ast::ObjectName;
use std::collections::BTreeSet;
use std::time::Duration;
use types::{SqlError, SqlResult, sqlstate};

/// Pause between looks at sessions that DROP DATABASE waits for.
const END_PAUSE: Duration = Duration::from_millis(20);
/// How many looks they have: five seconds or a little more, as in PostgreSQL.
const END_LOOKS: u32 = 250;

impl Ddl<'_> {
    pub(in crate::ddl) async fn drop_database(
        &mut self,
        names: &[ObjectName],
        if_exists: bool,
        force: bool,
    ) -> SqlResult<()> {
        for name in names {
            let name = plain_name(name);
            let Some(database) = self.view().catalog.database_named(&name).cloned() else {
                self.skip_if_exists(no_database(&name), if_exists)?;
                continue;
            };
            self.check_may_drop(&database, force).await?;
            self.drop_everything_in(&database).await?;

            // These belong to the database without being in one of its schemas.
            self.drop_large_objects(database.oid).await?;
            self.drop_presets(database.oid).await?;
            let old = self.lock(database.oid).await?;
            self.remove(&old);
        }

        Ok(())
    }

    async fn check_may_drop(&mut self, database: &Database, force: bool) -> SqlResult<()> {
        self.view().need_owner(database.oid)?;

        // The owner can take the mark away, and drop the database then.
        if database.is_template {
            let message = "cannot drop a template database";
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        if database.oid == self.shared.database {
            let message = "cannot drop the currently open database";
            return Err(SqlError::new(sqlstate::OBJECT_IN_USE, message));
        }
        self.check_not_in_use(database, force).await
    }

    /// Fails if a database has sessions on any node. A client that has just left may still have its
    /// session, so they have some time to end; `force` tells them to do so.
    pub(super) async fn check_not_in_use(&self, database: &Database, force: bool) -> SqlResult<()> {
        let engine = &self.shared.engine;
        let mut looks = 0;
        loop {
            let here = engine.sessions_in(database.oid, force);
            let elsewhere = engine.catalog().sessions_elsewhere(database.oid, force).await;
            looks += 1;
            let users = match elsewhere {
                Ok(0) if here == 0 => return Ok(()),
                _ if looks < END_LOOKS => {
                    engine.clock().sleep(END_PAUSE).await;
                    continue;
                }
                Ok(elsewhere) => here + elsewhere,
                Err(error) => return Err(errors::from_kv(error, &engine.catalog().current())),
            };

            let message =
                format!("database \"{}\" is being accessed by other users", database.name);
            let error = SqlError::new(sqlstate::OBJECT_IN_USE, message);
            return Err(error.with_detail(other_sessions(users)));
        }
    }

    async fn drop_everything_in(&mut self, database: &Database) -> SqlResult<()> {
        let view = self.view();

        // The list has the built-in schemas too, which all databases share.
        let schemas: BTreeSet<_> = view
            .catalog
            .schemas(database.oid)
            .filter(|schema| schema.database == database.oid)
            .map(|schema| schema.oid)
            .collect();

        let inside: Vec<_> = view
            .catalog
            .objects()
            .filter(|object| {
                schemas.contains(&object.header().schema) || schemas.contains(&object.oid())
            })
            .map(Descriptor::oid)
            .collect();

        // Everything goes, so dependencies between these objects do not matter.
        for oid in inside {
            let old = self.lock(oid).await?;

            // The descriptor goes with the commit. The rows are deleted after it.
            if let Descriptor::Table(table) = &old {
                self.abandon(table, None);
            }
            self.remove(&old);
        }
        Ok(())
    }
}

/// The detail of the error for a database in use.
fn other_sessions(count: usize) -> String {
    match count {
        1 => "There is 1 other session using the database.".to_owned(),
        n => format!("There are {n} other sessions using the database."),
    }
}
