//! ALTER TABLE … ALTER, VALIDATE and DROP CONSTRAINT.

use crate::Ddl;
use crate::columns::has_constraint;
use crate::table_facts::{constraints_of, find_check};
use catalog::{Check, ForeignKey, Table, TableLock};
use sql::depend::{Address, CONSTRAINT};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// ALTER CONSTRAINT: when a foreign key is checked. `modes`: DEFERRABLE, INITIALLY DEFERRED.
    pub(crate) async fn alter_constraint(
        &mut self,
        table: catalog::Oid,
        name: &str,
        modes: (bool, bool),
    ) -> SqlResult<()> {
        let old = self.lock_table(table).await?;
        let Some(key) = old.foreign_keys.iter().find(|key| key.name == name) else {
            return Err(no_foreign_key(&old, name));
        };

        // This key belongs to that of a table above, and changes with it.
        if key.parent != 0 {
            return Err(self.derived(&old, key));
        }
        self.set_modes(table, key.oid, modes).await
    }

    /// The error for a foreign key that stands for another one.
    fn derived(&mut self, table: &Table, key: &ForeignKey) -> SqlError {
        let view = self.view();

        // `parent` is the OID of the declared key, which belongs to another table.
        let above = match view.catalog.object_with(key.parent) {
            Some(catalog::Descriptor::Table(above)) => {
                let declared = above.foreign_keys.iter().find(|other| other.oid == key.parent);
                declared.map(|declared| (declared.name.clone(), above.name.clone()))
            }
            _ => None,
        };
        let (above, of) = above.unwrap_or_default();
        let (name, table) = (&key.name, &table.name);
        let message = format!("cannot alter constraint \"{name}\" on relation \"{table}\"");
        SqlError::internal(message)
            .with_detail(format!(
                "Constraint \"{name}\" is derived from constraint \"{above}\" of relation \"{of}\"."
            ))
            .with_hint("You may alter the constraint it derives from, instead.")
    }

    /// ALTER TABLE … VALIDATE CONSTRAINT: reads the rows that were there before the constraint.
    pub(crate) async fn validate_constraint(
        &mut self,
        oid: catalog::Oid,
        name: &str,
    ) -> SqlResult<()> {
        // Rows that are written meanwhile are held to the constraint already.
        self.fence_as(oid, TableLock::ShareUpdateExclusive).await?;
        let table = self.lock_table(oid).await?;

        if let Some(check) = find_check(&table, name) {
            return self.validate_with_children(&table, check).await;
        }

        if let Some(key) = table.foreign_keys.iter().find(|key| key.name == name) {
            if !key.is_not_valid {
                return Ok(());
            }
            self.validate_foreign_key(&table, key).await?;
            let mut new = (*table).clone();
            let keys = new.foreign_keys.iter_mut().filter(|key| key.name == name);
            keys.for_each(|key| key.is_not_valid = false);
            return self.replace_table(&table, new).await.map(|_| ());
        }

        // Keys with an index are always valid.
        if has_constraint(&table, name) {
            return Err(not_constraint_of_kind(&table, name, "foreign key or check"));
        }
        Err(no_constraint(&table, name))
    }

    /// VALIDATE CONSTRAINT for a CHECK.
    async fn validate_with_children(&mut self, table: &Arc<Table>, check: &Check) -> SqlResult<()> {
        let name = &check.name;

        // PostgreSQL lets a statement validate a constraint twice.
        if !check.is_not_valid {
            return Ok(());
        }

        // The tables below have the same check for rows of their own.
        for child in table.children.iter().filter(|_| !check.no_inherit) {
            if self.view().catalog.table(*child).is_some() {
                Box::pin(self.validate_constraint(*child, name)).await?;
            }
        }
        self.validate_check(table, Some(check)).await?;
        let mut new = (**table).clone();
        new.checks.iter_mut().filter(|c| c.name == *name).for_each(|c| c.is_not_valid = false);
        self.replace_table(table, new).await.map(|_| ())
    }

    pub(crate) async fn drop_constraint(
        &mut self,
        oid: catalog::Oid,
        name: &str,
        if_exists: bool,
        cascade: bool,
    ) -> SqlResult<()> {
        let known = self.lock_table(oid).await?;
        if !has_constraint(&known, name) {
            return self.skip_if_exists(no_constraint(&known, name), if_exists);
        }

        // The referenced table loses its part of the constraint, too.
        let view = self.view();
        for key in known.foreign_keys.iter().filter(|key| key.name == name) {
            if let Some(referenced) = view.catalog.table(key.references) {
                self.check_settled("ALTER TABLE", referenced)?;
            }
        }

        // Dependencies know a constraint by its OID, not by its name.
        let named = constraints_of(&known).filter(|(known, _)| *known == name);
        let named: Vec<_> = named.map(|(_, oid)| Address::new(CONSTRAINT, oid)).collect();
        self.drop_with_dependents(&named, cascade).await
    }
}

/// The error for a foreign key that is missing.
fn no_foreign_key(old: &Table, name: &str) -> SqlError {
    // PostgreSQL has another error for a constraint that exists but is of another kind.
    match has_constraint(old, name) {
        true => not_constraint_of_kind(old, name, "foreign key"),
        false => no_constraint(old, name),
    }
}

fn no_constraint(table: &Table, name: &str) -> SqlError {
    let message = format!("constraint \"{name}\" of relation \"{}\" does not exist", table.name);
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}

fn not_constraint_of_kind(table: &Table, name: &str, kind: &str) -> SqlError {
    let message =
        format!("constraint \"{name}\" of relation \"{}\" is not a {kind} constraint", table.name);
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
}
