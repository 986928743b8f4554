//! The triggers of TRUNCATE.

use crate::ddl::Ddl;
use crate::session::{internal, language};
use catalog::{Column, Table, Trigger, TriggerTiming};
use executor::{TransitionTables, TriggerEvent};
use std::sync::Arc;
use types::{Datum, Field, RowType, SqlResult};

impl Ddl<'_> {
    /// Runs the triggers of TRUNCATE.
    pub(in crate::ddl) async fn fire_truncate(
        &mut self,
        tables: &[Arc<Table>],
        timing: TriggerTiming,
    ) -> SqlResult<()> {
        for table in tables {
            // The code of a trigger may name the columns of the table, though TRUNCATE gives it no row.
            let row_type = row_type_of(table);
            let runs = |trigger: &&Trigger| trigger.on_truncate && trigger.timing == timing;
            for trigger in table.triggers.iter().filter(runs) {
                self.fire_one(table, trigger, row_type.clone()).await?;
            }
        }

        Ok(())
    }

    /// Runs one trigger, if its condition holds.
    async fn fire_one(
        &mut self,
        table: &Arc<Table>,
        trigger: &Trigger,
        row_type: Arc<RowType>,
    ) -> SqlResult<()> {
        // An earlier trigger may have changed the catalog, so each one takes a new view.
        let (view, schema) = (self.view(), self.schema_name(table));

        // No row belongs to the condition, so a query without a table can compute it.
        if let Some(condition) = &trigger.condition {
            let query = format!("SELECT {condition}");
            let rows = internal::query(self.shared, self.tx, &view, &query).await?;
            if !matches!(rows.first().and_then(|row| row.first()), Some(Datum::Bool(true))) {
                return Ok(());
            }
        }

        // TRUNCATE does not read the rows, so there are none for the function.
        let firing = executor::Firing {
            relation: table.oid,
            name: &table.name,
            schema: &schema,
            trigger,
            event: TriggerEvent::Truncate,
            old: None,
            new: None,
            tables: TransitionTables::default(),
            row_type: Some(row_type),
        };
        let fired = language::fire(&view, &firing, self.tx).await;
        fired.map_err(|error| self.failed(error)).map(|_| ())
    }
}

fn row_type_of(table: &Table) -> Arc<RowType> {
    let field = |column: &Column| Field { name: column.name.as_str().into(), ty: column.ty };
    Arc::new(RowType { fields: table.visible_columns().map(field).collect() })
}
