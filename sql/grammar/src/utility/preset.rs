//! ALTER SYSTEM and ALTER DATABASE … SET and RESET: the settings with which sessions begin. Those
//! of roles are read with the other statements about roles.

use super::Utility;
use crate::ast::Ident;
use crate::parser::Parser;
use crate::statement::setting_change;
use crate::words::{Parsed, Words};

/// Whose sessions a setting is for.
#[derive(Clone, Debug, PartialEq)]
pub struct PresetOf {
    /// ALTER SYSTEM.
    pub is_system: bool,
    /// `None` stands for all.
    pub database: Option<Ident>,
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if parser.take("alter system") {
        // Such a setting is for all databases.
        let of = PresetOf { is_system: true, database: None };
        return Ok(Some(Utility::Preset {
            tag: "ALTER SYSTEM",
            of,
            change: setting_change(parser)?,
        }));
    }

    // SET TABLESPACE is no setting of sessions.
    let sets = |places: usize| {
        (parser.is_ahead(places, "set") && !parser.is_ahead(places + 1, "tablespace"))
            || parser.is_ahead(places, "reset")
    };
    let is_ahead = |word: &str| parser.is_ahead(0, "alter") && parser.is_ahead(1, word);

    if is_ahead("database") && sets(3) {
        parser.need("alter database")?;
        let of = PresetOf { is_system: false, database: Some(parser.label()?) };
        return Ok(Some(Utility::Preset {
            tag: "ALTER DATABASE",
            of,
            change: setting_change(parser)?,
        }));
    }
    Ok(None)
}
