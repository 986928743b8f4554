//! CREATE SCHEMA with an owner, and with objects in it.

use crate::ddl::Ddl;
use crate::session::names::fold;
use catalog::Oid;
use grammar::Utility;
use grammar::utility::SchemaElement;
use grammar::utility::role::RoleName;
use sqlparser::ast::{Ident, SchemaName, Statement};
use types::{SqlError, SqlResult};

impl Ddl<'_> {
    /// CREATE SCHEMA with an owner, and with objects in it: their names without a schema are those of the
    /// new one, and they are made by its owner.
    pub(in crate::ddl) async fn create_filled_schema(
        &mut self,
        (name, owner): (Option<&Ident>, Option<&RoleName>),
        if_not_exists: bool,
        elements: &[SchemaElement],
    ) -> SqlResult<()> {
        let owner = owner.map(|owner| self.role_named(owner)).transpose()?;

        // A schema without a name is called like its owner.
        let name = match (name, &owner) {
            (Some(name), _) => fold(name),
            (None, owner) => owner.as_ref().map_or_else(String::new, |owner| owner.name.clone()),
        };

        // A role can give the schema only to roles that it is a member of.
        if let Some(owner) = &owner {
            self.view().need_membership(owner.oid)?;
        }
        if if_not_exists && !elements.is_empty() {
            return Err(SqlError::not_supported(
                "CREATE SCHEMA IF NOT EXISTS cannot include schema elements",
            ));
        }

        let ident = Ident::with_quote('"', &name);
        self.create_schema(&SchemaName::Simple(vec![ident].into()), if_not_exists).await?;

        // Without AUTHORIZATION, the session's role makes the elements.
        let Some(owner) = owner else { return self.fill_schema(name, elements).await };

        // With IF NOT EXISTS an older schema may have been found; it keeps its owner.
        let made = self.view().schema_named(&name).map(|schema| schema.oid);
        if let Some(made) = made.filter(|made| self.is_own(*made)) {
            self.give(made, owner.oid).await?;
        }

        self.fill_as(owner.oid, name, elements).await
    }

    /// The elements are made in the name of the owner.
    async fn fill_as(
        &mut self,
        owner: Oid,
        name: String,
        elements: &[SchemaElement],
    ) -> SqlResult<()> {
        // The role of before returns even after an error.
        let before = self.shared.guc.lock().mark();
        self.shared.guc.lock().act_for(owner);
        self.tx.changed();
        let filled = self.fill_schema(name, elements).await;
        self.take_back(&before);
        filled
    }

    async fn fill_schema(&mut self, name: String, elements: &[SchemaElement]) -> SqlResult<()> {
        // The elements find names without a schema in the new one first.
        self.first_schema = Some(name);

        // Each finds what it needs, in whatever order they are written.
        let mut elements: Vec<&SchemaElement> = elements.iter().collect();
        elements.sort_by_key(|element| turn(element));

        for element in elements {
            match element {
                SchemaElement::Statement(statement) => {
                    self.statement(statement).await?;
                }
                SchemaElement::Utility(utility) => {
                    Box::pin(self.utility(utility)).await?;
                }
            }
        }
        Ok(())
    }
}

/// When an element of CREATE SCHEMA is made: sequences, tables, views, indexes, others, privileges.
fn turn(element: &SchemaElement) -> u8 {
    match element {
        SchemaElement::Statement(statement) => match &**statement {
            Statement::CreateSequence { .. } => 0,
            Statement::CreateTable(_) => 1,
            Statement::CreateView(_) => 2,
            _ => 3,
        },
        SchemaElement::Utility(utility) => match &**utility {
            Utility::Grant(_) => 5,
            _ => 4,
        },
    }
}
