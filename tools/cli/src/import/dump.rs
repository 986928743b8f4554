//! The statements of `pg_dump`: which of them wait for the rows, and how those of newer versions are said here.

use crate::exit::Failure;
use crate::remote::Address;
use std::ops::Range;
use tokio::process::Command;

/// The time in 4,096ths of a millisecond around the version's digit, then the variant and 62 random bits (RFC 9562).
const UUID_V7: &str = "((overlay(lpad(to_hex(floor(extract(epoch FROM clock_timestamp()) * 4096000)::int8), 15, '0') PLACING '7' FROM 13 FOR 0) \
    || right(replace(gen_random_uuid()::text, '-', ''), 16))::uuid)";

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

    // Later versions of `pg_dump` switch off a limit that PostgreSQL 15 does not have.
    Ok(statements
        .into_iter()
        .filter(|statement| *statement != "SET transaction_timeout = 0")
        .map(str::to_owned)
        .collect())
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

/// A statement of PostgreSQL 16 to 18 in the words of 15, and what a user should know about that.
#[derive(Default)]
pub(super) struct Translation {
    pub(super) sql: String,
    pub(super) notes: Vec<&'static str>,
}

/// `None` if it has nothing with an equivalent.
pub(super) fn translate(statement: &str) -> Option<Translation> {
    let mut own = Translation { sql: statement.to_owned(), notes: Vec::new() };
    let text = masked(statement);
    let words: Vec<&str> = text.split_whitespace().collect();
    match words[..] {
        ["GRANT" | "REVOKE", ..] | ["ALTER", "DEFAULT", ..] => own.without_maintain(),
        ["CREATE", "TABLE", name, ..] | ["CREATE", "UNLOGGED", "TABLE", name, ..] => {
            let at = text.find(name)?;
            own.store_virtual_columns();
            own.move_not_nulls(&statement[at..at + name.len()]);
            own.replace_uuids();
        }
        ["ALTER", "TABLE", .., "NOT", "NULL", column, "NOT", "VALID"] => {
            let at = text.rfind("NOT NULL ")?;
            let column = &statement[at + "NOT NULL ".len()..][..column.len()];
            own.replace(
                at..text.len(),
                &format!("CHECK ({column} IS NOT NULL) NOT VALID"),
                "NOT NULL … NOT VALID becomes a check constraint",
            );
        }
        ["ALTER", "TABLE", ..] | ["CREATE", "DOMAIN", ..] => own.replace_uuids(),
        _ => {}
    }

    (own.sql != statement).then_some(own)
}

impl Translation {
    fn find(&self, wanted: &str) -> Option<Range<usize>> {
        masked(&self.sql).find(wanted).map(|at| at..at + wanted.len())
    }

    fn replace(&mut self, range: Range<usize>, text: &str, note: &'static str) {
        self.sql.replace_range(range, text);
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }

    fn without_maintain(&mut self) {
        let note = "MAINTAIN is left out: only owners maintain tables here";
        if let Some(range) = self.find(",MAINTAIN").or_else(|| self.find("MAINTAIN,")) {
            self.replace(range, "", note);
        } else if self.find(" MAINTAIN ON ").is_some() {
            self.replace(0..self.sql.len(), "", note);
        }
    }

    fn replace_uuids(&mut self) {
        for (call, text, note) in [
            ("uuidv4()", "gen_random_uuid()", "uuidv4() becomes gen_random_uuid()"),
            ("uuidv7()", UUID_V7, "uuidv7() becomes an expression that generates such values"),
        ] {
            while let Some(range) =
                self.find(&format!(" {call}")).or_else(|| self.find(&format!("({call}")))
            {
                self.replace(range.start + 1..range.end, text, note);
            }
        }
    }

    fn store_virtual_columns(&mut self) {
        let text = masked(&self.sql);
        for (at, _) in text.rmatch_indices(" GENERATED ALWAYS AS (") {
            let end = at + items(&text[at..]).last().map_or(0, |item| item.end + 1);
            if !text[end..].starts_with(" STORED") {
                self.replace(end..end, " STORED", "virtual generated columns are stored");
            }
        }
    }

    /// NOT NULL as a table constraint, for an inherited column.
    fn move_not_nulls(&mut self, table: &str) {
        let text = masked(&self.sql);
        let (items, mut kept, mut moved) = (items(&text), Vec::new(), String::new());
        for item in &items {
            let (own, words) =
                (self.sql[item.clone()].trim_end(), text[item.clone()].split_whitespace());
            match words.collect::<Vec<_>>()[..] {
                ["NOT", "NULL", column] | ["CONSTRAINT", .., "NOT", "NULL", column]
                    if !column.ends_with(')') =>
                {
                    moved += &format!(
                        "; ALTER TABLE {table} ALTER {} SET NOT NULL",
                        &own[own.len() - column.len()..]
                    );
                }
                _ => kept.push(own),
            }
        }

        if !moved.is_empty() {
            let kept = kept.join(",");
            self.sql.replace_range(items[0].start..items[items.len() - 1].end, &kept);
            self.sql += &moved;
        }
    }
}

/// What stands between the commas in the first pair of parentheses of a masked text.
fn items(text: &str) -> Vec<Range<usize>> {
    let (mut items, mut depth, mut start) = (Vec::new(), 0, 0);
    for (at, byte) in text.bytes().enumerate() {
        match (byte, depth) {
            (b'(', 0) => (depth, start) = (1, at + 1),
            (b',', 1) => items.push(std::mem::replace(&mut start, at + 1)..at),
            (b')', 1) => {
                items.push(start..at);
                break;
            }
            (b'(' | b'[', _) => depth += 1,
            (b')' | b']', _) => depth -= 1,
            _ => {}
        }
    }
    items
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn newer_syntax_is_translated_outside_of_quotes() {
        for (statement, wanted) in [
            ("GRANT SELECT,MAINTAIN ON TABLE t TO a", Some("GRANT SELECT ON TABLE t TO a")),
            ("GRANT SELECT ON TABLE \"é,MAINTAIN\" TO a", None),
            (
                "CREATE TABLE t (a text DEFAULT ' uuidv4()', b int GENERATED ALWAYS AS (1) STORED)",
                None,
            ),
            (
                "CREATE TABLE t (a text GENERATED ALWAYS AS ((')')) NOT NULL)",
                Some("CREATE TABLE t (a text GENERATED ALWAYS AS ((')')) STORED NOT NULL)"),
            ),
            (
                "CREATE TABLE \"t (\" (NOT NULL \"é b\", y int) INHERITS (p)",
                Some(
                    "CREATE TABLE \"t (\" ( y int) INHERITS (p); ALTER TABLE \"t (\" ALTER \"é b\" SET NOT NULL",
                ),
            ),
            (
                "ALTER TABLE t ADD CONSTRAINT c NOT NULL z NOT VALID",
                Some("ALTER TABLE t ADD CONSTRAINT c CHECK (z IS NOT NULL) NOT VALID"),
            ),
        ] {
            assert_eq!(translate(statement).map(|own| own.sql).as_deref(), wanted);
        }
    }
}
