//! The statements of `pg_dump`, and which of them wait for the rows.

use crate::exit::Failure;
use crate::remote::Address;
use tokio::process::Command;

/// What `pg_dump` writes.
pub(super) async fn schema(from: &Address) -> Result<Vec<String>, Failure> {
    // Other users of the machine can read a command line.
    let (mut address, mut command) = (from.clone(), Command::new("pg_dump"));
    address.set("password", "");
    address.set("user", from.user());
    command.envs(from.get("password").map(|password| ("PGPASSWORD", password)));
    command.args([
        "--schema-only",
        "--no-publications",
        "--no-subscriptions",
        "--no-tablespaces",
        "--no-password",
        "--encoding=UTF8",
    ]);

    let output = command.arg(format!("--dbname={address}")).output().await;
    let output = output.map_err(|error| {
        Failure::new(format!("cannot run pg_dump, which must be as new as the source: {error}"))
    })?;
    if !output.status.success() {
        return Err(Failure::new(String::from_utf8_lossy(&output.stderr).trim()));
    }

    let script = String::from_utf8_lossy(&output.stdout);
    let statements = grammar::split(without_restriction(&script))?;
    Ok(statements.into_iter().map(str::to_owned).collect())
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

/// True for what is created only at the cut-over: constraints that old rows may violate, and triggers and rules that
/// would repeat here what they have done at the source.
pub(super) fn is_deferred(statement: &str) -> bool {
    let text = masked(statement);
    let words: Vec<&str> = text.split_whitespace().collect();
    matches!(
        words[..],
        ["CREATE" | "ALTER", "EVENT", "TRIGGER", ..]
            | ["COMMENT", "ON", "EVENT" | "CONSTRAINT", ..]
            | ["ALTER", "TABLE" | "DOMAIN", .., "NOT", "VALID"]
            | ["ALTER", "TABLE", .., "TRIGGER" | "RULE", _]
    )
}
