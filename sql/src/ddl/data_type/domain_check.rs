//! The constraints of domains.

use super::super::Ddl;
use super::super::names::free_name;
use crate::session::names::fold;
use crate::session::quote;
use binder::{BindContext, bind_domain_condition};
use catalog::{DomainBody, DomainCheck, Type};
use grammar::utility::DomainCondition;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn add_domain_check(
        &mut self,
        ty: &Type,
        body: &DomainBody,
        check: &DomainCondition,
    ) -> SqlResult<()> {
        // The type itself changes only after the stored values have been checked.
        let mut with_check = body.clone();
        self.add_domain_condition(&mut with_check, &ty.name, check)?;

        // NOT VALID leaves out the values that are there.
        if !check.is_not_valid {
            self.check_condition(ty, &check.condition.to_string()).await?;
        }
        let added = with_check.checks.pop();
        self.change_domain(ty, |body| body.checks.extend(added)).await
    }

    pub(super) async fn drop_domain_check(
        &mut self,
        ty: &Type,
        body: &DomainBody,
        name: &str,
        if_exists: bool,
    ) -> SqlResult<()> {
        if !has_check(body, name) {
            return self.skip_if_exists(no_constraint(ty, name), if_exists);
        }
        self.change_domain(ty, |body| body.checks.retain(|c| c.name != name)).await
    }

    pub(super) async fn rename_domain_check(
        &mut self,
        ty: &Type,
        body: &DomainBody,
        from: &str,
        to: &str,
    ) -> SqlResult<()> {
        if !has_check(body, from) {
            return Err(no_constraint(ty, from));
        }
        if has_check(body, to) {
            let message = format!("constraint \"{to}\" for domain {} already exists", ty.name);
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }

        self.change_domain(ty, |body| {
            for check in body.checks.iter_mut().filter(|check| check.name == from) {
                to.clone_into(&mut check.name);
            }
        })
        .await
    }

    pub(super) async fn validate_domain_check(
        &mut self,
        ty: &Type,
        body: &DomainBody,
        name: &str,
    ) -> SqlResult<()> {
        let check = body.checks.iter().find(|check| check.name == name);
        let check = check.ok_or_else(|| no_constraint(ty, name))?;

        // NOT VALID has left out the values from before the constraint, so they are read
        // now.
        self.check_condition(ty, &check.condition).await?;
        self.change_domain(ty, |body| {
            for check in body.checks.iter_mut().filter(|check| check.name == name) {
                check.is_not_valid = false;
            }
        })
        .await
    }

    async fn check_condition(&mut self, ty: &Type, condition: &str) -> SqlResult<()> {
        self.check_columns(ty, &format!("NOT ({condition})"), violated).await
    }

    /// Fails if a column of the domain has a value of which the condition is true.
    pub(super) async fn check_columns(
        &mut self,
        ty: &Type,
        condition: &str,
        violation: impl Fn(&str, &str) -> SqlError,
    ) -> SqlResult<()> {
        self.check_not_nested(ty)?;
        for (table, column) in self.columns_of(ty.oid) {
            // No other session may write a value under the old conditions while the rows are read,
            // nor later.
            self.fence(table.oid).await?;
            let sql = format!(
                "SELECT 1 FROM (SELECT {} AS value FROM {}) rows WHERE {condition} LIMIT 1",
                quote::identifier(&column),
                self.quoted_in_schema(&table, &table.name),
            );
            self.expect_no_rows(&sql, |_| violation(&table.name, &column)).await?;
        }
        Ok(())
    }

    pub(super) fn add_domain_condition(
        &mut self,
        body: &mut DomainBody,
        domain: &str,
        check: &DomainCondition,
    ) -> SqlResult<()> {
        let is_taken = |name: &str| has_check(body, name);
        let name = match &check.name {
            Some(name) => fold(name),
            None => free_name((domain, "", "check"), is_taken),
        };

        if is_taken(&name) {
            let message = format!("constraint \"{name}\" for domain \"{domain}\" already exists");
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }

        // Only the text is kept. It is bound here to find its errors, and names what is not built in.
        let (base, view, settings) = (body.base, self.view(), self.shared.settings());
        let context = BindContext::new(self.sql, &*view, &settings);
        bind_domain_condition(&check.condition, base, &context)?;
        let parts = |context: &BindContext<'_>| binder::parts_of_domain_condition(base, context);
        let condition = self.kept_text(&check.condition, parts)?;

        body.checks.push(DomainCheck {
            name,
            condition,
            is_not_valid: check.is_not_valid,
            ..DomainCheck::default()
        });
        Ok(())
    }
}

fn no_constraint(ty: &Type, name: &str) -> SqlError {
    let message = format!("constraint \"{name}\" of domain \"{}\" does not exist", ty.name);
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}

fn has_check(body: &DomainBody, name: &str) -> bool {
    body.checks.iter().any(|check| check.name == name)
}

/// The error for a column of the domain with a value that a new condition does not allow.
fn violated(table: &str, column: &str) -> SqlError {
    let message = format!(
        "column \"{column}\" of table \"{table}\" contains values that violate the new constraint"
    );
    SqlError::new(sqlstate::CHECK_VIOLATION, message)
}
