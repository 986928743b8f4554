//! OR REPLACE: what another function of the same name and arguments may change.

use super::invalid;
use crate::Ddl;
use crate::data_type::texts::{texts_of, users_of};
use binder::kept_places::Places;
use catalog::{Descriptor, Function, FunctionKind, Oid, ParameterMode};
use grammar::{Binding, Bindings, with_bindings};
use sql::deparse::routine::Routine;
use sql::depend::{Address, FUNCTION};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{SqlError, SqlResult, oid, sqlstate};

impl Ddl<'_> {
    pub(super) async fn replace_function(&mut self, mut new: Function) -> SqlResult<()> {
        // Transactions that have made something depend on the old signature end first.
        let seen = self.view().catalog.object(new.oid).cloned();
        if matches!(&seen, Some(Descriptor::Function(seen)) if !former_signature(seen, &new).is_empty())
            && self.is_shared(new.oid)
        {
            self.view().need_owner(new.oid)?;
            self.fence_dropped(&[new.oid]).await?;
        }

        let old = self.lock(new.oid).await?;
        let Descriptor::Function(known) = &old else {
            return Err(SqlError::internal("not a function"));
        };
        self.view().need_owner(known.oid)?;
        check_replacement(&self.view(), known, &new)?;
        let unbound = self.bind_users(known, &new).await?;
        check_variadic(&unbound, known, &new)?;

        self.keep_membership(&old, &mut new.header)?;

        // OR REPLACE leaves the owner, the comment and the privileges as they are.
        new.owner = known.owner;
        new.comment.clone_from(&known.comment);
        new.acl.clone_from(&known.acl);

        let old = self.rename_result(&old, known, &new, unbound).await?;
        self.replace(&old, Descriptor::Function(Arc::new(new))).await
    }

    /// Lets the texts that call a function keep its old signature. Answers the users that cannot.
    async fn bind_users(&mut self, old: &Function, new: &Function) -> SqlResult<Vec<Descriptor>> {
        let (former, view) = (former_signature(old, new), self.view());
        if former.is_empty() {
            return Ok(Vec::new());
        }

        let mut unbound = Vec::new();
        for user in other_users(&view, old) {
            match with_signature(&user, old.oid, &former) {
                None => unbound.push(user),
                Some(bound) if bound == user => {}
                Some(_) => {
                    let locked = self.lock(user.oid()).await?;
                    match with_signature(&locked, old.oid, &former) {
                        Some(bound) => _ = self.write_over(&locked, bound).await?,
                        None => unbound.push(locked),
                    }
                }
            }
        }
        Ok(unbound)
    }

    /// Other stored queries find the column of a call in FROM by its name, so another name must not change what they mean.
    /// Answers the function as the catalog has it then.
    async fn rename_result(
        &mut self,
        old: &Descriptor,
        known: &Function,
        new: &Function,
        mut users: Vec<Descriptor>,
    ) -> SqlResult<Descriptor> {
        if users.is_empty() || columns(known) == columns(new) {
            return Ok(old.clone());
        }
        let before: Vec<_> = users.iter_mut().map(|user| meanings(&self.view(), user)).collect();

        // The body stays for now: inlining another one would give the columns of a query other numbers.
        let renamed = Function { parameters: new.parameters.clone(), ..known.clone() };
        let renamed = self.write_over(old, Descriptor::Function(Arc::new(renamed))).await?;

        for (user, before) in users.iter_mut().zip(before) {
            let mut texts = before.into_iter().zip(meanings(&self.view(), user));
            if texts.any(|(old, new)| old.is_some() && old != new) || joins_by_names(user, known) {
                return Err(relied_on("the name of the result column", known, user));
            }
        }
        Ok(renamed)
    }
}

/// What a call was bound to, as far as the new function differs in it.
fn former_signature(old: &Function, new: &Function) -> Vec<Binding> {
    let (function, mut out) = (old.oid, Vec::new());
    if columns(old) != columns(new) && old.returns != oid::RECORD {
        let name = old.outputs().next().map(|only| only.name.clone()).unwrap_or_default();
        out.push(Binding::ResultName { function, name });
    }
    if is_variadic(old) != is_variadic(new) {
        out.push(Binding::Variadic { function, is_variadic: is_variadic(old) });
    }
    out
}

/// An object whose calls of a function have these bindings. `None` if one has no place for them.
fn with_signature(object: &Descriptor, function: Oid, former: &[Binding]) -> Option<Descriptor> {
    match object {
        Descriptor::Table(_) | Descriptor::View(_) | Descriptor::Type(_) => {}
        Descriptor::Function(own) if own.kind != FunctionKind::Aggregate => {}
        _ => return None,
    }

    let mut object = object.clone();
    for own in texts_of(&mut object) {
        if !grammar::References::of(own.text).functions.contains(&function) {
            continue;
        }
        let (text, bindings) = Bindings::split(own.text);
        let mut bindings = bindings?;

        // A text that has outlived an earlier change keeps the signature that it was written for.
        for binding in former {
            let is_known = bindings.iter().any(|known| match (known, binding) {
                (Binding::ResultName { function: of, .. }, Binding::ResultName { .. })
                | (Binding::Variadic { function: of, .. }, Binding::Variadic { .. }) => {
                    *of == function
                }
                _ => false,
            });
            if !is_known && (own.is_query() || matches!(binding, Binding::Variadic { .. })) {
                bindings.add(binding.clone());
            }
        }
        *own.text = with_bindings(text.to_owned(), Some(&bindings));
    }
    Some(object)
}

fn is_variadic(function: &Function) -> bool {
    function.inputs().any(|input| input.mode == ParameterMode::Variadic)
}

/// The objects that depend on a function.
fn other_users(view: &StatementContext, function: &Function) -> Vec<Descriptor> {
    let mut users = users_of(view, Address::new(FUNCTION, function.oid));
    users.retain(|user| user.oid() != function.oid);
    users
}

/// What the names in each text of an object stand for; `None` for a text that means nothing.
fn meanings(view: &StatementContext, object: &mut Descriptor) -> Vec<Option<Places>> {
    texts_of(object).iter().map(|text| text.bound_places(view).ok()).collect()
}

/// NATURAL JOIN goes by names that the text does not show.
fn joins_by_names(object: &mut Descriptor, function: &Function) -> bool {
    texts_of(object).iter().any(|own| {
        own.text.contains(" NATURAL ")
            && grammar::References::of(own.text).functions.contains(&function.oid)
    })
}

/// A call without bindings does not say whether its last arguments are to be packed into an array.
fn check_variadic(unbound: &[Descriptor], old: &Function, new: &Function) -> SqlResult<()> {
    if is_variadic(old) != is_variadic(new)
        && let Some(user) = unbound.first()
    {
        return Err(relied_on("VARIADIC", old, user));
    }
    Ok(())
}

fn relied_on(what: &str, function: &Function, user: &Descriptor) -> SqlError {
    let (name, user) = (&function.name, user.name());
    SqlError::not_supported(format!(
        "cannot change {what} of function \"{name}\" because \"{user}\" depends on it"
    ))
    .with_hint("Drop what uses the function, and create it again afterwards.")
}

/// CREATE OR REPLACE keeps what others rely on.
fn check_replacement(
    view: &StatementContext,
    old: &Arc<Function>,
    new: &Function,
) -> SqlResult<()> {
    if old.kind != new.kind {
        let word = match old.kind {
            FunctionKind::Function => "function",
            FunctionKind::Procedure => "procedure",
            FunctionKind::Aggregate => "aggregate function",
        };
        return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, "cannot change routine kind")
            .with_detail(format!("\"{}\" is a {word}.", old.name)));
    }

    let hint = || {
        let shown = Routine::from(old).signature(view);
        format!("Use DROP FUNCTION {shown} first.")
    };

    // Views and other functions have been bound to the type of the result.
    if (old.returns, old.returns_set) != (new.returns, new.returns_set) {
        return Err(invalid("cannot change return type of existing function").with_hint(hint()));
    }
    // A single OUT parameter is no row, so it may get another name.
    if new.returns == oid::RECORD && columns(old) != columns(new) {
        return Err(invalid("cannot change return type of existing function")
            .with_detail("Row type defined by OUT parameters is different.")
            .with_hint(hint()));
    }

    check_inputs(old, new, &hint)
}

/// Calls may name their arguments, and leave out those that have a default.
fn check_inputs(old: &Function, new: &Function, hint: &dyn Fn() -> String) -> SqlResult<()> {
    for (before, after) in old.inputs().zip(new.inputs()) {
        if !before.name.is_empty() && before.name != after.name {
            let message = format!("cannot change name of input parameter \"{}\"", before.name);
            return Err(invalid(message).with_hint(hint()));
        }
        if before.default.is_some() && after.default.is_none() {
            return Err(invalid("cannot remove parameter defaults from existing function")
                .with_hint(hint()));
        }
    }
    Ok(())
}

/// The columns of a function's rows.
fn columns(function: &Function) -> Vec<(&str, Oid)> {
    function.outputs().map(|parameter| (parameter.name.as_str(), parameter.ty.oid)).collect()
}
