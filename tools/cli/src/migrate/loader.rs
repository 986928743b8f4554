//! Runs the steps of a migration on the new node, and counts the rows that arrive.

use crate::exit::{Failure, print_line};
use ::migrate::{Catalog, Cluster, Form, NewOids, Rows, Step, TableCopy, Target, script};
use bytes::Bytes;
use futures::SinkExt;
use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, Error, NoTls};

/// Bytes of rows in one message of COPY.
const CHUNK_BYTES: usize = 256 << 10;
/// Rows of one INSERT, which the node holds in memory.
const INSERT_ROWS: u64 = 10_000;
/// The classes of SQLSTATE that blame a statement, and not the node, its memory or its disk.
const REFUSALS: [&str; 8] = ["0A", "22", "23", "2B", "3F", "42", "54", "55"];

/// A session on the new node.
pub(super) struct Loader {
    port: u16,
    client: Client,
    database: String,
    skips_refused: bool,
    /// The tables of this database that were made in [`Form::Plain`].
    plain: BTreeSet<String>,
    oids: NewOids,
    summary: Summary,
}

/// What a migration has done.
#[derive(Default)]
pub(super) struct Summary {
    databases: u64,
    tables: u64,
    rows: u64,
    left_out: u64,
}

impl std::fmt::Display for Summary {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Summary { databases, tables, rows, left_out } = self;
        write!(f, "databases: {databases}, tables: {tables}, rows: {rows}")?;
        if *left_out > 0 {
            write!(f, ", definitions left out: {left_out}")?;
        }
        Ok(())
    }
}

impl Loader {
    pub(super) async fn connect(port: u16, skips_refused: bool) -> Result<Loader, Failure> {
        let database = "postgres".to_owned();
        let client = connect(port, &database).await?;
        let (plain, oids, summary) = Default::default();
        Ok(Loader { port, client, database, skips_refused, plain, oids, summary })
    }

    pub(super) async fn load(
        mut self,
        cluster: &Cluster,
        catalog: &Catalog,
    ) -> Result<Summary, Failure> {
        let target = self.target(catalog).await.map_err(|e| self.failure("the catalog", &e))?;
        for step in script(cluster, catalog, &target)? {
            self.take(step).await?;
        }
        Ok(self.summary)
    }

    async fn target(&self, catalog: &Catalog) -> Result<Target, Error> {
        let mut type_names = BTreeMap::new();
        for ty in catalog.types() {
            let sql = "SELECT format_type($1, $2)";
            let row = self.client.query_one(sql, &[&ty.oid, &ty.typmod]).await?;
            type_names.insert(ty, row.try_get(0)?);
        }
        let databases = self.client.query("SELECT datname FROM pg_database", &[]).await?;
        let databases = databases.iter().map(|row| row.try_get(0)).collect::<Result<_, _>>()?;
        Ok(Target { databases, type_names })
    }

    async fn take(&mut self, step: Step<'_>) -> Result<(), Failure> {
        match step {
            Step::Connect(database) => {
                self.client = connect(self.port, database).await?;
                database.clone_into(&mut self.database);
                self.plain.clear();
                self.oids.clear();
                self.summary.databases += 1;
                Ok(())
            }
            Step::Note(text) => {
                print_line(&format!("note: {text}"));
                Ok(())
            }

            // The statements.
            Step::Require { object, sql } => self.require(&object, &sql).await,
            Step::Define { object, sql } => {
                self.run(&sql).await.or_else(|error| self.leave_out(&object, &error))
            }
            Step::Constrain { object, sql } => self.constrain(&object, &sql).await,
            Step::LookUp { oid, sql } => self.look_up(oid, &sql).await,
            Step::Create(table) => self.create(table).await,
            Step::Load(table) => self.fill(table).await,
        }
    }

    async fn constrain(&mut self, object: &str, sql: &str) -> Result<(), Failure> {
        let violations = [SqlState::CHECK_VIOLATION, SqlState::FOREIGN_KEY_VIOLATION];
        match self.run(sql).await {
            Err(error) if error.code().is_some_and(|code| violations.contains(code)) => {
                self.require(object, &format!("{sql} NOT VALID")).await?;
                print_line(&format!("note: {} is NOT VALID: rows violate it", self.here(object)));
                Ok(())
            }
            outcome => outcome.or_else(|error| self.leave_out(object, &error)),
        }
    }

    async fn look_up(&mut self, oid: u32, sql: &str) -> Result<(), Failure> {
        let found = self.client.query_one(sql, &[]).await.and_then(|row| row.try_get(0));
        let found: Option<u32> = found.map_err(|error| self.failure("the OIDs", &error))?;
        self.oids.insert(oid, found.unwrap_or(0));
        Ok(())
    }

    async fn create(&mut self, table: TableCopy<'_>) -> Result<(), Failure> {
        let name = table.name();
        let (original, plain) = (table.create(Form::Original)?, table.create(Form::Plain)?);
        let Err(error) = self.run(&original).await else { return Ok(()) };
        if original == plain {
            return Err(self.failure(&format!("table {name}"), &error));
        }

        self.leave_out(
            &format!("the generation or pseudo-types of columns of table {name}"),
            &error,
        )?;
        self.require(&format!("table {name}"), &plain).await?;
        self.plain.insert(name);
        Ok(())
    }

    async fn fill(&mut self, table: TableCopy<'_>) -> Result<(), Failure> {
        let name = table.name();
        let object = format!("table {name}");
        let form = if self.plain.contains(&name) { Form::Plain } else { Form::Original };
        let rows = table.rows(form, &self.oids)?;
        let read = match table.copy(form) {
            Some(sql) => {
                // Rows for a table that the transaction has truncated are not written as intents first.
                self.require(&object, "BEGIN").await?;
                self.require(&object, &format!("TRUNCATE {name}")).await?;
                let read = self.copy(&object, &sql, rows).await?;
                self.require(&object, "COMMIT").await?;
                read
            }
            None => self.insert_empty(&object, &name, rows).await?,
        };

        let count =
            self.client.query_one(&format!("SELECT pg_catalog.count(*) FROM {name}"), &[]).await;
        let count = count.and_then(|row| row.try_get(0));
        let count: i64 = count.map_err(|error| self.failure(&object, &error))?;
        let object = self.here(&object);
        if u64::try_from(count) != Ok(read) {
            return Err(Failure::new(format!(
                "{object} had {read} rows, but its copy has {count}"
            )));
        }
        print_line(&format!("{object}: rows: {read}"));
        self.summary.tables += 1;
        self.summary.rows += read;
        Ok(())
    }

    /// Sends the rows. Returns how many were read.
    async fn copy(&self, object: &str, sql: &str, mut rows: Rows<'_>) -> Result<u64, Failure> {
        let failed = |error| self.failure(object, &error);
        let mut sink = pin!(self.client.copy_in(sql).await.map_err(failed)?);
        let (mut chunk, mut count) = (Vec::new(), 0);
        while rows.write_next(&mut chunk)? {
            count += 1;
            if chunk.len() >= CHUNK_BYTES {
                sink.send(Bytes::from(std::mem::take(&mut chunk))).await.map_err(failed)?;
            }
        }
        sink.send(Bytes::from(chunk)).await.map_err(failed)?;
        sink.finish().await.map_err(failed)?;
        Ok(count)
    }

    /// The same for rows without values.
    async fn insert_empty(
        &self,
        object: &str,
        table: &str,
        mut rows: Rows<'_>,
    ) -> Result<u64, Failure> {
        let mut count = 0;
        while rows.write_next(&mut Vec::new())? {
            count += 1;
        }
        for first in (1..=count).step_by(INSERT_ROWS as usize) {
            let last = count.min(first + INSERT_ROWS - 1);
            let sql = format!(
                "INSERT INTO {table} SELECT FROM pg_catalog.generate_series({first}, {last})"
            );
            self.require(object, &sql).await?;
        }
        Ok(count)
    }

    /// By the extended protocol, which takes one statement and no more.
    async fn run(&self, sql: &str) -> Result<(), Error> {
        self.client.query_typed(sql, &[]).await.map(drop)
    }

    async fn require(&self, object: &str, sql: &str) -> Result<(), Failure> {
        self.run(sql).await.map_err(|error| self.failure(object, &error))
    }

    fn leave_out(&mut self, object: &str, error: &Error) -> Result<(), Failure> {
        let is_refusal = |code: &SqlState| REFUSALS.iter().any(|it| code.code().starts_with(it));
        let failure = self.failure(object, error);
        if !error.code().is_some_and(is_refusal) {
            return Err(failure);
        }
        if !self.skips_refused {
            return Err(Failure::new(format!("{failure}; --skip-refused leaves it out")));
        }
        print_line(&format!("left out: {}: {}", self.here(object), reason(error)));
        self.summary.left_out += 1;
        Ok(())
    }

    /// It does not show the statement, which may hold a password.
    fn failure(&self, object: &str, error: &Error) -> Failure {
        Failure::new(format!("cannot migrate {}: {}", self.here(object), reason(error)))
    }

    fn here(&self, object: &str) -> String {
        format!("{object} in database \"{}\"", self.database)
    }
}

async fn connect(port: u16, database: &str) -> Result<Client, Failure> {
    let mut config = tokio_postgres::Config::new();
    config.host("127.0.0.1").port(port).user("postgres").dbname(database);
    let (client, connection) = config.connect(NoTls).await.map_err(|error| {
        Failure::new(format!(
            "cannot connect to the new database \"{database}\": {}",
            reason(&error)
        ))
    })?;
    tokio::spawn(connection);
    Ok(client)
}

fn reason(error: &Error) -> String {
    match error.as_db_error() {
        Some(error) => {
            let parts = [Some(error.message()), error.detail(), error.where_()];
            parts.into_iter().flatten().collect::<Vec<_>>().join("; ")
        }
        None => error.to_string(),
    }
}
