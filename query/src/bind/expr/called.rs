//! Functions of any origin, and those that a name may mean.

use super::arguments::Parameters;
use super::call_name::{CallName, is_builtin};
use super::host_call::{coded_function, session_function};
use crate::bind::resolve::{self, Choice, Signature};
use crate::bind::{Binder, HostFunction};
use functions::{Body, Function};
use std::sync::Arc;
use types::Oid;

/// A function of any origin.
#[derive(Clone, Debug)]
pub(crate) enum Called {
    /// Its code is in this program.
    Builtin(&'static Function),
    /// The session answers it.
    Host(Arc<HostFunction>),
}

impl Called {
    pub(super) fn types(&self) -> &[Oid] {
        match self {
            Called::Builtin(function) => function.args,
            Called::Host(function) => &function.args,
        }
    }

    pub(super) fn parameters(&self) -> Parameters<'_> {
        let (variadic, defaults) = match self {
            Called::Builtin(f) => (f.variadic, f.proc.map_or(0, |proc| proc.defaults.len())),
            Called::Host(f) => (f.variadic, f.defaults.len()),
        };
        Parameters { types: self.types(), variadic, defaults }
    }

    /// True for a function whose last parameter is `VARIADIC "any"`.
    pub(super) fn takes_any(&self) -> bool {
        self.parameters().variadic && self.types().last() == Some(&types::oid::ANY)
    }

    /// The name of a parameter.
    pub(super) fn parameter(&self, at: usize) -> &str {
        match self {
            Called::Builtin(f) => f.proc.and_then(|proc| proc.names.get(at).copied()),
            Called::Host(f) => f.names.get(at).map(String::as_str),
        }
        .unwrap_or_default()
    }

    /// The default of a parameter, as SQL.
    pub(super) fn default(&self, at: usize) -> Option<&str> {
        let defaults = match self {
            Called::Builtin(f) => f.proc?.defaults.as_slice(),
            Called::Host(f) => f.defaults.as_slice(),
        };
        let first = self.types().len() - defaults.len();
        defaults.get(at.checked_sub(first)?).map(String::as_str)
    }
}

impl Binder<'_> {
    /// The functions that a name may mean. The session's own come in place of declarations without
    /// code.
    pub(super) fn functions_named(&self, name: &CallName) -> Vec<Called> {
        // A stored text names a function by its OID.
        if let Some(oid) = name.oid {
            let builtin = functions::function_by_oid(oid).map(built_in);
            let found = builtin.or_else(|| self.context.catalog.function(oid).map(Called::Host));
            return found.into_iter().collect();
        }
        let mut host = self.host_functions_named(name);
        let builtin = match is_builtin(name) {
            true => functions::lookup(&name.name),
            false => &[],
        };

        // Any other name in it means what is built in, and so it does in the code of built-in functions. A CHECK
        // or an index would compute something else if the search path of the session decided.
        let is_of_server =
            self.active.last().is_some_and(|oid| functions::function_by_oid(*oid).is_some());
        let is_bound = self.is_stored || is_of_server;
        if is_bound && builtin.iter().any(|function| function.proc.is_some()) {
            host.retain(|function| function.code.is_none());
        }

        let mut out: Vec<Called> = Vec::with_capacity(builtin.len() + host.len());
        for function in builtin.iter().filter(|f| !is_replaced(f, &host)) {
            out.push(built_in(function));
        }

        // `SET search_path = mine, pg_catalog` puts a function of a user in place of a built-in one.
        let mut first = 0;
        for function in host {
            let catalog = self.context.catalog;
            if function.code.is_some() && catalog.is_before_built_in(&function.schema) {
                out.insert(first, Called::Host(function));
                first += 1;
            } else {
                out.push(Called::Host(function));
            }
        }
        out
    }

    /// The functions of the session and of users that have this name.
    pub(super) fn host_functions_named(&self, name: &CallName) -> Vec<Arc<HostFunction>> {
        self.context.catalog.host_functions(name.schema.as_deref(), &name.name)
    }

    /// The same, or the one whose OID a stored text has in the name.
    pub(in crate::bind) fn host_functions_meant(&self, name: &CallName) -> Vec<Arc<HostFunction>> {
        match name.oid {
            Some(oid) => self.context.catalog.function(oid).into_iter().collect(),
            None => self.host_functions_named(name),
        }
    }

    /// Whether any function has this name, whatever its parameters are.
    pub(in crate::bind) fn has_function(&self, name: &CallName) -> bool {
        !functions::lookup(&name.name).is_empty() || !self.host_functions_named(name).is_empty()
    }

    /// Chooses among overloads. Implicit casts of users count too.
    pub(super) fn choose(&self, signatures: &[Signature], actual: &[Oid]) -> Choice {
        resolve::choose(signatures, actual, &|from, to| self.casts_implicitly(from, to))
    }
}

/// A built-in function, which the session may have to run.
fn built_in(function: &'static Function) -> Called {
    match function.body {
        Body::Session => Called::Host(Arc::new(session_function(function))),
        // Some built-in functions are written in PL/pgSQL, and run like those of users.
        Body::Script(text) => Called::Host(Arc::new(coded_function(function, "plpgsql", text))),
        Body::Sql(text) if function.returns_set() => {
            Called::Host(Arc::new(coded_function(function, "sql", text)))
        }
        _ => Called::Builtin(function),
    }
}

/// Whether one of the session's own functions comes in place of a built-in one.
fn is_replaced(function: &Function, host: &[Arc<HostFunction>]) -> bool {
    let mut own = host.iter().filter(|h| h.code.is_none());
    // Further parameters of a declaration without code have defaults.
    let is_missing = matches!(function.body, Body::Missing);
    own.any(|h| h.args == function.args || is_missing && function.args.starts_with(&h.args))
}

pub(super) fn schema_of(function: &Called) -> &str {
    match function {
        Called::Builtin(_) => "pg_catalog",
        Called::Host(function) => &function.schema,
    }
}
