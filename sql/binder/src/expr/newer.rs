//! The functions and aggregates that PostgreSQL has added since version 15. Many schemas have their own `uuidv7` or
//! `array_sort`, so a call means a newer one only if it would fail without them.

use super::call::{CallName, is_builtin, spread_all};
use crate::Binder;
use crate::notes::Meaning;
use crate::resolve::Choice;
use functions::Aggregate;
use plan::TypeOrder;
use plan::expr::Expr;
use types::{Oid, SqlError, SqlResult, SqlType, oid};

impl Binder<'_> {
    /// Checks a call of a newer function or aggregate, and makes a stored text go on to mean it.
    pub(super) fn use_newer(
        &self,
        name: &CallName,
        function: &'static str,
        args: &[Expr],
    ) -> SqlResult<()> {
        self.note(name.span, name.end, || Meaning::BuiltIn(function));

        match (function, args) {
            ("min" | "max", [row]) if row.ty.oid != oid::BYTEA => self.check_fields(row.ty, "<"),
            ("array_sort", _) => args.iter().try_for_each(|arg| self.check_sortable(arg.ty)),
            _ => Ok(()),
        }
    }

    /// The code of `array_sort` cannot call the comparison function of a user.
    fn check_sortable(&self, array: SqlType) -> SqlResult<()> {
        let Some(ty) = types::element_of(types::base_oid(array.oid)).map(SqlType::new) else {
            return Ok(());
        };
        if !matches!(self.type_order(ty), TypeOrder::Written(_)) && self.has_order(ty) {
            return Ok(());
        }
        Err(SqlError::not_supported(format!(
            "could not identify a comparison function for type {}",
            ty.name()
        )))
    }

    /// True if a plain function of a user has a name that only newer aggregates have.
    pub(super) fn hides_aggregate(&self, name: &CallName) -> bool {
        functions::aggregates(&name.name).iter().all(|own| own.is_newer())
            && self.host_functions_named(name).iter().any(|own| !own.is_aggregate())
    }

    /// The built-in aggregates that compete for a call: those of PostgreSQL 15, unless only a newer one fits.
    pub(super) fn aggregate_candidates(
        &self,
        name: &CallName,
        actual: &[Oid],
    ) -> Vec<&'static Aggregate> {
        let fits = |all: &[&'static Aggregate]| {
            let (signatures, _) =
                spread_all(all.iter().map(|own| (0, own.args, false)), actual.len());
            self.choose(&signatures, actual) != Choice::None
        };
        let all = functions::aggregates(&name.name).iter().copied();
        let (newer, older): (Vec<_>, Vec<_>) = all.partition(|own| own.is_newer());
        let is_newer = is_builtin(name) && fits(&newer) && !fits(&older);
        if is_newer && !self.has_plain_function(name, actual) { newer } else { older }
    }

    /// Whether a user's function that is no aggregate takes these arguments.
    fn has_plain_function(&self, name: &CallName, actual: &[Oid]) -> bool {
        let named = self.host_functions_named(name);
        let plain = named.iter().filter(|own| !own.is_aggregate());
        let (signatures, _) =
            spread_all(plain.map(|own| (0, &own.args[..], own.variadic)), actual.len());
        self.choose(&signatures, actual) != Choice::None
    }
}
