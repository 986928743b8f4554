//! What a function in FROM gives: its source, and the names and types of its columns.

use super::Level;
use crate::plan::expr::{Expr, ExprKind};
use crate::plan::rel::FunctionSource;
use catalog::Oid;
use types::{SqlError, SqlResult, SqlType, oid};

/// What a call in FROM gives: its source and arguments, and names and types of its columns.
pub(super) struct Called {
    pub(super) source: FunctionSource,
    pub(super) args: Vec<Expr>,
    pub(super) shape: Vec<(String, SqlType)>,
    /// One plain value a row: the name of the table reference stands for it.
    pub(super) is_plain: bool,
    /// The calls themselves, where they are to be printed.
    pub(super) written: Vec<Expr>,
    /// The type of its values, whose fields are the columns if it is a composite one.
    pub(super) rows_of: Option<Oid>,
}

/// A function of a composite type has a column for each field: `SELECT * FROM f()` for a function
/// that `RETURNS SETOF some_table`.
pub(super) fn with_fields(called: &mut Called) {
    let [(_, ty)] = called.shape.as_slice() else { return };
    let row_type = types::fields_of(types::base_oid(ty.oid)).filter(|_| called.is_plain);
    if let Some(row_type) = row_type {
        called.shape = row_type.fields.iter().map(|f| (f.name.to_string(), f.ty)).collect();
        called.is_plain = false;
    }
}

/// Takes a bound call apart.
pub(super) fn function_shape(bound: Expr, level: Level, shown: &str) -> SqlResult<Called> {
    let plain = |ty: SqlType| vec![(shown.to_owned(), ty)];
    let is_nested = level.sets.len() > 1;

    // A set-returning function has left its call in the level.
    if let Some((column, source, args)) = level.sets.into_iter().next_back() {
        // The call has to stand alone, unlike in `FROM generate_series(1, 3) + 1`.
        if is_nested || !matches!(bound.kind, ExprKind::Column(c, _) if c == column) {
            return Err(SqlError::not_supported(
                "set-returning functions must appear at top level of FROM",
            ));
        }

        return Ok(set_shape(source, args, bound.ty, shown));
    }

    // Every other function gives one row.
    match bound.kind {
        ExprKind::Host(function, args) => {
            let is_plain = function.columns.is_empty();
            let shape = if is_plain { plain(function.returns) } else { function.columns.clone() };
            let source = FunctionSource::Host(function);
            Ok(Called { source, args, shape, is_plain, written: Vec::new(), rows_of: None })
        }
        _ => {
            let shape = plain(bound.ty);
            let source = FunctionSource::Scalar;
            Ok(Called {
                source,
                args: vec![bound],
                shape,
                is_plain: true,
                written: Vec::new(),
                rows_of: None,
            })
        }
    }
}

/// The same for a call that returns a set. `ty`: the type of its values.
fn set_shape(source: FunctionSource, args: Vec<Expr>, ty: SqlType, shown: &str) -> Called {
    let (shape, is_plain): (Vec<_>, bool) = match &source {
        FunctionSource::Set(function) => {
            let column = |(name, ty): &(&str, u32)| ((*name).to_owned(), SqlType::new(*ty));
            let columns = function.columns.iter().map(column).collect();
            (columns, function.returns != oid::RECORD)
        }
        FunctionSource::Host(function) => (function.columns.clone(), false),
        FunctionSource::Scalar => (Vec::new(), true),
    };

    // The single column of a plain value has the name of the table reference.
    if shape.is_empty() {
        let shape = vec![(shown.to_owned(), ty)];
        return Called { source, args, shape, is_plain: true, written: Vec::new(), rows_of: None };
    }
    Called { source, args, shape, is_plain, written: Vec::new(), rows_of: None }
}
