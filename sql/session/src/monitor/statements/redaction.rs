//! Keeps passphrases, keys and passwords in statements out of the views.

use crate::monitor::Fingerprint;
use crate::monitor::fingerprint::is_constant;
use grammar::scanner::{self, Kind};

/// How many levels of quoted code are searched, as in `DO $$ … EXECUTE '…' … $$`.
const DEPTH_MAX: usize = 3;

/// What a secret follows.
pub(crate) const KEYWORDS: [&str; 3] = ["password", "sslpassword", "connection"];
/// How the names of the functions begin that take connection strings.
pub(crate) const LINK: &str = "dblink";
pub(crate) const FUNCTIONS: [&str; 4] = ["backup", "schedule_backup", "restore", "follow_backup"];

/// The text, without its constants if one of them may be secret.
pub(crate) fn redacted(sql: &str) -> String {
    if has_secret(sql) { Fingerprint::of(sql, true).text } else { sql.to_owned() }
}

/// True for a call of `sharddb.backup` or its kin, a URL with a key, `dblink` with a password, `PASSWORD '…'` and `CONNECTION '…'`. The
/// text may be cut or invalid.
pub(crate) fn has_secret(sql: &str) -> bool {
    // Views ask for every session, and few texts are worth cutting into tokens.
    let lower = sql.to_ascii_lowercase();
    let is_suspect = KEYWORDS.iter().chain(&FUNCTIONS).any(|word| lower.contains(*word));
    let has_link = lower.contains(LINK) && (lower.contains("password") || lower.contains("://"));
    has_link || sql.contains("secret_access_key=") || (is_suspect && search(sql, DEPTH_MAX))
}

fn search(sql: &str, depth: usize) -> bool {
    let is_any = |word: &str, all: &[&str]| all.iter().any(|own| own.eq_ignore_ascii_case(word));
    let mut before = [""; 3];
    for token in scanner::tokens(sql).filter(|token| !token.is_blank()) {
        let (kind, own) = (token.kind, token.text);
        let is_secret = match kind {
            // These begin `U&'…'`.
            _ if is_any(own, &["u", "&"]) && is_any(before[2], &KEYWORDS) => continue,
            _ if is_constant(kind) => {
                let inner = own.splitn(3, '$').nth(2).filter(|_| kind == Kind::DollarString);
                let inner = inner.or_else(|| Some(own.split_once('\'')?.1));
                is_any(before[2], &KEYWORDS)
                    || inner.is_some_and(|inner| depth > 0 && search(inner, depth - 1))
            }
            // The schema may come from the search path. A table may have the same name.
            _ if own == "(" && is_any(before[2], &FUNCTIONS) => match before[1] {
                "." => is_any(before[0], &["sharddb"]),
                word => !is_any(word, &["into", "table", "copy", "references"]),
            },
            _ => false,
        };
        if is_secret {
            return true;
        }
        before = [before[1], before[2], own.trim_matches('"')];
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_statements_with_secrets_lose_their_constants() {
        for sql in [
            "SELECT sharddb.backup('file:///a', passphrase => 'hush')",
            "SELECT \"sharddb\" . RESTORE /* */ ('a', NULL, NULL, NULL, $$hush$$)",
            "SELECT backup('a', true, true, 'hush",
            "DO $a$ BEGIN EXECUTE 'SELECT sharddb.backup(''hush'')'; END $a$",
            "EXECUTE nightly('s3://b?secret_access_key=hush')",
            "ALTER ROLE r PASSWORD E'hush'",
            "ALTER ROLE r PASSWORD U&'hush'",
            "ALTER ROLE r -- a comment ends here\rPASSWORD\x0b'hush'",
            "ALTER USER MAPPING FOR r SERVER s OPTIONS (SET password 'hush')",
            "SELECT dblink_connect('a', 'host=h password = hush')",
            "SELECT * FROM dblink('postgres://u:hush@h', 'TABLE t') t (a int)",
            "CREATE SUBSCRIPTION s CONNECTION 'password=hush' PUBLICATION p",
        ] {
            assert!(!redacted(sql).contains("hush"), "{sql}");
            assert!(
                !Fingerprint::of(sql, sql.starts_with("SELECT")).text.contains("hush"),
                "{sql}"
            );
        }

        for sql in ["INSERT INTO backup (a) VALUES ('b')", "SELECT app.restore(1), password = 'a'"]
        {
            assert_eq!(redacted(sql), sql);
        }
    }
}
