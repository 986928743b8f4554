//! Columns, triggers and other parts of a relation for `pg_get_object_address`.

use super::missing::missing_column;
use crate::depend::{
    Address, CONSTRAINT, DEFAULT, POLICY, RULE, TRIGGER, constraint_name, triggers_of,
};
use crate::session::view::SessionView;
use catalog::{Descriptor, Oid, Table};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

fn table_of(view: &SessionView, relation: Oid) -> SqlResult<&Arc<Table>> {
    let missing = || SqlError::new(sqlstate::WRONG_OBJECT_TYPE, "the relation is not a table");
    view.catalog.table(relation).ok_or_else(missing)
}

pub(super) fn column(view: &SessionView, relation: Oid, name: &str) -> SqlResult<Address> {
    let table = table_of(view, relation)?;
    let column = table.column_named(name).ok_or_else(|| missing_column(name, &table.name))?;
    Ok(Address::column(relation, column.attnum))
}

pub(super) fn part_named(
    view: &SessionView,
    relation: Oid,
    class: Oid,
    kind: &str,
    name: &str,
) -> SqlResult<Address> {
    let Some(object) = view.catalog.object(relation) else {
        return Err(SqlError::internal("the relation is gone"));
    };

    let found = match (class, object) {
        (TRIGGER, _) => {
            triggers_of(object).iter().find(|trigger| trigger.name == name).map(|found| found.oid)
        }
        (POLICY, Descriptor::Table(table)) => {
            table.policies.iter().find(|policy| policy.name == name).map(|found| found.oid)
        }
        (RULE, Descriptor::Table(table)) => {
            table.rules.iter().find(|rule| rule.name == name).map(|found| found.oid)
        }
        (CONSTRAINT, Descriptor::Table(table)) => {
            // Constraints of all kinds share their names.
            let parts = catalog::Object::parts(&**table).into_iter();
            let mut constraints = parts.filter(|oid| constraint_name(table, *oid) == Some(name));
            constraints.next()
        }
        (DEFAULT, Descriptor::Table(table)) => {
            let column = table.column_named(name);
            column.map(|column| column.default_oid).filter(|oid| *oid != 0)
        }
        _ => None,
    };

    found.map(|found| Address::new(class, found)).ok_or_else(|| {
        let word = if kind == "table constraint" { "constraint" } else { kind };
        let message =
            format!("{word} \"{name}\" for relation \"{}\" does not exist", object.name());
        SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
    })
}
