//! CREATE of the kinds of objects that may have words in front of them: `CREATE OR REPLACE TEMP VIEW`.

use super::{Utility, data_type, extension, index, schema, sequence, table, view};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};

/// The words between CREATE and the kind of object.
#[derive(Clone, Copy)]
pub(super) struct Modifiers {
    pub or_replace: bool,
    pub temporary: bool,
    pub unlogged: bool,
}

/// It is the last reader of CREATE, so an unknown kind is an error.
pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if !parser.take("create") {
        return Ok(None);
    }
    let or_replace = parser.take("or replace");
    if parser.is_any_ahead(0, &["local", "global"]) {
        parser.note_partial_match(1);
    }
    let (temporary, unlogged) = (parser.take_temporary(), parser.take("unlogged"));
    let modifiers = Modifiers { or_replace, temporary, unlogged };
    if parser.is_any_ahead(0, &["view", "recursive", "materialized"]) {
        return Ok(Some(Utility::CreateView(view::create(parser, modifiers)?)));
    }

    // Only views can be replaced, and only relations can be temporary or unlogged.
    if or_replace || (temporary || unlogged) && !parser.is_any_ahead(0, &["table", "sequence"]) {
        return parser.unexpected();
    }
    other(parser, modifiers).map(Some)
}

fn other(parser: &mut Parser<'_>, modifiers: Modifiers) -> Parsed<Utility> {
    if parser.take("table") {
        table::create(parser, modifiers)
    } else if parser.take("sequence") {
        // Every sequence is kept in the same way, so UNLOGGED changes nothing.
        sequence::create(parser, modifiers.temporary)
    } else if parser.take("schema") {
        schema::create(parser)
    } else if parser.take("type") {
        data_type::create(parser)
    } else if parser.take("extension") {
        extension::create(parser).map(Utility::CreateExtension)
    } else {
        let unique = parser.need_one(&[("unique index", true), ("index", false)])?;
        index::create(parser, unique).map(Utility::CreateIndex)
    }
}
