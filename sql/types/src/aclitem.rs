//! `aclitem`: what one role may do with an object, and who granted it. Its value is its text:
//! `alice=r*w/postgres`; without a name in front it is for all roles.

use crate::{SqlError, SqlResult, sqlstate};

/// Letters and names of the privileges, in the order of their bits.
pub const RIGHTS: [(char, &str); 15] = [
    ('a', "INSERT"),
    ('r', "SELECT"),
    ('w', "UPDATE"),
    ('d', "DELETE"),
    ('D', "TRUNCATE"),
    ('x', "REFERENCES"),
    ('t', "TRIGGER"),
    ('X', "EXECUTE"),
    ('U', "USAGE"),
    ('C', "CREATE"),
    ('T', "TEMPORARY"),
    ('c', "CONNECT"),
    ('s', "SET"),
    ('A', "ALTER SYSTEM"),
    ('m', "MAINTAIN"),
];

/// A value with its roles by name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AclItem {
    /// Empty for everybody.
    pub grantee: String,
    pub grantor: String,
    /// Privileges as bits.
    pub privileges: u32,
    /// Those that it may grant to others.
    pub grant_options: u32,
}

/// The bit of a privilege by its name, in any case.
pub fn right_named(name: &str) -> Option<u32> {
    let name = if name.eq_ignore_ascii_case("temp") { "TEMPORARY" } else { name };
    RIGHTS.iter().position(|(_, known)| known.eq_ignore_ascii_case(name)).map(|bit| 1 << bit)
}

/// Reads the text form.
pub fn parse(text: &str) -> SqlResult<AclItem> {
    // No name before the `=` means PUBLIC.
    let (grantee, rest) = role(text)?;
    let malformed = |message: &str| SqlError::new(sqlstate::INVALID_TEXT_REPRESENTATION, message);
    let rest = rest.strip_prefix('=').ok_or_else(|| malformed("missing \"=\" sign"))?;
    let (letters, grantor) = match rest.split_once('/') {
        Some((letters, grantor)) => match role(grantor)?.0 {
            grantor if grantor.is_empty() => {
                return Err(malformed("a name must follow the \"/\" sign"));
            }
            grantor => (letters, grantor),
        },
        // Without a grantor PostgreSQL takes the first superuser.
        None => (rest, "postgres".to_owned()),
    };

    let mut item = AclItem { grantee, grantor, ..AclItem::default() };
    let mut last = 0;
    for letter in letters.chars() {
        // A star belongs to the privilege before it.
        if letter == '*' {
            item.grant_options |= last;
            continue;
        }
        let bit = RIGHTS.iter().position(|(known, _)| *known == letter).ok_or_else(|| {
            // The message is that of PostgreSQL 15.
            let all: String =
                RIGHTS.iter().map(|(letter, _)| *letter).filter(|letter| *letter != 'm').collect();
            malformed(&format!("invalid mode character: must be one of \"{all}\""))
        })?;
        last = 1 << bit;
        item.privileges |= last;
    }
    Ok(item)
}

/// A role's name at the start of a text, and what follows it.
fn role(text: &str) -> SqlResult<(String, &str)> {
    // A name with other characters than letters, digits and `_` must stand in quotes.
    let Some(quoted) = text.strip_prefix('"') else {
        let end = text.find(|c: char| !is_plain(c)).unwrap_or(text.len());
        return Ok((text[..end].to_owned(), &text[end..]));
    };

    let mut name = String::new();
    let mut rest = quoted;
    while let Some((part, after)) = rest.split_once('"') {
        name.push_str(part);
        // Two quotes within quotes are one.
        match after.strip_prefix('"') {
            Some(more) => {
                name.push('"');
                rest = more;
            }
            None => return Ok((name, after)),
        }
    }
    Err(SqlError::new(sqlstate::INVALID_TEXT_REPRESENTATION, "unterminated quoted name"))
}

fn is_plain(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Privileges as letters, with a star behind those that may be granted: `r*w`.
pub fn letters(privileges: u32, grant_options: u32) -> String {
    let mut out = String::new();
    for (bit, (letter, _)) in RIGHTS.iter().enumerate() {
        if privileges & 1 << bit != 0 {
            out.push(*letter);
        }
        if grant_options & 1 << bit != 0 {
            out.push('*');
        }
    }
    out
}

impl std::fmt::Display for AclItem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let role = |name: &str| match name.chars().all(is_plain) {
            true => name.to_owned(),
            false => format!("\"{}\"", name.replace('"', "\"\"")),
        };
        let letters = letters(self.privileges, self.grant_options);
        write!(f, "{}={letters}/{}", role(&self.grantee), role(&self.grantor))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_come_back() {
        for text in ["a1=r*w/postgres", "=X/a1", "\"A b\"=arwdDxt/\"q\"\"\""] {
            assert_eq!(parse(text).unwrap().to_string(), text);
        }
        assert_eq!(parse("a=wr").unwrap().to_string(), "a=rw/postgres");
        assert_eq!(parse("a").unwrap_err().message, "missing \"=\" sign");
        assert_eq!(parse("a=r/").unwrap_err().message, "a name must follow the \"/\" sign");
        assert!(parse("a=q/b").unwrap_err().message.ends_with("\"arwdDxtXUCTcsA\""));
    }
}
