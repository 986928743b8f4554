//! New types for columns of a table. The rows are written once.

use super::NewType;
use super::convert::{cast_text, is_widening};
use crate::ddl::Ddl;
use crate::ddl::place::unplaced;
use crate::ddl::rewrite::{Changed, RowChange};
use catalog::{Oid, Table};
use executor::Kv;
use types::{Datum, SqlResult};

/// Changes of several columns. Each of them sees the row as it was.
struct Together(Vec<(usize, Box<dyn RowChange>)>);

impl RowChange for Together {
    fn change<'a>(&'a mut self, row: Vec<Datum>, txn: &'a mut dyn Kv) -> Changed<'a> {
        // A single change can have the row itself. Several need a copy each.
        if self.0.len() == 1 {
            return self.0[0].1.change(row, txn);
        }
        Box::pin(async move {
            let mut out = row.clone();
            for (position, change) in &mut self.0 {
                // `ALTER a TYPE int USING b, ALTER b TYPE int USING a` swaps the two columns.
                let mut changed = change.change(row.clone(), &mut *txn).await?;
                out[*position] = std::mem::replace(&mut changed[*position], Datum::Null);
            }
            Ok(out)
        })
    }
}

impl Ddl<'_> {
    /// Gives columns of a table, and of no other one, new types. The rows are written once.
    pub(in crate::ddl) async fn set_types(
        &mut self,
        oid: Oid,
        types: &[NewType<'_>],
    ) -> SqlResult<()> {
        // No session may write values of the old types while the rows are changed.
        self.fence(oid).await?;
        let old = self.lock_table(oid).await?;
        let mut table = (*old).clone();

        // How the values change, and whether everything that uses the columns agrees.
        let mut changes: Vec<(usize, Box<dyn RowChange>)> = Vec::new();
        for new in types {
            let &NewType { position, ty: to, collation, using } = new;
            let column = &old.columns[position];
            let from = column.ty;
            let change = self.type_change(&old, new)?;

            table.columns[position].ty = to;
            set_collation(&mut table, position, collation);

            // Rows older than the column do not store it: the value that stands for theirs is cast
            // instead. With USING, every row is written anew.
            table.columns[position].missing = match &column.missing {
                Some(text) if using.is_none() => Some(cast_text(text, from, to)?),
                _ => None,
            };

            // Where both types store the values in the same way, the rows stay as they are.
            if using.is_some() || !is_widening(from, to) {
                changes.push((position, change));
            }
        }

        // Checked when all columns have their new types, since an expression may read several.
        for new in types {
            self.check_with_new_type(&table, new.position).map_err(unplaced)?;
        }

        if changes.is_empty() {
            return self.replace_table(&old, table).await.map(|_| ());
        }

        // Other sessions read the old rows until the commit, so the new ones get storage of their own.
        self.move_storage(&mut table).await?;
        let new = self.replace_table(&old, table).await?;
        self.rewrite(&old, &new, &mut Together(changes)).await?;

        // A check may be false for a value that has changed with its type.
        self.validate_checks(&new).await
    }
}

/// Gives a column another collation, and its keys in indexes with it.
fn set_collation(table: &mut Table, position: usize, collation: Oid) {
    let column = &mut table.columns[position];
    if column.collation == collation {
        return;
    }
    column.collation = collation;
    let id = column.id;
    let keys = table.indexes.iter_mut().flat_map(|index| index.columns.iter_mut());
    keys.filter(|key| key.column == id).for_each(|key| key.collation = collation);
}
