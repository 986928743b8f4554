//! The tables and schemas of a publication.

use crate::Ddl;
use crate::schema::existing_schema;
use binder::Stored;
use catalog::{
    ColumnId, Descriptor, Header, Oid, Publication, PublishedSchema, PublishedTable, Relation,
    Schema, Table, TableKind,
};
use grammar::References;
use grammar::ast::{Expr, Ident};
use grammar::utility::replication::{ListChange, Published, Side};
use replication::publication::{entry, schema_entries, table_entries};
use sql::access::refused;
use sql::common::missing::missing_column;
use sql::common::names::fold;
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType, sqlstate};

const SYSTEM_COLUMNS: [&str; 6] = ["ctid", "xmin", "xmax", "cmin", "cmax", "tableoid"];

/// What a statement names, each once.
#[derive(Default)]
struct Named<'a> {
    tables: Vec<NamedTable<'a>>,
    schemas: Vec<Arc<Schema>>,
}

#[derive(Clone)]
struct NamedTable<'a> {
    table: Arc<Table>,
    columns: &'a [Ident],
    filter: Option<&'a Expr>,
}

fn invalid(message: String, detail: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message).with_detail(detail)
}

/// What an entry has that a partitioned table can have only as the root.
pub(super) fn partitioned_problem(
    publication: &Publication,
    table: &Table,
    entry: &PublishedTable,
) -> Option<&'static str> {
    let what = entry
        .filter
        .as_ref()
        .map(|_| "WHERE clause")
        .or(entry.columns.first().map(|_| "column list"));
    what.filter(|_| table.is_partitioned() && !publication.is_via_root)
}

impl Ddl<'_> {
    /// Fills a new publication.
    pub(super) async fn publish_first(
        &mut self,
        publication: &Publication,
        objects: &[Published],
    ) -> SqlResult<()> {
        let named = self.named_objects(objects)?;
        if !named.schemas.is_empty() && !self.view().is_superuser {
            return Err(refused("must be superuser to create FOR TABLES IN SCHEMA publication"));
        }
        self.add_published(publication, &named).await
    }

    /// ALTER PUBLICATION … ADD, SET and DROP.
    pub(super) async fn change_published(
        &mut self,
        name: &Ident,
        change: ListChange,
        objects: &[Published],
    ) -> SqlResult<()> {
        let old = self.lock_owned(Side::Publication, name).await?;
        let Descriptor::Publication(publication) = &old else {
            return Err(SqlError::internal("no publication"));
        };
        let named = self.named_objects(objects)?;
        if change != ListChange::Drop && !named.schemas.is_empty() && !self.view().is_superuser {
            return Err(refused("must be superuser to add or set schemas"));
        }
        if publication.has_all_tables {
            let message =
                format!("publication \"{}\" is defined as FOR ALL TABLES", publication.name);
            let what = if named.schemas.is_empty() { "Tables" } else { "Schemas" };
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                .with_detail(format!(
                    "{what} cannot be added to or dropped from FOR ALL TABLES publications."
                )));
        }

        // A new version makes others that change or drop it look at its entries again.
        self.replace(&old, old.clone()).await?;
        let catalog = self.view().catalog.clone();
        let removed: Vec<Oid> = match change {
            ListChange::Add => Vec::new(),
            ListChange::Set => {
                let tables = table_entries(&catalog, publication.oid).map(|entry| entry.oid);
                tables
                    .chain(schema_entries(&catalog, publication.oid).map(|entry| entry.oid))
                    .collect()
            }
            ListChange::Drop => self.entries_to_drop(publication, &named)?,
        };
        for oid in removed {
            let entry = self.lock(oid).await?;
            self.remove(&entry);
        }
        if change == ListChange::Drop {
            Ok(())
        } else {
            self.add_published(publication, &named).await
        }
    }

    fn named_objects<'a>(&mut self, objects: &'a [Published]) -> SqlResult<Named<'a>> {
        let (view, mut named) = (self.view(), Named::default());
        for object in objects {
            let (name, is_only, columns, filter) = match object {
                Published::Table { name, is_only, columns, filter } => {
                    (name, is_only, columns, filter.as_deref())
                }
                Published::Schema(name) => {
                    let none = || {
                        SqlError::new(
                            sqlstate::UNDEFINED_SCHEMA,
                            "no schema has been selected for CURRENT_SCHEMA",
                        )
                    };
                    let schema = match name {
                        Some(name) => existing_schema(&view, &fold(name))?,
                        None => crate::schema::default_schema(&view).map_err(|_| none())?,
                    };
                    named.schemas.retain(|known| known.oid != schema.oid);
                    named.schemas.push(schema);
                    continue;
                }
            };

            // Partitions follow their table by themselves, also later ones. Tables that inherit are added now.
            let mut tables = vec![publishable(self.find(name)?)?];
            while let Some(table) = tables.pop() {
                let is_expanded = !is_only && !table.is_partitioned();
                tables.extend(view.catalog.children(&table).filter(|_| is_expanded).cloned());
                named.add(NamedTable { table, columns, filter })?;
            }
        }
        Ok(named)
    }

    fn entries_to_drop(
        &mut self,
        publication: &Publication,
        named: &Named<'_>,
    ) -> SqlResult<Vec<Oid>> {
        let catalog = self.view().catalog.clone();
        let find = |oid, what: String| {
            let missing = || {
                SqlError::new(
                    sqlstate::UNDEFINED_OBJECT,
                    format!("{what} not part of the publication"),
                )
            };
            entry(&catalog, publication.oid, oid).ok_or_else(missing)
        };

        let wrong = |message| Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
        let tables = named.tables.iter().map(|own| match own {
            NamedTable { columns: [_, ..], .. } => {
                wrong("column list must not be specified in ALTER PUBLICATION ... DROP")
            }
            NamedTable { filter: Some(_), .. } => {
                wrong("cannot use a WHERE clause when removing a table from a publication")
            }
            NamedTable { table, .. } => find(table.oid, format!("relation \"{}\" is", table.name)),
        });
        tables
            .chain(named.schemas.iter().map(|schema| {
                find(schema.oid, format!("tables from schema \"{}\" are", schema.name))
            }))
            .collect()
    }

    async fn add_published(
        &mut self,
        publication: &Publication,
        named: &Named<'_>,
    ) -> SqlResult<()> {
        let catalog = self.view().catalog.clone();
        let has_schemas =
            !named.schemas.is_empty() || schema_entries(&catalog, publication.oid).next().is_some();
        for own in &named.tables {
            let mut entry = self.table_entry(publication, own, has_schemas)?;
            entry.header = self.entry_header(publication, ("relation", &own.table.header)).await?;
            self.create_owned(entry.into()).await?;
        }

        for schema in &named.schemas {
            if table_entries(&catalog, publication.oid).any(|entry| !entry.columns.is_empty()) {
                let detail = "Schemas cannot be added if any tables that specify a column list are already part of the publication.";
                return Err(invalid(
                    format!("cannot add schema to publication \"{}\"", publication.name),
                    detail,
                ));
            }
            if schema.database == 0 || schema.name.starts_with("pg_temp") {
                let detail = if schema.database == 0 {
                    "This operation is not supported for system schemas."
                } else {
                    "Temporary schemas cannot be replicated."
                };
                return Err(invalid(
                    format!("cannot add schema \"{}\" to publication", schema.name),
                    detail,
                ));
            }
            let header = self.entry_header(publication, ("schema", &schema.header)).await?;
            let entry = PublishedSchema {
                header,
                publication: publication.oid,
                namespace: schema.oid,
                ..PublishedSchema::default()
            };
            self.create_owned(entry.into()).await?;
        }
        Ok(())
    }

    /// The header for a new entry. The lock keeps its table or schema from being dropped meanwhile.
    async fn entry_header(
        &mut self,
        publication: &Publication,
        (word, object): (&str, &Header),
    ) -> SqlResult<Header> {
        if entry(&self.view().catalog, publication.oid, object.oid).is_some() {
            let message = format!(
                "{word} \"{}\" is already member of publication \"{}\"",
                object.name, publication.name
            );
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        self.lock(object.oid).await?;
        Ok(Header::new(self.new_oid().await?, 0, ""))
    }

    fn table_entry(
        &mut self,
        publication: &Publication,
        named: &NamedTable<'_>,
        has_schemas: bool,
    ) -> SqlResult<PublishedTable> {
        let (view, table) = (self.view(), &named.table);
        view.need_owner(table.oid)?;
        let filter = named.filter.map(|filter| self.row_filter(table, filter)).transpose()?;
        let columns = column_list(table, named.columns)?;
        let entry = PublishedTable {
            publication: publication.oid,
            table: table.oid,
            filter,
            columns,
            ..PublishedTable::default()
        };

        let schema = view.catalog.schema(table.schema).map_or("", |schema| &schema.name);
        let no_list = format!(
            "cannot use column list for relation \"{schema}.{}\" in publication \"{}\"",
            table.name, publication.name
        );
        match partitioned_problem(publication, table, &entry) {
            Some(_) if entry.filter.is_some() => Err(invalid(
                format!("cannot use publication WHERE clause for relation \"{}\"", table.name),
                "WHERE clause cannot be used for a partitioned table when publish_via_partition_root is false.",
            )),
            _ if has_schemas && !entry.columns.is_empty() => Err(invalid(
                no_list,
                "Column lists cannot be specified in publications containing FOR TABLES IN SCHEMA elements.",
            )),
            Some(_) => Err(invalid(
                no_list,
                "Column lists cannot be specified for partitioned tables when publish_via_partition_root is false.",
            )),
            None => Ok(entry),
        }
    }

    /// A filter runs long after its commit, so it may use nothing that users can change.
    fn row_filter(&mut self, table: &Table, filter: &Expr) -> SqlResult<String> {
        self.check_expression(filter, Some(table), Stored::Publication, SqlType::BOOL)?;
        let stored = self.stored_text(filter, Some(table), SqlType::BOOL)?;
        let found = References::of(&stored);
        let mut columns =
            table.visible_columns().filter(|column| found.columns.contains(&column.attnum));

        let detail = if !found.operators.is_empty() {
            "User-defined operators are not allowed."
        } else if !found.functions.is_empty() {
            "User-defined or built-in mutable functions are not allowed."
        } else if !found.types.is_empty()
            || columns.any(|column| column.ty.oid > types::BUILT_IN_MAX)
        {
            "User-defined types are not allowed."
        } else {
            return Ok(stored);
        };
        Err(SqlError::not_supported("invalid publication WHERE expression").with_detail(detail))
    }
}

impl<'a> Named<'a> {
    fn add(&mut self, new: NamedTable<'a>) -> SqlResult<()> {
        let what = match self.tables.iter().find(|known| known.table.oid == new.table.oid) {
            None => {
                self.tables.push(new);
                return Ok(());
            }
            Some(known) if known.filter.or(new.filter).is_some() => "WHERE clauses",
            Some(known) if !known.columns.is_empty() || !new.columns.is_empty() => "column lists",
            Some(_) => return Ok(()),
        };
        Err(SqlError::new(
            sqlstate::DUPLICATE_OBJECT,
            format!("conflicting or redundant {what} for table \"{}\"", new.table.name),
        ))
    }
}

fn publishable(relation: Relation) -> SqlResult<Arc<Table>> {
    let kinds = match &relation {
        Relation::Table(table) if table.kind == TableKind::Virtual => "system tables",
        Relation::Table(table) if table.kind == TableKind::Temporary => "temporary tables",
        Relation::Table(table) if table.materialized.is_some() => "materialized views",
        Relation::Table(table) if table.is_foreign() => "foreign tables",
        Relation::Table(table) if table.is_unlogged => "unlogged tables",
        Relation::Table(table) => return Ok(table.clone()),
        Relation::View(_) => "views",
        Relation::Sequence(_) => "sequences",
        Relation::Index(..) => "indexes",
    };
    Err(invalid(
        format!("cannot add relation \"{}\" to publication", relation.name()),
        format!("This operation is not supported for {kinds}."),
    ))
}

fn column_list(table: &Table, names: &[Ident]) -> SqlResult<Vec<ColumnId>> {
    let mut ids = Vec::new();
    for name in names.iter().map(fold) {
        let wrong = |code, what: &str| {
            Err(SqlError::new(code, format!("{what} column \"{name}\" in publication column list")))
        };
        match table.column_named(&name) {
            None if SYSTEM_COLUMNS.contains(&name.as_str()) => {
                return wrong(sqlstate::INVALID_COLUMN_REFERENCE, "cannot use system");
            }
            None => return Err(missing_column(&name, &table.name)),
            Some(column) if column.is_virtual => {
                return wrong(sqlstate::INVALID_COLUMN_REFERENCE, "cannot use virtual generated");
            }
            Some(column) if ids.contains(&column.id) => {
                return wrong(sqlstate::DUPLICATE_OBJECT, "duplicate");
            }
            Some(column) => ids.push(column.id),
        }
    }

    ids.sort_unstable();
    Ok(ids)
}
