//! The statements of `pg_dump`, the objects that they belong to, and which of them wait for the rows.

use super::PREFIX;
use super::definitions::PIN;
use super::listing::Definition;
use crate::exit::Failure;
use crate::remote::Address;
use crate::tls::system_authorities;
use std::path::{Path, PathBuf};
use tokio::process::Command;

/// Constants are written alike on both sides.
const OPTIONS: &str = "-c TimeZone=UTC -c lc_monetary=C -c bytea_output=hex";

/// Debian keeps the programs of each version in a folder of its own.
const VERSIONS: &str = "/usr/lib/postgresql";

/// The variables by which libpq would choose another server than the command does.
const REDIRECTING: [&str; 5] =
    ["PGHOST", "PGHOSTADDR", "PGSERVICE", "PGTARGETSESSIONATTRS", "PGLOADBALANCEHOSTS"];

/// It fails if an object is dropped while it runs.
const ATTEMPTS: usize = 3;

/// What `pg_dump` writes, without the import's own objects.
#[derive(Default)]
pub(super) struct Dump {
    /// In their order, and with those that set up the session. None of them is deferred.
    pub(super) statements: Vec<String>,
    pub(super) definitions: Vec<Definition>,
}

/// The first `pg_dump` that can read servers of this major version.
pub(super) async fn program(version: u32) -> Result<PathBuf, Failure> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let others = std::fs::read_dir(VERSIONS).into_iter().flatten().flatten();
    let folders = std::env::split_paths(&path).chain(others.map(|own| own.path().join("bin")));

    for program in folders.map(|folder| folder.join("pg_dump")).filter(|own| own.is_file()) {
        let Ok(output) = Command::new(&program).arg("--version").output().await else { continue };
        let said = String::from_utf8_lossy(&output.stdout);
        let major = said.split(|c: char| !c.is_ascii_digit()).find_map(|own| own.parse().ok());
        if major.is_some_and(|major: u32| major >= version) {
            return Ok(program);
        }
    }
    Err(Failure::new(format!(
        "PATH has no pg_dump of version {version} or later, which is needed to read both servers"
    )))
}

pub(super) async fn schema(program: &Path, from: &Address) -> Result<Dump, Failure> {
    // Other users of the machine can read a command line.
    let (mut address, mut command) = (spelled_out(from), Command::new(program));
    address.set("password", "");
    for variable in REDIRECTING {
        command.env_remove(variable);
    }
    address.set("options", &format!("{} {OPTIONS}", from.get("options").unwrap_or_default()));
    command.envs(from.get("password").map(|password| ("PGPASSWORD", password)));
    command.args(["--schema-only", "--no-subscriptions", "--no-tablespaces", "--no-password"]);
    command.args(["--encoding=UTF8", &format!("--dbname={address}")]);

    let mut complaint = String::new();
    for _ in 0..ATTEMPTS {
        let output = command.output().await;
        let output =
            output.map_err(|error| Failure::new(format!("cannot run pg_dump: {error}")))?;
        if output.status.success() {
            return read(without_restriction(&String::from_utf8_lossy(&output.stdout)));
        }
        complaint = String::from_utf8_lossy(&output.stderr).into_owned();
    }
    Err(Failure::new(complaint.trim()))
}

/// The address with the command's own defaults. Those of libpq depend on its version and on the environment.
fn spelled_out(from: &Address) -> Address {
    let mut address = from.clone();
    address.set("host", from.get("host").or(from.get("hostaddr")).unwrap_or("localhost"));
    address.set("port", from.get("port").unwrap_or("5432"));
    address.set("user", from.user());
    address.set("dbname", from.get("dbname").unwrap_or(from.user()));

    // Before version 16, libpq would take it for a file that is missing, and trust any server.
    if from.get("sslrootcert") == Some("system") {
        address.set("sslmode", "verify-full");
        if let Some(file) = system_authorities::bundle() {
            address.set("sslrootcert", &file.to_string_lossy());
        }
    }
    address
}

/// A comment before its first statement names each object.
fn read(script: &str) -> Result<Dump, Failure> {
    let (mut dump, mut entry, mut end) = (Dump::default(), Definition::default(), 0);
    for statement in grammar::split(script)?.into_iter().filter(|own| !own.is_empty()) {
        let start = statement.as_ptr().addr() - script.as_ptr().addr();
        entry = script[end..start].lines().rev().find_map(heading).unwrap_or(entry);
        end = start + statement.len();

        let is_of_session = statement.starts_with("SELECT pg_catalog.set_config(")
            || statement.starts_with("SET ") && !statement.starts_with("SET SESSION");
        let is_deferred = is_deferred(statement);
        if is_deferred && entry.label.contains(PREFIX) {
            continue;
        }
        if !is_deferred {
            dump.statements.push(statement.to_owned());
        }

        // Large objects are named as a whole.
        if !is_of_session
            && !entry.label.contains("LARGE OBJECT")
            && !entry.kind.starts_with("BLOB")
        {
            let is_pin = |line: &&str| {
                line.starts_with("    SET search_path TO ")
                    && line.trim_end().ends_with(&format!("'{PIN}'"))
            };
            let text: String =
                statement.split_inclusive('\n').filter(|line| !is_pin(line)).collect();
            dump.definitions.push(Definition {
                statements: vec![text],
                is_deferred,
                ..entry.clone()
            });
        }
    }
    Ok(dump)
}

/// Reads `-- Name: t t_pkey; Type: CONSTRAINT; Schema: public; Owner: app`.
fn heading(line: &str) -> Option<Definition> {
    let (rest, _) = line.strip_prefix("-- Name: ")?.rsplit_once("; Owner:")?;
    let (rest, schema) = rest.rsplit_once("; Schema: ")?;
    let (name, kind) = rest.rsplit_once("; Type: ")?;
    let place = if schema == "-" { String::new() } else { format!(" in {schema}") };
    let (label, scope) = (format!("{kind} {name}{place}"), schema.to_owned());
    Some(Definition { kind: kind.to_owned(), scope, label, ..Definition::default() })
}

/// What stands between psql's `\restrict KEY` and `\unrestrict KEY`, if the script has them.
fn without_restriction(script: &str) -> &str {
    let inner = || {
        let (head, rest) = script.split_once("\n\\restrict ")?;
        let (key, rest) = rest.split_once('\n').filter(|_| !head.contains(';'))?;
        Some(rest.rsplit_once(&format!("\n\\unrestrict {key}"))?.0)
    };
    inner().unwrap_or(script)
}

/// The statement with `_` for each byte between quotes, so that what is found in it is syntax. `pg_dump` has one way to
/// spell and indent each clause, and uses dollar quotes only for the bodies of functions.
pub(super) fn masked(statement: &str) -> String {
    let (mut quote, mut out) = (None, String::new());
    for c in statement.chars() {
        match quote {
            Some(own) if own != c => out.extend(std::iter::repeat_n('_', c.len_utf8())),
            _ => {
                quote = (quote.is_none() && matches!(c, '\'' | '"')).then_some(c);
                out.push(c);
            }
        }
    }
    out
}

/// The words of a statement, in which a quoted name or a string is never cut. Only keywords are in bare capitals.
pub(super) fn words(statement: &str) -> Vec<&str> {
    let text = masked(statement);
    let original = |word: &str| {
        let start = word.as_ptr().addr() - text.as_ptr().addr();
        &statement[start..start + word.len()]
    };
    text.split_ascii_whitespace().map(original).collect()
}

/// True for what is created only at the cut-over: constraints that old rows may violate, triggers and rules that would
/// repeat here what they have done at the source, and publications, which would log the whole first copy.
fn is_deferred(statement: &str) -> bool {
    matches!(
        words(statement)[..],
        ["CREATE" | "ALTER", "EVENT", "TRIGGER", ..]
            | ["CREATE" | "ALTER", "PUBLICATION", ..]
            | ["COMMENT", "ON", "EVENT" | "CONSTRAINT" | "PUBLICATION", ..]
            | ["ALTER", "TABLE" | "DOMAIN", .., "NOT", "VALID"]
            | ["ALTER", "TABLE", .., "TRIGGER" | "RULE", _]
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pg_dump_gets_the_defaults_of_the_command() {
        let address = spelled_out(&Address::parse("user=app sslrootcert=system").unwrap());
        let given = ["host", "port", "dbname", "sslmode"].map(|name| address.get(name).unwrap());
        assert_eq!(given, ["localhost", "5432", "app", "verify-full"]);
    }
}
