//! What a function in FROM gives: its source, and the names and types of its columns.

use super::Level;
use crate::plan::expr::{Expr, ExprKind};
use crate::plan::rel::FunctionSource;
use catalog::Oid;
use types::{Field, SqlError, SqlResult, SqlType, oid};

/// Names and types of columns.
type Shape = Vec<(String, SqlType)>;

/// What a call in FROM gives: its source and arguments, and names and types of its columns.
pub(super) struct Called {
    pub(super) source: FunctionSource,
    pub(super) args: Vec<Expr>,
    pub(super) shape: Shape,
    /// One plain value a row: the name of the table reference stands for it.
    pub(super) is_plain: bool,
    /// The calls themselves, where they are to be printed.
    pub(super) written: Vec<Expr>,
    /// The type of its values, whose fields are the columns if it is a composite one.
    pub(super) rows_of: Option<Oid>,
}

impl Called {
    fn new(source: FunctionSource, args: Vec<Expr>, shape: Shape, is_plain: bool) -> Called {
        Called { source, args, shape, is_plain, written: Vec::new(), rows_of: None }
    }

    /// Gives the rows a column for each of these fields.
    pub(super) fn set_columns(&mut self, fields: &[Field]) {
        self.shape = fields.iter().map(|field| (field.name.to_string(), field.ty)).collect();
        self.is_plain = false;
    }
}

/// A function of a composite type has a column for each field: `SELECT * FROM f()` for a function
/// that `RETURNS SETOF some_table`.
pub(super) fn with_fields(called: &mut Called) {
    let [(_, ty)] = called.shape.as_slice() else { return };
    let row_type = types::fields_of(types::base_oid(ty.oid)).filter(|_| called.is_plain);
    if let Some(row_type) = row_type {
        called.set_columns(&row_type.fields);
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
            Ok(Called::new(source, args, shape, is_plain))
        }
        _ => {
            let shape = plain(bound.ty);
            Ok(Called::new(FunctionSource::Scalar, vec![bound], shape, true))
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
        return Called::new(source, args, vec![(shown.to_owned(), ty)], true);
    }
    Called::new(source, args, shape, is_plain)
}
