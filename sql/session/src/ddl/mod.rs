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
mod entry_sorter;
mod event_trigger;
mod exclusion;
mod extension;
pub(crate) mod fence;
mod find;
mod function;
mod garbage;
mod grant;
mod index;
mod inherit;
mod like;
pub(crate) mod load;
mod lock_table;
mod matview;
mod messages;
mod names;
mod notices;
mod object_lock;
mod operator;
mod operator_class;
mod passes;
mod place;
mod places;
mod policy;
mod preset;
mod publish;
mod reindex;
mod related;
mod rename;
mod replication;
mod rewrite;
mod role;
mod row_expression;
mod rule;
mod schema;
mod schema_for;
mod select_rule;
mod sequence;
pub(crate) mod sorted_load;
mod statement;
mod statistics;
mod storage_options;
mod stored;
mod table;
mod table_facts;
mod template;
mod temporary;
mod text_search;
mod trigger;
mod truncate;
mod type_kinds;
mod typed;
mod user_opclass;
mod using_index;
mod utility;
mod view;
mod view_options;
pub(crate) mod violations;
mod widening;
mod write;
mod writers;

pub(crate) use alter_column::is_volatile;
pub(crate) use build::write as write_entry;
pub(crate) use columns::next_value_of;
pub(crate) use constraints::index_column_names;
pub(crate) use copied_rows::rebuild_restored;
pub(crate) use extension::{AVAILABLE, PLPGSQL, PLPGSQL_OID};
pub(crate) use find::{is_missing, object_word};
pub(crate) use index::check_method;
pub(crate) use lock_table::lock_tables;
pub(crate) use matview::defining_view;
pub(crate) use operator_class::{default_class, operator_class_name};
pub(crate) use place::placed;
pub(crate) use publish::publish;
pub(crate) use replication::mark_rewritten_changes;
pub(crate) use temporary::end_temporary;

use crate::resolve::statement_context::{StatementContext, make_view};
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::BoxFuture;
use binder::{BindContext, Stored};
use catalog::{Oid, Table};
use grammar::Utility;
use sqlparser::ast::Statement;
use std::sync::Arc;
use types::{SqlResult, SqlType};

/// One DDL statement at work.
pub(crate) struct Ddl<'a> {
    pub(crate) shared: &'a Arc<SessionState>,
    pub(crate) tx: &'a mut Transaction,
    /// The query string, for positions in errors.
    pub(crate) sql: &'a str,
    pub(crate) view: Arc<StatementContext>,
    view_version: u64,
    /// A schema that names are looked up in first: the one that CREATE SCHEMA fills.
    first_schema: Option<String>,
    /// The extension whose objects are being made.
    extension: Option<Oid>,
    /// Objects that the statement has locked.
    locked: Vec<Oid>,
}

/// Runs a DDL statement; the command tag.
#[inline(never)]
pub(crate) fn run<'a>(
    shared: &'a Arc<SessionState>,
    tx: &'a mut Transaction,
    statement: &'a Statement,
    sql: &'a str,
) -> BoxFuture<'a, SqlResult<String>> {
    Box::pin(async move { Ddl::new(shared, tx, sql).statement(statement).await })
}

/// Runs a DDL statement without a node in `sqlparser`'s tree.
#[inline(never)]
pub(crate) fn run_utility<'a>(
    shared: &'a Arc<SessionState>,
    tx: &'a mut Transaction,
    utility: &'a Utility,
    sql: &'a str,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move { Ddl::new(shared, tx, sql).utility(utility).await })
}

impl<'a> Ddl<'a> {
    pub(crate) fn new(
        shared: &'a Arc<SessionState>,
        tx: &'a mut Transaction,
        sql: &'a str,
    ) -> Ddl<'a> {
        let view = Arc::new(make_view(shared, Some(tx)));
        let view_version = tx.changes_version;
        Ddl {
            shared,
            tx,
            sql,
            view,
            view_version,
            first_schema: None,
            extension: None,
            locked: Vec::new(),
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

    /// Checks an expression that is to be stored: a default, a check constraint. Answers its type.
    pub(crate) fn check_expression(
        &mut self,
        expr: &sqlparser::ast::Expr,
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
