//! CREATE RULE … ON SELECT: another way to write CREATE VIEW.

use super::Ddl;
use super::messages::unsupported_for;
use super::rule::{OF_VIEW, check_list, columns_of};
use catalog::{Relation, Table};
use grammar::ast::{CreateView, Ident, Query, Statement};
use grammar::utility::rule::CreateRule;
use sql::access::ServerQuery;
use sql::common::names::fold;
use sql::depend::{Address, RELATION};
use sql::execute::internal;
use types::{SqlError, SqlResult, SqlType, sqlstate};

impl Ddl<'_> {
    /// ON SELECT: it makes a view of a table without rows, or gives a view another query.
    pub(super) async fn select_rule(
        &mut self,
        create: &CreateRule,
        relation: &Relation,
    ) -> SqlResult<()> {
        if let Relation::Table(table) = relation
            && self.view.version.is_18()
        {
            let kinds = if table.is_partitioned() { "partitioned tables" } else { "tables" };
            return Err(unsupported_for(
                kinds,
                format!("relation \"{}\" cannot have ON SELECT rules", table.name),
            ));
        }
        let query = selected_query(create)?;

        let name = relation.name();
        let columns = columns_of(relation);
        let (_, bound) = self.bind_view(query)?;
        check_list(&bound.output, &columns, "SELECT rule's target", true)?;
        match relation {
            Relation::View(_) if !create.or_replace => {
                let message = format!("\"{name}\" is already a view");
                return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
            }
            _ if fold(&create.name) != OF_VIEW => {
                let message = format!("view rule for \"{name}\" must be named \"{OF_VIEW}\"");
                return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
            }
            Relation::Table(table) => {
                self.check_convertible(table).await?;

                // The view takes the name of the table.
                let address = Address::new(RELATION, table.oid);
                self.drop_with_dependents(&[address], false).await?;
            }
            _ => {}
        }

        // The rest is the work of CREATE OR REPLACE VIEW, so such a statement is made.
        let view = equal_view(create, query, &columns);
        self.create_view(&view).await
    }

    /// Only a table without anything of its own can become a view.
    async fn check_convertible(&mut self, table: &Table) -> SqlResult<()> {
        let name = &table.name;
        let wrong = |message| Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        if table.is_partitioned() {
            return wrong(format!("cannot convert partitioned table \"{name}\" to a view"));
        }
        if table.is_foreign() {
            return wrong(format!("cannot convert foreign table \"{name}\" to a view"));
        }
        if table.is_partition() {
            return wrong(format!("cannot convert partition \"{name}\" to a view"));
        }

        let view = self.view();
        let query = format!("SELECT 1 FROM ONLY {} LIMIT 1", self.quoted_in_schema(table, name));
        let rows =
            internal::query(self.shared, self.tx, &view, ServerQuery::new(&query, &[table.oid]))
                .await?;
        let because = match table {
            _ if !rows.is_empty() => "it is not empty",
            // PostgreSQL has foreign keys as triggers, so its reason names only these.
            _ if !table.triggers.is_empty() || !table.foreign_keys.is_empty() => "it has triggers",
            _ if table.all_indexes().next().is_some() => "it has indexes",
            _ if view.catalog.has_children(table) => "it has child tables",
            _ if !table.parents.is_empty() => "it has parent tables",
            _ if table.row_security => "it has row security enabled",
            _ if !table.policies.is_empty() => "it has row security policies",
            _ => return Ok(()),
        };
        let message = format!("could not convert table \"{name}\" to a view because {because}");
        Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message))
    }
}

/// The query of a rule ON SELECT.
fn selected_query(create: &CreateRule) -> SqlResult<&Query> {
    // For PostgreSQL this rule is another way to write CREATE VIEW, so it is one SELECT.
    let [action] = create.actions.as_slice() else {
        return Err(match create.actions.len() {
            0 => SqlError::not_supported("INSTEAD NOTHING rules on SELECT are not implemented")
                .with_hint("Use views instead."),
            _ => {
                SqlError::not_supported("multiple actions for rules on SELECT are not implemented")
            }
        });
    };
    let query = match &action.statement {
        Statement::Query(query) if create.is_instead => query,
        _ => {
            let message = "rules on SELECT must have action INSTEAD SELECT";
            return Err(SqlError::not_supported(message));
        }
    };

    // The query of a view is the same for all rows.
    if create.condition.is_some() {
        let message = "event qualifications are not implemented for rules on SELECT";
        return Err(SqlError::not_supported(message));
    }
    Ok(query)
}

/// CREATE OR REPLACE VIEW for a rule ON SELECT.
fn equal_view(create: &CreateRule, query: &Query, columns: &[(String, SqlType)]) -> CreateView {
    // The table becomes a view of the same name, with the same columns.
    CreateView {
        or_replace: true,
        temporary: false,
        materialized: false,
        if_not_exists: false,
        name: create.table.clone(),
        columns: columns.iter().map(|(name, _)| Ident::with_quote('"', name)).collect(),
        options: Vec::new(),
        tablespace: None,
        query: Box::new(query.clone()),
        with_data: true,
    }
}
