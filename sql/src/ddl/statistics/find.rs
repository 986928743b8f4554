//! Existing statistics objects and their owners.

use crate::access::not_owner;
use crate::ddl::Ddl;
use crate::ddl::messages::no_object;
use crate::ddl::schema::{existing_schema, temporary_schema_oid};
use catalog::{NameKind, Oid, StatisticsObject};
use plan::CatalogView;
use sqlparser::ast::ObjectName;
use types::{SqlError, SqlResult};

impl Ddl<'_> {
    /// A statistics object has an owner of its own.
    pub(super) fn need_statistics_owner(&mut self, table: Oid, object: Oid) -> SqlResult<()> {
        let view = self.view();
        let object = self.statistics_object(table, object)?;

        // Those of earlier programs, and copies by LIKE, belong to the owner of the table.
        let of_table = view.catalog.table(table).map_or(0, |table| table.owner);
        let owner = if object.owner == 0 { of_table } else { object.owner };
        match view.is_superuser || view.current().has(owner) {
            true => Ok(()),
            false => Err(not_owner("statistics object", &object.name)),
        }
    }

    pub(super) fn statistics_object(
        &mut self,
        table: Oid,
        object: Oid,
    ) -> SqlResult<StatisticsObject> {
        let view = self.view();
        let mut objects = view.catalog.table(table).into_iter().flat_map(|table| &table.statistics);
        let found = objects.find(|known| known.oid == object).cloned();
        found.ok_or_else(|| SqlError::internal("a statistics object without its table"))
    }

    /// The table that a statistics object is a part of, and the object.
    pub(super) fn table_with_statistics(&mut self, name: &ObjectName) -> SqlResult<(Oid, Oid)> {
        let (schema, plain) = self.qualified(name)?;
        let view = self.view();
        let schemas: Vec<Oid> = match &schema {
            Some(schema) => {
                let found = existing_schema(&view, schema)?;
                view.check_schema(schema)?;
                vec![found.oid]
            }
            // Plain names are not looked for among temporary objects.
            None => {
                let temporary = temporary_schema_oid(&view);
                view.path.iter().copied().filter(|schema| Some(*schema) != temporary).collect()
            }
        };

        // The table may have objects of this name in other schemas as well.
        let named = |schema| {
            let table = view.catalog.named(NameKind::Statistics, schema, &plain)?;
            let mut objects = view.catalog.table(table)?.statistics.iter();
            let found = objects.find(|known| known.schema == schema && known.name == plain)?;
            Some((table, found.oid))
        };
        let found = schemas.into_iter().find_map(named);
        found.ok_or_else(|| no_object("statistics object", &name.to_string()))
    }
}
