//! The calls by which sessions enter this crate.

use super::Ddl;
use super::copied_rows::rebuild_restored;
use super::lock_table::lock_tables;
use super::temporary::end_temporary;
use base::BoxFuture;
use catalog::{Oid, Table};
use grammar::ast::{Lock, Statement};
use sql::depend::{Address, SCHEMA};
use sql::state::ddl_runner::{DdlRunner, ExtensionCall};
use sql::state::inputs::Inputs;
use sql::state::session_state::SessionState;
use sql::transaction::Transaction;
use std::sync::Arc;
use types::{SqlResult, sqlstate};

/// DDL for an [`sql::Engine`].
pub struct Runner;

impl DdlRunner for Runner {
    fn run<'a>(
        &self,
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
        statement: &'a Statement,
        sql: &'a str,
        inputs: Inputs<'a>,
    ) -> BoxFuture<'a, SqlResult<String>> {
        Box::pin(async move {
            let (changes_version, mut runs) = (tx.changes_version, 1);
            let mut ddl = Ddl { inputs, ..Ddl::new(shared, tx, sql) };
            let remote_effects = shared.remotes.effects();

            loop {
                match ddl.statement(statement).await {
                    done if shared.remotes.effects() != remote_effects => return done,
                    Err(_) if ddl.begin_again(changes_version, runs) => runs += 1,
                    Err(error)
                        if error.code == sqlstate::OBJECT_IN_USE
                            && ddl.tx.changes_version == changes_version =>
                    {
                        if !Box::pin(ddl.tx.settle_keys(shared)).await? {
                            return Err(error);
                        }
                    }
                    done => return done,
                }
            }
        })
    }

    fn queue_reindex<'a>(
        &self,
        engine: &'a sql::Engine,
        table: Oid,
        index: Oid,
    ) -> BoxFuture<'a, jobs::JobResult<()>> {
        Box::pin(super::index::job_worker::queue_reindex(engine, table, index))
    }

    fn change_extensions<'a>(
        &self,
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
        call: &'a ExtensionCall,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            let mut ddl = Ddl::new(shared, tx, "");
            match call {
                ExtensionCall::Install(files) => ddl.store_extension(files).await,
                ExtensionCall::Remove(name) => ddl.remove_stored_extension(name).await,
                ExtensionCall::Dump(relation, condition) => {
                    ddl.dump_with_extension(*relation, condition).await
                }
            }
        })
    }

    fn lock_tables<'a>(
        &self,
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
        lock: &'a Lock,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(lock_tables(shared, tx, lock))
    }

    fn drop_schema<'a>(
        &self,
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
        schema: Oid,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            let schema = Address::new(SCHEMA, schema);
            Ddl::new(shared, tx, "").drop_with_dependents(&[schema], true).await
        })
    }

    fn end_temporary<'a>(
        &self,
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(end_temporary(shared, tx))
    }

    fn rebuild_restored<'a>(
        &self,
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
        tables: &'a [Oid],
    ) -> BoxFuture<'a, SqlResult<()>> {
        rebuild_restored(shared, tx, tables)
    }

    fn renew_if_empty<'a>(
        &self,
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
        table: Oid,
    ) -> BoxFuture<'a, SqlResult<bool>> {
        Box::pin(async move { Ddl::new(shared, tx, "").renew_if_empty(table).await })
    }

    fn fence_readers<'a>(
        &self,
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
        table: Oid,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move { Ddl::new(shared, tx, "").fence_readers(table).await })
    }

    fn announce_load<'a>(
        &self,
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
        table: &'a Table,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move { Ddl::new(shared, tx, "").answer_for(table, None).await })
    }
}
