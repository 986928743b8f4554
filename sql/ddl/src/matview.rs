//! Materialised views: tables that keep the rows of a query.

use super::Ddl;
use super::table_facts::is_unpopulated;
use super::view::columns_of;
use catalog::{Column, Index, IndexColumn, Materialized, Oid, Table, View};
use grammar::ast::{CreateView, ObjectName, Query, Statement};
use plan::expr::ExprKind;
use sql::access::ServerQuery;
use sql::execute::internal;
use sql::prepare::planning::plan_view;
use sql::resolve::statement_context::statement_view;
use sql::resolve::stored::defining_view;
use sql::state::guc::GucMark;
use sql::state::inputs::Inputs;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// CREATE MATERIALIZED VIEW; the command tag.
    pub(super) async fn create_materialized_view(
        &mut self,
        create: &CreateView,
    ) -> SqlResult<String> {
        const TAG: &str = "CREATE MATERIALIZED VIEW";
        let (schema, name) = self.schema_for(&create.name, false).await?;
        if self.exists_already(schema.oid, &name, create.if_not_exists)? {
            return Ok(TAG.to_owned());
        }

        self.refuse_parameters(&create.query)?;
        let (query, bound) = self.bind_view(&create.query)?;
        if self.reads_temporary(&bound) {
            let message = "materialized views must not use temporary tables or views";
            return Err(SqlError::not_supported(message));
        }

        let mut table = self.empty_table(schema.oid, name, false).await?;
        self.set_table_options(&mut table, &create.options)?;
        self.choose_tablespace(&mut table, create.tablespace.as_ref(), None)?;
        for (column, collation) in columns_of(create, &bound)?.into_iter().zip(&bound.collations) {
            let column =
                self.with_collation(Column::new(0, 0, &column.name, column.ty), *collation)?;
            self.place_column(&mut table, column)?;
        }

        // Without a primary key the rows are stored by a hidden number.
        table.add_row_id();
        let is_populated = create.with_data;
        table.materialized = Some(Materialized {
            query,
            // Names in the query mean the same with every REFRESH.
            search_path: self.view().stored_path(),
            sources: bound.sources,
            is_populated,
            ..Materialized::default()
        });

        let oid = table.oid;
        self.create(catalog::Descriptor::Table(Arc::new(table))).await?;
        if !is_populated {
            return Ok(TAG.to_owned());
        }

        // Only now it has an owner, and the query may read what he may.
        let Some(table) = self.view().catalog.table(oid).cloned() else {
            return Err(SqlError::internal("a new materialized view is missing"));
        };
        let count = self.fill(&table).await?;
        Ok(format!("SELECT {count}"))
    }

    /// REFRESH would have no values for them. Other errors of the query are left to its definition.
    fn refuse_parameters(&mut self, query: &Query) -> SqlResult<()> {
        if matches!(self.inputs, Inputs::Parameters([], _)) {
            return Ok(());
        }

        let (view, settings) = (self.view(), self.shared.settings());
        let context = binder::BindContext::new(self.sql, &*view, &settings);
        let mut has_parameter = false;
        if let Ok((bound, _)) =
            self.inputs.bind(&Statement::Query(Box::new(query.clone())), context)
        {
            bound
                .rel
                .visit_exprs(&mut |expr| has_parameter |= matches!(expr.kind, ExprKind::Param(_)));
        }

        let message = "materialized views may not be defined using bound parameters";
        if has_parameter { Err(SqlError::not_supported(message)) } else { Ok(()) }
    }

    /// REFRESH MATERIALIZED VIEW: the query's rows of now, in new storage. With CONCURRENTLY, readers go on
    /// with the storage that their snapshots show.
    pub(super) async fn refresh(
        &mut self,
        name: &ObjectName,
        is_concurrent: bool,
        with_data: bool,
    ) -> SqlResult<()> {
        let table = self.find_stored(name)?;
        let Some(materialized) = &table.materialized else {
            let message = format!("\"{}\" is not a materialized view", table.name);
            return Err(SqlError::not_supported(message));
        };
        self.view().need_maintain(table.oid)?;
        if is_concurrent {
            self.check_concurrent(&table, materialized, with_data).await?;
        }

        match is_concurrent {
            true => self.fence_as(table.oid, catalog::TableLock::Exclusive).await?,
            false => self.fence_as(table.oid, catalog::TableLock::AccessExclusive).await?,
        }
        let old = self.lock_table(table.oid).await?;
        self.check_unused("REFRESH MATERIALIZED VIEW", &old)?;
        let mut new = (*old).clone();
        self.move_storage(&mut new).await?;
        if let Some(materialized) = &mut new.materialized {
            materialized.is_populated = with_data;
        }
        let new = self.replace_table(&old, new).await?;
        if !with_data {
            return Ok(());
        }

        // A function in the query may read the view. If that had no data, it is empty now.
        self.begin_rewrite(if is_unpopulated(&old) { &new } else { &old });
        let filled = self.fill(&new).await;
        self.end_rewrite();

        // PostgreSQL compares the old rows with the new ones here, and has another error for
        // duplicates.
        filled.map(drop).map_err(|error| match is_concurrent {
            true => duplicate_rows(&new.name, error),
            false => error,
        })
    }

    async fn check_concurrent(
        &mut self,
        table: &Table,
        materialized: &Materialized,
        with_data: bool,
    ) -> SqlResult<()> {
        if !with_data {
            return Err(SqlError::new(
                sqlstate::SYNTAX_ERROR,
                "CONCURRENTLY and WITH NO DATA options cannot be used together",
            ));
        }

        if !materialized.is_populated {
            return Err(SqlError::not_supported(
                "CONCURRENTLY cannot be used when the materialized view is not populated",
            ));
        }

        // PostgreSQL needs such an index to compare the old rows with the new ones.
        let is_hidden = |key: &IndexColumn| table.column(key.column).is_none_or(|c| c.is_hidden);
        for index in table.indexes.iter().filter(|index| index.is_unique && index.is_valid()) {
            let has_expressions = index.columns.iter().any(is_hidden);
            if !has_expressions && self.has_all_rows(table, index).await? {
                return Ok(());
            }
        }
        let name = format!("{}.{}", self.schema_name(table), table.name);
        let message = format!("cannot refresh materialized view \"{name}\" concurrently");
        Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message).with_hint(
            "Create a unique index with no WHERE clause on one or more columns of the materialized \
             view.",
        ))
    }

    /// Whether an index is for all rows. The condition of a partial one may name no column, and hold.
    async fn has_all_rows(&mut self, table: &Table, index: &Index) -> SqlResult<bool> {
        let Some(predicate) = &index.predicate else { return Ok(true) };
        if !grammar::referenced_columns(predicate).is_empty() {
            return Ok(false);
        }

        // The owner of the view has written it.
        let before = self.act_for(table.owner);
        let view = self.view();
        let sql = format!("SELECT {}", grammar::expression_reference(predicate));
        let rows = internal::query(self.shared, self.tx, &view, ServerQuery::new(&sql, &[])).await;
        self.take_back(&before);
        Ok(matches!(rows?.first().map(Vec::as_slice), Some([Datum::Bool(true)])))
    }

    /// Writes the rows of its query into an empty materialised view.
    async fn fill(&mut self, table: &Arc<Table>) -> SqlResult<u64> {
        let Some(definition) = defining_view(table) else { return Ok(0) };

        // The query may do what the owner of the view may, whichever role runs REFRESH.
        let before = self.act_for(table.owner);
        let filled = self.fill_from(table, &definition).await;
        self.take_back(&before);
        filled
    }

    async fn fill_from(&mut self, table: &Arc<Table>, definition: &View) -> SqlResult<u64> {
        let settings = self.shared.settings();
        let view = Arc::new(statement_view(self.shared, Some(self.tx)));
        let planned = plan_view(&view, definition, &settings)?;
        self.copy_rows(table, Arc::new(planned), Arc::new([])).await
    }

    /// The session itself acts for the owner of a table until its role is taken back.
    fn act_for(&mut self, owner: Oid) -> GucMark {
        let before = self.lend_to(owner);
        self.shared.guc.lock().act_for(owner);
        before
    }

    /// Functions in expressions of a table act for its owner until they are taken back.
    pub(super) fn lend_to(&mut self, owner: Oid) -> GucMark {
        let before = self.view().begin_maintenance(owner);
        self.tx.changed();
        before
    }

    pub(super) fn take_back(&mut self, before: &GucMark) {
        self.shared.guc.lock().rollback_to(before);
        self.tx.changed();
    }
}

/// REFRESH CONCURRENTLY tells rows apart by the unique index.
fn duplicate_rows(name: &str, error: SqlError) -> SqlError {
    if error.code != sqlstate::UNIQUE_VIOLATION {
        return error;
    }
    let message = format!(
        "new data for materialized view \"{name}\" contains duplicate rows without any null columns"
    );
    SqlError::new(sqlstate::CARDINALITY_VIOLATION, message)
}
