//! Carries out writes to `pg_catalog` as the DDL that they stand for. None can make the catalog disagree with the rows.

use crate::Ddl;
use base::BoxFuture;
use catalog::{Index, Oid, PG_CATALOG, Type, TypeBody};
use sql::common::place::unplaced;
use sql::common::quote::{identifier, literal};
use sql::execute::internal;
use sql::prepare::catalog_write::CatalogWrite;
use sql::prepare::planning::{FillingPlan, plan_filling};
use sql::resolve::statement_context::statement_view;
use sql::state::errors::catalog_changed;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// Answers the command tag.
    pub(crate) fn write_catalog<'f>(
        &'f mut self,
        write: &'f CatalogWrite<'f>,
    ) -> BoxFuture<'f, SqlResult<String>> {
        Box::pin(async move {
            let relation = write.relation;
            if self.find(&write.table.name)?.schema() != PG_CATALOG {
                let message =
                    format!("a table that hides {relation} must be named with its schema here");
                return Err(SqlError::not_supported(message));
            }
            if !self.view().is_superuser {
                return Err(sql::access::denied("table", relation));
            }

            // A join may find a row several times.
            let mut written = BTreeSet::new();
            for row in self.rows_to_write(write).await? {
                let (key, values) = row.split_at(write.keys.len());
                if written.insert(types::tuple::encode((1..).zip(key))) {
                    self.write_catalog_row(write, key, values).await?;
                }
            }
            let verb = if write.assignments.is_empty() { "DELETE" } else { "UPDATE" };
            Ok(format!("{verb} {}", written.len()))
        })
    }

    async fn rows_to_write(&mut self, write: &CatalogWrite<'_>) -> SqlResult<Vec<Vec<Datum>>> {
        let settings = self.shared.settings();
        let view = Arc::new(statement_view(self.shared, Some(self.tx)));
        let FillingPlan { planned, params, .. } =
            plan_filling(&view, &write.query()?, self.sql, self.inputs, &settings)?;

        let (mut run, mut out) = (Arc::new(planned).start(params, settings)?, Vec::new());
        while let Some(rows) = internal::next_rows(self.shared, self.tx, &mut run).await? {
            out.extend(rows);
        }
        Ok(out)
    }

    async fn write_catalog_row(
        &mut self,
        write: &CatalogWrite<'_>,
        key: &[Datum],
        values: &[Datum],
    ) -> SqlResult<()> {
        if let ([], [Datum::Oid(ty), Datum::Text(label)]) = (&write.assignments[..], key) {
            return self.delete_label(*ty, label).await;
        }

        for (at, &(column, ..)) in write.assignments.iter().enumerate() {
            let (old, new, relation) = (&values[2 * at], &values[2 * at + 1], write.relation);
            if matches!(new, Datum::Null) {
                let message = format!(
                    "null value in column \"{column}\" of relation \"{relation}\" violates not-null constraint"
                );
                return Err(SqlError::new(sqlstate::NOT_NULL_VIOLATION, message));
            }
            if !types::compare::eq(old, new) {
                self.set_catalog_column(column, key, new).await?;
            }
        }
        Ok(())
    }

    async fn set_catalog_column(
        &mut self,
        column: &str,
        key: &[Datum],
        value: &Datum,
    ) -> SqlResult<()> {
        use Datum::{Bool, Oid as Id};
        match (column, key, value) {
            ("convalidated", &[Id(oid), Id(0), Id(domain)], &Bool(is_valid)) => {
                self.mark_domain_constraint(domain, oid, is_valid).await
            }
            ("convalidated", &[Id(oid), Id(table), _], &Bool(is_valid)) => {
                self.mark_table_constraint(table, oid, is_valid).await
            }
            ("indisready", &[Id(table), Id(index)], &Bool(is_set)) => {
                self.mark_index(table, index, |own| own.is_marked_unready = !is_set).await
            }
            ("indisvalid", &[Id(table), Id(index)], &Bool(is_set)) => {
                self.mark_index(table, index, |own| own.is_marked_invalid = !is_set).await
            }

            _ => {
                let refused =
                    || SqlError::not_supported(format!("{column} cannot get this value here"));
                let sql = self.equivalent_ddl(column, key, value).ok_or_else(refused)?;
                let statement = grammar::parse_statement(&sql)?;
                Box::pin(Ddl::new(self.shared, self.tx, &sql).statement(&statement))
                    .await
                    .map(drop)
                    .map_err(unplaced)
            }
        }
    }

    /// The statement that gives a column of the catalog a value.
    fn equivalent_ddl(&mut self, column: &str, key: &[Datum], value: &Datum) -> Option<String> {
        use Datum::{Bool, Int4, Oid as Id, Text};
        let view = self.view();
        let database = |name: &str| format!("ALTER DATABASE {}", identifier(name));
        let table = |oid: &Oid| view.display_name(*oid);

        Some(match (column, key, value) {
            ("datistemplate", [Text(name)], Bool(value)) => {
                format!("{} IS_TEMPLATE {value}", database(name))
            }
            ("datallowconn", [Text(name)], Bool(value)) => {
                format!("{} ALLOW_CONNECTIONS {value}", database(name))
            }
            ("datconnlimit", [Text(name)], Int4(value)) => {
                format!("{} CONNECTION LIMIT {value}", database(name))
            }
            ("enumlabel", [Id(ty), Text(old)], Text(new)) => {
                let ty = types::type_in_sight(*ty, &view.cast_settings());
                format!("ALTER TYPE {ty} RENAME VALUE {} TO {}", literal(old), literal(new))
            }
            ("attnotnull", [Id(oid), Text(name)], Bool(value)) => {
                let verb = if *value { "SET" } else { "DROP" };
                format!("ALTER TABLE {} ALTER {} {verb} NOT NULL", table(oid), identifier(name))
            }
            ("atttypmod", [Id(oid), Text(name)], Int4(typmod)) => {
                let own = view.catalog.table(*oid)?.column_named(name)?;
                let mut ty = types::format_type(own.ty.oid, *typmod);
                if let Some(collation) = view.collation_by_oid(own.collation) {
                    let schema = view.catalog.schema(collation.schema)?;
                    ty += &format!(
                        " COLLATE {}.{}",
                        identifier(&schema.name),
                        identifier(&collation.name)
                    );
                }
                format!("ALTER TABLE {} ALTER {} TYPE {ty}", table(oid), identifier(name))
            }
            ("tgenabled", [Id(oid), Text(name)], Text(letter)) => {
                let verbs = [
                    ("O", "ENABLE"),
                    ("D", "DISABLE"),
                    ("R", "ENABLE REPLICA"),
                    ("A", "ENABLE ALWAYS"),
                ];
                let (_, verb) = verbs.into_iter().find(|(own, _)| **own == **letter)?;
                format!("ALTER TABLE ONLY {} {verb} TRIGGER {}", table(oid), identifier(name))
            }
            _ => return None,
        })
    }

    /// Sets or clears the marks of a complete index. Writes go on to maintain it.
    pub(crate) async fn mark_index(
        &mut self,
        table: Oid,
        index: Oid,
        mark: impl FnOnce(&mut Index),
    ) -> SqlResult<()> {
        if table > types::BUILT_IN_MAX {
            self.fence_as(table, catalog::TableLock::ShareRowExclusive).await?;
        }
        let old = self.lock_table(table).await?;
        let mut new = (*old).clone();

        let own = new.all_indexes_mut().find(|own| own.oid == index).ok_or_else(catalog_changed)?;
        if !own.is_valid() || own.lacks_partitions {
            let message = format!("index \"{}\" is incomplete", own.name);
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                .with_hint("Use REINDEX."));
        }
        mark(own);
        self.replace_table(&old, new).await.map(drop)
    }

    /// The label keeps its key for ever, so that rows which still have it cannot come to mean a later one.
    async fn delete_label(&mut self, ty: Oid, name: &str) -> SqlResult<()> {
        let ty = self.view().catalog.get::<Type>(ty).cloned().ok_or_else(catalog_changed)?;
        self.change_type(&ty, |ty| {
            let TypeBody::Enum(body) = &mut ty.body else { return Err(catalog_changed()) };
            let label = body.labels.iter_mut().find(|own| !own.is_pending && own.name == name);
            let label = label.ok_or_else(catalog_changed)?;
            (label.is_pending, label.name) = (true, format!("{name} (deleted)"));
            Ok(())
        })
        .await
    }
}
