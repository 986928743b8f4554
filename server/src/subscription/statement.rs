//! The statement for a change of a row. Values are parameters, of the types of the columns here.

use crate::remote::identifier;
use catalog::descriptor::Identity;
use catalog::{CatalogSnapshot, Column, Oid, Table, Type, TypeBody};
use replication::pgoutput::{Relation, Value};
use replication::publication::identity;
use sql::{BindParams, Format};
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

/// With its schema, in quotes.
pub(super) fn name_of(catalog: &CatalogSnapshot, table: &Table) -> String {
    let schema = catalog.schema(table.schema).map_or("", |schema| &schema.name);
    format!("{}.{}", identifier(schema), identifier(&table.name))
}

/// A table of this name, without the tables that inherit from it.
pub(super) fn only(table: &Table, name: &str) -> String {
    format!("{}{name}", if table.is_partitioned() { "" } else { "ONLY " })
}

/// A table here, as the publisher's changes mean it.
pub(super) struct Target {
    pub(super) table: Arc<Table>,
    pub(super) name: String,
    /// For each of the publisher's columns.
    columns: Vec<Column>,
    /// The operator `=` of each.
    equality: Vec<String>,
    /// The positions of those that find a row.
    key: Vec<usize>,
    /// They find one row at most.
    is_unique: bool,
}

#[derive(Default)]
pub(super) struct Statement {
    pub(super) sql: String,
    pub(super) types: Vec<Oid>,
    pub(super) values: BindParams,
}

impl Statement {
    fn parameter(&mut self, column: &Column, value: &Value) -> String {
        let (format, bytes) = match value {
            Value::Null | Value::Unchanged => (Format::Text, None),
            Value::Text(bytes) => (Format::Text, Some(bytes.clone())),
            Value::Binary(bytes) => (Format::Binary, Some(bytes.clone())),
        };
        self.types.push(column.ty.oid);
        self.values.param_formats.push(format);
        self.values.params.push(bytes);
        format!("${}", self.types.len())
    }
}

impl Target {
    /// An import publishes the generated columns of replica identities. They only serve to find rows.
    pub(super) fn new(
        catalog: &CatalogSnapshot,
        table: &Arc<Table>,
        relation: &Relation,
        is_import: bool,
    ) -> SqlResult<Target> {
        let own = |name: &str| {
            let message = format!(
                "logical replication target relation \"{}.{}\" is missing replicated column: \"{name}\"",
                relation.schema, relation.name
            );
            let found =
                table.column_named(name).filter(|column| is_import || column.generated.is_none());
            found
                .cloned()
                .ok_or_else(|| SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message))
        };
        let columns: Vec<Column> =
            relation.columns.iter().map(|column| own(&column.name)).collect::<SqlResult<_>>()?;

        // A key of the table here is used if the publisher sends all of it.
        let sent: Vec<usize> =
            (0..columns.len()).filter(|at| relation.columns[*at].is_key).collect();
        let indexed = match (table.replica_identity, table.primary_key()) {
            (b'i', _) => identity(table),
            (_, key) => {
                key.iter().flat_map(|index| &index.columns).map(|part| part.column).collect()
            }
        };
        let unique: Option<Vec<usize>> = indexed
            .iter()
            .map(|id| sent.iter().copied().find(|at| columns[*at].id == *id))
            .collect();
        let unique = unique.filter(|key| !key.is_empty());
        Ok(Target {
            table: table.clone(),
            name: name_of(catalog, table),
            equality: columns.iter().map(|column| equality(catalog, column)).collect(),
            columns,
            is_unique: unique.is_some(),
            key: unique.unwrap_or(sent),
        })
    }

    fn only(&self) -> String {
        only(&self.table, &self.name)
    }

    pub(super) fn insert(&self, new: &[Value]) -> Statement {
        let mut statement = Statement::default();
        let (names, values): (Vec<_>, Vec<_>) = self
            .columns
            .iter()
            .zip(new)
            .filter(|(column, _)| column.generated.is_none())
            .map(|(column, value)| (identifier(&column.name), statement.parameter(column, value)))
            .unzip();

        statement.sql = match names.is_empty() {
            true => format!("INSERT INTO {} DEFAULT VALUES", self.name),
            false => format!(
                "INSERT INTO {} ({}) OVERRIDING SYSTEM VALUE VALUES ({})",
                self.name,
                names.join(", "),
                values.join(", ")
            ),
        };
        statement
    }

    pub(super) fn delete(&self, old: &[Value]) -> SqlResult<Statement> {
        let mut statement = Statement::default();
        statement.sql =
            format!("DELETE FROM {} WHERE {}", self.only(), self.condition(old, &mut statement)?);
        Ok(statement)
    }

    /// UPDATE cannot set a column that is GENERATED ALWAYS AS IDENTITY, so it misses a row where that has changed.
    pub(super) fn update(&self, old: &[Value], new: &[Value]) -> SqlResult<Statement> {
        let mut statement = Statement::default();
        let (mut conditions, mut items) = (vec![self.condition(old, &mut statement)?], Vec::new());
        for (at, (column, value)) in self.columns.iter().zip(new).enumerate() {
            if *value != Value::Unchanged
                && column.generated.is_none()
                && !(self.key.contains(&at) && old.get(at) == Some(value))
            {
                let list = if is_fixed(column) { &mut conditions } else { &mut items };
                list.push(format!(
                    "{} = {}",
                    identifier(&column.name),
                    statement.parameter(column, value)
                ));
            }
        }

        // Triggers see an update that changes nothing.
        let any = self
            .table
            .visible_columns()
            .find(|column| column.generated.is_none() && !is_fixed(column));
        items.extend(
            any.filter(|_| items.is_empty())
                .map(|column| format!("{0} = {0}", identifier(&column.name))),
        );
        let condition = conditions.join(" AND ");
        statement.sql = match items.is_empty() {
            true => format!("SELECT FROM {} WHERE {condition}", self.only()),
            false => format!("UPDATE {} SET {} WHERE {condition}", self.only(), items.join(", ")),
        };
        Ok(statement)
    }

    /// For a row that [`Target::update`] has missed. `None` if the row is not there.
    pub(super) fn replace(&self, old: &[Value], new: &[Value]) -> SqlResult<Option<Statement>> {
        let sent = self.columns.iter().zip(new);
        let fixed: Vec<_> =
            sent.filter(|(own, value)| is_fixed(own) && **value != Value::Unchanged).collect();
        if fixed.is_empty() {
            return Ok(None);
        }

        // If none of them changes, a trigger has skipped the update.
        let mut statement = self.delete(old)?;
        let differs = |(column, value): (&Column, &Value)| {
            format!("{} <> {}", identifier(&column.name), statement.parameter(column, value))
        };
        let changed = fixed.into_iter().map(differs).collect::<Vec<_>>().join(" OR ");
        let item = |column: &Column| {
            let sent = self
                .columns
                .iter()
                .zip(new)
                .find(|(own, value)| own.id == column.id && **value != Value::Unchanged);
            (
                identifier(&column.name),
                sent.map_or_else(
                    || identifier(&column.name),
                    |(_, value)| statement.parameter(column, value),
                ),
            )
        };
        let (names, values): (Vec<_>, Vec<_>) = self
            .table
            .visible_columns()
            .filter(|column| column.generated.is_none())
            .map(item)
            .unzip();
        statement.sql = format!(
            "WITH gone AS ({} AND ({changed}) RETURNING *) INSERT INTO {} ({}) OVERRIDING SYSTEM VALUE SELECT {} FROM gone",
            statement.sql,
            self.name,
            names.join(", "),
            values.join(", ")
        );
        Ok(Some(statement))
    }

    /// Without a key one of several equal rows is meant. Their texts are compared: not all types have `=`, and it takes
    /// 1.0 for 1.00. Indexed columns are also compared by value, so that an index can find the row.
    fn condition(&self, old: &[Value], statement: &mut Statement) -> SqlResult<String> {
        if self.key.is_empty() || old.len() != self.columns.len() {
            let message = format!(
                "publisher did not send replica identity column expected by the logical replication target relation {}",
                self.name
            );
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        }

        let equal = |at: &usize| {
            let name = identifier(&self.columns[*at].name);
            let value = statement.parameter(&self.columns[*at], &old[*at]);
            let value = rounded(value, self.columns[*at].ty);
            let (column, equals) = (self.columns[*at].id, &self.equality[*at]);
            let same_text = format!("{name}::text IS NOT DISTINCT FROM {value}::text");
            let is_indexed = self
                .table
                .ordered_indexes()
                .any(|index| index.columns.iter().any(|part| part.column == column));
            match &old[*at] {
                _ if self.is_unique => format!("{name} {equals} {value}"),
                _ if !is_indexed => same_text,
                Value::Null | Value::Unchanged => format!("{name} IS NULL AND {same_text}"),
                _ => format!("{name} {equals} {value} AND {same_text}"),
            }
        };
        let all = self.key.iter().map(equal).collect::<Vec<_>>().join(" AND ");
        Ok(if self.is_unique {
            all
        } else {
            format!("ctid = (SELECT ctid FROM {} WHERE {all} LIMIT 1) AND {all}", self.only())
        })
    }
}

/// A value as a column has stored it. The publisher's column may have more digits, or fewer.
fn rounded(value: String, ty: SqlType) -> String {
    let rounds = matches!(
        types::element_of(ty.oid).unwrap_or(ty.oid),
        oid::NUMERIC | oid::TIMESTAMP | oid::TIMESTAMPTZ | oid::TIME | oid::TIMETZ | oid::INTERVAL
    );
    match rounds && ty.typmod >= 0 {
        true => format!("CAST({value} AS {})", types::format_type(ty.oid, ty.typmod)),
        false => value,
    }
}

/// The operators of an extension's type are in its schema, which is not in the search path.
fn equality(catalog: &CatalogSnapshot, column: &Column) -> String {
    let oid = types::plain_type(column.ty).oid;
    let own = catalog.get::<Type>(oid).filter(|ty| matches!(ty.body, TypeBody::Coded(_)));
    let schema = own.and_then(|ty| catalog.schema(ty.schema));
    schema.map_or_else(
        || "=".to_owned(),
        |schema| format!("OPERATOR({}.=)", identifier(&schema.name)),
    )
}

fn is_fixed(column: &Column) -> bool {
    column.identity == Some(Identity::Always)
}
