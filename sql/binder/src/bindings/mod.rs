//! Name resolution under [`Bindings`]. They are noted while a new definition is bound, and take the place of the
//! search path whenever its stored text is bound again.

mod rows;

pub use rows::literal_bindings;

use crate::Binder;
use crate::scope::{Item, Scope};
use grammar::{Binding, Bindings};
use plan::catalog_view::{HostFunction, UserCast, UserOperator};
use plan::expr::Expr;
use schema::Table;
use std::sync::Arc;
use types::{Oid, SqlResult};

impl Binder<'_> {
    /// Binds a stored expression within another text. It has its own bindings, and no place in the notes.
    pub(crate) fn in_stored<T>(&mut self, stored: &str, bind: impl FnOnce(&mut Self) -> T) -> T {
        let bindings = std::mem::replace(&mut self.bindings, Bindings::of(stored).map(Arc::new));
        let is_stored = std::mem::replace(&mut self.is_stored, true);
        let notes = self.notes.take();
        let bound = bind(self);
        (self.bindings, self.is_stored, self.notes) = (bindings, is_stored, notes);
        bound
    }

    /// Binds a [`grammar::expression_reference`].
    pub(crate) fn embedded_expression(
        &mut self,
        stored: &str,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let ast = grammar::parse_expression(stored)?;
        self.view_depth += 1;
        let bound = self.in_stored(stored, |binder| binder.expr(&ast, scope));
        self.view_depth -= 1;
        bound
    }

    /// True for a stored definition. It means the same under any settings, and stays readable with a clause that an
    /// earlier release has accepted.
    pub(crate) fn reads_definition(&self) -> bool {
        let is_view = self.view_depth > 0 && self.parameters.is_none();
        self.bindings.is_some()
            || self.is_stored
            || is_view
            || self.is_recording()
            || !self.sources.is_empty()
    }

    /// True for a definition without bindings. Its names are resolved by the rules of cluster version 7, on which
    /// stored rows and index entries may rest.
    pub(crate) fn has_legacy_resolution(&self) -> bool {
        self.bindings.is_none() && self.reads_definition()
    }

    /// False for a stored definition, whose names were looked up with the privileges of its author.
    pub(crate) fn is_new_text(&self) -> bool {
        // Only this setting marks a stored function body that has neither bindings nor tables.
        let is_body = self.context.settings.reads_former_labels && !self.is_quoted_body;
        !is_body && self.bindings.is_none() && !self.has_legacy_resolution()
    }

    fn each_binding(&self) -> impl Iterator<Item = &Binding> {
        self.bindings.iter().flat_map(|bindings| bindings.iter())
    }

    /// The user-defined operators that the text has chosen for a symbol; `None` without bindings.
    pub(crate) fn bound_operators(
        &self,
        schema: Option<&str>,
        symbol: &str,
    ) -> Option<Vec<UserOperator>> {
        let operators = self.bindings.as_ref()?.iter().filter_map(|binding| match binding {
            Binding::Operator { qualifier, oid } if qualifier == schema.unwrap_or_default() => {
                self.context.catalog.operator(*oid, symbol)
            }
            _ => None,
        });
        Some(operators.collect())
    }

    /// The function that a reference means, with the signature that the text was written for.
    pub(crate) fn bound_function(&self, oid: Oid) -> Option<Arc<HostFunction>> {
        let mut found = self.context.catalog.function(oid)?;
        for binding in self.each_binding() {
            match binding {
                Binding::ResultName { function, name } if *function == oid => {
                    Arc::make_mut(&mut found).result_name =
                        Some(name.clone()).filter(|name| !name.is_empty());
                }
                Binding::Variadic { function, is_variadic } if *function == oid => {
                    Arc::make_mut(&mut found).set_variadic(*is_variadic);
                }
                _ => continue,
            }
            self.note_binding(|| binding.clone());
        }
        Some(found)
    }

    /// Whether the comparison operators of an extension's type are visible.
    pub(crate) fn sees_operators_of(&self, schema: Option<&str>, ty: Oid) -> bool {
        let hidden = Binding::AsText { qualifier: schema.unwrap_or_default().to_owned(), ty };
        if self.bindings.is_some() || self.is_stored {
            return self.each_binding().all(|binding| *binding != hidden);
        }

        let is_visible = self.context.catalog.operators(schema, "=").iter().any(|op| op.left == ty);
        if !is_visible {
            self.note_binding(|| hidden);
        }
        is_visible
    }

    /// The user-defined cast between two types that the text sees.
    pub(crate) fn user_cast(&self, from: Oid, to: Oid) -> Option<UserCast> {
        // The default of a domain was bound to its base type.
        let plain = |ty| types::plain_type(types::SqlType::new(ty)).oid;
        let bound = self.each_binding().find_map(|binding| match *binding {
            Binding::Cast { source, target, function, context }
                if source == from && plain(target) == plain(to) =>
            {
                Some(UserCast {
                    context,
                    function: (function != 0).then_some(function),
                    is_relabel: false,
                })
            }
            _ => None,
        });
        let is_visible = |cast: &UserCast| cast.is_relabel || self.bindings.is_none();
        bound.or_else(|| self.context.catalog.cast(from, to).filter(is_visible))
    }

    pub(crate) fn note_cast(&self, source: Oid, target: Oid, cast: UserCast) {
        if !cast.is_relabel {
            let (function, context) = (cast.function.unwrap_or(0), cast.context);
            self.note_binding(|| Binding::Cast { source, target, function, context });
        }
    }

    /// The object that a name has meant: see [`Binding::Object`].
    pub(crate) fn bound_object(&self, wanted: &str, ty: Oid) -> Option<Oid> {
        self.each_binding().find_map(|binding| match binding {
            Binding::Object { name, reg_type, oid } if name == wanted && *reg_type == ty => {
                Some(*oid)
            }
            _ => None,
        })
    }

    /// The present name of the constraint in ON CONFLICT ON CONSTRAINT.
    pub(crate) fn arbiter_name(&self, table: &Table, name: String) -> String {
        if let Some(index) = self.bound_object(&name, 0).and_then(|oid| table.index_by_oid(oid)) {
            return index.name.clone();
        }
        if let Some(index) = table.indexes.iter().find(|index| index.name == name) {
            self.note_binding(|| Binding::Object {
                name: name.clone(),
                reg_type: 0,
                oid: index.oid,
            });
        }
        name
    }

    /// In a stored expression, any table name means its table, which may have been renamed or be a partition.
    pub(crate) fn own_table<'s>(&self, scope: &'s Scope<'s>) -> Option<&'s Item> {
        let is_query = !self.sources.is_empty() || self.parameters.is_some();
        let is_expression = self.is_stored || self.bindings.is_some() && !is_query;
        match scope.items.as_slice() {
            [item] if is_expression && item.table.is_some() => Some(item),
            _ => None,
        }
    }

    /// Whether a qualifier means the function whose body is bound, which is now called `current`.
    pub(crate) fn names_routine(&self, qualifier: String, current: &str) -> bool {
        let is_current = qualifier == current;
        let routine = Binding::Routine { name: qualifier };
        if self.bindings.is_some() {
            return self.each_binding().any(|binding| *binding == routine);
        }
        if is_current {
            self.note_binding(|| routine);
        }
        is_current
    }
}
