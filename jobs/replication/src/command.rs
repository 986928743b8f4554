//! The commands of a replication connection. Whatever is none of them is SQL.

use crate::Lsn;
use types::{SqlError, SqlResult, sqlstate};

/// A command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    IdentifySystem,
    CreateSlot {
        name: String,
        is_temporary: bool,
        plugin: String,
        snapshot: SnapshotUse,
        has_failover: bool,
    },
    AlterSlot {
        name: String,
        has_failover: Option<bool>,
    },
    DropSlot {
        name: String,
        waits: bool,
    },
    Start {
        slot: String,
        from: Lsn,
        options: Vec<(String, String)>,
    },
}

/// What becomes of the snapshot at which a slot begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SnapshotUse {
    Export,
    Use,
    Nothing,
}

impl Command {
    /// `None` for SQL.
    pub fn parse(text: &str) -> SqlResult<Option<Command>> {
        let mut words = Words(text.trim_end().trim_end_matches(';'));
        let command = match words.bare().as_str() {
            "identify_system" => Command::IdentifySystem,
            "create_replication_slot" => words.create()?,
            "alter_replication_slot" => words.alter()?,
            "drop_replication_slot" => {
                Command::DropSlot { name: words.name()?, waits: words.take("wait") }
            }
            "start_replication" => words.start()?,
            "base_backup" | "timeline_history" | "read_replication_slot" => return Err(physical()),
            _ => return Ok(None),
        };
        if words.0.trim().is_empty() { Ok(Some(command)) } else { Err(syntax_error()) }
    }
}

/// The error for what only physical replication has.
pub fn physical() -> SqlError {
    SqlError::not_supported("physical replication is not supported")
}

/// The error for the decoding of prepared transactions.
pub fn two_phase() -> SqlError {
    SqlError::not_supported("two-phase decoding is not supported")
}

fn syntax_error() -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, "syntax error")
}

/// Takes FAILOVER and TWO_PHASE out of the options of a slot, and answers the first.
fn take_failover(options: &mut Vec<(String, String)>) -> SqlResult<Option<bool>> {
    let mut take = |wanted: &str| {
        let Some(at) = options.iter().position(|(name, _)| name == wanted) else { return Ok(None) };
        match options.remove(at).1.as_str() {
            "" | "true" | "on" | "1" => Ok(Some(true)),
            "false" | "off" | "0" => Ok(Some(false)),
            _ => Err(syntax_error()),
        }
    };
    if take("two_phase")? == Some(true) { Err(two_phase()) } else { take("failover") }
}

/// What is still unread.
#[derive(Clone, Copy)]
struct Words<'a>(&'a str);

impl Words<'_> {
    fn create(&mut self) -> SqlResult<Command> {
        let (name, is_temporary) = (self.name()?, self.take("temporary"));
        if !self.take("logical") {
            return Err(if self.take("physical") { physical() } else { syntax_error() });
        }
        let (plugin, mut options) = (self.name()?, self.options()?);

        // Before version 15 they stood without parentheses.
        options.extend(std::iter::from_fn(|| Some((self.name().ok()?, String::new()))));
        let (has_failover, mut snapshot) =
            (take_failover(&mut options)?.unwrap_or(false), SnapshotUse::Export);
        for (name, value) in &options {
            snapshot = match (name.as_str(), value.as_str()) {
                ("export_snapshot", _) | ("snapshot", "export") => SnapshotUse::Export,
                ("use_snapshot", _) | ("snapshot", "use") => SnapshotUse::Use,
                ("noexport_snapshot", _) | ("snapshot", "nothing") => SnapshotUse::Nothing,
                _ => return Err(syntax_error()),
            };
        }
        Ok(Command::CreateSlot { name, is_temporary, plugin, snapshot, has_failover })
    }

    fn alter(&mut self) -> SqlResult<Command> {
        let (name, mut options) = (self.name()?, self.options()?);
        let has_failover = take_failover(&mut options)?;
        if options.is_empty() {
            Ok(Command::AlterSlot { name, has_failover })
        } else {
            Err(syntax_error())
        }
    }

    fn start(&mut self) -> SqlResult<Command> {
        let slot = if self.take("slot") { Some(self.name()?) } else { None };
        let Some(slot) = slot.filter(|_| self.take("logical")) else { return Err(physical()) };
        let from = Lsn::parse(&self.bare()).ok_or_else(syntax_error)?;
        Ok(Command::Start { slot, from, options: self.options()? })
    }

    /// `(name 'value', name)`, if a parenthesis is next.
    fn options(&mut self) -> SqlResult<Vec<(String, String)>> {
        let mut options = Vec::new();
        if self.sign('(') {
            while options.is_empty() || self.sign(',') {
                options.push((self.name()?, self.quoted('\'').unwrap_or_else(|| self.bare())));
            }
            self.sign(')').then_some(()).ok_or_else(syntax_error)?;
        }
        Ok(options)
    }

    fn name(&mut self) -> SqlResult<String> {
        self.quoted('"')
            .or_else(|| Some(self.bare()).filter(|word| !word.is_empty()))
            .ok_or_else(syntax_error)
    }

    fn take(&mut self, word: &str) -> bool {
        let mut ahead = *self;
        let is_next = ahead.bare() == word;
        if is_next {
            *self = ahead;
        }
        is_next
    }

    /// The next word in lower case, which may be empty.
    fn bare(&mut self) -> String {
        let rest = self.0.trim_start();
        let end =
            rest.find(|c: char| !c.is_alphanumeric() && !"_/$".contains(c)).unwrap_or(rest.len());
        self.0 = &rest[end..];
        rest[..end].to_ascii_lowercase()
    }

    fn sign(&mut self, sign: char) -> bool {
        self.0.trim_start().strip_prefix(sign).map(|rest| self.0 = rest).is_some()
    }

    /// A quote within the text is doubled.
    fn quoted(&mut self, quote: char) -> Option<String> {
        let (mut rest, mut parts) = (self.0.trim_start(), Vec::new());
        while let Some((part, behind)) =
            rest.strip_prefix(quote).and_then(|open| open.split_once(quote))
        {
            parts.push(part);
            (rest, self.0) = (behind, behind);
        }
        (!parts.is_empty()).then(|| parts.join(&quote.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_told_from_sql() {
        let parse = |text| Command::parse(text).map_err(|error| error.code.0);
        let create = |snapshot| Command::CreateSlot {
            name: "S".into(),
            is_temporary: true,
            plugin: "p".into(),
            has_failover: false,
            snapshot,
        };
        assert_eq!(parse("SELECT 1"), Ok(None));
        assert_eq!(parse(" IDENTIFY_SYSTEM;"), Ok(Some(Command::IdentifySystem)));
        assert_eq!(
            parse(r#"CREATE_REPLICATION_SLOT "S" TEMPORARY LOGICAL P"#),
            Ok(Some(create(SnapshotUse::Export)))
        );
        assert_eq!(
            parse(r#"CREATE_REPLICATION_SLOT "S" TEMPORARY LOGICAL p USE_SNAPSHOT"#),
            Ok(Some(create(SnapshotUse::Use)))
        );

        let options = vec![("a".into(), "it's".into()), ("b".into(), String::new())];
        let start = Command::Start { slot: "s".into(), from: Lsn(0x1_0000_00ab), options };
        assert_eq!(
            parse(r#"START_REPLICATION SLOT s LOGICAL 1/AB ("a" 'it''s', b)"#),
            Ok(Some(start))
        );
        assert_eq!(parse("START_REPLICATION 0/0"), Err("0A000"));
        assert_eq!(parse("START_REPLICATION SLOT s LOGICAL 0/0 (a 'b"), Err("42601"));
    }
}
