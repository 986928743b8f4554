//! What an import creates at the source: a slot and two publications.
//!
//! **No statement of the source's users fails because of them, and no slot stays that a later run cannot find.**

use super::state::digest;
use super::{Import, NAME, PREFIX, RELATIONS, connect};
use crate::exit::{Failure, print_line};
use crate::remote::{identifier, literal};
use std::collections::BTreeSet;
use std::time::Duration;
use types::{SqlResult, sqlstate};

/// After so long the user is told what the slot waits for.
const PATIENCE: Duration = Duration::from_secs(2);

impl Import {
    /// The same for each run with these two databases.
    pub(super) async fn derive_name(&mut self) -> Result<String, Failure> {
        let mut cluster = self.to.connect(&[("replication", "database")], "sharddb import").await?;
        let ends = [
            cluster.value("IDENTIFY_SYSTEM").await?,
            self.target.value("SELECT current_database()").await?,
            self.source
                .value("SELECT oid FROM pg_database WHERE datname = current_database()")
                .await?,
        ];
        cluster.close().await;
        let name = format!("{PREFIX}{}", digest(&ends.each_ref().map(String::as_str)));

        // The target may have been renamed.
        let user = format!(
            "SELECT datname FROM pg_subscription JOIN pg_database d ON d.oid = subdbid WHERE subslotname = '{name}'"
        );
        match self.target.value(&user).await?.as_str() {
            "" => Ok(name),
            other => Err(Failure::new(format!("this import is under way in database \"{other}\""))),
        }
    }

    /// Fails if the source could not serve the subscription.
    pub(super) async fn check_source(&mut self) -> Result<(), Failure> {
        let query = format!(
            "SELECT 'the source needs wal_level = logical, and a restart after that is set' WHERE current_setting('wal_level') <> 'logical' \
             UNION ALL SELECT 'the source is a standby' WHERE pg_is_in_recovery() \
             UNION ALL SELECT 'the source needs two free replication slots: raise max_replication_slots' FROM pg_replication_slots \
               WHERE NOT starts_with(slot_name, {}) HAVING count(*) + 2 > current_setting('max_replication_slots')::int \
             UNION ALL SELECT 'the source''s user needs the privilege CREATE on the database' WHERE NOT has_database_privilege(current_database(), 'CREATE') \
             UNION ALL SELECT format('the source''s user must own %s to publish it', {NAME}) \
               FROM {RELATIONS} AND relkind = 'r' AND relpersistence = 'p' AND NOT pg_has_role(relowner, 'USAGE')",
            literal(&self.name)
        );
        match self.source.value(&query).await?.as_str() {
            "" => Ok(()),
            obstacle => Err(Failure::new(obstacle)),
        }
    }

    /// The condition that the updates and deletions of a table `c` can be published. If not, they would fail at the
    /// source, or come without a part of their key: PostgreSQL publishes stored generated columns since version 18, and
    /// virtual ones never. As a subscriber it takes none, and finds a row without a key only if all its types have `=`.
    pub(super) fn has_identity(&self) -> String {
        let (not_in_key, not_in_row) = match (self.is_back, self.version >= 18) {
            (false, true) => ("'v'", "attgenerated = 'v'"),
            (false, false) => ("'s'", "attgenerated = 'v'"),
            (true, true) => ("'s', 'v'", "attgenerated <> ''"),
            (true, false) => ("'s', 'v'", "attgenerated = 'v'"),
        };
        let lacks_equality = match self.is_back {
            true => {
                "atttypid::regtype::text IN ('json', 'json[]', 'xml', 'point', 'polygon') AND c.oid NOT IN (SELECT indrelid FROM pg_index WHERE indisprimary)"
            }
            false => "false",
        };

        let columns = "SELECT FROM pg_attribute WHERE attrelid = c.oid AND NOT attisdropped";
        format!(
            "(relreplident = 'f' AND NOT EXISTS ({columns} AND ({not_in_row} OR {lacks_equality})) OR EXISTS ( \
               SELECT FROM pg_index WHERE indrelid = c.oid AND indisvalid AND indimmediate \
               AND CASE relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END \
               AND NOT EXISTS ({columns} AND attnum = ANY (indkey) AND attgenerated IN ({not_in_key}))))"
        )
    }

    /// For the tables with a replica identity, and for the others.
    pub(super) fn publications(&self) -> [String; 2] {
        [identifier(&self.name), identifier(&format!("{}_inserts", self.name))]
    }

    pub(super) async fn publish(&mut self) -> SqlResult<()> {
        let here = self
            .target
            .column(&format!("SELECT {NAME} FROM {RELATIONS} AND relkind = 'r'"))
            .await?;
        let here: BTreeSet<String> = here.into_iter().collect();
        let query = format!(
            "SELECT {NAME}, {} FROM {RELATIONS} AND relkind = 'r' AND relpersistence = 'p'",
            self.has_identity()
        );
        let tables = self.source.rows(&query).await?;
        let list = |has_identity: &str| {
            let names: Vec<&str> = tables
                .iter()
                .filter(|[name, has]| has == has_identity && here.contains(name))
                .map(|[name, _]| name.as_str())
                .collect();
            if names.is_empty() {
                String::new()
            } else {
                format!("FOR TABLE ONLY {}", names.join(", ONLY "))
            }
        };

        let ([all, inserts], keyed, keyless) = (self.publications(), list("t"), list("f"));
        let options = if self.version >= 18 && !self.is_back {
            "WITH (publish_generated_columns = stored)"
        } else {
            ""
        };
        let create = format!(
            "CREATE PUBLICATION {all} {keyed} {options}; CREATE PUBLICATION {inserts} {keyless} WITH (publish = 'insert, truncate')"
        );
        self.source.query(&create).await.map(drop)
    }

    /// The slot is temporary while it waits for open transactions, so it goes if the command is stopped.
    pub(super) async fn create_slot(&mut self) -> SqlResult<()> {
        let (name, temporary) = (literal(&self.name), literal(&format!("{}_new", self.name)));
        let create = format!(
            "SELECT FROM pg_create_logical_replication_slot({temporary}, 'pgoutput', true)"
        );
        let explain = async {
            tokio::time::sleep(PATIENCE).await;
            let open = "SELECT 'process ' || pid FROM pg_stat_activity WHERE backend_xid IS NOT NULL \
                UNION ALL SELECT 'prepared ' || quote_literal(gid) FROM pg_prepared_xacts";
            if let Ok(mut source) = connect(&self.from).await {
                let open = source.column(open).await.unwrap_or_default().join(", ");
                print_line(&format!(
                    "note: the import begins when the source's open transactions have ended ({open})"
                ));
                source.close().await;
            }
            std::future::pending().await
        };
        tokio::select! {
            created = self.source.query(&create) => drop(created?),
            () = explain => {}
        }

        let keep = format!(
            "SELECT FROM pg_copy_logical_replication_slot({temporary}, {name}, false); SELECT pg_drop_replication_slot({temporary})"
        );
        self.source.query(&keep).await.map(drop)
    }

    /// Drops the slots and the publications. No subscription uses them, but an earlier run's session may linger.
    pub(super) async fn clean_source(&mut self) -> SqlResult<()> {
        let slots = format!(
            "pg_replication_slots WHERE slot_name IN ({0}, {0} || '_new')",
            literal(&self.name)
        );
        let remove = format!(
            "SELECT pg_terminate_backend(active_pid) FROM {slots} AND active_pid <> pg_backend_pid(); SELECT pg_drop_replication_slot(slot_name) FROM {slots}"
        );
        while let Err(error) = self.source.query(&remove).await {
            if ![sqlstate::OBJECT_IN_USE, sqlstate::UNDEFINED_OBJECT].contains(&error.code) {
                return Err(error);
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        let publications = self.publications().join(", ");
        self.source.query(&format!("DROP PUBLICATION IF EXISTS {publications}")).await.map(drop)
    }
}
