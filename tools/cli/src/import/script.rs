//! The statements that turn one definition into another.
//!
//! `pg_dump` only says how to make an object. It has one way to spell each statement, so the opposite of most can be
//! read off their words: that of `GRANT SELECT ON TABLE t TO app` is `REVOKE SELECT ON TABLE t FROM app`.

use super::dump::words;
use super::listing::Definition;
use crate::remote::identifier;

/// The kinds that hold no data of their own, and can be dropped and made again.
const RECREATED: [&str; 6] =
    ["INDEX", "TRIGGER", "POLICY", "RULE", "STATISTICS", "MATERIALIZED VIEW"];

/// `None` if only the user can know them, as for a column that may have been renamed or replaced.
pub(super) fn script(new: Option<&Definition>, old: Option<&Definition>) -> Option<String> {
    let mut steps = match (new, old) {
        (Some(new), None) if !new.statements.is_empty() => new.statements.clone(),
        (None, Some(old)) => removal(old)?,
        (Some(new), Some(old)) => change(new, old)?,
        _ => return None,
    };
    steps.retain(|step| !step.is_empty());
    Some(steps.join(";\n"))
}

fn removal(old: &Definition) -> Option<Vec<String>> {
    match old.statements.first()?.starts_with("CREATE ") {
        true => Some(vec![drop_statement(old)?]),
        false => old.statements.iter().rev().map(|statement| opposite(statement)).collect(),
    }
}

fn change(new: &Definition, old: &Definition) -> Option<Vec<String>> {
    let (mut wanted, mut present) = (&new.statements[..], &old.statements[..]);
    let (head, old_head, mut steps) = (wanted.first()?, present.first()?, Vec::new());
    if head != old_head && old_head.starts_with("CREATE ") {
        match replacement(head, old_head) {
            Some(statement) => steps.push(statement),
            None if RECREATED.contains(&new.kind.as_str()) => {
                return Some([removal(old)?, new.statements.clone()].concat());
            }
            None => return None,
        }
        (wanted, present) = (&wanted[1..], &present[1..]);
    }

    // Such a grant belongs to the role of the statement before it.
    if [wanted, present].concat().iter().any(|own| own.starts_with("SET SESSION AUTHORIZATION")) {
        return None;
    }

    // The statements of a database begin by revoking all, so they are run again.
    let is_whole = new.kind == "DATABASE";
    for statement in present.iter().rev().filter(|own| !wanted.contains(own)) {
        if !is_whole || statement.starts_with("GRANT ") {
            steps.push(opposite(statement)?);
        }
    }
    steps.extend(wanted.iter().filter(|own| is_whole || !present.contains(own)).cloned());
    Some(steps)
}

/// A superuser is left alone: it may be the one that runs the import.
fn replacement(head: &str, old_head: &str) -> Option<String> {
    let rest = head.strip_prefix("CREATE ")?;
    let is_superuser = |statement| words(statement).contains(&"SUPERUSER");
    match words(rest)[..] {
        ["FUNCTION" | "PROCEDURE" | "VIEW", ..] => Some(format!("CREATE OR REPLACE {rest}")),
        ["OR", "REPLACE", ..] => Some(head.to_owned()),
        ["ROLE", ..] if !is_superuser(head) && !is_superuser(old_head) => {
            Some(format!("ALTER {rest}"))
        }
        _ => None,
    }
}

/// Roles are not dropped, since other databases share them.
fn drop_statement(old: &Definition) -> Option<String> {
    let (kind, head) = (&old.kind, words(old.statements.first()?));
    let after = |word| head.iter().skip_while(|own| **own != word).nth(1);
    Some(match kind.as_str() {
        "INDEX" => format!("DROP INDEX {}.{}", identifier(&old.scope), after("INDEX")?),
        "TRIGGER" | "POLICY" => format!("DROP {kind} {} ON {}", after(kind)?, after("ON")?),
        "RULE" => format!("DROP RULE {} ON {}", after("RULE")?, after("TO")?),
        "EXTENSION" => format!("DROP EXTENSION {}", after("EXISTS")?),

        // The statement that sets the owner has the whole name, with the arguments of a function.
        _ => old.statements.iter().find_map(|statement| match &words(statement)[..] {
            ["ALTER", object @ .., "OWNER", "TO", _] => {
                let is_keyword = |word: &&str| word.bytes().all(|byte| byte.is_ascii_uppercase());
                let name: Vec<&str> = object.iter().copied().skip_while(is_keyword).collect();
                Some(format!("DROP {kind} {}", name.join(" ")))
            }
            _ => None,
        })?,
    })
}

/// It is empty if the statement that takes its place needs none.
fn opposite(statement: &str) -> Option<String> {
    let all = words(statement);
    let at = |word: &str| all.iter().position(|own| *own == word);
    let upto = |end: usize, rest: &str| format!("{} {rest}", all[..end].join(" "));
    let turned = |verb: &str, link: &str, new_verb: &str, new_link: &str| {
        let (verb, link) = (at(verb)?, at(link)?);
        let (what, role) = (all.get(verb + 1..link)?.join(" "), all.get(link + 1)?);
        Some(upto(verb, &format!("{new_verb} {what} {new_link} {role}")).trim_start().to_owned())
    };

    match all[..] {
        ["COMMENT", ..] => Some(upto(at("IS")?, "IS NULL")),
        ["REVOKE", ..] => turned("REVOKE", "FROM", "GRANT", "TO"),
        ["GRANT", ..] => turned("GRANT", "TO", "REVOKE", "FROM"),
        ["ALTER", "DEFAULT", ..] => turned("REVOKE", "FROM", "GRANT", "TO")
            .or_else(|| turned("GRANT", "TO", "REVOKE", "FROM")),
        ["ALTER", .., "OWNER", "TO", _] | ["ALTER", "EXTENSION", ..] => Some(String::new()),
        ["ALTER", "DATABASE" | "ROLE", ..] => {
            Some(upto(at("SET")?, &format!("RESET {}", all.get(at("SET")? + 1)?)))
        }
        ["ALTER", "SEQUENCE", _, "OWNED", ..] => Some(upto(3, "OWNED BY NONE")),
        ["ALTER", "PUBLICATION", _, "ADD", "TABLE", "ONLY", table, ..] => {
            Some(upto(3, &format!("DROP TABLE ONLY {table}")))
        }
        ["ALTER", "PUBLICATION", _, "ADD", "TABLES", "IN", "SCHEMA", schema] => {
            Some(upto(3, &format!("DROP TABLES IN SCHEMA {schema}")))
        }

        // What a table passes on to its partitions is also taken from them.
        ["ALTER", kind @ ("TABLE" | "DOMAIN"), "ONLY", name, ref action @ ..]
        | ["ALTER", kind @ ("TABLE" | "DOMAIN"), name, ref action @ ..] => {
            let only = if action.get(1) == Some(&"COLUMN") { "ONLY " } else { "" };
            Some(format!("ALTER {kind} {only}{name} {}", opposite_action(action)?))
        }
        _ => None,
    }
}

fn opposite_action(action: &[&str]) -> Option<String> {
    Some(match action {
        ["ADD", "CONSTRAINT", name, ..] => format!("DROP CONSTRAINT {name}"),
        ["ATTACH", "PARTITION", name, ..] => format!("DETACH PARTITION {name}"),
        ["ALTER", "COLUMN", name, "SET", "DEFAULT", ..] => format!("ALTER {name} DROP DEFAULT"),
        ["ALTER", "COLUMN", name, "SET", "STATISTICS", _] => {
            format!("ALTER {name} SET STATISTICS -1")
        }
        ["ENABLE", "ROW", ..] => "DISABLE ROW LEVEL SECURITY".to_owned(),
        ["FORCE", "ROW", ..] => "NO FORCE ROW LEVEL SECURITY".to_owned(),
        ["REPLICA", "IDENTITY", ..] => "REPLICA IDENTITY DEFAULT".to_owned(),
        ["CLUSTER", "ON", _] => "SET WITHOUT CLUSTER".to_owned(),
        ["ENABLE" | "DISABLE", .., kind @ ("TRIGGER" | "RULE"), name] => {
            format!("ENABLE {kind} {name}")
        }
        _ => return None,
    })
}
