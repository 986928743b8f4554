//! The parameters of pgaudit.

use super::{Guc, split_names};
use std::sync::Arc;
use types::Severity;

/// A class of statements in `pgaudit.log`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AuditClass {
    Read,
    Write,
    Function,
    Role,
    Ddl,
    Misc,
    MiscSet,
}

impl AuditClass {
    /// As a line has it.
    pub(crate) fn name(self) -> &'static str {
        match self {
            AuditClass::Read => "READ",
            AuditClass::Write => "WRITE",
            AuditClass::Function => "FUNCTION",
            AuditClass::Role => "ROLE",
            AuditClass::Ddl => "DDL",
            AuditClass::Misc | AuditClass::MiscSet => "MISC",
        }
    }

    fn bit(self) -> u8 {
        1 << (self as u8)
    }
}

#[derive(Debug)]
pub(crate) struct AuditSettings {
    classes: u8,
    /// What this role is granted is audited; empty: none.
    pub role: String,
    pub logs_catalog: bool,
    pub logs_relation: bool,
    pub logs_statement: bool,
    pub logs_statement_once: bool,
    pub logs_parameter: bool,
    pub logs_rows: bool,
    pub parameter_bytes_max: usize,
    /// The client gets the lines too, with this severity.
    pub client: Option<Severity>,
}

impl AuditSettings {
    /// `None` if nothing is audited.
    pub(super) fn of(guc: &Guc) -> Option<Arc<AuditSettings>> {
        let classes = guc.written("pgaudit.log").and_then(parse_classes).unwrap_or(0);
        let role = guc.written("pgaudit.role").unwrap_or_default().to_owned();
        if classes == 0 && role.is_empty() {
            return None;
        }

        let is_on = |name| guc.get(name) == Some("on");
        let limit =
            guc.get("pgaudit.log_parameter_max_size").and_then(|text| text.parse::<usize>().ok());
        let severity = match guc.get("pgaudit.log_level") {
            Some("log") => Severity::Log,
            Some("info") => Severity::Info,
            Some("notice") => Severity::Notice,
            Some("warning") => Severity::Warning,
            _ => Severity::Debug,
        };

        Some(Arc::new(AuditSettings {
            classes,
            role,
            logs_catalog: is_on("pgaudit.log_catalog"),
            logs_relation: is_on("pgaudit.log_relation"),
            logs_statement: is_on("pgaudit.log_statement"),
            logs_statement_once: is_on("pgaudit.log_statement_once"),
            logs_parameter: is_on("pgaudit.log_parameter"),
            logs_rows: is_on("pgaudit.log_rows"),
            parameter_bytes_max: limit.filter(|bytes| *bytes > 0).unwrap_or(usize::MAX),
            client: is_on("pgaudit.log_client").then_some(severity),
        }))
    }

    pub(crate) fn logs(&self, class: AuditClass) -> bool {
        self.classes & class.bit() != 0
    }
}

/// Reads a list such as `all, -misc`.
pub(super) fn parse_classes(list: &str) -> Option<u8> {
    split_names(list)?.iter().try_fold(0, |classes, word| {
        let bits = match word.strip_prefix('-').unwrap_or(word).to_ascii_lowercase().as_str() {
            "none" => 0,
            "all" => (AuditClass::MiscSet.bit() << 1) - 1,
            "read" => AuditClass::Read.bit(),
            "write" => AuditClass::Write.bit(),
            "function" => AuditClass::Function.bit(),
            "role" => AuditClass::Role.bit(),
            "ddl" => AuditClass::Ddl.bit(),
            "misc" => AuditClass::Misc.bit() | AuditClass::MiscSet.bit(),
            "misc_set" => AuditClass::MiscSet.bit(),
            _ => return None,
        };
        Some(if word.starts_with('-') { classes & !bits } else { classes | bits })
    })
}
