//! COLLATE. It stays in its expression as a call that gives its argument, until `collations` has seen it.

use super::operator::place_at;
use crate::Binder;
use crate::collations::{is_collatable, not_collatable};
use crate::deparse::tree::Form;
use crate::errors::undefined_collation;
use crate::make::{function_call, oid_constant};
use crate::notes::Meaning;
use crate::scope::Scope;
use crate::syntax::folded_parts;
use functions::{COLLATED, quote_identifier};
use grammar::Binding;
use grammar::ast::{self, Spanned};
use plan::expr::{ColId, Expr};
use schema::descriptor::Collation;
use std::sync::Arc;
use types::{SqlResult, SqlType, oid};

impl Binder<'_> {
    /// `a COLLATE "C"`.
    pub(super) fn collate(
        &mut self,
        expr: &ast::Expr,
        name: &ast::ObjectName,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let arg = self.expr(expr, scope)?;
        if arg.ty.oid != oid::UNKNOWN && !is_collatable(arg.ty) {
            return Err(place_at(not_collatable(arg.ty), self.operator_position(expr.span())));
        }
        let collation = self.collation_named(name)?;

        let stays_open = arg.ty.oid == oid::UNKNOWN && self.leaves_literal_open();
        let arg = if stays_open { arg } else { self.decided(arg)? };

        self.has_collations.set(true);
        if self.is_recording() {
            return Ok(self.recorded_collate(arg, collation));
        }
        let ty = arg.ty;
        Ok(function_call(&COLLATED, vec![arg, oid_constant(collation.oid)], ty))
    }

    /// `value COLLATE "C"`.
    pub(crate) fn bytewise(&mut self, value: Expr) -> Expr {
        let Some(collation) = Collation::built_in_named("C") else { return value };
        if self.is_recording() {
            return self.recorded_collate(value, collation.clone());
        }
        let ty = value.ty;
        function_call(&COLLATED, vec![value, oid_constant(collation.oid)], ty)
    }

    /// The printer has to know the collation.
    pub(crate) fn recorded_collate(&mut self, arg: Expr, collation: Arc<Collation>) -> Expr {
        // The same value under another collation is another expression.
        let marked = crate::deparse::record::labelled(collation.oid.to_string(), arg.clone());
        self.formed(marked, || Form::Collate(arg, collation))
    }

    /// The inverse of [`Self::recorded_collate`].
    pub(crate) fn collate_parts(&self, column: ColId) -> Option<(Expr, Arc<Collation>)> {
        match self.recorder.as_ref()?.written.forms.get(&column)? {
            Form::Collate(arg, collation) => Some((arg.clone(), collation.clone())),
            _ => None,
        }
    }

    /// As without COLLATE, the place of a literal gives it its type. A database of an earlier release has older
    /// definitions and quoted bodies of IMMUTABLE functions in which it is `text`, since stored rows and index entries may rest on that.
    fn leaves_literal_open(&self) -> bool {
        let is_new_definition = self.notes.is_some()
            || self.parameters.is_none() && (self.is_kept() || self.checks_immutability);
        let is_open = match &self.bindings {
            Some(bindings) => bindings.iter().any(|own| *own == Binding::OpenLiterals),
            None if self.context.catalog.has_revised_text_rules() => true,
            None if self.has_legacy_resolution() => false,
            None => is_new_definition || self.follows_session_zone(),
        };
        if is_open {
            self.note_binding(|| Binding::OpenLiterals);
        }
        is_open
    }

    /// The collation that COLLATE gives values of a type.
    pub(crate) fn collation_for(
        &self,
        name: &ast::ObjectName,
        ty: SqlType,
    ) -> SqlResult<Arc<Collation>> {
        let found = self.collation_named(name)?;
        self.has_collations.set(true);
        if is_collatable(ty) { Ok(found) } else { Err(not_collatable(ty)) }
    }

    pub(crate) fn collation_named(&self, name: &ast::ObjectName) -> SqlResult<Arc<Collation>> {
        let (catalog, parts) = (self.context.catalog, folded_parts(name));
        if self.is_new_text() {
            crate::check_schema_of(&parts, catalog)?;
        }

        let found = match parts.as_slice() {
            [name] if let Some(stored) = grammar::referenced_object(name) => {
                catalog.collation(stored)
            }
            [name] => catalog.collation_named(None, name),
            [.., schema, name] => catalog.collation_named(Some(schema), name),
            [] => None,
        };

        // PostgreSQL points at the word COLLATE.
        let Some(found) = found else {
            let position = self.position_before(name.0[0].span, "collate");
            return Err(place_at(undefined_collation(&parts.join(".")), position));
        };

        if let Some(newer) = Collation::newer_name(found.oid) {
            self.note(name.0[0].span, name.last().span, || Meaning::BuiltIn(newer));
        }

        // Stored texts keep those of users as they keep types.
        if found.oid > types::BUILT_IN_MAX {
            self.note(name.0[0].span, name.last().span, || {
                Meaning::Type(found.oid, found.name.clone())
            });
        }
        Ok(found)
    }

    /// With its schema, unless the search path finds it.
    pub(crate) fn shown_collation(&self, collation: &Collation) -> String {
        let name = quote_identifier(&collation.name);
        match self
            .context
            .catalog
            .collation_named(None, &collation.name)
            .is_some_and(|found| found.oid == collation.oid)
        {
            true => name.to_string(),
            false => format!("{}.{name}", quote_identifier(&self.schema_name(collation.schema))),
        }
    }
}
