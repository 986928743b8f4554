//! DDL: statements that change the catalog. Each runs inside the session's transaction: descriptors
//! are written through it, and what it has changed it sees at once ([`Ddl::view`]).
//!
//! Changes that running writers of the table must not overlap (index builds, rewrites, new
//! constraints) take the table's *fence* first ([`fence`]); a table made by the same transaction
//! needs none.

mod alter;
mod alter_column;
mod attached;
mod build;
mod cast;
mod catalog_write;
mod citext;
mod collation;
mod column_indexes;
mod column_source;
mod column_type;
mod columns;
mod comment;
mod constraints;
mod copied_rows;
mod create_as;
mod create_trigger;
mod data_type;
mod database;
mod defaults;
mod definition;
mod depend;
mod drop;
mod event_trigger;
mod exclusion;
mod extension;
mod fence;
mod fence_batch;
mod find;
mod first_copy;
mod foreign;
mod function;
mod garbage;
mod generated;
mod grant;
mod index;
mod inherit;
mod like;
mod load;
mod lock_protocol;
mod lock_table;
mod matview;
mod messages;
mod names;
mod notices;
mod object_lock;
mod operator;
mod pages;
mod passes;
mod places;
mod policy;
mod preset;
mod reindex;
mod related;
mod rename;
mod replication;
mod rewrite;
mod role;
mod rule;
mod runner;
mod schema;
mod schema_for;
mod select_rule;
mod sequence;
mod statement;
mod statistics;
mod stems;
mod storage_options;
mod stored;
mod table;
mod table_facts;
mod tablespace;
mod template;
mod temporary;
mod text_search;
mod trigger;
mod truncate;
mod type_cycles;
mod type_kinds;
mod typed;
mod user_opclass;
mod using_index;
mod view;
mod view_options;
mod widening;
mod write;
mod writers;

pub(crate) use find::is_missing;
pub use index::job_worker::register_jobs;
pub use index::parallel::SortService;
pub use runner::Runner;

use binder::{BindContext, Stored};
use catalog::{CatalogSnapshot, Oid, Table};
use grammar::ast::Expr;
use sql::resolve::statement_context::{StatementContext, make_view};
use sql::state::inputs::Inputs;
use sql::state::running_script::RunningScript;
use sql::state::session_state::SessionState;
use sql::transaction::Transaction;
use std::sync::Arc;
use types::{SqlResult, SqlType};

/// One DDL statement at work.
pub(crate) struct Ddl<'a> {
    pub(crate) shared: &'a Arc<SessionState>,
    pub(crate) tx: &'a mut Transaction,
    /// The query string, for positions in errors.
    pub(crate) sql: &'a str,
    /// What the query of CREATE TABLE AS may use.
    inputs: Inputs<'a>,
    pub(crate) view: Arc<StatementContext>,
    view_version: u64,
    /// A schema that names are looked up in first: the one that CREATE SCHEMA fills.
    first_schema: Option<String>,
    /// The script of an extension that the statement is a part of.
    script: Option<RunningScript>,
    /// Objects that the statement has locked.
    locked: Vec<Oid>,
    /// The committed catalog when the statement began, or an older one.
    first_catalog: Arc<CatalogSnapshot>,
    /// A lock has shown that the statement has to run again.
    is_outdated: bool,
    /// Tables whose new column is filled once all tables below have it, each as it was without the column.
    unfilled: Vec<Arc<Table>>,
    /// While it builds an index concurrently.
    job: Option<Box<index::job::BuildRun>>,
}

impl<'a> Ddl<'a> {
    pub(crate) fn new(
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
        sql: &'a str,
    ) -> Ddl<'a> {
        let first_catalog = shared.engine.catalog().current();
        let view = Arc::new(make_view(shared, Some(tx)));
        let view_version = tx.changes_version;

        Ddl {
            shared,
            tx,
            sql,
            inputs: Inputs::NONE,
            view,
            view_version,
            first_schema: None,
            script: shared.running_script(),
            locked: Vec::new(),
            first_catalog,
            is_outdated: false,
            unfilled: Vec::new(),
            job: None,
        }
    }
}

impl Ddl<'_> {
    /// The catalog as the statement sees it now.
    pub(crate) fn view(&mut self) -> Arc<StatementContext> {
        // The view is made anew only after a change by this transaction.
        if self.view_version != self.tx.changes_version {
            let mut view = make_view(self.shared, Some(self.tx));

            // Names in the elements of CREATE SCHEMA are looked up in the new schema first.
            if let Some(first) = &self.first_schema {
                let path = std::iter::once(first.clone()).chain(view.path_names).collect();
                view = StatementContext::new(view.shared, view.catalog, path);
            }
            self.view = Arc::new(view);
            self.view_version = self.tx.changes_version;
        }
        self.view.clone()
    }

    /// A fresh OID.
    pub(crate) async fn new_oid(&self) -> SqlResult<Oid> {
        self.shared.engine.new_oid(&self.view.catalog).await
    }

    /// A fresh OID above another, for objects whose order counts.
    pub(crate) async fn new_oid_after(&self, newest: Oid) -> SqlResult<Oid> {
        self.shared.engine.new_oid_after(newest, &self.view.catalog).await
    }

    /// Checks an expression that is to be stored: a default, a check constraint. Answers its type.
    pub(crate) fn check_expression(
        &mut self,
        expr: &Expr,
        table: Option<&Table>,
        stored: Stored,
        target: SqlType,
    ) -> SqlResult<SqlType> {
        let view = self.view();

        // Constants may name objects and labels of enums.
        let names = Some(types::Names(view.clone()));
        let settings = types::Settings { names, ..self.shared.settings() };
        let context = BindContext::new(self.sql, &*view, &settings);
        binder::check_stored(expr, table, stored, target, &context)
    }
}
