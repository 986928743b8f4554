//! COMMENT ON CONSTRAINT.

use crate::ddl::Ddl;
use crate::ddl::data_type::Found;
use crate::ddl::messages::{no_part_of_table, not_of_kind};
use crate::ddl::table_facts::constraints_of;
use crate::session::names::fold;
use catalog::{Descriptor, PartComment, Relation, Table, TypeBody};
use sqlparser::ast::{Ident, ObjectName};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn comment_on_domain_constraint(
        &mut self,
        constraint: &Ident,
        domain: &ObjectName,
        text: Option<String>,
    ) -> SqlResult<()> {
        let name = fold(constraint);
        let found = match self.find_type(domain)? {
            Found::Type(ty) if matches!(ty.body, TypeBody::Domain(_)) => ty.oid,
            _ => return Err(not_of_kind(&domain.to_string(), "a domain")),
        };
        self.view().need_owner(found)?;

        // The checks of a domain are parts of its type.
        let mut new = self.lock(found).await?;
        let old = new.clone();
        if let Descriptor::Type(ty) = &mut new
            && let TypeBody::Domain(body) = &mut Arc::make_mut(ty).body
        {
            let Some(check) = body.checks.iter_mut().find(|check| check.name == name) else {
                let message = format!("constraint \"{name}\" for domain {domain} does not exist");
                return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
            };
            check.comment = text;
        }
        self.replace(&old, new).await
    }

    /// COMMENT ON CONSTRAINT.
    pub(in crate::ddl) async fn comment_on_constraint(
        &mut self,
        constraint: &Ident,
        table: &ObjectName,
        text: Option<String>,
    ) -> SqlResult<()> {
        let name = fold(constraint);
        let found = self.find(table)?;
        let missing = no_part_of_table("constraint", &name, found.name());

        // Constraints of domains have a command of their own.
        let Relation::Table(table) = &found else { return Err(missing) };
        self.view().need_owner(table.oid)?;
        let old = self.lock_table(table.oid).await?;

        // Constraints of all kinds keep their comments in one list, by OID.
        let Some(oid) = constraint_oid(&old, &name) else { return Err(missing) };
        let mut new = (*old).clone();
        let text = text.filter(|text| !text.is_empty());
        PartComment::set(&mut new.constraint_comments, oid, text);
        self.replace_table(&old, new).await.map(|_| ())
    }
}

fn constraint_oid(table: &Table, name: &str) -> Option<u32> {
    constraints_of(table).find(|(known, _)| *known == name).map(|(_, oid)| oid)
}
