//! ALTER INDEX.

use crate::ddl::messages::not_of_kind;
use crate::ddl::{Ddl, storage_options};
use crate::session::names::fold;
use catalog::{ColumnId, Oid, Table};
use grammar::utility::IndexChange;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// ALTER INDEX.
    pub(in crate::ddl) async fn alter_index(
        &mut self,
        found: catalog::Relation,
        change: &IndexChange,
    ) -> SqlResult<()> {
        // It renames other relations too.
        if let IndexChange::Rename(to) = change {
            return self.rename_relation(&found, fold(to)).await;
        }
        let catalog::Relation::Index(table, index) = found else {
            return Err(not_of_kind(found.name(), "an index"));
        };
        let old = self.lock_table(table.oid).await?;
        let mut new = (*old).clone();

        // Only the column of an expression has a target of its own in the index.
        if let IndexChange::Statistics { column, target } = change {
            self.count_index_column(&mut new, index, (*column, *target))?;
        } else if let Some(found) = new.all_indexes_mut().find(|known| known.oid == index) {
            match change {
                IndexChange::Set(options) => {
                    storage_options::set_of_index(&mut found.options, options, found.method)?;
                }
                IndexChange::Reset(options) => {
                    storage_options::reset(&mut found.options, &storage_options::names(options));
                }
                _ => return Ok(()),
            }
        }
        self.replace_table(&old, new).await.map(|_| ())
    }

    /// ALTER INDEX … ALTER COLUMN … SET STATISTICS. Columns of the table have their own targets.
    fn count_index_column(
        &self,
        table: &mut Table,
        index: Oid,
        (number, target): (i64, i64),
    ) -> SqlResult<()> {
        if !(1..=i64::from(i16::MAX)).contains(&number) {
            let message = "column number must be in range from 1 to 32767";
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        let Some(index) = table.index_by_oid(index).cloned() else { return Ok(()) };
        let name = &index.name;
        let at = usize::try_from(number - 1).unwrap_or(usize::MAX);

        // PostgreSQL numbers the columns of the key first, then those of INCLUDE.
        let ids: Vec<ColumnId> =
            index.columns.iter().map(|key| key.column).chain(index.include.clone()).collect();
        let found = ids.get(at).and_then(|id| table.columns.iter_mut().find(|c| c.id == *id));
        let Some(column) = found else {
            let message = format!("column number {number} of relation \"{name}\" does not exist");
            return Err(SqlError::new(sqlstate::UNDEFINED_COLUMN, message));
        };

        if !column.is_hidden {
            return Err(not_an_expression(&column.name, name));
        }

        // -1 stands for the default target.
        column.statistics_target = i32::try_from(target).ok().filter(|target| *target >= 0);
        Ok(())
    }
}

fn not_an_expression(column: &str, index: &str) -> SqlError {
    let message = format!(
        "cannot alter statistics on non-expression column \"{column}\" of index \"{index}\""
    );
    SqlError::not_supported(message).with_hint("Alter statistics on table column instead.")
}
