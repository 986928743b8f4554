//! `UPDATE pg_constraint SET convalidated = …`. As in PostgreSQL it changes the flag alone, and checks no rows.

use crate::Ddl;
use catalog::{Oid, TableLock, Type, TypeBody};
use sql::state::errors::catalog_changed;
use types::{SqlError, SqlResult};

impl Ddl<'_> {
    pub(crate) async fn mark_table_constraint(
        &mut self,
        table: Oid,
        constraint: Oid,
        is_valid: bool,
    ) -> SqlResult<()> {
        self.fence_as(table, TableLock::ShareUpdateExclusive).await?;
        let old = self.lock_table(table).await?;
        let mut new = (*old).clone();

        let checks =
            new.checks.iter_mut().map(|own| (own.oid, own.is_not_enforced, &mut own.is_not_valid));
        let keys = new
            .foreign_keys
            .iter_mut()
            .map(|own| (own.oid, own.is_not_enforced, &mut own.is_not_valid));
        match checks.chain(keys).find(|(oid, ..)| *oid == constraint) {
            Some((_, false, is_not_valid)) => *is_not_valid = !is_valid,
            _ => return Err(wrong_kind()),
        }
        self.replace_table(&old, new).await.map(|_| ())
    }

    pub(crate) async fn mark_domain_constraint(
        &mut self,
        domain: Oid,
        constraint: Oid,
        is_valid: bool,
    ) -> SqlResult<()> {
        if domain <= types::BUILT_IN_MAX {
            return Err(wrong_kind());
        }

        let ty = self.view().catalog.get::<Type>(domain).cloned().ok_or_else(catalog_changed)?;
        self.change_type(&ty, |ty| {
            let TypeBody::Domain(body) = &mut ty.body else { return Err(wrong_kind()) };
            let check = body.checks.iter_mut().find(|check| check.oid == constraint);
            check.ok_or_else(wrong_kind)?.is_not_valid = !is_valid;
            Ok(())
        })
        .await
    }
}

fn wrong_kind() -> SqlError {
    SqlError::not_supported(
        "convalidated can be changed only for enforced foreign keys and checks of users",
    )
}
