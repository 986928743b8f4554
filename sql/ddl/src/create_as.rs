//! CREATE TABLE AS and SELECT INTO.

use super::Ddl;
use super::load::fill_writer;
use super::type_kinds::column_type_for;
use catalog::{Column, Descriptor, Table};
use executor::{RowExpr, RowOrigin};
use grammar::ast::{CreateTableAs, Execute, Ident, Query, Statement, TableSource};
use sql::common::names::fold;
use sql::execute::internal;
use sql::prepare::executed::executed;
use sql::prepare::planning::{CachedPlan, FillingPlan, plan_filling};
use sql::resolve::statement_context::statement_view;
use sql::state::inputs::Inputs;
use std::sync::Arc;
use types::{Datum, Oid, SqlError, SqlResult, sqlstate};

struct PreparedQuery {
    query: Box<Query>,
    types: Vec<Oid>,
    values: Vec<Datum>,
}

impl Ddl<'_> {
    pub(super) async fn create_table_as(&mut self, statement: &CreateTableAs) -> SqlResult<String> {
        let CreateTableAs { table: create, columns, source, with_data } = statement;

        // `CREATE TABLE t AS EXECUTE q (1)` takes the query of a prepared statement.
        let prepared;
        let query = match source {
            TableSource::Query(query) => (&**query, self.inputs),
            TableSource::Execute(execute) => {
                prepared = self.prepared_query(execute).await?;
                (&*prepared.query, Inputs::Parameters(&prepared.types, &prepared.values))
            }
        };
        let (schema, name) = self.schema_for(&create.name, create.temporary).await?;
        if self.exists_already(schema.oid, &name, create.if_not_exists)? {
            return Ok("CREATE TABLE AS".to_owned());
        }

        let mut empty = self.empty_table(schema.oid, name, create.temporary).await?;
        empty.is_unlogged = create.unlogged;
        self.set_table_options(&mut empty, &create.options)?;
        empty.on_commit = self.on_commit(create)?;
        self.choose_tablespace(&mut empty, create.tablespace.as_ref(), None)?;

        let count = self.fill_from_query(empty, query, columns, *with_data).await?;
        // EXECUTE runs a query, if only to skip its rows.
        Ok(match *with_data || matches!(source, TableSource::Execute(_)) {
            true => format!("SELECT {count}"),
            false => "CREATE TABLE AS".to_owned(),
        })
    }

    /// The query of a prepared statement. Each argument of EXECUTE is computed once.
    async fn prepared_query(&mut self, execute: &Execute) -> SqlResult<PreparedQuery> {
        let view = Arc::new(statement_view(self.shared, Some(self.tx)));
        let (statement, types, arguments) = executed(&view, &execute.name, &execute.arguments)?;
        let Statement::Query(query) = statement else {
            let message = "prepared statement is not a SELECT";
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        };

        let mut run = Arc::new(arguments).start(Arc::new([]), self.shared.settings())?;
        let rows = internal::next_rows(self.shared, self.tx, &mut run).await?;
        let values = rows.and_then(|mut rows| rows.pop_front()).unwrap_or_default();
        Ok(PreparedQuery { query, types, values })
    }

    pub(super) async fn select_into(&mut self, query: &Query) -> SqlResult<String> {
        let mut query = query.clone();
        let Some(into) = query.take_into() else {
            return Err(SqlError::internal("SELECT INTO without INTO"));
        };
        let (schema, name) = self.schema_for(&into.name, into.temporary).await?;
        self.exists_already(schema.oid, &name, false)?;
        let mut empty = self.empty_table(schema.oid, name, into.temporary).await?;
        empty.is_unlogged = into.unlogged;
        self.choose_tablespace(&mut empty, None, None)?;
        let count = self.fill_from_query(empty, (&query, self.inputs), &[], true).await?;
        Ok(format!("SELECT {count}"))
    }

    async fn fill_from_query(
        &mut self,
        mut table: Table,
        (query, inputs): (&Query, Inputs<'_>),
        names: &[Ident],
        with_data: bool,
    ) -> SqlResult<u64> {
        let statement = Statement::Query(Box::new(query.clone()));
        let settings = self.shared.settings();
        let view = Arc::new(statement_view(self.shared, Some(self.tx)));
        let FillingPlan { planned, params, collations } =
            plan_filling(&view, &statement, self.sql, inputs, &settings)?;
        let fields = planned.fields.clone().unwrap_or_else(|| Arc::new([]));
        if names.len() > fields.len() {
            return Err(SqlError::new(
                sqlstate::SYNTAX_ERROR,
                "too many column names were specified",
            ));
        }

        for (at, field) in fields.iter().enumerate() {
            let name = names.get(at).map_or_else(|| field.name.clone(), fold);
            let ty = column_type_for(field.ty);
            let column = self.with_collation(
                Column::new(0, 0, &name, ty),
                collations.get(at).copied().flatten(),
            )?;
            self.place_column(&mut table, column)?;
        }

        // No key can be declared here, so the rows are stored by a hidden number.
        table.add_row_id();
        let table = Arc::new(table);
        self.create(Descriptor::Table(table.clone())).await?;
        if with_data { self.copy_rows(&table, Arc::new(planned), params).await } else { Ok(0) }
    }

    /// Writes the rows of a query into a new table, with its indexes.
    pub(super) async fn copy_rows(
        &mut self,
        table: &Arc<Table>,
        planned: Arc<CachedPlan>,
        params: Arc<[Datum]>,
    ) -> SqlResult<u64> {
        // REFRESH fills the indexes of a materialized view together with its rows.
        let view = self.view();
        let origin = RowOrigin::New(replication::publication::logged_in(&view.catalog, table));
        let mut writer = fill_writer(&view, table, origin, |_| true)?;
        let mut computed = self.computed_values(table)?;
        let mut load = self.sorted_load();
        let mut run = planned.start(params, self.shared.settings())?;

        let (mut count, mut row) = (0, Vec::new());
        while let Some(batch) = internal::next_batch(self.shared, self.tx, &mut run).await? {
            for at in 0..batch.rows {
                batch.row_into(at, &mut row);

                // Behind the columns of the query come the row id and the values of indexed
                // expressions.
                row.resize(table.columns.len(), Datum::Null);
                for (position, value) in &mut computed {
                    let value = value.value(&row, &mut *self.tx).await;
                    row[*position] = value.map_err(|error| self.failed(error))?;
                }
                self.put_row(&mut writer, &mut row, &mut load).await?;
                count += 1;
            }
            writer.log(&mut *self.tx).map_err(|error| self.failed(error))?;
            self.send_sorted(&mut load, table, None).await?;
            self.tx.txn.spill_log().await.map_err(|error| self.kv(error))?;
        }

        // The store says only now whether a unique key was there already.
        self.finish_sorted(load, table, None).await?;
        Ok(count)
    }

    /// The expressions with an index, by the positions of their columns.
    fn computed_values(&mut self, table: &Table) -> SqlResult<Vec<(usize, RowExpr)>> {
        let mut out = Vec::new();
        for (position, column) in table.columns.iter().enumerate() {
            if column.is_hidden && column.generated.is_some() && !table.is_given_up(column) {
                out.push((position, self.view().computed_expression(table, column)?));
            }
        }
        Ok(out)
    }
}
