//! CREATE, ALTER and DROP DOMAIN.

use super::find::TypeLookup;
use crate::Ddl;
use crate::columns::is_made_of;
use crate::constraints::not_null::beside_type;
use crate::messages::type_in_use;
use crate::names::free_name;
use crate::table_facts::is_unpopulated;
use crate::type_kinds::default_of_domain;
use binder::{BindContext, Stored, bind_domain_condition};
use catalog::{DomainBody, DomainCheck, NotNull, NotNullSyntax, Oid, Table, Type, TypeBody};
use grammar::ast::{DataType, Expr, ObjectName};
use grammar::utility::{DomainChange, DomainCommand, DomainCondition, DomainPart};
use sql::common::names::fold;
use sql::common::quote;
use sql::state::errors::catalog_changed;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType, sqlstate};

impl Ddl<'_> {
    /// Runs the command; its tag.
    pub(crate) async fn domain(&mut self, command: &DomainCommand) -> SqlResult<()> {
        match command {
            DomainCommand::Create { name, base, parts } => {
                self.create_domain(name, base, parts).await?;
            }
            DomainCommand::Alter { name, change } => self.alter_domain(name, change).await?,
            DomainCommand::Drop { names, if_exists, cascade } => {
                self.drop_types(names, *if_exists, *cascade, true).await?;
            }
        }
        Ok(())
    }

    async fn create_domain(
        &mut self,
        name: &ObjectName,
        base: &DataType,
        parts: &[DomainPart],
    ) -> SqlResult<()> {
        let (schema, name) = self.schema_for(name, false).await?;
        self.check_type_is_new(schema.oid, &name)?;

        let base = self.part_type(base)?;
        if types::type_by_oid(base.oid).is_none_or(|info| info.category == 'P') {
            let message = format!("\"{base}\" is not a valid base type for a domain");
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        }

        // A domain over a domain has its default unless it has one of its own.
        let default = default_of_domain(base.oid);
        let mut body = DomainBody {
            base,
            is_not_null: false,
            not_null: NotNull::default(),
            default,
            checks: Vec::new(),
            collation: 0,
            unknown: Default::default(),
        };

        self.add_domain_parts(&mut body, &name, parts)?;

        self.new_type(schema.oid, &name, TypeBody::Domain(body)).await.map(|_| ())
    }

    /// What stands behind the type: conditions, a default, NOT NULL.
    fn add_domain_parts(
        &mut self,
        body: &mut DomainBody,
        name: &str,
        parts: &[DomainPart],
    ) -> SqlResult<()> {
        let mut is_nullable = false;
        for part in parts {
            match part {
                DomainPart::Collate(name) => body.collation = self.collation_of(name, body.base)?,
                DomainPart::NotNull(_) if body.is_not_null && self.view.version.is_18() => {
                    return Err(SqlError::new(
                        sqlstate::INVALID_OBJECT_DEFINITION,
                        "redundant NOT NULL constraint definition",
                    ));
                }
                DomainPart::NotNull(name) => {
                    (body.is_not_null, body.not_null) = (true, beside_type(name.as_ref(), false))
                }
                DomainPart::Null => is_nullable = true,
                DomainPart::Default(expr) => body.default = self.domain_default(expr, body.base)?,
                DomainPart::Check(check) => self.add_domain_condition(body, name, check)?,
                // PRIMARY KEY, REFERENCES and the like are for tables.
                DomainPart::OfTables(what) => return Err(of_tables(what)),
                DomainPart::Enforcement => {
                    let message = "specifying constraint enforceability not supported for domains";
                    return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
                }
                DomainPart::NoInherit(kind) => {
                    let message =
                        format!("{kind} constraints for domains cannot be marked NO INHERIT");
                    return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
                }
            }

            if is_nullable && body.is_not_null {
                let message = "conflicting NULL/NOT NULL constraints";
                return Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
            }
        }
        Ok(())
    }

    fn domain_default(&mut self, expr: &Expr, base: SqlType) -> SqlResult<Option<String>> {
        self.check_expression(expr, None, Stored::Default, base)?;
        self.default_text(expr, base)
    }

    async fn alter_domain(&mut self, name: &ObjectName, change: &DomainChange) -> SqlResult<()> {
        let (ty, body) = self.find_domain(name)?;

        match change {
            DomainChange::SetDefault(default) => {
                let default = match default {
                    Some(expr) => self.domain_default(expr, body.base)?,
                    None => None,
                };
                self.change_domain(&ty, |body| body.default = default).await
            }
            DomainChange::SetNotNull(is_not_null) => {
                self.set_domain_not_null(&ty, &body, is_not_null.then(NotNull::default)).await
            }
            DomainChange::AddNotNull(name) => {
                let own = NotNull {
                    syntax: NotNullSyntax::Constraint,
                    ..beside_type(name.as_ref(), false)
                };
                self.set_domain_not_null(&ty, &body, Some(own)).await
            }
            DomainChange::Add(check) => self.add_domain_check(&ty, &body, check).await,
            DomainChange::AddOfTables(what) => Err(of_tables(what)),
            DomainChange::DropConstraint { name, if_exists } => {
                self.drop_domain_check(&ty, &body, &fold(name), *if_exists).await
            }
            DomainChange::RenameConstraint { from, to } => {
                self.rename_domain_check(&ty, &body, &fold(from), &fold(to)).await
            }
            DomainChange::Validate(name) => {
                self.validate_domain_check(&ty, &body, &fold(name)).await
            }
            DomainChange::Rename(to) => self.rename_type(&ty, fold(to)).await,
            DomainChange::SetSchema(schema) => self.move_type(&ty, &fold(schema)).await,
        }
    }

    async fn set_domain_not_null(
        &mut self,
        ty: &Type,
        body: &DomainBody,
        constraint: Option<NotNull>,
    ) -> SqlResult<()> {
        if let Some(own) = &constraint {
            if body.is_not_null {
                return Ok(());
            }
            self.check_domain_name_is_free(&ty.name, body, &own.name)?;

            // The values that are there were written without this rule.
            self.check_columns(ty, "pg_catalog.num_nulls(value) = 1", null_found).await?;
        }
        self.change_domain(ty, |body| {
            (body.is_not_null, body.not_null) =
                (constraint.is_some(), constraint.unwrap_or_default())
        })
        .await
    }

    /// True if a name finds the not-null constraint of a domain.
    pub(crate) fn is_domain_not_null(
        &self,
        domain: &str,
        body: &DomainBody,
        name: &str,
        if_exists: bool,
    ) -> bool {
        body.not_null_name(domain).as_deref() == Some(name)
            && self.is_found_by_name(&body.not_null, if_exists)
    }

    fn check_domain_name_is_free(
        &self,
        domain: &str,
        body: &DomainBody,
        name: &str,
    ) -> SqlResult<()> {
        if has_check(body, name) || self.is_domain_not_null(domain, body, name, true) {
            let message = format!("constraint \"{name}\" for domain \"{domain}\" already exists");
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        Ok(())
    }

    fn find_domain(&mut self, name: &ObjectName) -> SqlResult<(Arc<Type>, DomainBody)> {
        if let TypeLookup::Type(ty) = self.find_type(name)?
            && let TypeBody::Domain(body) = &ty.body
        {
            self.view().need_owner(ty.oid)?;
            let body = body.clone();
            return Ok((ty, body));
        }
        Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, format!("{name} is not a domain")))
    }

    async fn change_domain(
        &mut self,
        ty: &Type,
        change: impl FnOnce(&mut DomainBody),
    ) -> SqlResult<()> {
        self.change_type(ty, |ty| {
            if let TypeBody::Domain(body) = &mut ty.body {
                change(body);

                // Another session may have used the name of a new constraint since it was looked up.
                let mut names = BTreeSet::new();
                if !body.checks.iter().all(|check| names.insert(&check.name)) {
                    return Err(catalog_changed());
                }
            }
            Ok(())
        })
        .await
    }

    /// Values inside of others are not looked at: arrays, rows and ranges with such values are refused.
    fn check_not_nested(&mut self, ty: &Type) -> SqlResult<()> {
        let is_nested = |column: SqlType| is_made_of(column.oid, ty.oid) && !is_of(column, ty.oid);
        let view = self.view();
        for table in view.catalog.tables_with_column(|column| is_nested(SqlType::new(column))) {
            if let Some(column) = table.visible_columns().find(|column| is_nested(column.ty)) {
                return Err(type_in_use(&ty.name, &table.name, &column.name));
            }
        }
        Ok(())
    }

    /// Columns of stored tables whose values are of a domain, or of one over it.
    fn columns_of(&mut self, domain: Oid) -> Vec<(Arc<Table>, String)> {
        let view = self.view();
        let tables = view.catalog.tables_with_column(|ty| is_of(SqlType::new(ty), domain));
        tables
            .into_iter()
            .flat_map(|table| {
                let columns = table.visible_columns().filter(|column| is_of(column.ty, domain));
                columns.map(|column| (table.clone(), column.name.clone())).collect::<Vec<_>>()
            })
            .collect()
    }
}

/// True for a domain and those over it.
fn is_of(ty: SqlType, domain: Oid) -> bool {
    let over = |ty: &SqlType| types::domain_of(ty.oid).map(|domain| domain.base);
    std::iter::successors(Some(ty), over).any(|ty| ty.oid == domain)
}

/// A constraint that only tables can have.
fn of_tables(what: &str) -> SqlError {
    let message = match what.starts_with("specifying") {
        true => format!("{what} not supported for domains"),
        false => format!("{what} constraints not possible for domains"),
    };
    SqlError::new(sqlstate::SYNTAX_ERROR, message)
}

/// The error of SET NOT NULL for a column of the domain.
fn null_found(table: &str, column: &str) -> SqlError {
    let message = format!("column \"{column}\" of table \"{table}\" contains null values");
    SqlError::new(sqlstate::NOT_NULL_VIOLATION, message)
}

// The constraints of domains.

impl Ddl<'_> {
    async fn add_domain_check(
        &mut self,
        ty: &Type,
        body: &DomainBody,
        check: &DomainCondition,
    ) -> SqlResult<()> {
        // The type itself changes only after the stored values have been checked.
        let mut with_check = body.clone();
        self.add_domain_condition(&mut with_check, &ty.name, check)?;

        // NOT VALID leaves out the values that are there.
        let added = with_check.checks.pop();
        if let Some(added) = added.as_ref().filter(|_| !check.is_not_valid) {
            self.check_condition(ty, &added.condition).await?;
        }
        self.change_domain(ty, |body| body.checks.extend(added)).await
    }

    async fn drop_domain_check(
        &mut self,
        ty: &Type,
        body: &DomainBody,
        name: &str,
        if_exists: bool,
    ) -> SqlResult<()> {
        if self.is_domain_not_null(&ty.name, body, name, if_exists) {
            return self.set_domain_not_null(ty, body, None).await;
        }
        if !has_check(body, name) {
            return self.skip_if_exists(no_constraint(ty, name), if_exists);
        }
        self.change_domain(ty, |body| body.checks.retain(|c| c.name != name)).await
    }

    async fn rename_domain_check(
        &mut self,
        ty: &Type,
        body: &DomainBody,
        from: &str,
        to: &str,
    ) -> SqlResult<()> {
        let is_not_null = self.is_domain_not_null(&ty.name, body, from, false);
        if !is_not_null && !has_check(body, from) {
            return Err(no_constraint(ty, from));
        }
        if has_check(body, to) || self.is_domain_not_null(&ty.name, body, to, true) {
            let message = format!("constraint \"{to}\" for domain {} already exists", ty.name);
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }

        self.change_domain(ty, |body| {
            if is_not_null {
                to.clone_into(&mut body.not_null.name);
            }
            for check in body.checks.iter_mut().filter(|check| check.name == from) {
                to.clone_into(&mut check.name);
            }
        })
        .await
    }

    async fn validate_domain_check(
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

    async fn check_condition(&mut self, ty: &Type, stored: &str) -> SqlResult<()> {
        let condition = grammar::expression_reference(stored);
        self.check_columns(ty, &format!("NOT ({condition})"), violated).await
    }

    /// Fails if a column of the domain has a value of which the condition is true.
    async fn check_columns(
        &mut self,
        ty: &Type,
        condition: &str,
        violation: impl Fn(&str, &str) -> SqlError,
    ) -> SqlResult<()> {
        self.fence_type(ty.oid).await?;
        self.check_not_nested(ty)?;

        // Beside a value of the domain, a constant would become one, and have to satisfy the very condition.
        let plain = types::plain_type(SqlType::new(ty.oid)).oid;
        let plain = match types::type_by_oid(plain).filter(|_| plain <= types::BUILT_IN_MAX) {
            Some(info) => format!("pg_catalog.{}", quote::identifier(&info.name)),
            None => grammar::type_reference(plain, "type"),
        };
        let collate = self.collation_of_value(ty);
        for (table, column) in self.columns_of(ty.oid) {
            // No other session may write a value under the old conditions while the rows are read,
            // nor later.
            self.fence_as(table.oid, catalog::TableLock::Share).await?;
            if is_unpopulated(&table) {
                continue;
            }

            let sql = format!(
                "SELECT 1 FROM (SELECT {}::{plain}{collate} AS value FROM {}) rows WHERE {condition} LIMIT 1",
                quote::identifier(&column),
                self.quoted_in_schema(&table, &table.name),
            );
            self.expect_no_rows(&[table.oid], &sql, |_| violation(&table.name, &column)).await?;
        }
        Ok(())
    }

    /// The COLLATE clause for VALUE, which has the collation of the base type, whatever the domain and its columns say.
    fn collation_of_value(&mut self, ty: &Type) -> String {
        let (view, TypeBody::Domain(body)) = (self.view(), &ty.body) else { return String::new() };
        match view.collation_by_oid(view.effective_collation(0, body.base.oid)) {
            Some(own) if own.oid <= types::BUILT_IN_MAX => {
                format!(" COLLATE pg_catalog.{}", quote::identifier(&own.name))
            }
            Some(own) => format!(" COLLATE {}", grammar::type_reference(own.oid, &own.name)),
            None => String::new(),
        }
    }

    fn add_domain_condition(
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

        self.check_domain_name_is_free(domain, body, &name)?;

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
