//! The frame of a window: the rows around the current one that a function looks at.

use crate::bind::Binder;
use crate::bind::expr::place_at;
use crate::bind::scope::Scope;
use crate::plan::expr::Expr;
use crate::plan::rel::{Bound, Frame, FrameUnit, SortKey};
use grammar::node::Exclusion;
use sqlparser::ast::{self, Spanned, WindowFrameBound, WindowFrameUnits};
use types::cast::CastContext;
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

impl Binder<'_> {
    pub(super) fn frame(
        &mut self,
        frame: Option<&ast::WindowFrame>,
        exclude: Option<Exclusion>,
        order: &[SortKey],
        scope: &Scope<'_>,
    ) -> SqlResult<Frame> {
        // The SQL standard's default: from the first row to the last one that is equal to the
        // current row in ORDER BY.
        let Some(frame) = frame else {
            return Ok(Frame {
                unit: FrameUnit::Range,
                start: Bound::UnboundedPreceding,
                end: Bound::CurrentRow,
                exclude: None,
            });
        };
        let unit = unit_of(frame.units);

        if unit == FrameUnit::Groups && order.is_empty() {
            let message = "GROUPS mode requires an ORDER BY clause";
            return Err(SqlError::new(sqlstate::WINDOWING_ERROR, message));
        }
        let start = self.frame_bound(&frame.start_bound, unit, order, scope)?;
        let end = match &frame.end_bound {
            Some(bound) => self.frame_bound(bound, unit, order, scope)?,
            None => Bound::CurrentRow,
        };

        // A frame must not end before it starts.
        let Some(problem) = misordered(&start, &end) else {
            return Ok(Frame { unit, start, end, exclude });
        };
        Err(SqlError::new(sqlstate::WINDOWING_ERROR, problem))
    }

    fn frame_bound(
        &mut self,
        bound: &WindowFrameBound,
        unit: FrameUnit,
        order: &[SortKey],
        scope: &Scope<'_>,
    ) -> SqlResult<Bound> {
        // ROWS and GROUPS count, while RANGE adds the offset to the value that is sorted by.
        let mut offset = |expr: &ast::Expr| match unit {
            FrameUnit::Rows => self.count(expr, "ROWS", scope),
            FrameUnit::Groups => self.count(expr, "GROUPS", scope),
            FrameUnit::Range => self.range_offset(expr, order, scope),
        };

        Ok(match bound {
            WindowFrameBound::CurrentRow => Bound::CurrentRow,
            WindowFrameBound::Preceding(None) => Bound::UnboundedPreceding,
            WindowFrameBound::Following(None) => Bound::UnboundedFollowing,
            WindowFrameBound::Preceding(Some(e)) => Bound::Preceding(offset(e)?),
            WindowFrameBound::Following(Some(e)) => Bound::Following(offset(e)?),
        })
    }

    /// The offset of a RANGE frame: of the type that is added to the values sorted by.
    fn range_offset(
        &mut self,
        ast: &ast::Expr,
        order: &[SortKey],
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        // `RANGE 5 PRECEDING` compares values, so there must be exactly one to compare.
        let [key] = order else {
            let error = SqlError::new(
                sqlstate::WINDOWING_ERROR,
                "RANGE with offset PRECEDING/FOLLOWING requires exactly one ORDER BY column",
            );
            return Err(place_at(error, self.position_before(ast.span(), "range")));
        };
        let key = key.expr.ty;
        let refused = |more: String| {
            let message = "RANGE with offset PRECEDING/FOLLOWING is not supported for column type";
            SqlError::not_supported(format!("{message} {}{more}", SqlType::new(key.oid)))
        };

        // PostgreSQL has one such type for each type of key: a date moves by an interval.
        let Some(ty) = offset_type(key) else {
            return Err(self.place(refused(String::new()), ast.span()));
        };

        let expr = self.expr(ast, scope)?;

        // PostgreSQL computes the offset once for all rows.
        self.check_no_variables(&expr, ast, "RANGE", scope)?;
        let from = expr.ty;
        match self.try_coerce(expr, ty, CastContext::Implicit)? {
            Some(expr) => Ok(expr),
            None => {
                let error = refused(format!(" and offset type {}", from.name()))
                    .with_hint("Cast the offset value to an appropriate type.");
                Err(self.place(error, ast.span()))
            }
        }
    }
}

/// Why a frame cannot have these bounds.
fn misordered(start: &Bound, end: &Bound) -> Option<&'static str> {
    Some(match (start, end) {
        (Bound::UnboundedFollowing, _) => "frame start cannot be UNBOUNDED FOLLOWING",
        (_, Bound::UnboundedPreceding) => "frame end cannot be UNBOUNDED PRECEDING",
        (Bound::CurrentRow, Bound::Preceding(_)) => {
            "frame starting from current row cannot have preceding rows"
        }
        (Bound::Following(_), Bound::Preceding(_) | Bound::CurrentRow) => {
            "frame starting from following row cannot have preceding rows"
        }
        _ => return None,
    })
}

fn unit_of(units: WindowFrameUnits) -> FrameUnit {
    match units {
        WindowFrameUnits::Rows => FrameUnit::Rows,
        WindowFrameUnits::Range => FrameUnit::Range,
        WindowFrameUnits::Groups => FrameUnit::Groups,
    }
}

/// The type of offsets in the order of values of this type.
fn offset_type(key: SqlType) -> Option<SqlType> {
    Some(match key.oid {
        oid::INT2 | oid::INT4 | oid::INT8 => SqlType::INT8,
        oid::FLOAT4 | oid::FLOAT8 => SqlType::FLOAT8,
        oid::NUMERIC => SqlType::NUMERIC,
        oid::DATE | oid::TIME | oid::TIMETZ | oid::TIMESTAMP | oid::TIMESTAMPTZ | oid::INTERVAL => {
            SqlType::INTERVAL
        }
        _ => return None,
    })
}
