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
use grammar::ast::{self, Spanned};
use plan::expr::Expr;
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

        // As without COLLATE, the place of a literal gives it its type. In definitions it has always been `text`, and
        // stored rows and index entries may rest on that.
        let is_definition = self.bindings.is_some() || self.has_legacy_resolution();
        let stays_open = !is_definition && self.follows_session_zone();
        let arg = if stays_open { arg } else { self.decided(arg)? };

        // The printer has to know the collation.
        if self.is_recording() {
            // The same value under another collation is another expression.
            let marked = crate::deparse::record::labelled(collation.oid.to_string(), arg.clone());
            return Ok(self.formed(marked, || Form::Collate(arg, collation)));
        }
        self.has_collations.set(true);
        let ty = arg.ty;
        Ok(function_call(&COLLATED, vec![arg, oid_constant(collation.oid)], ty))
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
            catalog.require_upgrade(&format!("collation \"{newer}\""))?;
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
