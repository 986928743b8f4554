//! The security context of a query that the server writes itself: as whom it runs, what its names mean, and which tables are
//! exempt from privileges and policies.
//!
//! Such a query contains expressions of users: defaults, checks, the keys of indexes. **None of them inherits the exemption.**
//! They cannot name a table, the binder inlines no function of theirs that reads one, and what they call gets the plain view of
//! the role. That role needs EXECUTE as in any statement.

use crate::resolve::statement_context::StatementContext;
use catalog::{DependencyKind, Object, Oid, Operator, OperatorClass};
use plan::BoundStatement;
use std::sync::Arc;
use types::{Settings, SqlType};

/// A statement of the server's own. It runs for the role of the view that plans it, or for the owner to whom that is lent.
#[derive(Clone, Copy)]
pub struct ServerQuery<'a> {
    pub(crate) sql: &'a str,
    pub(crate) params: &'a [Oid],
    exempt: &'a [Oid],
    names: NameScope,
    needs_execute: bool,
}

/// Where a text finds functions and operators that it names without a schema.
#[derive(Clone, Copy, PartialEq, Eq)]
enum NameScope {
    /// Built-in ones, and the operators that belong to a type. The session's search path could choose code for another role.
    Fixed,
    Session,
}

/// What a view knows while it plans a [`ServerQuery`].
pub(crate) struct SecurityContext {
    exempt: Vec<Oid>,
    names: NameScope,
    needs_execute: bool,
    /// The view for all that users have written.
    pub(crate) plain: Arc<StatementContext>,
}

impl<'a> ServerQuery<'a> {
    /// `exempt`: the tables that the text names. A stored expression belongs into it as a [`grammar::expression_reference`].
    pub fn new(sql: &'a str, exempt: &'a [Oid]) -> Self {
        ServerQuery { sql, params: &[], exempt, names: NameScope::Fixed, needs_execute: true }
    }

    /// For a text that contains an expression as the session's user has written it.
    pub fn with_session_names(self) -> Self {
        ServerQuery { names: NameScope::Session, ..self }
    }

    /// For a text that contains no expression of a user: its calls are the server's own.
    pub(crate) fn without_execute_checks(self) -> Self {
        ServerQuery { needs_execute: false, ..self }
    }

    /// Declares the types of its parameters.
    pub fn with_params(self, params: &'a [Oid]) -> Self {
        ServerQuery { params, ..self }
    }

    /// The view under which it is bound.
    pub(crate) fn view(&self, view: &StatementContext) -> StatementContext {
        let mut plain = view.of_role(view.lent.unwrap_or(view.role));
        plain.security = None;

        let mut own = plain.without_notes();
        let (exempt, plain) = (self.exempt.to_vec(), Arc::new(plain));
        let ServerQuery { names, needs_execute, .. } = *self;
        own.security = Some(Arc::new(SecurityContext { exempt, names, needs_execute, plain }));
        own
    }
}

impl StatementContext {
    /// The settings of a [`ServerQuery`]. Users' expressions compute under those of the session, so the server's own literals
    /// must read the same under any.
    pub fn server_settings(&self) -> Settings {
        // Such statements are made of texts that the catalog keeps.
        Settings { reads_former_labels: true, ..self.shared.settings() }
    }

    /// True if the server has named the table in the query that is being bound.
    pub(crate) fn is_exempt(&self, table: Oid) -> bool {
        self.security.as_ref().is_some_and(|own| own.exempt.contains(&table))
    }

    /// False while a query is bound whose calls are the server's own.
    pub(crate) fn needs_execute(&self) -> bool {
        self.security.as_ref().is_none_or(|own| own.needs_execute)
    }

    /// Takes the privileges that a statement needs out of it. Views and rules keep theirs.
    pub(crate) fn take_needs(&self, bound: &mut BoundStatement) -> super::RequiredPrivileges {
        let mut accesses = std::mem::take(&mut bound.accesses);
        accesses.retain(|own| own.acts_for.is_some() || !self.is_exempt(own.relation));
        if !self.needs_execute() {
            bound.functions.clear();
        }
        super::RequiredPrivileges::new(accesses, std::mem::take(&mut bound.functions))
    }

    /// True while the search path has no say in functions and operators.
    pub(crate) fn has_fixed_names(&self) -> bool {
        self.security.as_ref().is_some_and(|own| own.names == NameScope::Fixed)
    }

    /// Whether a text with fixed names may mean an operator of a user. Without a schema, it has to be one by which a type is
    /// compared in indexes.
    pub(crate) fn admits_operator(&self, operator: &Operator, is_qualified: bool) -> bool {
        if is_qualified {
            let tables = self.security.iter().flat_map(|own| &own.exempt);
            return self.is_trusted(operator, tables.copied());
        }

        let has_own_order = |ty: Oid| {
            let mut classes = self.catalog.referencing(ty).filter_map(OperatorClass::of);
            types::own_base_type(ty).is_some()
                || types::oid::is_citext(types::code_of(ty))
                || ty > types::BUILT_IN_MAX && classes.any(|class| class.input == ty)
        };
        [operator.left, operator.right].into_iter().any(has_own_order)
            && self.is_trusted(operator, [])
    }

    /// True for an operator of an extension, of a superuser, or of the owner of an operand's type or of one of the tables.
    pub(crate) fn is_trusted(
        &self,
        operator: &Operator,
        tables: impl IntoIterator<Item = Oid>,
    ) -> bool {
        if operator.dependencies.iter().any(|own| own.kind == DependencyKind::Extension) {
            return true;
        }

        // Anybody may put a domain over the other operand's type.
        let is_plain = |ty: &Oid| types::plain_type(SqlType::new(*ty)).oid == *ty;
        let types = [operator.left, operator.right].into_iter().filter(is_plain);
        let types: Vec<Oid> = types.filter(|ty| *ty > types::BUILT_IN_MAX).collect();

        let author = self.acting(operator.owner);
        let is_own = |oid: Oid| {
            self.catalog.object_with(oid).is_some_and(|it| author.has(it.header().owner))
        };
        author.is_superuser
            || !types.is_empty() && types.into_iter().all(is_own)
            || tables.into_iter().any(is_own)
    }
}
