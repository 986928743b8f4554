//! The plugin `test_decoding`: a line for each step, such as `table public.t: INSERT: id[integer]:1 name[text]:'a'`.

use super::{Action, Change, Emitted, Field, PluginOption, Step, TextPlugin, Truncation};
use types::{PostgresVersion, SqlError, SqlResult, oid};

#[derive(Default)]
pub(super) struct TestDecoding {
    omits_xids: bool,
    has_timestamps: bool,
    is_binary: bool,
    skips_empty: bool,
    skips_replicated: bool,
    /// In PostgreSQL 15 a message alone leaves its transaction empty.
    counts_messages: bool,
    has_begun: bool,
}

pub(super) fn start(options: &[PluginOption], version: PostgresVersion) -> SqlResult<TestDecoding> {
    let mut plugin = TestDecoding { counts_messages: version.is_18(), ..TestDecoding::default() };
    for option in options {
        match option.name.as_str() {
            "include-xids" => plugin.omits_xids = !option.flag()?,
            "include-timestamp" => plugin.has_timestamps = option.flag()?,
            "force-binary" => plugin.is_binary |= option.value.is_some() && option.flag()?,
            "skip-empty-xacts" => plugin.skips_empty = option.flag()?,
            "only-local" => plugin.skips_replicated = option.flag()?,
            "include-rewrites" if option.value.is_some() && option.flag()? => {
                return Err(SqlError::not_supported(
                    "option \"include-rewrites\" is not supported",
                )
                .with_detail("The rewrite of a table logs no rows."));
            }

            // The second only permits: transactions are sent at their commit.
            "include-rewrites" | "stream-changes" => _ = option.flag()?,
            _ => return Err(option.unknown()),
        }
    }
    Ok(plugin)
}

impl TestDecoding {
    fn with_xid(&self, word: &str, step: &Step<'_>) -> String {
        if self.omits_xids { word.to_owned() } else { format!("{word} {}", step.transaction.xid) }
    }

    fn send_begin(&mut self, step: &mut Step<'_>) {
        if !std::mem::replace(&mut self.has_begun, true) {
            step.send(self.with_xid("BEGIN", step));
        }
    }
}

impl TextPlugin for TestDecoding {
    fn is_textual(&self) -> bool {
        !self.is_binary
    }

    fn skips_replicated(&self) -> bool {
        self.skips_replicated
    }

    fn begin(&mut self, step: &mut Step<'_>) {
        if !self.skips_empty {
            self.send_begin(step);
        }
    }

    fn change(&mut self, step: &mut Step<'_>, change: &Change<'_>) -> SqlResult<()> {
        self.send_begin(step);
        let verb = match change.action {
            Action::Insert => "INSERT",
            Action::Update => "UPDATE",
            Action::Delete => "DELETE",
        };
        let mut line = format!("table {}: {verb}:", change.table.qualified_name);

        let present = |row| change.fields(row).filter(|(_, value)| value.is_some());
        match (change.old, change.new) {
            (None, None) => line.push_str(" (no-tuple-data)"),
            (None, Some(new)) => put_fields(change.fields(new), &mut line),
            (Some(old), None) => put_fields(present(old), &mut line),
            (Some(old), Some(new)) => {
                line.push_str(" old-key:");
                put_fields(present(old), &mut line);
                line.push_str(" new-tuple:");
                put_fields(change.fields(new), &mut line);
            }
        }
        step.send(line);
        Ok(())
    }

    fn truncate(&mut self, step: &mut Step<'_>, truncation: &Truncation<'_>) {
        self.send_begin(step);
        let names = Vec::from_iter(truncation.tables.iter().map(|own| own.qualified_name.as_str()));
        let flags = match (truncation.restarts_identity, truncation.cascades) {
            (false, false) => "(no-flags)",
            (true, false) => "restart_seqs",
            (false, true) => "cascade",
            (true, true) => "restart_seqs cascade",
        };
        step.send(format!("table {}: TRUNCATE: {flags}", names.join(", ")));
    }

    fn message(&mut self, step: &mut Step<'_>, message: &Emitted<'_>) -> SqlResult<()> {
        let Emitted { is_transactional, prefix, content } = *message;
        if is_transactional && self.counts_messages {
            self.send_begin(step);
        }

        let (flag, size) = (u8::from(is_transactional), content.len());
        let head = format!("message: transactional: {flag} prefix: {prefix}, sz: {size} content:");
        step.send([head.as_bytes(), content].concat());
        Ok(())
    }

    fn commit(&mut self, step: &mut Step<'_>) {
        if std::mem::take(&mut self.has_begun) {
            let mut line = self.with_xid("COMMIT", step);
            if self.has_timestamps {
                line.extend([" (at ", &step.transaction.time, ")"]);
            }
            step.send(line);
        }
    }
}

fn put_fields<'a>(fields: impl Iterator<Item = Field<'a>>, line: &mut String) {
    for (column, value) in fields {
        line.extend([" ", &column.quoted_name, "[", &column.ty.plain, "]:"]);
        match (value.as_deref(), column.ty.oid) {
            (None, _) => line.push_str("null"),
            (Some(number), _) if column.ty.is_number() => line.push_str(number),
            (Some(bits), oid::BIT | oid::VARBIT) => line.extend(["B'", bits, "'"]),
            (Some(letter), oid::BOOL) => {
                line.push_str(if letter == "t" { "true" } else { "false" })
            }
            (Some(text), _) => line.extend(["'", &text.replace('\'', "''"), "'"]),
        }
    }
}
