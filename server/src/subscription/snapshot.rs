//! A snapshot of the publisher that shows the rows of one table, and the position of the stream that belongs to it.
//!
//! A snapshot alone does not do that: to PostgreSQL, a table that was rewritten since looks empty. The lock that prevents
//! this cannot come first. A slot waits for all open transactions, and one of them may wait for that lock. So the table is
//! locked afterwards, and then must still be what the snapshot takes it for.
//!
//! ```text
//! CREATE_REPLICATION_SLOT … USE_SNAPSHOT
//!                                           ALTER TABLE t ALTER v TYPE bigint; COMMIT
//! LOCK t
//! t has another file than in the snapshot: begin again
//! ```

use crate::remote::{Connection, identifier, literal, lost};
use replication::Lsn;
use types::{SqlError, SqlResult, sqlstate};

/// A transaction at the publisher, with its temporary slot.
pub(super) struct Snapshot {
    slot: String,
    /// It has all transactions before this.
    pub(super) from: Lsn,
}

impl Snapshot {
    pub(super) async fn take(publisher: &mut Connection) -> SqlResult<Snapshot> {
        publisher.query("BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ").await?;
        let slot = format!("sharddb_copy_{:x}", rand::random::<u64>());
        let create =
            format!("CREATE_REPLICATION_SLOT {slot} TEMPORARY LOGICAL pgoutput USE_SNAPSHOT");
        let [_, from] = publisher.rows(&create).await?.pop().unwrap_or_default();
        let from = Lsn::parse(&from).ok_or_else(|| lost("the publisher's slot has no position"))?;
        Ok(Snapshot { slot, from })
    }

    /// Gives back the locks and the slot.
    pub(super) async fn release(self, publisher: &mut Connection) -> SqlResult<()> {
        publisher.query("ROLLBACK").await?;
        publisher.query(&format!("DROP_REPLICATION_SLOT {}", self.slot)).await.map(drop)
    }
}

/// Locks a table of the publisher, and answers its `relkind`. Fails with 40001 unless the snapshot shows its rows.
pub(super) async fn lock_table(
    publisher: &mut Connection,
    schema: &str,
    table: &str,
) -> SqlResult<String> {
    let name = format!("{}.{}", identifier(schema), identifier(table));
    let class = format!("{}::regclass", literal(&name));
    let facts = format!(
        "SELECT relkind, has_table_privilege(oid, 'SELECT') FROM pg_class WHERE oid = {class}"
    );
    let [kind, may_lock] = publisher.rows(&facts).await?.pop().ok_or_else(changed)?;

    // LOCK needs a privilege on the whole table. A query is planned, which reads the functions in indexes, and those may
    // rely on a search path.
    let only = if kind == "p" { "" } else { "ONLY" };
    let lock = match may_lock == "t" {
        true => format!("LOCK TABLE {only} {name} IN ACCESS SHARE MODE"),
        false => format!("SELECT FROM {only} {name} LIMIT 0"),
    };
    publisher.query(&lock).await?;

    // The relations of the catalog show the snapshot, and its functions the present. So this also finds another table
    // under the name, and partitions that have come or gone.
    let then = format!(
        "WITH RECURSIVE tree (id, file, kind) AS (\
           SELECT c.oid, relfilenode, relkind FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace \
           WHERE nspname = {} AND relname = {} \
           UNION ALL SELECT c.oid, relfilenode, relkind FROM tree JOIN pg_inherits i ON inhparent = id JOIN pg_class c ON c.oid = inhrelid \
           WHERE kind = 'p' AND row_to_json(i) ->> 'inhdetachpending' IS DISTINCT FROM 'true') \
         SELECT id, file FROM tree ORDER BY 1",
        literal(schema),
        literal(table)
    );
    let now = format!(
        "SELECT id, coalesce(pg_relation_filenode(id), 0) \
         FROM (SELECT {class}::oid UNION SELECT relid::oid FROM pg_partition_tree({class})) tree (id) ORDER BY 1"
    );
    let then = publisher.query(&then).await?;
    if then == publisher.query(&now).await? { Ok(kind) } else { Err(changed()) }
}

fn changed() -> SqlError {
    let message = "the publisher has rewritten or replaced the table since the snapshot";
    SqlError::new(sqlstate::T_R_SERIALIZATION_FAILURE, message)
}
