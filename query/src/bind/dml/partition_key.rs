//! The partition key of a table, over the rows of others and in words.

use crate::bind::expr::call_name::CallName;
use crate::bind::make_expr::{int8, null_test};
use crate::bind::scope::{Item, Scope};
use crate::bind::{BindContext, Binder, HostFunction, print_expression};
use crate::plan::expr::{Expr, ExprKind};
use crate::print::Style;
use catalog::descriptor::{Oid, PartitionKey, PartitionKeyPart, Table};
use functions::quote_identifier;
use types::{Settings, SqlError, SqlResult, SqlType};

impl Binder<'_> {
    /// The hash that a function of a user makes of a part of a partition key; NULL of NULL.
    pub(in crate::bind) fn hashed_by(&mut self, function: Oid, value: Expr) -> SqlResult<Expr> {
        // PostgreSQL uses one seed for the hashes of all partition keys.
        let seed = int8(functions::PARTITION_SEED as i64);
        let is_null = null_test(value.clone(), false);
        let name = CallName::of_oid(function, "hash");
        let hash = self.call(&name, vec![value, seed])?;
        let whens = vec![(is_null, Expr::null(SqlType::INT8))];
        let kind = ExprKind::Case { whens, otherwise: Some(Box::new(hash)) };
        Ok(Expr::new(kind, SqlType::INT8))
    }

    /// The parts of a partition key as SQL writes them.
    pub(super) fn key_names(&self, table: &Table) -> SqlResult<Vec<String>> {
        let catalog = self.context.catalog;
        let is_in_path = |function: &HostFunction| {
            let found = catalog.host_functions(None, &function.name);
            found.iter().any(|found| found.oid == function.oid)
        };
        let style = Style {
            settings: self.context.settings,
            relation: &|_| String::new(),
            is_in_path: &is_in_path,
            operator_schema: &|_, _| None,
            is_pretty: true,
            wrap: 0,
        };

        // Stored texts are written under these settings, and shown under those of the session.
        let settings = &Settings::default();
        let parts = table.partition_key.iter().flat_map(|key| &key.parts);
        let name = |part: &PartitionKeyPart| -> SqlResult<String> {
            let Some(stored) = &part.expression else {
                let column = table.column(part.column);
                return Ok(column.map_or_else(String::new, |c| quote_identifier(&c.name)));
            };
            let context = BindContext::new(stored, catalog, settings);
            let text = print_expression(Some(table), &context, &style)?;

            // Anything but a call has parentheses around it.
            let is_call = text.ends_with(')') && !text.starts_with('(');
            Ok(if is_call { text } else { format!("({text})") })
        };
        parts.map(name).collect()
    }

    /// The partition key of a table over a row of another one that has the same columns.
    pub(super) fn partition_key(
        &mut self,
        table: &Table,
        row_of: &Table,
        item: &Item,
    ) -> SqlResult<Vec<Expr>> {
        let Some(PartitionKey { parts, .. }) = &table.partition_key else { return Ok(Vec::new()) };
        let mut out = Vec::with_capacity(parts.len());
        for part in parts {
            let expr = self.key_part(part, table, row_of, item)?;

            // An operator class of a user has a hash function of its own: `HASH (a my_ops)`.
            out.push(match part.hash {
                0 => expr,
                function => self.hashed_by(function, expr)?,
            });
        }

        Ok(out)
    }

    fn key_part(
        &mut self,
        part: &PartitionKeyPart,
        table: &Table,
        row_of: &Table,
        item: &Item,
    ) -> SqlResult<Expr> {
        let lacks = || SqlError::internal("a partition lacks a column of the partition key");
        Ok(match &part.expression {
            None => {
                let name = table.column(part.column).map(|column| &column.name);
                let here = item.columns.iter().find(|known| Some(&known.name) == name);
                self.column_expr(here.ok_or_else(lacks)?.id)
            }
            Some(stored) => {
                // Columns have numbers of their own in each partition. Their names are the
                // same.
                let there = |number: i16| {
                    let column = table.columns.iter().find(|column| column.attnum == number)?;
                    row_of.column_named(&column.name).map(|column| column.attnum)
                };
                let text = grammar::renumbered(stored, there).ok_or_else(lacks)?;
                let scope = Scope::of(vec![item.clone()]);
                self.table_expression(&text, &scope)?
            }
        })
    }
}
