//! Tries the source's definitions here, and subscribes if nothing is in the way.

use super::{Import, ImportArgs, NAME, PREFIX, RELATIONS, database, dump};
use crate::exit::{Failure, print_line};
use crate::remote::{identifier, literal};
use types::SqlResult;

impl Import {
    pub(super) async fn start(
        &mut self,
        args: &ImportArgs,
        is_new_database: bool,
    ) -> Result<(), Failure> {
        self.check_source().await?;
        if !args.check {
            self.clean_source().await?;
        }
        let first = self.target.value(&format!("SELECT {NAME} FROM {RELATIONS} LIMIT 1")).await?;
        if !first.is_empty() {
            return Err(Failure::new(format!("the target database is not empty: it has {first}")));
        }

        let mut lacking = self.survey(is_new_database).await?;
        lacking.extend(self.define_all().await?);
        lacking.iter().for_each(|what| print_line(&format!("unsupported: {what}")));
        if !lacking.is_empty() && !args.skip_unsupported {
            self.target.query("ROLLBACK").await?;
            return Err(Failure::new(format!(
                "nothing was changed, because of what is unsupported ({}); --skip-unsupported goes on without it",
                lacking.len()
            )));
        }
        if !args.check {
            return self.subscribe().await;
        }

        // This shows that the cluster may open a replication connection.
        let trial = format!(
            "SAVEPOINT reach; {}; ROLLBACK TO reach; RELEASE reach",
            self.create_subscription()
        );
        self.target.query(&trial).await?;
        if !args.schema_only {
            self.rehearse().await?;
        }
        self.target.query("ROLLBACK").await?;
        print_line(if args.schema_only {
            "the definitions can be imported"
        } else {
            "the database can be imported"
        });
        Ok(())
    }

    /// Prints what deserves attention, and returns what cannot be moved besides definitions.
    async fn survey(&mut self, is_new_database: bool) -> SqlResult<Vec<String>> {
        let query = notes(&self.has_identity(), &literal(&self.name));
        let (mut notes, mut lacking) =
            (self.source.column(&query).await?, self.source.column(&unreplicated()).await?);

        // Who has created the database has chosen its locale.
        let (there, here) =
            (database::locale(&mut self.source).await?, database::locale(&mut self.target).await?);
        if there != here {
            let list = if is_new_database { &mut lacking } else { &mut notes };
            list.push(format!("the order and case of text may change: the source has {there}, the database here has {here}"));
        }
        notes.iter().for_each(|note| print_line(&format!("note: {note}")));
        Ok(lacking)
    }

    /// Begins the transaction of the definitions, and returns those that cannot be moved.
    async fn define_all(&mut self) -> Result<Vec<String>, Failure> {
        let roles = self.roles().await?;
        let schema = dump::schema(&self.from).await?.into_iter();
        let (deferred, mut schema): (Vec<String>, Vec<String>) =
            schema.partition(|statement| dump::is_deferred(statement));
        self.keep_enum_hashes(&mut schema).await?;

        let mut lacking = roles.unsupported;
        self.target.query("BEGIN; SAVEPOINT trial").await?;
        self.set_version().await?;
        self.install_extensions().await?;
        self.keep_extension_versions(&mut schema).await?;
        lacking.extend(self.define(&[roles.before, schema, roles.after].concat(), false).await?);
        lacking.extend(self.missing_extension_tables().await?);
        self.pin_search_paths(true).await?;

        self.target.query("RELEASE trial; SAVEPOINT later; SAVEPOINT trial").await?;
        lacking.extend(self.define(&deferred, false).await?);
        self.target.query("ROLLBACK TO later; RELEASE later").await?;
        Ok(lacking)
    }

    async fn set_version(&mut self) -> SqlResult<()> {
        let Some(version) = self.new_version else { return Ok(()) };
        print_line(&format!("note: the database answers as PostgreSQL {version} here"));
        let name = identifier(self.to.get("dbname").unwrap_or_default());
        let parameter = types::PostgresVersion::PARAMETER;
        self.target
            .query(&format!("ALTER DATABASE {name} SET {parameter} = {version}"))
            .await
            .map(drop)
    }

    fn create_subscription(&self) -> String {
        let (connection, publications) =
            (literal(&self.from.to_string()), self.publications().join(", "));
        format!(
            "CREATE SUBSCRIPTION {} CONNECTION {connection} PUBLICATION {publications} WITH (create_slot = false, run_as_owner = true)",
            self.name
        )
    }

    /// Ends the transaction of the definitions.
    async fn subscribe(&mut self) -> Result<(), Failure> {
        let statement = self.create_subscription();
        let created = async {
            self.publish().await?;
            self.target.query(&statement).await?;
            self.create_slot().await
        };

        // A slot that no one reads would fill the source's disk.
        let outcome = match created.await {
            Ok(()) => self.target.query("COMMIT").await.map(drop),
            Err(error) if self.clean_source().await.is_ok() => return Err(error.into()),
            failed => failed,
        };
        outcome.map_err(|error| {
            Failure::new(format!("{}; the source may keep slot {} until this command runs again, if only with --abort", error.message, self.name))
        })
    }
}

/// The query for data that logical replication does not carry.
fn unreplicated() -> String {
    format!(
        "SELECT 'the rows of the unlogged table ' || {NAME} FROM {RELATIONS} AND relkind = 'r' AND relpersistence = 'u' \
         UNION ALL SELECT 'large objects: ' || count(*) FROM pg_largeobject_metadata HAVING count(*) > 0"
    )
}

/// The query for what can be moved, but deserves attention.
fn notes(has_identity: &str, name: &str) -> String {
    format!(
        "SELECT format('%s has no replica identity that can be published: its updates and deletions are not followed, and need --recopy', {NAME}) \
         FROM {RELATIONS} AND relkind = 'r' AND relpersistence = 'p' AND NOT {has_identity} \
         UNION ALL SELECT format('%s sorts as in ICU here: punctuation may have another order', datcollate) FROM pg_database d \
         WHERE datname = current_database() AND datcollate NOT IN ('C', 'POSIX') AND datcollate NOT LIKE 'C.%' \
           AND coalesce(row_to_json(d) ->> 'datlocprovider', 'c') = 'c' \
         UNION ALL SELECT format('slot %s of another import is not being read, and keeps the source''s log', slot_name) FROM pg_replication_slots \
         WHERE starts_with(slot_name, '{PREFIX}') AND NOT starts_with(slot_name, {name}) AND NOT active \
         UNION ALL SELECT 'passwords are not copied, because the user is no superuser' WHERE NOT has_table_privilege('pg_authid', 'SELECT')"
    )
}
