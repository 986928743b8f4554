//! IMPORT FOREIGN SCHEMA: the tables of another server as CREATE FOREIGN TABLE.

use super::connection::text_of;
use super::mapped::Mapped;
use super::options::{check_handler, required_boolean};
use super::{literal, quoted};
use crate::resolve::statement_context::StatementContext;
use catalog::{ForeignOptions, ForeignServer};
use replication::remote::Row;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// A row for each column, and for each table without any.
const COLUMNS: &str = "SELECT c.relname, a.attname, format_type(a.atttypid, a.atttypmod), a.attnotnull, \
        pg_get_expr(d.adbin, d.adrelid), a.attgenerated, ln.nspname, l.collname \
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
    LEFT JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped \
    LEFT JOIN pg_attrdef d ON d.adrelid = c.oid AND d.adnum = a.attnum \
    LEFT JOIN pg_collation l ON l.oid = a.attcollation AND l.collname <> 'default' \
    LEFT JOIN pg_namespace ln ON ln.oid = l.collnamespace \
    WHERE c.relkind IN ('r', 'p', 'v', 'm', 'f')";

/// What the statement says.
pub struct Import<'a> {
    pub server: &'a Arc<ForeignServer>,
    pub remote: &'a str,
    pub local: &'a str,
    /// The tables of LIMIT TO (true) or of EXCEPT.
    pub tables: Option<(bool, Vec<String>)>,
    pub options: ForeignOptions,
}

/// What columns bring along.
struct Parts {
    collation: bool,
    default: bool,
    generated: bool,
    not_null: bool,
}

impl Import<'_> {
    /// The name and the definition of each table.
    pub async fn statements(&self, view: &StatementContext) -> SqlResult<Vec<(String, String)>> {
        check_handler(view, self.server)?;
        let (parts, schema) = (self.parts()?, literal(self.remote));
        let mapped = Mapped::of(view, self.server, view.role).await?;
        let found = format!("SELECT 1 FROM pg_namespace WHERE nspname = {schema}");
        if mapped.request(&found).await?.rows.is_empty() {
            let (schema, server) = (self.remote, &self.server.name);
            let message =
                format!("schema \"{schema}\" is not present on foreign server \"{server}\"");
            return Err(SqlError::new(sqlstate::FDW_SCHEMA_NOT_FOUND, message));
        }

        // Partitions are read through their tables, unless they are asked for.
        let listed = |names: &[String]| names.iter().map(|own| literal(own)).collect::<Vec<_>>();
        let choice = match &self.tables {
            Some((true, names)) => format!("c.relname IN ({})", listed(names).join(", ")),
            Some((false, names)) => {
                format!("NOT c.relispartition AND c.relname NOT IN ({})", listed(names).join(", "))
            }
            None => "NOT c.relispartition".to_owned(),
        };
        let sql =
            format!("{COLUMNS} AND n.nspname = {schema} AND {choice} ORDER BY c.relname, a.attnum");
        let rows = mapped.request(&sql).await?.rows;
        rows.chunk_by(|a, b| a.first() == b.first()).map(|own| self.table(own, &parts)).collect()
    }

    fn parts(&self) -> SqlResult<Parts> {
        let mut parts = Parts { collation: true, default: false, generated: true, not_null: true };
        for (name, value) in &self.options.0 {
            let part = match name.as_str() {
                "import_collate" => &mut parts.collation,
                "import_default" => &mut parts.default,
                "import_generated" => &mut parts.generated,
                "import_not_null" => &mut parts.not_null,
                _ => {
                    let message = format!("invalid option \"{name}\"");
                    return Err(SqlError::new(sqlstate::FDW_INVALID_OPTION_NAME, message));
                }
            };
            *part = required_boolean(name, value)?;
        }
        Ok(parts)
    }

    fn table(&self, rows: &[Row], parts: &Parts) -> SqlResult<(String, String)> {
        let name = field(&rows[0], 0)?.unwrap_or_default();
        let columns = rows.iter().filter_map(|row| column(row, parts).transpose());
        let sql = format!(
            "CREATE FOREIGN TABLE {}.{} ({}) SERVER {} OPTIONS (schema_name {}, table_name {})",
            quoted(self.local),
            quoted(name),
            columns.collect::<SqlResult<Vec<_>>>()?.join(", "),
            quoted(&self.server.name),
            literal(self.remote),
            literal(name),
        );
        Ok((name.to_owned(), sql))
    }
}

fn field(row: &Row, at: usize) -> SqlResult<Option<&str>> {
    row.get(at).and_then(|value| value.as_deref()).map(text_of).transpose()
}

fn column(row: &Row, parts: &Parts) -> SqlResult<Option<String>> {
    let Some((name, ty)) = field(row, 1)?.zip(field(row, 2)?) else { return Ok(None) };
    let mut sql = format!("{} {ty} OPTIONS (column_name {})", quoted(name), literal(name));
    if let Some((schema, name)) = field(row, 6)?.zip(field(row, 7)?).filter(|_| parts.collation) {
        sql += &format!(" COLLATE {}.{}", quoted(schema), quoted(name));
    }

    match (field(row, 4)?, field(row, 5)?.unwrap_or_default()) {
        (Some(value), "") if parts.default => sql += &format!(" DEFAULT {value}"),
        (Some(value), "s") if parts.generated => {
            sql += &format!(" GENERATED ALWAYS AS ({value}) STORED")
        }
        _ => {}
    }
    if parts.not_null && field(row, 3)? == Some("t") {
        sql += " NOT NULL";
    }
    Ok(Some(sql))
}
