//! ALTER TABLE … ALTER, VALIDATE and DROP CONSTRAINT.

use crate::Ddl;
use crate::columns::has_constraint;
use crate::inherit::{KeyChange, not_with_only};
use crate::table_facts::find_check;
use catalog::{Check, ForeignKey, Table, TableLock};
use grammar::ast::ConstraintChange;
use sql::depend::{Address, CONSTRAINT};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// ALTER CONSTRAINT.
    pub(crate) async fn alter_constraint(
        &mut self,
        table: catalog::Oid,
        name: &str,
        change: ConstraintChange,
        is_only: bool,
    ) -> SqlResult<()> {
        let old = self.lock_table(table).await?;
        let is_18 = self.view.version.is_18();
        if is_only && old.is_partitioned() && is_18 {
            return Err(not_with_only("constraint must be altered in child tables too"));
        }

        // In PostgreSQL 15 a statement without clauses means NOT DEFERRABLE.
        let is_bare = change == ConstraintChange::default() && !is_18;
        let deferral = change.deferral.or(is_bare.then(Default::default));
        let (key, not_null) = (
            old.foreign_keys.iter().find(|key| key.name == name),
            self.find_not_null(&old, name, false),
        );
        if change.no_inherit == Some(true) && not_null.is_none() && !is_18 {
            return Err(SqlError::not_supported(
                "FOREIGN KEY constraints cannot be marked NO INHERIT",
            ));
        }
        check_changeable(&old, name, ConstraintChange { deferral, ..change }, not_null.is_some())?;
        if let Some((position, no_inherit)) = not_null.zip(change.no_inherit) {
            return self.set_no_inherit(old.clone(), position, no_inherit).await;
        }
        let Some(key) = key else { return Ok(()) };

        // This key belongs to that of a table above, and changes with it.
        if key.parent != 0 {
            return Err(self.derived(&old, key));
        }

        let is_enforced = change.is_enforced.filter(|wanted| *wanted == key.is_not_enforced);
        if is_enforced.is_some()
            && let Some(parent) = self.view().catalog.table(key.references).cloned()
        {
            // Who deletes referenced rows has to know whether references count.
            self.check_settled("ALTER TABLE", &parent)?;
            self.fence_all_below(table, TableLock::ShareRowExclusive).await?;
            self.fence_all_below(parent.oid, TableLock::ShareRowExclusive).await?;
        }
        self.change_key(table, key.oid, KeyChange { deferral, is_enforced, is_valid: is_enforced })
            .await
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
        let code = if view.version.is_18() {
            sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE
        } else {
            sqlstate::INTERNAL_ERROR
        };
        SqlError::new(code, message)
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
            check_enforced(check.is_not_enforced)?;
            return self.validate_with_children(&table, check).await;
        }

        if let Some(key) = table.foreign_keys.iter().find(|key| key.name == name) {
            check_enforced(key.is_not_enforced)?;
            if !key.is_not_valid {
                return Ok(());
            }
            return self.change_key(oid, key.oid, KeyChange::VALIDATE).await;
        }
        if let Some(position) = self.find_not_null(&table, name, false) {
            return self.make_not_null_valid(oid, position, &table.columns[position]).await;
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
        let view = self.view();
        for child in view.catalog.children(table).filter(|_| !check.no_inherit) {
            Box::pin(self.validate_constraint(child.oid, name)).await?;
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
        if let Some(position) = self.find_not_null(&known, name, if_exists) {
            return self.drop_not_null(&known, position).await;
        }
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
        let named = known.constraints().filter(|(known, _)| *known == name);
        let named: Vec<_> = named.map(|(_, oid)| Address::new(CONSTRAINT, oid)).collect();
        self.drop_with_dependents(&named, cascade).await
    }
}

/// Fails unless the table has a constraint of this name, and one of the kind that a change is for.
fn check_changeable(
    table: &Table,
    name: &str,
    change: ConstraintChange,
    is_not_null: bool,
) -> SqlResult<()> {
    let is_key = table.foreign_keys.iter().any(|key| key.name == name);

    Err(if !is_not_null && !has_constraint(table, name) {
        no_constraint(table, name)
    } else if change.deferral.is_some() && !is_key {
        not_constraint_of_kind(table, name, "foreign key")
    } else if change.is_enforced.is_some() && !is_key {
        let message = format!(
            "cannot alter enforceability of constraint \"{name}\" of relation \"{}\"",
            table.name
        );
        SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
    } else if change.no_inherit.is_some() && !is_not_null {
        not_constraint_of_kind(table, name, "not-null")
    } else {
        return Ok(());
    })
}

fn check_enforced(is_not_enforced: bool) -> SqlResult<()> {
    match is_not_enforced {
        true => Err(SqlError::new(
            sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE,
            "cannot validate NOT ENFORCED constraint",
        )),
        false => Ok(()),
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
