//! Immutable functions whose answers PostgreSQL has changed since 15.
//!
//! Their code cannot ask for the version, so a call is bound to another function. A definition notes that among its
//! bindings, and so means the same in every session.

use crate::Binder;
use crate::make::function_call;
use functions::Function;
use grammar::Binding;
use plan::expr::Expr;
use types::{Datum, oid};

impl Binder<'_> {
    /// The function that takes the place of a built-in function or operator. It may change the arguments instead.
    pub(super) fn revise(&self, name: &str, args: &mut [Expr]) -> Option<&'static Function> {
        if let ("timezone", [zone, _])
        | (
            "date_trunc" | "date_add" | "date_subtract" | "generate_series" | "make_timestamptz",
            [_, _, .., zone],
        ) = (name, &mut *args)
        {
            self.qualify_zone(zone);
        }

        let [first, second, ..] = args else { return None };
        let is_quarter =
            |unit: &str| ["quarter", "qtr"].iter().any(|own| own.eq_ignore_ascii_case(unit));
        let takes_path = || matches!(name, "@?" | "@@") || name.starts_with("jsonb_path_");

        match (name, types::base_oid(second.ty.oid)) {
            ("power" | "pow" | "^" | "numeric_power", oid::NUMERIC) => self.revised("power.newer"),
            ("extract", oid::INTERVAL) if may_be(first, is_quarter) => {
                self.revised("extract.newer")
            }
            ("date_part", oid::INTERVAL) if may_be(first, is_quarter) => {
                self.revised("date_part.newer")
            }
            // The operator stays, for the sake of GIN indexes.
            (_, oid::JSONPATH) if takes_path() => {
                if may_be(second, |path| path.contains(".datetime()"))
                    && let Some(newer) = self.revised("jsonpath.newer")
                {
                    *second = function_call(newer, vec![second.clone()], second.ty);
                }
                *second = self.path_with_locale(second);
                None
            }
            _ => None,
        }
    }

    /// The `like_regex` of a `jsonpath` follows the database's LC_CTYPE.
    pub(crate) fn path_with_locale(&self, path: &Expr) -> Expr {
        let is_ascii = !self.is_recording()
            && self.context.catalog.has_ascii_letters()
            && may_be(path, |path| path.contains("like_regex"));
        match is_ascii {
            true => {
                function_call(functions::lookup("jsonpath.ascii")[0], vec![path.clone()], path.ty)
            }
            false => path.clone(),
        }
    }

    /// False where stored rows or index entries may rest on a value: in a table's expressions and in IMMUTABLE functions.
    pub(crate) fn follows_session_zone(&self) -> bool {
        let is_fixed = self.is_stored
            || self.is_kept()
            || self.checks_immutability
            || self.parameters.as_ref().is_some_and(|own| own.is_immutable);
        let is_query = || self.parameters.is_some() || !self.reads_definition();
        !is_fixed && self.outer_follows_zone.unwrap_or_else(is_query)
    }

    /// An abbreviation of the session's zone goes before its default meaning.
    fn qualify_zone(&self, zone: &mut Expr) {
        let name = if let Some(Datum::Text(name)) = zone.as_const() { Some(&**name) } else { None };
        if self.follows_session_zone()
            && crate::collations::is_collatable(zone.ty)
            && self.context.settings.version.is_18()
            && types::datetime::redefines_abbreviation(name, self.context.settings)
        {
            *zone = function_call(
                functions::lookup("timezone.qualified")[0],
                vec![zone.clone()],
                zone.ty,
            );
        }
    }

    /// `None` where the answers of 15 count.
    fn revised(&self, name: &str) -> Option<&'static Function> {
        let is_revised = match &self.bindings {
            _ if self.is_recording() => false,
            Some(bindings) => bindings.iter().any(|own| *own == Binding::Postgres18),
            None => {
                !self.has_legacy_resolution() && self.context.catalog.postgres_version().is_18()
            }
        };
        if !is_revised {
            return None;
        }
        self.note_binding(|| Binding::Postgres18);
        functions::lookup(name).first().copied()
    }
}

/// False for a constant text that fails the test.
fn may_be(expr: &Expr, test: impl Fn(&str) -> bool) -> bool {
    !matches!(expr.as_const(), Some(Datum::Text(text)) if !test(text))
}
