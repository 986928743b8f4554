//! Tries the source's definitions here, and subscribes if nothing is in the way.

use super::globals::DATABASE;
use super::listing::{Definition, Listing, joined};
use super::state::{Agreement, State};
use super::{Import, ImportArgs, NAME, PREFIX, RELATIONS, database, dump, globals};
use crate::exit::{Failure, print_line};
use crate::remote::{identifier, literal};
use types::SqlResult;

/// The query for a note on passwords that only some rules let in.
const MD5: &str = "SELECT format('%I has an MD5 password, which a scram-sha-256 rule refuses: set it again at the source with password_encryption = scram-sha-256', rolname) \
    FROM pg_authid WHERE starts_with(rolpassword, 'md5') ORDER BY 1";

/// Those of the subscription.
const OPTIONS: &str = "run_as_owner = true";

impl Import {
    pub(super) async fn start(
        &mut self,
        args: &ImportArgs,
        is_new_database: bool,
    ) -> Result<(), Failure> {
        (self.state, self.saved) = (State::default(), State::default());
        self.check_source().await?;
        if !args.check {
            self.clean_source().await?;
        }
        let first = self.target.value(&format!("SELECT {NAME} FROM {RELATIONS} LIMIT 1")).await?;
        if !first.is_empty() {
            return Err(Failure::new(format!(
                "the target database is not empty: it has {first}; after a complete or an aborted import, drop it to begin again"
            )));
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
            self.create_subscription(&self.from, OPTIONS)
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
        let mut notes = self.source.column(&query).await?;
        let mut lacking: Vec<_> =
            self.unreplicated().await?.iter().map(|own| own.concat()).collect();
        if globals::reads_passwords(&mut self.source).await? {
            notes.extend(self.source.column(MD5).await?);
        }
        if let count @ 1.. = self.job_count().await? {
            notes.push(format!("the jobs of pg_cron ({count}) move at the cut-over"));
        }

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
        // What changes after it has been listed is found by the first round.
        let (globals, present) = (self.source_globals().await?, self.target_globals().await?);
        let roles = self.roles().await?;
        let dump::Dump { statements: mut schema, definitions } =
            dump::schema(&self.pg_dump, &self.from).await?;
        let listing = joined(globals, definitions);
        let present: Listing = present.into_iter().collect();
        let settings = self.settings(&listing, &present);
        note_kept_roles(&listing, &present);
        self.keep_enum_hashes(&mut schema).await?;

        let mut lacking = roles.unsupported;
        self.target.query("BEGIN; SAVEPOINT trial").await?;
        self.set_version().await?;
        self.install_extensions().await?;
        self.keep_extension_versions(&mut schema).await?;
        lacking.extend(self.define(&[roles.before, schema, roles.after, settings].concat()).await?);
        lacking.extend(self.missing_extension_tables().await?);
        self.pin_search_paths().await?;

        // A deferred definition that works is left as a change for the cut-over to make.
        self.target.query("RELEASE trial; SAVEPOINT later; SAVEPOINT trial").await?;
        for own in &listing.all {
            let refusals =
                if own.is_deferred { self.define(&own.statements).await? } else { Vec::new() };
            if !own.is_deferred || !refusals.is_empty() {
                let agreement = Agreement::Apart(Definition::digest(Some(own)), String::new());
                self.state.agreed.insert(own.key(), agreement);
            }
            lacking.extend(refusals);
        }
        self.state.is_fresh = true;
        self.target.query("ROLLBACK TO later; RELEASE later").await?;
        Ok(lacking)
    }

    /// The statements for the settings that differ, but not for those of roles that exist here.
    fn settings(&self, there: &Listing, here: &Listing) -> Vec<String> {
        let is_wanted = |own: &&Definition| match own.kind.as_str() {
            "SETTING" => here.get(&own.key()).is_none_or(|has| has.statements != own.statements),
            "ROLE SETTING" => !here.has_role(&own.scope),
            _ => false,
        };
        let name = identifier(self.to.get("dbname").unwrap_or_default());
        let statements = there.all.iter().filter(is_wanted).flat_map(|own| &own.statements);
        statements.map(|statement| statement.replace(DATABASE, &name)).collect()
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

    /// Ends the transaction of the definitions.
    async fn subscribe(&mut self) -> Result<(), Failure> {
        let statement = self.create_subscription(&self.from, OPTIONS);
        let created = async {
            self.publish().await?;
            self.save().await?;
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

/// Names what differs in the roles that both sides have, as those that an earlier import has left.
fn note_kept_roles(there: &Listing, here: &Listing) {
    let only_here = here.all.iter().filter(|own| there.get(&own.key()).is_none());
    for own in there.all.iter().chain(only_here) {
        let new = there.get(&own.key()).map(Definition::sorted);
        let old = here.get(&own.key()).map(Definition::sorted);

        if own.is_of_server()
            && new != old
            && there.has_role(&own.scope)
            && here.has_role(&own.scope)
        {
            let what = match (new, old) {
                (None, _) => "exists only here",
                (_, None) => "exists only at the source",
                _ => "differs",
            };
            print_line(&format!(
                "note: {} {what}; a role that the cluster has already stays as it is",
                own.label
            ));
        }
    }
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
         UNION ALL SELECT format('publication %I is created here at the cut-over', pubname) FROM pg_publication WHERE NOT starts_with(pubname, '{PREFIX}') \
         UNION ALL SELECT format('slot %s stays at the source: make one here for its consumer before the writers start', slot_name) FROM pg_replication_slots \
         WHERE database = current_database() AND NOT temporary AND NOT starts_with(slot_name, '{PREFIX}') \
         UNION ALL SELECT 'passwords are not copied, because the user is no superuser' WHERE NOT has_table_privilege('pg_authid', 'SELECT')"
    )
}
