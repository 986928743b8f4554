//! What sessions ask of the crate `ddl`, which depends on this one.

use super::engine::Engine;
use super::inputs::Inputs;
use super::session_state::SessionState;
use crate::transaction::Transaction;
use base::codec::Blob;
use base::{BoxFuture, NodeId};
use catalog::{Oid, StoredExtension, Table};
use grammar::ast::{Lock, Statement};
use std::sync::Arc;
use types::SqlResult;

/// Carries the requests of index builds to other nodes.
pub trait SortPeers: Send + Sync {
    /// The answer; `None` after any failure.
    fn call(&self, node: NodeId, request: Blob) -> BoxFuture<'static, Option<Blob>>;
}

/// What a function changes about extensions.
pub enum ExtensionCall {
    /// `sharddb.install_extension`.
    Install(Box<StoredExtension>),
    /// `sharddb.remove_extension`.
    Remove(String),
    /// `pg_extension_config_dump`: a relation and its condition.
    Dump(Oid, String),
}

/// Changes the catalog in a session's transaction.
pub trait DdlRunner: Sync {
    /// Runs a DDL statement; the command tag.
    fn run<'a>(
        &self,
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
        statement: &'a Statement,
        sql: &'a str,
        inputs: Inputs<'a>,
    ) -> BoxFuture<'a, SqlResult<String>>;

    /// Makes a job that rebuilds an index concurrently, unless there is one.
    fn queue_reindex<'a>(
        &self,
        engine: &'a Engine,
        table: Oid,
        index: Oid,
    ) -> BoxFuture<'a, jobs::JobResult<()>>;

    fn change_extensions<'a>(
        &self,
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
        call: &'a ExtensionCall,
    ) -> BoxFuture<'a, SqlResult<()>>;

    /// LOCK TABLE.
    fn lock_tables<'a>(
        &self,
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
        lock: &'a Lock,
    ) -> BoxFuture<'a, SqlResult<()>>;

    /// Drops a schema with all that depends on it.
    fn drop_schema<'a>(
        &self,
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
        schema: Oid,
    ) -> BoxFuture<'a, SqlResult<()>>;

    /// Does what ON COMMIT says of temporary tables, as the last part of a transaction.
    fn end_temporary<'a>(
        &self,
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
    ) -> BoxFuture<'a, SqlResult<()>>;

    /// Moves tables that a restore has loaded and this transaction has created to new storage.
    fn rebuild_restored<'a>(
        &self,
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
        tables: &'a [Oid],
    ) -> BoxFuture<'a, SqlResult<()>>;

    /// Gives a table new storage if it is empty, and answers whether it has. Other sessions go on reading the old one, so
    /// [`DdlRunner::fence_readers`] has to follow before the commit.
    fn renew_if_empty<'a>(
        &self,
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
        table: Oid,
    ) -> BoxFuture<'a, SqlResult<bool>>;

    /// Waits for the readers of such a table, and keeps new ones out.
    fn fence_readers<'a>(
        &self,
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
        table: Oid,
    ) -> BoxFuture<'a, SqlResult<()>>;

    /// Notes that the rows of a table are about to be written apart from the transaction.
    fn announce_load<'a>(
        &self,
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
        table: &'a Table,
    ) -> BoxFuture<'a, SqlResult<()>>;
}
