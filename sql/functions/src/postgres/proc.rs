//! The rows of `pg_proc` as values: what PostgreSQL knows of its functions, whether their code is
//! here or not.

use super::relation::{Value, recorded};
use crate::Volatility;
use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::LazyLock;
use types::{Oid, PostgresVersion};

/// A function, aggregate, window function or procedure of PostgreSQL.
pub struct Proc {
    pub oid: Oid,
    pub name: &'static str,
    /// The OID of its schema: `pg_catalog` or `information_schema`.
    pub schema: Oid,
    pub kind: ProcKind,
    /// Types of the arguments that a call gives; a variadic one by the type of a single value.
    pub args: Vec<Oid>,
    /// `proargtypes`: the same, but the array for a variadic argument.
    pub arg_types: Vec<Oid>,
    /// The type of a single value of the variadic argument; 0 without one.
    pub variadic: Oid,
    /// Names of these arguments; empty where they have none.
    pub names: Vec<&'static str>,
    /// Defaults of the last arguments, as SQL.
    pub defaults: Vec<String>,
    pub returns: Oid,
    pub returns_set: bool,
    /// Names and types of the columns of its rows.
    pub columns: Vec<(&'static str, Oid)>,
    pub strict: bool,
    pub volatility: Volatility,
    /// The name of its code in PostgreSQL.
    pub source: Cow<'static, str>,
    /// The body of functions that are written in SQL.
    pub sql: Option<Cow<'static, str>>,
    pub declared: Declared,
    /// It is one of [`newer_procs`].
    pub is_newer: bool,
}

/// What the definition of a function says besides: the columns of `pg_proc` as they are recorded.
pub struct Declared {
    /// The OID of its language.
    pub language: Oid,
    /// The library of a function in C.
    pub library: Option<Cow<'static, str>>,
    pub parallel: Cow<'static, str>,
    pub cost: Cow<'static, str>,
    pub rows: Cow<'static, str>,
    /// The function that helps the planner, or 0.
    pub support: Oid,
    pub is_leakproof: bool,
    pub is_security_definer: bool,
}

/// `prokind`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProcKind {
    Function,
    Aggregate,
    Window,
    Procedure,
}

/// `pg_language`'s row of functions in SQL.
const LANGUAGE_SQL: &str = "14";

/// All rows, by OID.
static PROCS: LazyLock<Vec<Proc>> = LazyLock::new(|| read("pg_proc", false));
static NEWER: LazyLock<Vec<Proc>> = LazyLock::new(|| read("pg_proc_18", true));

fn read(file: &str, is_newer: bool) -> Vec<Proc> {
    let Some(rows) = recorded(file) else { return Vec::new() };
    let columns: HashMap<&str, usize> = rows.columns().zip(0..).collect();
    rows.map(|row| Row { columns: &columns, values: row }.proc(is_newer)).collect()
}

/// All functions of PostgreSQL 15, by OID.
pub fn procs() -> &'static [Proc] {
    &PROCS
}

/// What PostgreSQL 16 to 18 have added, by OID. A function whose parameters have changed is in both lists.
pub fn newer_procs() -> &'static [Proc] {
    &NEWER
}

/// Those that a definition can name in a version. Each OID is there once, as [`proc_by_oid`] finds it.
pub fn procs_in(version: PostgresVersion) -> impl Iterator<Item = &'static Proc> {
    let newer = if version.is_18() { newer_procs() } else { &[] };
    procs().iter().chain(newer.iter().filter(|proc| find(procs(), proc.oid).is_none()))
}

/// One of either list.
pub fn proc_by_oid(oid: Oid) -> Option<&'static Proc> {
    find(procs(), oid).or_else(|| find(newer_procs(), oid))
}

/// The same as `pg_proc` shows it in a version.
pub fn proc_in(version: PostgresVersion, oid: Oid) -> Option<&'static Proc> {
    find(newer_procs(), oid).filter(|_| version.is_18()).or_else(|| proc_by_oid(oid))
}

fn find(all: &'static [Proc], oid: Oid) -> Option<&'static Proc> {
    all.get(all.binary_search_by_key(&oid, |proc| proc.oid).ok()?)
}

/// A row while it is read.
struct Row<'a> {
    columns: &'a HashMap<&'static str, usize>,
    values: Vec<Value>,
}

impl Row<'_> {
    fn value(&self, column: &str) -> Value {
        self.values.get(*self.columns.get(column)?)?.clone()
    }

    fn text(&self, column: &str) -> Cow<'static, str> {
        self.value(column).unwrap_or_default()
    }

    /// Names come as slices of the recorded text, which lives as long as the process.
    fn name(&self, column: &str) -> &'static str {
        match self.value(column) {
            Some(Cow::Borrowed(name)) => name,
            _ => "",
        }
    }

    fn oid(&self, column: &str) -> Oid {
        self.text(column).parse().unwrap_or_default()
    }

    fn is(&self, column: &str, value: &str) -> bool {
        self.value(column).as_deref() == Some(value)
    }

    /// An array whose elements need no quotes.
    fn list(&self, column: &str) -> Vec<&'static str> {
        let list = self.name(column).trim_start_matches('{').trim_end_matches('}');
        if list.is_empty() {
            return Vec::new();
        }
        list.split(',').map(|item| item.trim_matches('"')).collect()
    }

    fn proc(&self, is_newer: bool) -> Proc {
        let args = self.text("proargtypes");
        let arg_types: Vec<Oid> = args.split(' ').filter_map(|ty| ty.parse().ok()).collect();
        let (names, columns) = self.parameters(arg_types.len());
        let variadic = self.oid("provariadic");
        let mut args = arg_types.clone();

        // A call gives single values for a variadic argument, not an array.
        if let (true, Some(last)) = (variadic != 0, args.last_mut()) {
            *last = variadic;
        }

        // A body in the standard's form is in `prosqlbody`, one that is a text in `prosrc`.
        let body = self.value("prosqlbody").or_else(|| self.value("prosrc"));
        Proc {
            oid: self.oid("oid"),
            name: self.name("proname"),
            schema: self.oid("pronamespace"),
            kind: self.kind(),
            args,
            arg_types,
            variadic,
            names,
            defaults: top_level_list(&self.text("proargdefaults")),
            returns: self.oid("prorettype"),
            returns_set: self.is("proretset", "t"),
            columns,
            strict: self.is("proisstrict", "t"),
            volatility: self.volatility(),
            source: self.text("prosrc"),
            // Only a body in SQL can run as it is.
            sql: body.filter(|_| self.is("prolang", LANGUAGE_SQL)),
            declared: self.declared(),
            is_newer,
        }
    }

    fn kind(&self) -> ProcKind {
        match self.text("prokind").as_ref() {
            "a" => ProcKind::Aggregate,
            "w" => ProcKind::Window,
            "p" => ProcKind::Procedure,
            _ => ProcKind::Function,
        }
    }

    fn volatility(&self) -> Volatility {
        match self.text("provolatile").as_ref() {
            "i" => Volatility::Immutable,
            "s" => Volatility::Stable,
            _ => Volatility::Volatile,
        }
    }

    /// What `CREATE FUNCTION` says beside the arguments and the body.
    fn declared(&self) -> Declared {
        Declared {
            language: self.oid("prolang"),
            library: self.value("probin"),
            parallel: self.text("proparallel"),
            cost: self.text("procost"),
            rows: self.text("prorows"),
            support: self.oid("prosupport"),
            is_leakproof: self.is("proleakproof", "t"),
            is_security_definer: self.is("prosecdef", "t"),
        }
    }

    /// Names of the arguments that a call gives, and the columns of the result.
    fn parameters(&self, inputs: usize) -> (Vec<&'static str>, Vec<(&'static str, Oid)>) {
        let all = self.list("proargnames");
        let modes = self.list("proargmodes");
        // Without modes all arguments are inputs.
        if modes.is_empty() {
            return (all.into_iter().take(inputs).collect(), Vec::new());
        }

        let mut names = Vec::new();
        let mut columns = Vec::new();
        for (at, (mode, ty)) in modes.iter().zip(self.list("proallargtypes")).enumerate() {
            let name = all.get(at).copied().unwrap_or_default();
            // `b` stands for INOUT: an argument that is also a column of the result.
            if matches!(*mode, "i" | "b" | "v") {
                names.push(name);
            }
            if matches!(*mode, "o" | "b" | "t") {
                columns.push((name, ty.parse().unwrap_or_default()));
            }
        }
        (names, columns)
    }
}

/// Cuts a list of expressions at the commas between them.
fn top_level_list(text: &str) -> Vec<String> {
    let mut out = Vec::new();
    let (mut depth, mut quoted, mut start) = (0, false, 0);
    for (at, c) in text.char_indices() {
        match c {
            // A doubled quote within a literal changes this twice, which does no harm.
            '\'' => quoted = !quoted,
            '(' | '[' if !quoted => depth += 1,
            ')' | ']' if !quoted => depth -= 1,
            ',' if !quoted && depth == 0 => {
                out.push(text[start..at].trim().to_owned());
                start = at + 1;
            }
            _ => {}
        }
    }

    // No comma stands behind the last one.
    if !text[start..].trim().is_empty() {
        out.push(text[start..].trim().to_owned());
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use types::oid;

    fn named(name: &str) -> &'static Proc {
        procs().iter().find(|proc| proc.name == name).expect("it is recorded")
    }

    #[test]
    fn parameters_have_names_and_defaults() {
        let proc = named("make_interval");
        assert_eq!(proc.names, ["years", "months", "weeks", "days", "hours", "mins", "secs"]);
        assert_eq!(proc.defaults, ["0", "0", "0", "0", "0", "0", "0.0"]);
        let proc = named("jsonb_path_exists");
        assert_eq!(proc.defaults, ["'{}'::jsonb", "false"]);
    }

    #[test]
    fn results_have_columns() {
        let proc = named("json_each");
        assert_eq!(proc.names, ["from_json"]);
        assert_eq!(proc.columns, [("key", oid::TEXT), ("value", oid::JSON)]);
        assert!(proc.returns_set && proc.strict);
    }

    #[test]
    fn variadic_arguments_are_known_one_by_one() {
        let proc = named("jsonb_extract_path");
        assert_eq!(proc.arg_types, [oid::JSONB, oid::TEXT_ARRAY]);
        assert_eq!(proc.args, [oid::JSONB, oid::TEXT]);
    }

    #[test]
    fn oids_ascend() {
        assert!(procs().is_sorted_by_key(|proc| proc.oid));
        assert_eq!(proc_by_oid(1317).map(|proc| proc.name), Some("length"));
    }
}
