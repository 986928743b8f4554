//! Fields of composite types, and columns of tables whose rows are values elsewhere: texts that read them keep
//! them or go with them, and name them anew after a RENAME.

use super::super::Ddl;
use super::texts::{texts_of, users_of};
use binder::FieldOf;
use binder::notes::spliced;
use catalog::{Descriptor, Oid, Table, Type};
use sql::common::quote;
use sql::depend::{Address, FUNCTION, Graph, Kind, POLICY, RELATION, RULE, TYPE};
use types::{SqlError, SqlResult};

/// A type with fields: its OID, and the address of the type or table whose it is.
pub(crate) type Row = (Oid, Address);

impl Ddl<'_> {
    /// The row type of a table, if others have values of it.
    pub(crate) fn used_row(&mut self, table: &Table) -> Option<Row> {
        let graph = Graph::new(&self.view().catalog);
        let users = graph.dependents(table.row_type);
        let is_used = table.row_type != 0 && users.iter().any(|edge| edge.kind == Kind::Normal);
        is_used.then(|| (table.row_type, Address::new(RELATION, table.oid)))
    }

    /// With CASCADE, what reads a field is dropped. `shown`: the field as messages name it.
    pub(crate) async fn leave_field(
        &mut self,
        (ty, of): Row,
        name: &str,
        shown: &str,
        cascade: bool,
    ) -> SqlResult<()> {
        let view = self.view();
        let field = FieldOf { ty, name };
        let mut readers: Vec<Address> = Vec::new();
        for mut user in users_of(&view, of) {
            // A view over one that reads the field needs that view.
            let is_found = |oid| readers.contains(&Address::new(RELATION, oid));
            if let Descriptor::View(view) = &user
                && view.sources.iter().any(|source| is_found(source.oid))
            {
                continue;
            }
            for text in texts_of(&mut user) {
                if text.reads(&view, field) {
                    readers.extend(text.owners);
                }
            }
        }
        self.drop_readers(&readers, shown, cascade).await?;
        self.encode_values((ty, of)).await
    }

    /// Encodes the missing values and partition bounds of a type that an earlier release has kept as text, whose
    /// fields count by their places.
    async fn encode_values(&mut self, (ty, of): Row) -> SqlResult<()> {
        let view = self.view();
        for user in users_of(&view, of) {
            let Descriptor::Table(table) = user else { continue };
            let parent = table.parents.first().and_then(|parent| view.catalog.table(*parent));
            let key = parent.and_then(|parent| parent.partition_key.as_ref());

            if table.with_encoded_values(ty, key) != *table {
                let old = self.lock_table(table.oid).await?;
                self.replace_table(&old, old.with_encoded_values(ty, key)).await?;
            }
        }
        Ok(())
    }

    /// Fails if a query or a function reads a field: it has been bound to its type.
    pub(crate) fn check_field_readers(&mut self, (ty, of): Row, name: &str) -> SqlResult<()> {
        let view = self.view();
        for mut user in users_of(&view, of) {
            let is_index = |oid| view.catalog.index(oid).is_some();
            let texts = texts_of(&mut user).into_iter();
            let readers = texts.filter(|text| text.reads(&view, FieldOf { ty, name }));

            for reader in readers.flat_map(|text| text.owners) {
                let place = match reader.class {
                    RULE | RELATION if reader.part == 0 && !is_index(reader.oid) => {
                        "by a view or rule"
                    }
                    FUNCTION => "by a function or procedure",
                    POLICY => "in a policy definition",
                    _ => continue,
                };
                return Err(SqlError::not_supported(format!(
                    "cannot alter type of a column used {place}"
                )));
            }
        }
        Ok(())
    }

    /// The objects that need a type and have a text that cannot be bound.
    pub(super) fn broken_users(&mut self, ty: &Type) -> Vec<Descriptor> {
        let view = self.view();
        let mut users = users_of(&view, Address::new(TYPE, ty.oid));
        users.retain_mut(|user| texts_of(user).iter().any(|text| !text.can_be_bound(&view)));
        users
    }

    /// Fails if a change of the fields has made a text meaningless, for example `ROW(1, 2)::pair` by a third field.
    /// `before`: what [`Ddl::broken_users`] has answered before the change.
    pub(super) fn check_users_hold(&mut self, ty: &Type, before: &[Descriptor]) -> SqlResult<()> {
        let is_new = |user: &Descriptor| before.iter().all(|known| known.oid() != user.oid());
        let Some(user) = self.broken_users(ty).into_iter().find(is_new) else { return Ok(()) };

        let hint =
            "Drop that default, constraint, view or function, and create it again afterwards.";
        Err(fields_needed(&ty.name, user.name()).with_hint(hint))
    }

    /// Texts name the fields that they read. They are bound while the field still has its old name.
    pub(crate) async fn rename_field(
        &mut self,
        (ty, of): Row,
        from: &str,
        to: &str,
    ) -> SqlResult<()> {
        let view = self.view();
        let (field, to) = (FieldOf { ty, name: from }, quote::identifier(to));
        for mut user in users_of(&view, of) {
            if texts_of(&mut user).iter().all(|text| text.places(&view, field).is_empty()) {
                continue;
            }

            // Another session may have changed the object meanwhile.
            let old = self.lock(user.oid()).await?;
            let mut new = old.clone();
            for text in texts_of(&mut new) {
                let places = text.places(&view, field).into_iter();
                let edits: Vec<_> = places.map(|place| (place, to.clone())).collect();
                *text.text = spliced(text.text.as_str(), &edits);
            }
            self.replace(&old, new).await?;
        }
        Ok(())
    }
}

fn fields_needed(ty: &str, user: &str) -> SqlError {
    SqlError::not_supported(format!(
        "cannot alter type \"{ty}\" because the definition of \"{user}\" needs its fields as they are"
    ))
}
