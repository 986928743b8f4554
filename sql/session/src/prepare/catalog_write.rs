//! Recognizes the writes to `pg_catalog` that frameworks and migrations make. They run as DDL.

use crate::common::names::{fold, parts};
use grammar::ast::{
    AssignmentTarget, Dml, Expr, Ident, Select, SelectItem, Statement, TableRef, TableWithJoins,
};
use types::{SqlError, SqlResult};

/// A relation of the catalog that takes some writes.
struct WritableRelation {
    name: &'static str,
    /// The columns that tell which object a row is about.
    keys: &'static [&'static str],
    /// The columns that can be set, with their types.
    columns: &'static [(&'static str, &'static str)],
}

const WRITABLE: &[WritableRelation] = &[
    WritableRelation {
        name: "pg_attribute",
        keys: &["attrelid", "attname"],
        columns: &[("atttypmod", "int4"), ("attnotnull", "bool")],
    },
    WritableRelation {
        name: "pg_constraint",
        keys: &["oid", "conrelid", "contypid"],
        columns: &[("convalidated", "bool")],
    },
    WritableRelation {
        name: "pg_database",
        keys: &["datname"],
        columns: &[("datistemplate", "bool"), ("datallowconn", "bool"), ("datconnlimit", "int4")],
    },
    WritableRelation {
        name: "pg_enum",
        keys: &["enumtypid", "enumlabel"],
        columns: &[("enumlabel", "name")],
    },
    WritableRelation {
        name: "pg_index",
        keys: &["indrelid", "indexrelid"],
        columns: &[("indisready", "bool"), ("indisvalid", "bool")],
    },
    WritableRelation {
        name: "pg_trigger",
        keys: &["tgrelid", "tgname"],
        columns: &[("tgenabled", "text")],
    },
];

/// An UPDATE of such columns, or a DELETE from `pg_enum`.
pub struct CatalogWrite<'a> {
    pub table: &'a TableRef,
    pub relation: &'static str,
    pub keys: &'static [&'static str],
    /// Names, types and values; none for a DELETE.
    pub assignments: Vec<(&'static str, &'static str, &'a Expr)>,
    from: &'a [TableWithJoins],
    selection: &'a Option<Expr>,
}

impl<'a> CatalogWrite<'a> {
    pub fn of(statement: &'a Statement) -> Option<CatalogWrite<'a>> {
        let Statement::Dml(dml) = statement else { return None };
        let (table, written, from, selection) = match &**dml {
            Dml::Update(own) => (&own.table, &own.assignments[..], &own.from, &own.selection),
            Dml::Delete(own) => (&own.table, &[][..], &own.using, &own.selection),
            _ => return None,
        };

        let found =
            WRITABLE.iter().find(|own| table.name.last().value.eq_ignore_ascii_case(own.name))?;
        let (name, relation) = (parts(&table.name), found.name);
        let is_catalog = name == [relation] || name == ["pg_catalog", relation];
        if !is_catalog || dml.returning().is_some() || written.is_empty() && relation != "pg_enum" {
            return None;
        }

        let mut assignments = Vec::new();
        for assignment in written {
            let AssignmentTarget::ColumnName(target) = &assignment.target else { return None };
            let column = target.indirection.is_empty().then(|| fold(&target.column))?;
            let (column, ty) = found.columns.iter().find(|(own, _)| *own == column)?;
            assignments.push((*column, *ty, &assignment.value));
        }
        Some(CatalogWrite { table, relation, keys: found.keys, assignments, from, selection })
    }

    /// The query for the rows that it writes: their keys, then the old and the new value of each assignment.
    pub fn query(&self) -> SqlResult<Statement> {
        let table = self.table.alias.as_ref().map_or(self.table.name.last(), |alias| &alias.name);
        let column = |name: &str| Expr::CompoundIdentifier(vec![table.clone(), Ident::new(name)]);
        let mut shown: Vec<Expr> = self.keys.iter().map(|key| column(key)).collect();
        for &(name, ty, value) in &self.assignments {
            shown.extend([cast(column(name), ty)?, cast(value.clone(), ty)?]);
        }

        let mut select = Select::all_of(self.table.clone().into());
        select.projection = shown.into_iter().map(SelectItem::UnnamedExpr).collect();
        select.from.extend(self.from.iter().cloned());
        select.selection.clone_from(self.selection);
        Ok(Statement::Query(Box::new(select.into())))
    }
}

fn cast(value: Expr, ty: &str) -> SqlResult<Expr> {
    match grammar::parse_expression(&format!("NULL::pg_catalog.{ty}"))? {
        Expr::Cast { kind, data_type, .. } => {
            Ok(Expr::Cast { kind, expr: Box::new(value), data_type })
        }
        _ => Err(SqlError::internal("a cast is parsed as something else")),
    }
}
