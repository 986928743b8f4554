//! Tries the source's definitions here, and subscribes if nothing is in the way.

use super::{Import, ImportArgs, NAME, PREFIX, RELATIONS, connect, definitions};
use crate::exit::{Failure, print_line};
use crate::remote::{Address, Connection, identifier, literal};
use types::{SqlResult, sqlstate};

/// True for a table `c` whose updates and deletions can be published.
const HAS_IDENTITY: &str = "(relreplident = 'f' OR EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisvalid AND indimmediate \
    AND CASE relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END))";

/// A database that the import has made.
pub(super) struct Created {
    connection: Connection,
    name: String,
}

/// `None` if it is there.
pub(super) async fn create_database(to: &Address) -> SqlResult<Option<Created>> {
    match connect(to).await {
        Err(error) if error.code == sqlstate::UNDEFINED_DATABASE => {}
        other => return other.map(|_| None),
    }

    let (mut address, name) = (to.clone(), identifier(to.get("dbname").unwrap_or_default()));
    address.set("dbname", "postgres");
    let mut connection = connect(&address).await?;
    connection.query(&format!("CREATE DATABASE {name}")).await?;
    Ok(Some(Created { connection, name }))
}

impl Created {
    /// Unless the import has begun in it after all, which keeps it from being dropped.
    pub(super) async fn remove(mut self) {
        if let Err(error) = self.connection.query(&format!("DROP DATABASE {}", self.name)).await {
            print_line(&format!("note: database {} stays: {}", self.name, error.message));
        }
    }
}

impl Import {
    /// True if the import has begun.
    pub(super) async fn start(&mut self, args: &ImportArgs) -> Result<bool, Failure> {
        self.check_servers().await?;
        let mut statements = definitions::roles(&mut self.source, &mut self.target).await?;
        statements.extend(definitions::schema(&self.from).await?);

        for note in self.source.column(&notes()).await? {
            print_line(&format!("note: {note}"));
        }
        let mut lacking = self.source.column(&unreplicated()).await?;
        self.target.query("BEGIN; SAVEPOINT trial").await?;
        for statement in &statements {
            lacking.extend(self.try_out(statement).await?);
        }
        lacking.iter().for_each(|what| print_line(&format!("unsupported: {what}")));

        let is_refused = !lacking.is_empty() && !args.skip_unsupported;
        if is_refused || args.check {
            self.target.query("ROLLBACK").await?;
        }
        if is_refused {
            return Err(Failure::new(format!(
                "nothing was changed, because of what is unsupported ({}); --skip-unsupported goes on without it",
                lacking.len()
            )));
        }
        if args.check {
            print_line("the database can be imported");
            return Ok(false);
        }
        self.subscribe().await.map(|()| true)
    }

    async fn check_servers(&mut self) -> Result<(), Failure> {
        let [version, level] = self
            .source
            .rows("SELECT current_setting('server_version_num'), current_setting('wal_level')")
            .await?
            .pop()
            .unwrap_or_default();
        if version.parse().unwrap_or(0) < 120_000 {
            return Err(Failure::new("the source must be PostgreSQL 12 or later"));
        }
        if level != "logical" {
            return Err(Failure::new(
                "the source needs wal_level = logical, and a restart after that is set",
            ));
        }

        match self.target.value(&format!("SELECT {NAME} FROM {RELATIONS} LIMIT 1")).await?.as_str()
        {
            "" => Ok(()),
            name => Err(Failure::new(format!("the target database is not empty: it has {name}"))),
        }
    }

    /// Runs a statement. If it is refused, says why.
    async fn try_out(&mut self, statement: &str) -> SqlResult<Option<String>> {
        self.target.query("RELEASE trial; SAVEPOINT trial").await?;
        let Err(error) = self.target.query(statement).await else { return Ok(None) };
        if jobs::JobError::Sql(error.clone()).is_transient() || error.code.0.starts_with("53") {
            return Err(error);
        }

        self.target.query("ROLLBACK TO trial").await?;
        let head = statement
            .split(" PASSWORD ")
            .next()
            .and_then(|text| text.lines().next())
            .unwrap_or_default();
        Ok(Some(format!("{}: {}", head.trim_end_matches([' ', '(']), error.message)))
    }

    /// Ends the transaction of the definitions.
    async fn subscribe(&mut self) -> Result<(), Failure> {
        self.name = format!("{PREFIX}{:08x}", rand::random::<u32>());
        let name = self.name.clone();
        let created = async {
            self.publish().await?;
            self.source
                .query(&format!(
                    "SELECT FROM pg_create_logical_replication_slot('{name}', 'pgoutput')"
                ))
                .await?;
            let connection = literal(&self.from.to_string());
            self.target.query(&format!("CREATE SUBSCRIPTION {name} CONNECTION {connection} PUBLICATION {name}, {name}_inserts WITH (create_slot = false)")).await
        };

        // A slot that no one reads would fill the source's disk.
        if let Err(error) = created.await {
            self.source.query(&format!("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = '{name}'")).await?;
            self.drop_publications().await?;
            return Err(error.into());
        }
        let unknown = |error: types::SqlError| {
            Failure::new(format!(
                "{}; unless the import has begun, drop the source's slot and publications {name}",
                error.message
            ))
        };
        self.target.query("COMMIT").await.map(drop).map_err(unknown)
    }

    /// To publish the updates of a table without a replica identity would make them fail at the source.
    async fn publish(&mut self) -> SqlResult<()> {
        let here = self
            .target
            .column(&format!("SELECT {NAME} FROM {RELATIONS} AND relkind = 'r'"))
            .await?;
        let tables = self.source.rows(&format!("SELECT {NAME}, {HAS_IDENTITY} FROM {RELATIONS} AND relkind = 'r' AND relpersistence = 'p'")).await?;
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

        let name = &self.name;
        self.source.query(&format!("CREATE PUBLICATION {name} {}; CREATE PUBLICATION {name}_inserts {} WITH (publish = 'insert, truncate')", list("t"), list("f"))).await.map(drop)
    }

    pub(super) async fn drop_publications(&mut self) -> SqlResult<()> {
        self.source
            .query(&format!(
                "DROP PUBLICATION IF EXISTS {}, {}",
                identifier(&self.name),
                identifier(&format!("{}_inserts", self.name))
            ))
            .await
            .map(drop)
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
fn notes() -> String {
    format!(
        "SELECT format('%s has no replica identity: its updates and deletions are not followed', {NAME}) \
         FROM {RELATIONS} AND relkind = 'r' AND relpersistence = 'p' AND NOT {HAS_IDENTITY} \
         UNION ALL SELECT format('the source sorts text by %s: make the database here with that locale, or it sorts by bytes', datcollate) FROM pg_database \
         WHERE datname = current_database() AND datcollate NOT IN ('C', 'POSIX') AND datcollate NOT LIKE 'C.%' \
         UNION ALL SELECT 'passwords are not copied, because the user is no superuser' WHERE NOT has_table_privilege('pg_authid', 'SELECT')"
    )
}
