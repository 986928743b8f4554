//! `AS t(a int, b text)` behind a function in FROM.

use super::function_shape::Called;
use crate::bind::expr::call_name::CallName;
use crate::bind::scope::fold;
use crate::bind::syntax::first_definition;
use crate::bind::{Binder, HostFunction};
use crate::plan::expr::Expr;
use crate::plan::rel::FunctionSource;
use functions::UNNEST_SEVERAL;
use sqlparser::ast;
use std::sync::Arc;
use types::{Datum, Field, Record, RowType, SqlError, SqlResult, SqlType, oid, sqlstate};

impl Binder<'_> {
    /// `AS t(a int, b text)` behind functions whose records may look any way: the function learns
    /// the row type from a record of NULLs, its last argument.
    pub(super) fn column_definitions(
        &mut self,
        called: &mut Called,
        name: &CallName,
        aliases: &[ast::TableAliasColumnDef],
    ) -> SqlResult<()> {
        let any_shape = has_any_shape(&called.source);
        let is_defined = first_definition(aliases).is_some();

        // A record with known fields may have a definition as well, if it says the same.
        let is_known = !any_shape && is_defined && called.is_plain;
        if let ([(_, ty)], true) = (called.shape.as_slice(), is_known)
            && ty.oid == oid::RECORD
        {
            return self.define_known(*ty, called, aliases);
        }

        // `unnest` of several arrays returns records, but their fields follow from the arrays.
        let is_unnest =
            matches!(&called.source, FunctionSource::Set(f) if std::ptr::eq(*f, &UNNEST_SEVERAL));
        if !any_shape || is_unnest {
            return self.refuse_definition(aliases);
        }

        // Without a definition nothing tells what the records hold.
        let fields = self.defined_fields(aliases)?;
        if fields.is_empty() || fields.len() < aliases.len() {
            return Err(self.error_at(
                name.span,
                sqlstate::SYNTAX_ERROR,
                "a column definition list is required for functions returning \"record\"",
            ));
        }

        called.set_columns(&fields);

        tell_columns(called, fields);
        Ok(())
    }

    /// `AS t(a int, b text)` behind a function whose records have known fields.
    fn define_known(
        &mut self,
        ty: SqlType,
        called: &mut Called,
        aliases: &[ast::TableAliasColumnDef],
    ) -> SqlResult<()> {
        let fields = self.defined_fields(aliases)?;
        if let Some(row_type) = self.row_type(ty) {
            check_defined(&row_type, &fields)?;
        }
        called.set_columns(&fields);
        Ok(())
    }

    /// Fails if there are definitions of columns.
    fn refuse_definition(&self, aliases: &[ast::TableAliasColumnDef]) -> SqlResult<()> {
        let Some(alias) = first_definition(aliases) else { return Ok(()) };
        let message = "a column definition list is only allowed for functions returning \"record\"";
        Err(self.error_at(alias.name.span, sqlstate::SYNTAX_ERROR, message))
    }
}

/// Whether the records of a function may look any way.
fn has_any_shape(source: &FunctionSource) -> bool {
    match source {
        FunctionSource::Set(f) => f.returns == oid::RECORD && f.columns.is_empty(),
        FunctionSource::Host(f) => f.returns.oid == oid::RECORD && f.columns.is_empty(),
        FunctionSource::Scalar => false,
    }
}

/// Tells a function the columns of its records.
fn tell_columns(called: &mut Called, fields: Vec<Field>) {
    // A function of the session is told its columns. A built-in one gets a record of NULLs.
    if let FunctionSource::Host(function) = &mut called.source {
        let columns = called.shape.clone();
        *function = Arc::new(HostFunction { columns, ..HostFunction::clone(function) });
        return;
    }
    let values = vec![Datum::Null; fields.len()];
    let record = Record { row_type: Arc::new(RowType { fields }), values };
    called.args.push(Expr::constant(Datum::Record(Arc::new(record)), SqlType::RECORD));
}

impl Binder<'_> {
    /// The columns of `AS t(a int, b text)`.
    fn defined_fields(&mut self, aliases: &[ast::TableAliasColumnDef]) -> SqlResult<Vec<Field>> {
        let mut fields = Vec::with_capacity(aliases.len());
        for alias in aliases {
            if let Some(ty) = &alias.data_type {
                fields.push(Field { name: fold(&alias.name).into(), ty: self.data_type(ty)? });
            }
        }
        Ok(fields)
    }
}

/// A record of known fields has to be defined as what it is.
fn check_defined(row_type: &RowType, fields: &[Field]) -> SqlResult<()> {
    let (have, want) = (row_type.fields.len(), fields.len());
    let other = || {
        let mut pairs = row_type.fields.iter().zip(fields).enumerate();
        pairs.find(|(_, (have, want))| have.ty.oid != want.ty.oid)
    };

    // The number of fields is compared before their types.
    let detail = if have != want {
        let plural = if have == 1 { "" } else { "s" };
        format!("Returned row contains {have} attribute{plural}, but query expects {want}.")
    } else if let Some((at, (have, want))) = other() {
        let (have, want) = (SqlType::new(have.ty.oid), SqlType::new(want.ty.oid));
        format!("Returned type {have} at ordinal position {}, but query expects {want}.", at + 1)
    } else {
        return Ok(());
    };
    let message = "function return row and query-specified return row do not match";
    Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message).with_detail(detail))
}
