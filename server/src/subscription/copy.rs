//! The first copy of tables, at the snapshot of a temporary slot. The stream leaves out what that snapshot has.

use super::statement::name_of;
use super::{Attempt, told};
use crate::node::own_session::OwnClient;
use crate::remote::{self, Connection, identifier, literal, lost};
use catalog::wire::Wire;
use catalog::{Oid, Table};
use jobs::JobResult;
use replication::Lsn;
use replication::subscription::{Rows, tables_query};
use serde_json::Value;
use sql::CopyCheckpoint;
use types::SqlResult;

impl Attempt<'_> {
    pub(super) async fn copy_tables(&mut self) -> JobResult<()> {
        if self.progress.tables.iter().all(|(_, from)| from.is_some()) {
            return Ok(());
        }
        let subscription = self.run.subscription.clone();
        let mut publisher =
            remote::publisher(&subscription.connection, &subscription.name, self.needs_password())
                .await?;
        publisher.lift_timeouts().await?;
        publisher.query("BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ").await?;

        let slot = format!(
            "CREATE_REPLICATION_SLOT sharddb_copy_{:x} TEMPORARY LOGICAL pgoutput USE_SNAPSHOT",
            rand::random::<u64>()
        );
        let [_, from] = publisher.rows(&slot).await?.pop().unwrap_or_default();
        let from = Lsn::parse(&from).ok_or_else(|| lost("the publisher's slot has no position"))?;
        let published = publisher.query(&tables_query(&subscription.publications)).await?;

        for at in 0..self.progress.tables.len() {
            if let (table, position @ None) = &mut self.progress.tables[at] {
                *position = Some(from.0);
                let table = *table;
                self.copy_table(&mut publisher, &published, table).await?;
            }
        }
        publisher.query("COMMIT").await?;
        publisher.close().await;
        Ok(())
    }

    async fn copy_table(
        &mut self,
        publisher: &mut Connection,
        published: &Rows,
        oid: Oid,
    ) -> JobResult<()> {
        let (catalog, checkpoint) = (self.run.engine.catalog().current(), self.progress.to_bytes());
        let mut copied = 0;
        if let Some(table) = catalog.table(oid) {
            let schema = catalog.schema(table.schema).map_or("", |schema| &schema.name);
            let (name, entries) = (name_of(&catalog, table), entries(published, schema, table));
            let claim = self.run.claim.clone();
            self.session.set_copy_checkpoint(Some(CopyCheckpoint {
                table: oid,
                claim,
                checkpoint: checkpoint.clone(),
            }));
            self.act_for_owner_of(Some(table));
            let outcome = self.copy_rows(publisher, (table, &name), &entries).await;
            self.session.set_copy_checkpoint(None);
            copied =
                outcome.map_err(|error| told(error, &format!("in the first copy of {name}")))?;
        }

        // A COPY without rows commits nothing.
        self.run
            .claim
            .save(|job| (job.checkpoint, job.done) = (checkpoint, job.done + copied))
            .await
    }

    /// Answers the bytes.
    async fn copy_rows(
        &mut self,
        publisher: &mut Connection,
        (table, name): (&Table, &str),
        entries: &[Value],
    ) -> SqlResult<u64> {
        // As in PostgreSQL, one that is not published just now is copied whole: its changes may follow later.
        let unlisted = [Value::Null];
        let entries = if entries.is_empty() { &unlisted } else { entries };
        let first = &entries[0];
        if entries.iter().any(|entry| entry["attnames"] != first["attnames"]) {
            return Err(types::SqlError::not_supported(
                "cannot use different column lists for a table in different publications",
            ));
        }

        let class = format!("{}::pg_catalog.regclass", literal(name));
        let columns = published_columns(publisher, &class, table, first).await?;
        let has_generated = columns.iter().any(|[_, generated]| !generated.is_empty());
        let columns =
            columns.iter().map(|[column, _]| identifier(column)).collect::<Vec<_>>().join(", ");

        // A publication without a filter has all rows.
        let filters: Option<Vec<&str>> =
            entries.iter().map(|entry| entry["rowfilter"].as_str()).collect();
        let filter = filters
            .map_or_else(String::new, |filters| format!("WHERE ({})", filters.join(") OR (")));
        let kind =
            publisher.value(&format!("SELECT relkind FROM pg_class WHERE oid = {class}")).await?;
        let only = if kind == "p" { "" } else { "ONLY" };
        let list = if columns.is_empty() { String::new() } else { format!("({columns})") };

        // To plan a query, the publisher reads the functions in indexes, which may rely on a search path.
        let rows = match kind == "r" && filter.is_empty() && !has_generated {
            true => format!("{name} {list}"),
            false => format!("(SELECT {columns} FROM {only} {name} {filter})"),
        };
        publisher.begin_copy(&format!("COPY {rows} TO STDOUT")).await?;

        let mut client = OwnClient { source: Some(publisher), ..OwnClient::default() };
        Box::pin(
            self.session
                .simple_query(&format!("COPY {name} {list} FROM STDIN").into(), &mut client),
        )
        .await?;
        Ok(client.copied)
    }
}

/// The names of the columns to copy, each with its `attgenerated` at the publisher.
async fn published_columns(
    publisher: &mut Connection,
    class: &str,
    table: &Table,
    entry: &Value,
) -> SqlResult<Vec<[String; 2]>> {
    // Before version 18 a publisher may list generated columns that it does not send.
    let query = format!(
        "SELECT attname, attgenerated FROM pg_attribute WHERE attrelid = {class} AND attnum > 0 AND NOT attisdropped \
         AND (attgenerated = '' OR current_setting('server_version_num')::int >= 180000) ORDER BY attnum"
    );
    let mut columns: Vec<[String; 2]> = publisher.rows(&query).await?;
    columns.retain(|[name, generated]| {
        let is_computed_here = table.column_named(name).is_some_and(|own| own.generated.is_some());
        entry["attnames"].as_array().is_none_or(|listed| listed.iter().any(|own| own == name))
            && (generated.is_empty() || !is_computed_here)
    });
    Ok(columns)
}

/// A table's rows of `pg_publication_tables`.
fn entries(published: &Rows, schema: &str, table: &Table) -> Vec<Value> {
    let entry = |row: &Vec<Option<String>>| match &row[..] {
        [Some(own), Some(name), Some(json)] if own == schema && *name == table.name => {
            serde_json::from_str(json).ok()
        }
        _ => None,
    };
    published.iter().filter_map(entry).collect()
}
