//! Relations with another name.

use crate::ddl::{Ddl, missing_relation};
use crate::session::errors::name_taken;
use catalog::acl::right;
use catalog::{Descriptor, NameKind};
use std::sync::Arc;
use types::SqlResult;

impl Ddl<'_> {
    /// ALTER VIEW and what else renames relations by ALTER TABLE.
    pub(in crate::ddl) async fn rename_relation(
        &mut self,
        relation: &catalog::Relation,
        name: String,
    ) -> SqlResult<()> {
        // The new name is one that the role might have given to a new relation.
        self.view().need_of(relation.schema(), right::CREATE)?;

        // The store finds the names of other objects alone, not those of the relation itself and its indexes.
        if self.view().catalog.relation(relation.schema(), &name).is_some() {
            return Err(name_taken(NameKind::Relation, &name));
        }
        match relation {
            catalog::Relation::Table(table) => self.rename_table(table.oid, name).await,
            // An index has no descriptor of its own: it is a part of its table's.
            catalog::Relation::Index(table, index) => {
                self.rename_index(table.oid, *index, name).await
            }
            catalog::Relation::View(view) => {
                // The lock reads the newest descriptor, and `view` may be older.
                let old = self.lock(view.oid).await?;
                let Descriptor::View(locked) = &old else {
                    return Err(missing_relation(None, &view.name));
                };
                let mut new = (**locked).clone();
                new.name = name;
                self.replace(&old, Descriptor::View(Arc::new(new))).await
            }
            catalog::Relation::Sequence(sequence) => {
                let old = self.lock(sequence.oid).await?;
                let Descriptor::Sequence(locked) = &old else {
                    return Err(missing_relation(None, &sequence.name));
                };
                let mut new = (**locked).clone();
                new.name = name;
                self.replace(&old, Descriptor::Sequence(Arc::new(new))).await
            }
        }
    }

    async fn rename_index(
        &mut self,
        table: catalog::Oid,
        index: catalog::Oid,
        name: String,
    ) -> SqlResult<()> {
        let old = self.lock_table(table).await?;
        let mut new = (*old).clone();
        if let Some(found) = new.all_indexes_mut().find(|i| i.oid == index) {
            // The index of a constraint has the constraint's name, so checks and foreign
            // keys must not have it.
            if found.is_constraint {
                self.check_constraint_is_new(&old, &name, true)?;
            }
            found.name = name;
        }
        self.replace_table(&old, new).await.map(|_| ())
    }
}
