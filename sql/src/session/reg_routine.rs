//! Functions by name: what `regproc` and `regprocedure` read and print.

use super::quote;
use super::reg::{built_in_name, type_named};
use super::view::SessionView;
use catalog::Oid;
use functions::postgres::{Proc, proc_by_oid, procs};
use std::collections::HashMap;
use std::sync::LazyLock;

/// Built-in functions by name. Drivers print the functions of all types when they connect.
static BUILTINS: LazyLock<HashMap<&str, Vec<&Proc>>> = LazyLock::new(|| {
    let mut named: HashMap<&str, Vec<&Proc>> = HashMap::new();
    for proc in procs() {
        named.entry(proc.name).or_default().push(proc);
    }
    named
});

/// A function by its name alone; `None` when there are several.
pub(super) fn function(view: &SessionView, text: &str) -> Option<Oid> {
    let builtin = builtins_named(text).iter().map(|proc| proc.oid);
    only(builtin.chain(written(view, text, None)))
}

/// A function by its name and arguments: `f(integer, text)`.
pub(super) fn function_with_arguments(view: &SessionView, text: &str) -> Option<Oid> {
    let (name, args) = signature(view, text)?;
    let builtin = builtins_named(name).iter().filter(|proc| proc.arg_types == args);
    builtin.map(|proc| proc.oid).chain(written(view, name, Some(&args))).next()
}

/// Whether a name alone means more than one built-in function.
pub(super) fn has_several_functions(text: &str) -> bool {
    builtins_named(text).len() > 1
}

/// Functions of users with a name, and with these arguments if any are given.
fn written(view: &SessionView, text: &str, args: Option<&[Oid]>) -> Vec<Oid> {
    let (schemas, name) = match quote::split_qualified(text).as_deref() {
        Some([name]) => (view.path.clone(), name.clone()),
        Some([schema, name]) => (view.schemas_to_search(Some(schema)), name.clone()),
        _ => return Vec::new(),
    };
    let mut out = Vec::new();
    for schema in schemas {
        let found = view.catalog.functions_named(schema, &name);
        let found = found.filter(|f| args.is_none_or(|args| args == f.argument_types()));
        out.extend(found.map(|function| function.oid));
    }
    out
}

/// The name of a function, with its schema where the name alone means several.
pub(super) fn function_name(view: &SessionView, oid: Oid) -> Option<String> {
    let (schema, name) = match view.catalog.function(oid) {
        Some(function) => {
            let schema = view.catalog.schema(function.schema)?.name.to_string();
            (schema, function.name.to_string())
        }
        None => ("pg_catalog".to_owned(), proc_by_oid(oid)?.name.to_owned()),
    };
    let name = quote::identifier(&name);

    // The name alone has to lead back to the same function.
    match function(view, &name) {
        Some(found) if found == oid => Some(name),
        _ => Some(format!("{}.{name}", quote::identifier(&schema))),
    }
}

/// A name or symbol, and the types in the parentheses behind it.
pub(super) fn signature<'t>(view: &SessionView, text: &'t str) -> Option<(&'t str, Vec<Oid>)> {
    let (name, types) = text.trim().strip_suffix(')')?.split_once('(')?;
    let named = |text: &str| match text.trim() {
        text if text.eq_ignore_ascii_case("none") => Some(0),
        text => type_named(view, text),
    };
    let types = match types.trim() {
        "" => Vec::new(),
        types => types.split(',').map(named).collect::<Option<Vec<Oid>>>()?,
    };
    Some((name.trim(), types))
}

/// The built-in functions that a text may mean.
fn builtins_named(text: &str) -> &'static [&'static Proc] {
    let found = built_in_name(text).and_then(|name| BUILTINS.get(name.as_str()));
    found.map_or(&[], Vec::as_slice)
}

/// The one OID; `None` if there are several.
pub(super) fn only(mut found: impl Iterator<Item = Oid>) -> Option<Oid> {
    let first = found.next()?;
    found.next().is_none().then_some(first)
}
