//! Tables, with their rows, indexes and constraints.

use super::names::identifier;
use super::{Script, Step, Target, list};
use crate::catalog::{Column, ForeignKey, Index, Oid, Table};
use crate::{Catalog, Cluster, NewOids, Result, Rows};

/// `record`, `cstring`, `void`, and arrays of the first two. CREATE TABLE AS made columns of them.
const PSEUDO_TYPES: [Oid; 5] = [2249, 2275, 2278, 2287, 1263];

/// How a table is made again.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Form {
    /// As it was defined. Generated columns are computed again.
    Original,
    /// For a table that is refused so: generated columns become ordinary ones with the values that
    /// they had, and columns of pseudo-types become text.
    Plain,
}

/// An old table, and the statements for its copy.
#[derive(Clone, Copy)]
pub struct TableCopy<'a> {
    cluster: &'a Cluster,
    catalog: &'a Catalog,
    target: &'a Target,
    table: &'a Table,
}

impl<'a> TableCopy<'a> {
    /// With its schema, and quoted.
    pub fn name(&self) -> String {
        self.catalog.qualified(&self.table.name)
    }

    /// CREATE TABLE with the columns and the primary key.
    pub fn create(&self, form: Form) -> Result<String> {
        let mut parts: Vec<_> = self.table.columns.iter().map(|it| self.column(it, form)).collect();
        for index in self.table.indexes.iter().filter(|index| index.is_primary) {
            parts.push(key_constraint(self.table, index)?);
        }
        Ok(format!("CREATE TABLE {} ({})", self.name(), parts.join(", ")))
    }

    /// The COPY that takes [`TableCopy::rows`]. `None` if they have no values, only a number.
    pub fn copy(&self, form: Form) -> Option<String> {
        let columns = list(self.copied(form).map(|column| &column.name));
        (!columns.is_empty()).then(|| format!("COPY {}{columns} FROM STDIN", self.name()))
    }

    /// The committed rows.
    pub fn rows(&self, form: Form, oids: &'a NewOids) -> Result<Rows<'a>> {
        Rows::new(self.cluster, oids, self.table.storage, self.copied(form).collect())
    }

    fn copied(&self, form: Form) -> impl Iterator<Item = &'a Column> + use<'a> {
        self.table.columns.iter().filter(move |it| form == Form::Plain || it.generated.is_none())
    }

    fn column(&self, column: &Column, form: Form) -> String {
        let is_text = form == Form::Plain && PSEUDO_TYPES.contains(&column.ty.oid);
        let ty = if is_text { "text" } else { &self.target.type_names[&column.ty] };
        let mut sql = format!("{} {ty}", identifier(&column.name));
        if let (Some(expression), Form::Original) = (&column.generated, form) {
            sql +=
                &format!(" GENERATED ALWAYS AS ({}) STORED", self.catalog.with_names(expression));
        }
        sql + word(column.is_not_null, " NOT NULL")
    }
}

impl<'a> Script<'a> {
    pub(super) fn create_table(&mut self, table: &'a Table) {
        let name = self.catalog.qualified(&table.name);
        self.path_for(table);
        self.steps.push(Step::Create(self.copy_of(table)));
        table.columns.iter().for_each(|column| self.add_identity(&name, column));
        for option in &table.options {
            let object = format!("parameter {option} of table {name}");
            self.define(object, format!("ALTER TABLE {name} SET ({option})"));
        }
    }

    pub(super) fn load(&mut self, table: &'a Table) {
        self.steps.push(Step::Load(self.copy_of(table)));
    }

    pub(super) fn indexes(&mut self, table: &Table) -> Result<()> {
        let of = self.catalog.qualified(&table.name);
        self.path_for(table);
        for index in &table.indexes {
            let name = self.catalog.in_schema(table.name.schema, &index.name);
            let object = format!("index {name}");
            if !index.is_constraint {
                self.define(object, self.create_index(table, index)?);
            } else if !index.is_primary {
                self.define(
                    object,
                    format!("ALTER TABLE {of} ADD {}", key_constraint(table, index)?),
                );
            }
            self.comment("INDEX", &name, &index.comment);
        }
        Ok(())
    }

    /// What may name any other object, and what is checked against the rows.
    pub(super) fn finish_table(&mut self, table: &Table) -> Result<()> {
        let name = self.catalog.qualified(&table.name);
        self.path_for(table);
        self.comment("TABLE", &name, &table.comment);
        for column in &table.columns {
            let column_name = identifier(&column.name);
            if let Some(default) = &column.default {
                let default = self.catalog.with_names(default);
                let sql = format!("ALTER TABLE {name} ALTER {column_name} SET DEFAULT {default}");
                self.define(format!("the default of column {name}.{column_name}"), sql);
            }
            self.comment("COLUMN", &format!("{name}.{column_name}"), &column.comment);
        }

        for check in &table.checks {
            let condition = self.catalog.with_names(&check.condition);
            self.constrain(&name, &check.name, &format!("CHECK ({condition})"));
        }
        for key in &table.foreign_keys {
            // One that refers to a temporary table goes with that.
            if let Some(parent) = self.catalog.tables.get(&key.references) {
                self.constrain(&name, &key.name, &self.foreign_key(table, key, parent)?);
            }
        }
        self.require(format!("the statistics of table {name}"), format!("ANALYZE {name}"));
        Ok(())
    }

    fn copy_of(&self, table: &'a Table) -> TableCopy<'a> {
        TableCopy { cluster: self.cluster, catalog: self.catalog, target: self.target, table }
    }

    /// Format 1 looked up the names in a table's expressions by the path of whoever wrote a row. Today
    /// they are bound once: to the table's schema, else to `public`, else to any other.
    fn path_for(&mut self, table: &Table) {
        let own = &self.catalog.schemas[&table.name.schema];
        let schemas = self.catalog.schemas.values().filter(|it| it.database == own.database);
        let mut path: Vec<&String> = schemas.map(|schema| &schema.name).collect();
        path.sort_by_key(|name| (**name != own.name, *name != "public"));
        self.search_path(path);
    }

    fn create_index(&self, table: &Table, index: &Index) -> Result<String> {
        let key = |&(id, descends): &(u32, bool)| {
            Ok(identifier(&table.column(id)?.name) + word(descends, " DESC"))
        };
        let predicate = index.predicate.as_ref().map(|it| self.catalog.with_names(it));

        Ok(format!(
            "CREATE {}INDEX {} ON {} ({}){}{}{}",
            word(index.is_unique, "UNIQUE "),
            identifier(&index.name),
            self.catalog.qualified(&table.name),
            index.columns.iter().map(key).collect::<Result<Vec<_>>>()?.join(", "),
            include(table, index)?,
            word(index.nulls_not_distinct, " NULLS NOT DISTINCT"),
            predicate.map_or(String::new(), |predicate| format!(" WHERE {predicate}")),
        ))
    }

    fn foreign_key(&self, table: &Table, key: &ForeignKey, parent: &Table) -> Result<String> {
        Ok(format!(
            "FOREIGN KEY{} REFERENCES {}{}{} ON UPDATE {} ON DELETE {}{}{}",
            columns(table, key.columns.iter().copied())?,
            self.catalog.qualified(&parent.name),
            columns(parent, key.referenced_columns.iter().copied())?,
            word(key.match_full, " MATCH FULL"),
            key.on_update,
            key.on_delete,
            word(key.is_deferrable || key.initially_deferred, " DEFERRABLE"),
            word(key.initially_deferred, " INITIALLY DEFERRED"),
        ))
    }

    fn constrain(&mut self, table: &str, name: &str, definition: &str) {
        let name = identifier(name);
        self.steps.push(Step::Constrain {
            object: format!("constraint {name} of table {table}"),
            sql: format!("ALTER TABLE {table} ADD CONSTRAINT {name} {definition}"),
        });
    }
}

/// PRIMARY KEY or UNIQUE. Format 1 took DESC there, which PostgreSQL's grammar does not.
fn key_constraint(table: &Table, index: &Index) -> Result<String> {
    Ok(format!(
        "CONSTRAINT {} {}{}{}{}",
        identifier(&index.name),
        if index.is_primary { "PRIMARY KEY" } else { "UNIQUE" },
        word(index.nulls_not_distinct, " NULLS NOT DISTINCT"),
        columns(table, index.columns.iter().map(|(id, _)| *id))?,
        include(table, index)?,
    ))
}

fn include(table: &Table, index: &Index) -> Result<String> {
    let included = columns(table, index.include.iter().copied())?;
    Ok(word(!included.is_empty(), " INCLUDE").to_owned() + &included)
}

fn columns(table: &Table, ids: impl Iterator<Item = u32>) -> Result<String> {
    Ok(list(ids.map(|id| Ok(&table.column(id)?.name)).collect::<Result<Vec<_>>>()?))
}

fn word(is_said: bool, text: &'static str) -> &'static str {
    if is_said { text } else { "" }
}
