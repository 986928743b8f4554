//! `floatrange(1, 2)`: a range type that CREATE TYPE has made is a function that makes its values.

use super::call::CallName;
use crate::Binder;
use crate::notes::Meaning;
use functions::{MULTIRANGE, RANGE};
use plan::expr::{Callee, Expr, ExprKind};
use types::cast::CastContext::Implicit;
use types::{BUILT_IN_MAX, Oid, SqlResult, SqlType};

impl Binder<'_> {
    /// The type of the catalog that the name of a call means.
    pub(super) fn called_type(&self, name: &CallName) -> Option<Oid> {
        let named = || self.context.catalog.type_named(name.schema.as_deref(), &name.name);
        match (&self.bindings, name.oid) {
            (None, _) => named(),
            (Some(_), None) => named().filter(|ty| *ty <= BUILT_IN_MAX),
            (Some(_), Some(ty)) => {
                (ty > BUILT_IN_MAX && types::type_by_oid(ty).is_some()).then_some(ty)
            }
        }
    }

    pub(super) fn note_called_type(&self, name: &CallName, ty: Oid) {
        if ty > BUILT_IN_MAX {
            self.note(name.span, name.end, || Meaning::Type(ty, name.name.clone()));
        }
    }

    /// The range between two bounds or the multirange of some ranges, if the name is of such a type.
    pub(super) fn range_call(&mut self, name: &CallName, args: &[Expr]) -> SqlResult<Option<Expr>> {
        let Some(made) = self.called_type(name) else { return Ok(None) };

        // A range has two bounds and perhaps their kind, a multirange any number of ranges.
        let (function, part) = match (types::subtype_of(made), types::range_of(made)) {
            (Some(subtype), _) if matches!(args.len(), 2 | 3) => (&RANGE, subtype),
            (None, Some(range)) => (&MULTIRANGE, range),
            _ => return Ok(None),
        };

        let mut bound = Vec::with_capacity(args.len());
        for (at, arg) in args.iter().enumerate() {
            // The third argument of a range says which bounds are in it.
            let is_kind = at == 2 && types::subtype_of(made).is_some();
            let to = if is_kind { SqlType::TEXT } else { SqlType::new(part) };
            match self.try_coerce(arg.clone(), to, Implicit)? {
                Some(arg) => bound.push(arg),
                None => return Ok(None),
            }
        }
        self.note_called_type(name, made);
        let call = ExprKind::Call(Callee::Function(function), bound);
        Ok(Some(Expr::new(call, SqlType::new(made))))
    }
}
