//! Rows as values: `ROW(…)`, a table's name where a value is expected, and fields of either.
//!
//! The binder numbers the row types of a statement. A record's type carries that number as its
//! modifier, so that `(x).name` finds its field after a subquery, a WITH query or a view.

use crate::Binder;
use crate::deparse::tree::Form;
use crate::expr::call::call_name;
use crate::notes::Meaning;
use crate::query::all_fields_of;
use crate::scope::{Item, Scope, ScopeColumn};
use grammar::ast::{self, Spanned};
use plan::expr::{ColId, Expr, ExprKind};
use schema::{Oid, Table};
use std::sync::Arc;
use types::{Field, RowType, SqlError, SqlResult, SqlType, oid, sqlstate};

impl Binder<'_> {
    /// The type of records with these fields.
    pub fn record_type(&mut self, row_type: RowType) -> SqlType {
        let known = self.row_types.iter().position(|known| **known == row_type);
        let number = known.unwrap_or_else(|| {
            self.row_types.push(Arc::new(row_type));
            self.row_types.len() - 1
        });
        SqlType::with_typmod(oid::RECORD, number as i32)
    }

    /// The fields of a record's type, where they are known.
    pub fn row_type(&self, ty: SqlType) -> Option<Arc<RowType>> {
        let ty = types::base_type(ty);
        if ty.oid != oid::RECORD {
            return self.context.catalog.fields_of(ty.oid);
        }
        self.row_types.get(usize::try_from(ty.typmod).ok()?).cloned()
    }

    /// A record of values.
    pub fn record(&mut self, row_type: RowType, values: Vec<Expr>) -> Expr {
        let ty = self.record_type(row_type);
        let row_type = self.row_types[ty.typmod as usize].clone();
        Expr::new(ExprKind::Row(row_type, values), ty)
    }

    /// The record that `ROW(…)` makes of values.
    pub(crate) fn unnamed_record(&mut self, values: Vec<Expr>) -> Expr {
        // The fields have no names but `f1`, `f2` and so on.
        let row_type = RowType::unnamed(values.iter().map(|value| value.ty));
        self.record(row_type, values)
    }

    /// `ROW(…)`. `t.*` in it stands for all columns of `t`.
    pub(crate) fn row(&mut self, items: &[ast::Expr], scope: &Scope<'_>) -> SqlResult<Expr> {
        let mut values = Vec::with_capacity(items.len());
        for item in items {
            match self.star_values(item, scope)? {
                Some(fields) => values.extend(fields),
                None => {
                    let value = self.expr(item, scope)?;
                    values.push(self.decided(value)?);
                }
            }
        }
        Ok(self.unnamed_record(values))
    }

    /// What `t.*` or `(record).*` stands for in a list of values; `None` for any other item.
    pub(crate) fn star_values(
        &mut self,
        item: &ast::Expr,
        scope: &Scope<'_>,
    ) -> SqlResult<Option<Vec<Expr>>> {
        let ast::Expr::QualifiedWildcard(name, star) = item else {
            let fields =
                all_fields_of(item).map(|record| self.field_values(&record, item.span(), scope));
            return fields.transpose();
        };

        // In the body of a function, `name.*` may mean a variable that holds a row.
        if let Some(row) = self.row_variable(name, scope)? {
            return Ok(Some(self.all_fields(row)?.into_iter().map(|(_, value)| value).collect()));
        }

        let item = self.wildcard_item(name, scope)?;
        self.note_read_row(item);
        self.note(name.0[0].span, star.0, || {
            Meaning::Columns(item.own_columns().map(|column| column.id).collect())
        });
        Ok(Some(item.values().collect()))
    }

    /// The table reference in front of `.*`.
    pub fn wildcard_item<'s>(
        &self,
        name: &ast::ObjectName,
        scope: &'s Scope<'s>,
    ) -> SqlResult<&'s Item> {
        self.check_database(&name.0, "*")?;
        self.qualifier(&name.0, scope)
    }

    /// The variable in front of `.*` where no table has its name.
    pub fn row_variable(
        &mut self,
        name: &ast::ObjectName,
        scope: &Scope<'_>,
    ) -> SqlResult<Option<Expr>> {
        // A table hides a variable of the same name.
        if self.wildcard_item(name, scope).is_ok() {
            return Ok(None);
        }
        match self.parameter_named(&name.0) {
            Some(parameter) => Ok(Some(parameter)),
            None => self.variable(&name.0),
        }
    }

    /// `t.*` as one value.
    pub fn wildcard_row(&mut self, name: &ast::ObjectName, scope: &Scope<'_>) -> SqlResult<Expr> {
        if let Some(row) = self.row_variable(name, scope)? {
            return Ok(row);
        }
        let item = self.wildcard_item(name, scope)?;
        Ok(self.whole_row(item))
    }

    /// The row of a table reference as one value; NULL where an outer join found no row. A function
    /// that returns one plain value is that value.
    pub fn whole_row(&mut self, item: &Item) -> Expr {
        self.note_read_row(item);
        let first = item.own_columns().next().map(|column| column.id);
        first.into_iter().for_each(|first| self.record_named(first));

        // The whole row also has the columns that are newer than the view.
        let added = self.facts.added.iter().filter(|(known, _)| Some(*known) == first);
        let added: Vec<ScopeColumn> = added.map(|(_, column)| column.clone()).collect();
        let columns: Vec<&ScopeColumn> = item.own_columns().chain(&added).collect();
        if let [only] = columns.as_slice()
            && self.facts.plain_functions.contains(&only.id)
        {
            return only.value();
        }
        let relation = item.row_of.or(item.table);
        let table = relation.and_then(|oid| self.context.catalog.table_by_oid(oid));
        let is_item = |ids: &[ColId]| ids.iter().eq(columns.iter().map(|column| &column.id));
        let row = match self.facts.function_rows.iter().find(|(ids, _)| is_item(ids)) {
            Some((_, row)) => row.clone(),
            None => self.row_value(table.as_deref(), relation, &columns),
        };
        self.note_whole_row(row.ty.oid);

        let row = self.if_present(item, row);
        match first {
            Some(first) => {
                let own = table.as_ref().map(|table| table.row_type).filter(|oid| *oid != 0);
                let ty = own.map_or(row.ty, SqlType::new);
                self.formed(row, || Form::Row(first, ty))
            }
            None => row,
        }
    }

    /// These columns as one value. `table`: the table that they belong to, as the catalog has it.
    fn row_value(
        &mut self,
        table: Option<&Table>,
        relation: Option<Oid>,
        columns: &[&ScopeColumn],
    ) -> Expr {
        // A table's row keeps the table's own names, whatever the query calls its columns.
        let mut own = table.iter().flat_map(|table| table.visible_columns());
        let fields: Vec<Field> = columns
            .iter()
            .map(|column| {
                let name = own.next().map_or(&*column.name, |own| &*own.name);
                Field { name: name.into(), ty: column.ty }
            })
            .collect();
        let values: Vec<Expr> = columns.iter().map(|column| column.value()).collect();

        // The rows of a stored relation have a type of their own.
        let own = relation.and_then(|relation| self.context.catalog.row_type(relation));
        let own = own.and_then(|ty| types::fields_of(ty).map(|fields| (ty, fields)));

        // The query may know the columns of a view by other names.
        let is_renamed = |own: &[Field]| {
            own.iter().map(|field| field.ty).eq(fields.iter().map(|field| field.ty))
                && !self.has_legacy_resolution()
        };
        match own {
            Some((ty, row_type)) if row_type.fields == fields || is_renamed(&row_type.fields) => {
                Expr::new(ExprKind::Row(row_type.clone(), values), SqlType::new(ty))
            }
            _ => self.record(RowType { fields }, values),
        }
    }
}

// Fields of records: `(record).name` and `(record).*`.

impl Binder<'_> {
    /// `(record).name`.
    pub(crate) fn field(&mut self, record: Expr, name: &ast::Ident) -> SqlResult<Expr> {
        let wanted = crate::scope::fold(name);

        // For example `(1).a`.
        if !is_row(record.ty) {
            return Err(self.place(not_composite(&wanted, record.ty), name.span));
        }

        let row_type = self.row_type(record.ty);
        let at = row_type
            .as_ref()
            .and_then(|row_type| self.field_place(record.ty.oid, row_type, &wanted));
        let (Some(row_type), Some(at)) = (row_type, at) else {
            // Where f is no field, `row.f` may be the function f of the row.
            if let Some(value) = self.called_as_field(&record, name)? {
                return Ok(value);
            }
            return Err(self.no_field(record.ty, name));
        };
        let ty = types::plain_type(record.ty).oid;
        self.note(name.span, name.span, || Meaning::Field(ty, wanted));

        // The statement has to follow collations if this has one.
        _ = self.field_collation(ty, at);
        Ok(field_at(record, &row_type, at))
    }

    fn no_field(&self, record: SqlType, name: &ast::Ident) -> SqlError {
        let wanted = crate::scope::fold(name);

        // A record has no name of its own, so PostgreSQL has another message for it.
        let message = match record.oid {
            oid::RECORD => {
                format!("could not identify column \"{wanted}\" in record data type")
            }
            ty => {
                let ty = types::sql_name(ty);
                format!("column \"{wanted}\" not found in data type {ty}")
            }
        };
        self.error_at(name.span, sqlstate::UNDEFINED_COLUMN, message)
    }

    /// `row.f`, where f is no field: the function f of the row.
    pub(crate) fn called_as_field(
        &mut self,
        row: &Expr,
        name: &ast::Ident,
    ) -> SqlResult<Option<Expr>> {
        let name = call_name(&name.clone().into())?;

        // Mostly there is no function of this name, and then the row need not be looked at.
        let exists = name.oid.is_some() || self.has_function(&name);
        if !exists || !self.takes_row(&name, row)? {
            return Ok(None);
        }
        self.call(&name, vec![row.clone()]).map(Some)
    }

    /// `(record).*`: all fields by their names.
    pub(crate) fn all_fields(&mut self, record: Expr) -> SqlResult<Vec<(String, Expr)>> {
        if !is_row(record.ty) {
            return Err(SqlError::new(
                sqlstate::WRONG_OBJECT_TYPE,
                format!("type {} is not composite", record.ty),
            ));
        }

        // Records that a function returns without a definition have unknown fields.
        let Some(row_type) = self.row_type(record.ty) else {
            return Err(SqlError::new(
                sqlstate::UNDEFINED_COLUMN,
                "the fields of this record are not known",
            ));
        };
        let field = |(name, at)| (name, field_at(record.clone(), &row_type, at));
        Ok(self.star_fields(record.ty.oid, &row_type).into_iter().map(field).collect())
    }
}

/// Whether values of the type have fields.
fn is_row(ty: SqlType) -> bool {
    types::is_row_type(types::base_oid(ty.oid))
}

fn not_composite(field: &str, ty: SqlType) -> SqlError {
    let ty = ty.name();
    let message =
        format!("column notation .{field} applied to type {ty}, which is not a composite type");
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
}

/// A field of a record; of one that is put together here the value itself.
pub(crate) fn field_at(record: Expr, row_type: &RowType, at: usize) -> Expr {
    let ty = row_type.fields[at].ty;
    match record.kind {
        // `(ROW(a, b)).f1` is `a`, so no record has to be made.
        ExprKind::Row(_, mut values) => values.swap_remove(at),
        kind => {
            let record = Expr::new(kind, record.ty);
            Expr::new(ExprKind::Field(Box::new(record), at), ty)
        }
    }
}
