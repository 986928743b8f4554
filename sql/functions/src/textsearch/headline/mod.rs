//! `ts_headline`: a piece of a document with the words of a query marked.

mod choice;
mod fragments;
mod options;
mod text;

use super::{Args, Context, configured, query_of};
use crate::Function;
use crate::native::text_of;
use options::Options;
use text::Text;
use types::jsonb::{self, Node, View, Writer, raw};
use types::oid::*;
use types::textsearch::TsQuery;
use types::{Datum, SqlResult};

/// Marks one text.
struct Marker {
    configuration: super::Configuration,
    query: TsQuery,
    options: Options,
}

impl Marker {
    fn mark(&self, document: &str) -> String {
        let mut text = Text::new(&self.configuration, document, self.query.root.as_ref());

        // PostgreSQL shows a single piece unless MaxFragments asks for more.
        if self.options.fragments_max == 0 {
            text.choose_words(&self.options);
        } else {
            text.choose_fragments(&self.options);
        }
        text.show(&self.options)
    }

    /// The same for all texts in a document of type jsonb.
    fn mark_jsonb(&self, value: Node<'_>, out: &mut Writer) -> SqlResult<()> {
        match value.view() {
            View::String(text) => out.string(&self.mark(text)),
            View::Array(mut values) => {
                out.array(|out| values.try_for_each(|value| self.mark_jsonb(value, out)))
            }
            View::Object(mut members) => out.object(|out| {
                members.try_for_each(|(key, value)| {
                    out.key(key)?;
                    self.mark_jsonb(value, out)
                })
            }),
            _ => out.node(value),
        }
    }

    /// The same for a json text, whose members keep their order.
    fn mark_json(&self, piece: &str, out: &mut String) -> SqlResult<()> {
        // The piece is valid, so its first character tells what it is.
        match piece.as_bytes().first() {
            Some(b'{') => {
                out.push('{');
                for (number, (key, value)) in raw::members(piece)?.into_iter().enumerate() {
                    if number > 0 {
                        out.push(',');
                    }

                    // Keys are not marked.
                    jsonb::escape(&key, out);
                    out.push(':');
                    self.mark_json(value, out)?;
                }
                out.push('}');
            }
            Some(b'[') => {
                out.push('[');
                for (number, value) in raw::elements(piece)?.into_iter().enumerate() {
                    if number > 0 {
                        out.push(',');
                    }
                    self.mark_json(value, out)?;
                }
                out.push(']');
            }
            // Only strings are marked. All else keeps its text.
            Some(b'"') => {
                let string = jsonb::parse(piece)?;
                jsonb::escape(&self.mark(string.root().as_str().unwrap_or_default()), out);
            }
            _ => out.push_str(piece),
        }

        Ok(())
    }
}

fn headline(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    // A json text looks like any other text here: only the type of the result tells it.
    let is_json = context.return_type.oid == JSON;
    let (configuration, args) = configured(args, context)?;
    let options = args.get(2).map_or(Ok(""), text_of)?;
    let options = Options::read(options)?;
    let marker = Marker { configuration, query: query_of(&args[1])?, options };

    match &args[0] {
        Datum::Jsonb(value) => crate::native::jsonb(|out| marker.mark_jsonb(value.root(), out)),
        document if is_json => {
            let mut out = String::new();
            marker.mark_json(text_of(document)?.trim(), &mut out)?;
            Ok(Datum::Text(out.into()))
        }
        document => Ok(Datum::Text(marker.mark(text_of(document)?).into())),
    }
}

macro_rules! headlines {
    ($($type:ident)*) => {
        pub(super) const FUNCTIONS: &[Function] = &[ $(
            Function::new("ts_headline", &[REGCONFIG, $type, TSQUERY, TEXT], $type, headline),
            Function::new("ts_headline", &[REGCONFIG, $type, TSQUERY], $type, headline),
            Function::new("ts_headline", &[$type, TSQUERY, TEXT], $type, headline).stable(),
            Function::new("ts_headline", &[$type, TSQUERY], $type, headline).stable(),
        )* ];
    };
}

headlines!(TEXT JSON JSONB);
