//! CREATE, ALTER and DROP STATISTICS.
//!
//! * `parts`: the columns, expressions and kinds of a statistics object.
//! * `find`: an existing one, and its owner.
//! * `alter`: ALTER STATISTICS.

mod alter;
mod find;
mod parts;

use super::{Ddl, is_missing};
use catalog::{NameKind, Oid, StatisticsObject, Table};
use grammar::utility::CreateStatistics;
use parts::kinds_of;
use sqlparser::ast::ObjectName;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn create_statistics(&mut self, create: &CreateStatistics) -> SqlResult<()> {
        let (schema, name) = self.schema_for(&create.name, false).await?;
        if self.has_statistics(schema.oid, &name, create.if_not_exists)? {
            return Ok(());
        }

        let Some(relation) = &create.table else {
            let message = "CREATE STATISTICS only supports relation names in the FROM clause";
            return Err(SqlError::not_supported(message));
        };
        let found = self.find_owned_stored(relation)?;
        let old = self.lock_table(found.oid).await?;
        let (columns, expressions) = self.statistics_parts(&old, &create.elements)?;

        let kinds = kinds_of(&create.kinds, &columns, &expressions)?;
        let oid = self.new_oid().await?;
        let mut table = (*old).clone();
        let object = StatisticsObject {
            oid,
            schema: schema.oid,
            name,
            columns,
            expressions,
            kinds,
            owner: self.view().role,
            ..Default::default()
        };
        table.statistics.push(object);
        self.replace_table(&old, table).await.map(|_| ())
    }

    /// True, with a notice, for an object that is there and that the statement names with IF NOT EXISTS.
    fn has_statistics(&mut self, schema: Oid, name: &str, if_not_exists: bool) -> SqlResult<bool> {
        if self.view().catalog.named(NameKind::Statistics, schema, name).is_some() {
            let message = format!("statistics object \"{name}\" already exists");
            if if_not_exists {
                self.skip(&message);
                return Ok(true);
            }
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        Ok(false)
    }

    pub(super) async fn drop_statistics(
        &mut self,
        names: &[ObjectName],
        if_exists: bool,
    ) -> SqlResult<()> {
        for name in names {
            let (found, object) = match self.table_with_statistics(name) {
                Ok(found) => found,
                Err(error) if if_exists && is_missing(&error) => {
                    self.skip(&error.message);
                    continue;
                }
                Err(error) => return Err(error),
            };

            // The owner of the schema may drop what is in it, too.
            let view = self.view();
            let schema = view.catalog.schema(self.statistics_object(found, object)?.schema);
            if !schema.is_some_and(|schema| view.current().has(schema.owner)) {
                self.need_statistics_owner(found, object)?;
            }

            self.remove_statistics(found, object).await?;
        }

        Ok(())
    }

    /// A statistics object is a part of its table's descriptor.
    pub(super) async fn remove_statistics(&mut self, table: Oid, object: Oid) -> SqlResult<()> {
        let old = self.lock_table(table).await?;
        let mut table: Table = (*old).clone();
        table.statistics.retain(|known| known.oid != object);
        self.replace_table(&old, table).await.map(|_| ())
    }

    pub(super) async fn comment_on_statistics(
        &mut self,
        name: &ObjectName,
        text: Option<String>,
    ) -> SqlResult<()> {
        let (found, object) = self.table_with_statistics(name)?;
        self.need_statistics_owner(found, object)?;
        let old = self.lock_table(found).await?;
        let mut table: Table = (*old).clone();
        for known in table.statistics.iter_mut().filter(|known| known.oid == object) {
            known.comment.clone_from(&text);
        }
        self.replace_table(&old, table).await.map(|_| ())
    }
}
