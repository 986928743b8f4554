//! What CREATE TABLE takes over from the tables that it inherits from.

use super::errors::conflicting_check;
use crate::Ddl;
use crate::alter_column::type_text;
use crate::constraints::sort_checks;
use crate::rename::missing_column;
use crate::table_facts::inheritable_checks;
use catalog::{Check, Oid, Table};
use grammar::ast::ColumnDef;
use grammar::renumbered;
use sql::common::names::fold;
use std::collections::BTreeMap;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// A column that several parents have with different defaults needs one of its own. `own`: the columns that
    /// the statement gives a default.
    pub(crate) fn check_defaults_agree(
        &mut self,
        parents: &[Arc<Table>],
        own: &[&str],
    ) -> SqlResult<()> {
        let mut known: BTreeMap<&str, (&str, &Table)> = BTreeMap::new();
        let columns = parents
            .iter()
            .flat_map(|parent| parent.visible_columns().map(move |column| (&**parent, column)));
        for (parent, column) in columns {
            let Some(default) = &column.default else { continue };

            // The default of the first parent counts, and the others have to agree with it.
            let default = (default.as_str(), parent);
            let first = *known.entry(&column.name).or_insert(default);
            if first.0 == default.0
                || own.contains(&column.name.as_str())
                || self.say_the_same(first, default)?
            {
                continue;
            }
            return Err(conflicting_defaults(&column.name));
        }
        Ok(())
    }

    /// A column definition with the type that the column has from the parents: partitions name columns
    /// without one.
    pub(crate) fn with_type(&self, def: &ColumnDef, table: &Table) -> SqlResult<ColumnDef> {
        // Only partitions and typed tables have columns without a type in their definition.
        if def.data_type.is_some() {
            return Ok(def.clone());
        }
        let name = fold(&def.name);
        let column = table.column_named(&name).ok_or_else(|| missing_column(&name))?;

        // The parser makes the form in which a definition names this type.
        let data_type = Some(grammar::parse_data_type(&type_text(column.ty))?);
        Ok(ColumnDef { data_type, ..def.clone() })
    }

    /// Gives a new table the checks of a parent.
    pub(crate) async fn inherit_checks(
        &mut self,
        table: &mut Table,
        parent: &Table,
    ) -> SqlResult<()> {
        for check in inheritable_checks(parent) {
            let expr = in_child(&check.expr, parent, table)?;
            let (relation, is_partition) = (table.name.clone(), table.is_partition());
            if let Some(at) = table.checks.iter().position(|known| known.name == check.name) {
                let is_same = self.say_the_same((&table.checks[at].expr, table), (&expr, table))?;
                join_check(&mut table.checks[at], check, &relation, is_same, is_partition)?;
                self.notice_merged_check(&check.name);
                continue;
            }

            let oid = self.new_oid().await?;
            let is_inherited = true;
            table.checks.push(Check {
                oid,
                expr,
                is_inherited,
                is_not_valid: check.is_not_enforced,
                ..check.clone()
            });
        }

        sort_checks(table);
        Ok(())
    }

    /// Makes the parents know their new child, and gives a partition the indexes and foreign keys that the
    /// partitioned table has.
    pub(crate) async fn join_family(
        &mut self,
        child: Oid,
        parents: &[Arc<Table>],
    ) -> SqlResult<()> {
        for parent in parents {
            let old = self.lock_table(parent.oid).await?;
            let mut new = (*old).clone();

            // The list is written anyway, so children that are gone can leave it now.
            self.list_children_without(&mut new, child);
            new.children.push(child);
            let parent = self.replace_table(&old, new).await?;
            if parent.is_partitioned() {
                self.complete_partition(&parent, child, Some(child)).await?;
            }
        }
        Ok(())
    }

    /// Leaves only the other children in the list of a parent.
    pub(super) fn list_children_without(&mut self, parent: &mut Table, child: Oid) {
        let view = self.view();
        let children = view.catalog.children(parent).map(|own| own.oid);
        parent.children = children.filter(|oid| *oid != child).collect();
    }
}

/// Joins an inherited check with one of the same name that the new table has.
fn join_check(
    known: &mut Check,
    check: &Check,
    relation: &str,
    is_same: bool,
    is_partition: bool,
) -> SqlResult<()> {
    // The tables below need the inherited check too, which NO INHERIT would prevent.
    if known.no_inherit {
        return Err(conflicting_check(
            &check.name,
            "inherited",
            &format!("relation \"{relation}\""),
        ));
    }
    if known.is_not_enforced && !check.is_not_enforced {
        // Of several parents, one that enforces it is enough.
        if !known.is_inherited {
            return Err(conflicting_check(
                &check.name,
                "NOT ENFORCED",
                &format!("relation \"{relation}\""),
            ));
        }
        (known.is_not_enforced, known.is_not_valid) = (false, false);
    }

    // A partition has nothing of its own.
    known.is_inherited |= is_partition;

    // Checks of the same name become one, so they must say the same.
    if !is_same {
        let message = format!(
            "check constraint name \"{}\" appears multiple times but with different \
             expressions",
            check.name
        );
        return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
    }
    Ok(())
}

/// A stored expression of a parent over the columns of a child, or of another table with columns of the same names.
pub(crate) fn in_child(stored: &str, parent: &Table, child: &Table) -> SqlResult<String> {
    let there = |number: i16| {
        let column = parent.columns.iter().find(|column| column.attnum == number)?;
        child.column_named(&column.name).map(|column| column.attnum)
    };
    renumbered(stored, there).ok_or_else(|| {
        SqlError::internal(format!("\"{}\" lacks a column of \"{}\"", child.name, parent.name))
    })
}

fn conflicting_defaults(column: &str) -> SqlError {
    let message = format!("column \"{column}\" inherits conflicting default values");
    SqlError::new(sqlstate::INVALID_COLUMN_DEFINITION, message)
        .with_hint("To resolve the conflict, specify a default explicitly.")
}
