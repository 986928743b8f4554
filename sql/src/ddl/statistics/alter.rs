//! ALTER STATISTICS.

use crate::ddl::{Ddl, is_missing};
use crate::session::names::fold;
use catalog::acl::right;
use catalog::{NameKind, Oid, StatisticsObject, Table};
use grammar::utility::StatisticsChange;
use sqlparser::ast::ObjectName;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(in crate::ddl) async fn alter_statistics(
        &mut self,
        name: &ObjectName,
        if_exists: bool,
        change: &StatisticsChange,
    ) -> SqlResult<()> {
        let (found, object) = match self.table_with_statistics(name) {
            Ok(found) => found,
            Err(error) if if_exists && is_missing(&error) => {
                // Other than DROP, ALTER does not say which part of the name is missing.
                self.skip(&format!("statistics object \"{name}\" does not exist"));
                return Ok(());
            }
            Err(error) => return Err(error),
        };
        self.need_statistics_owner(found, object)?;
        let old = self.lock_table(found).await?;
        let mut table: Table = (*old).clone();
        let Some(object) = table.statistics.iter_mut().find(|known| known.oid == object) else {
            return Err(SqlError::internal("a statistics object without its table"));
        };

        self.change_object(object, change)?;
        self.replace_table(&old, table).await.map(|_| ())
    }

    /// Changes a statistics object; its table is written by the caller.
    fn change_object(
        &mut self,
        object: &mut StatisticsObject,
        change: &StatisticsChange,
    ) -> SqlResult<()> {
        match change {
            StatisticsChange::Owner(to) => {
                let to = self.role_named(to)?;
                if object.owner != to.oid {
                    // A role can give the object only to roles that it is a member of.
                    self.view().need_membership(to.oid)?;
                    self.check_may_create_in(object.schema, &to)?;
                }
                object.owner = to.oid;
            }
            StatisticsChange::Target(target) => {
                // -1 stands for the default target.
                object.target = Some(self.target(*target)?).filter(|target| *target >= 0);
            }
            StatisticsChange::Rename(to) => {
                self.view().need_of(object.schema, right::CREATE)?;
                object.name = fold(to);
                self.check_statistics_are_new(object.schema, &object.name)?;
            }
            StatisticsChange::Schema(to) => {
                let schema = self.new_schema_of(object.schema, &fold(to))?;
                if schema != object.schema {
                    self.check_statistics_are_new(schema, &object.name)?;
                }
                object.schema = schema;
            }
        }
        Ok(())
    }

    fn check_statistics_are_new(&mut self, schema: Oid, name: &str) -> SqlResult<()> {
        let view = self.view();
        if view.catalog.named(NameKind::Statistics, schema, name).is_none() {
            return Ok(());
        }
        let schema = view.catalog.schema(schema).map_or("", |schema| &schema.name);
        let message = format!("statistics object \"{name}\" already exists in schema \"{schema}\"");
        Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message))
    }
}
