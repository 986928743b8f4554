//! Functions that make XML. The grammar turns XMLELEMENT and its kin into calls of those whose names begin with `xml.`.

mod cdata;
mod indent;
mod mapping;
mod path;
mod xpath;

use crate::aggregate::{gathering, start};
use crate::native::{text, text_of};
use crate::{AggState, Aggregate, EvalContext, Function};
use base64::Engine;
use types::oid::*;
use types::xml::{self, Declaration};
use types::{DateStyle, Datum, Settings, SqlError, SqlResult, SqlType, sqlstate};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// The name of XML for one of SQL. `is_column`: colons and a leading `xml` are escaped too.
fn name_of(name: &str, is_column: bool) -> String {
    let mut out = String::new();
    for (at, c) in name.char_indices() {
        let is_reserved = (c == ':' && (at == 0 || is_column))
            || name[at..].starts_with("_x")
            || (at == 0
                && is_column
                && name.get(..3).is_some_and(|start| start.eq_ignore_ascii_case("xml")));
        let is_allowed =
            if at == 0 { c.is_alphabetic() || c == '_' } else { xml::is_name_character(c) };
        if is_allowed && !is_reserved {
            out.push(c)
        } else {
            out.push_str(&format!("_x{:04X}_", c as u32))
        }
    }
    out
}

/// The grammar puts `c` in front of a name that is that of a column, and `n` in front of one that was given.
fn name_in(value: &Datum) -> SqlResult<String> {
    let (kind, name) = text_of(value)?.split_at_checked(1).unwrap_or_default();
    Ok(name_of(name, kind == "c"))
}

fn escape(text: &str, is_attribute: bool, out: &mut String) {
    for c in text.chars() {
        match c {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' if is_attribute => out.push_str("&quot;"),
            '\n' | '\t' | '\r' if is_attribute => out.push_str(&format!("&#{};", c as u32)),
            '\r' => out.push_str("&#x0d;"),
            c => out.push(c),
        }
    }
}

/// A value as XML Schema writes it.
fn write_value(
    value: &Datum,
    ty: SqlType,
    is_attribute: bool,
    context: Context<'_, '_>,
    out: &mut String,
) -> SqlResult<()> {
    let plain = match (value, types::base_oid(ty.oid)) {
        (Datum::Array(array), _) if types::element_of(types::base_oid(ty.oid)).is_some() => {
            for element in array.values.iter().filter(|element| !matches!(element, Datum::Null)) {
                out.push_str("<element>");
                write_value(element, SqlType::new(array.element_oid), false, context, out)?;
                out.push_str("</element>");
            }
            return Ok(());
        }
        (Datum::Text(text), XML) if !is_attribute => {
            xml::format(text, out);
            return Ok(());
        }
        (Datum::Bool(truth), _) => truth.to_string(),
        (Datum::Bytea(bytes), BYTEA)
            if context.env.setting("xmlbinary").as_deref() == Some("hex") =>
        {
            const_hex::encode_upper(bytes)
        }
        (Datum::Bytea(bytes), BYTEA) => base64::engine::general_purpose::STANDARD.encode(bytes),

        (_, own @ (DATE | TIMESTAMP | TIMESTAMPTZ)) => {
            let iso = types::text::to_string(
                value,
                ty,
                &Settings { date_style: DateStyle::Iso, ..context.settings.clone() },
            );
            if iso.ends_with("infinity") {
                let kind = if own == DATE { "date" } else { "timestamp" };
                let error = SqlError::new(
                    sqlstate::DATETIME_FIELD_OVERFLOW,
                    format!("{kind} out of range"),
                );
                return Err(
                    error.with_detail(format!("XML does not support infinite {kind} values."))
                );
            }
            let lacks_minutes =
                own == TIMESTAMPTZ && iso.rfind(['+', '-']) == iso.len().checked_sub(3);
            (if own == DATE { iso } else { iso.replacen(' ', "T", 1) })
                + if lacks_minutes { ":00" } else { "" }
        }
        _ => types::text::to_string(value, ty, context.settings),
    };
    escape(&plain, is_attribute, out);
    Ok(())
}

/// The name, the number of attributes, a name and a value for each of them, and the content.
fn element(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let (name, first) = (
        name_in(&args[0])?,
        2 + 2 * crate::native::integer_of(&args[1])?.clamp(0, args.len() as i64 / 2 - 1) as usize,
    );
    let (mut out, is_given) = (format!("<{name}"), |at: &usize| !matches!(args[*at], Datum::Null));
    for at in (3..first).step_by(2).filter(is_given) {
        out.push_str(&format!(" {}=\"", name_in(&args[at - 1])?));
        write_value(&args[at], context.arg_type(at, &args[at]), true, context, &mut out)?;
        out.push('"');
    }
    if !(first..args.len()).any(|at| is_given(&at)) {
        return text(out + "/>");
    }

    out.push('>');
    for at in (first..args.len()).filter(is_given) {
        write_value(&args[at], context.arg_type(at, &args[at]), false, context, &mut out)?;
    }
    text(format!("{out}</{name}>"))
}

/// Names and values in turn.
fn forest(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let mut out = String::new();
    for at in (1..args.len()).step_by(2).filter(|at| !matches!(args[*at], Datum::Null)) {
        let name = name_in(&args[at - 1])?;
        out.push_str(&format!("<{name}>"));
        write_value(&args[at], context.arg_type(at, &args[at]), false, context, &mut out)?;
        out.push_str(&format!("</{name}>"));
    }
    if out.is_empty() { Ok(Datum::Null) } else { text(out) }
}

/// Values one after the other, under what all of their declarations say.
#[derive(Default)]
struct Concatenation {
    content: Option<String>,
    version: Option<String>,
    standalone: Option<bool>,
}

impl Concatenation {
    fn add(&mut self, value: &Datum) {
        let Datum::Text(value) = value else { return };
        let (own, rest) = Declaration::of(value).unwrap_or((Declaration::default(), value));
        let is_first = self.content.is_none();
        self.version = own
            .version
            .filter(|version| is_first || self.version.as_deref() == Some(version))
            .map(str::to_owned);
        self.standalone = own
            .standalone
            .and_then(|own| if is_first { Some(own) } else { Some(own & self.standalone?) });
        self.content.get_or_insert_default().push_str(rest);
    }

    fn whole(&self) -> SqlResult<Datum> {
        let Some(content) = &self.content else { return Ok(Datum::Null) };
        let mut out = String::new();
        Declaration { version: self.version.as_deref(), standalone: self.standalone }
            .write(&mut out);
        text(out + content)
    }
}

impl AggState for Concatenation {
    fn update(&mut self, args: &[Datum], _: &EvalContext<'_>) -> SqlResult<()> {
        self.add(&args[0]);
        Ok(())
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        self.whole()
    }

    fn memory(&self) -> usize {
        self.content.as_ref().map_or(0, String::capacity)
    }
}

fn concatenate(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let mut all = Concatenation::default();
    args.iter().for_each(|value| all.add(value));
    all.whole()
}

fn text_node(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let mut out = String::new();
    escape(text_of(&args[0])?, false, &mut out);
    text(out.replace('"', "&quot;").replace("&#x0d;", "&#13;"))
}

fn comment(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    match text_of(&args[0])? {
        inside if inside.contains("--") || inside.ends_with('-') => {
            Err(SqlError::new(sqlstate::INVALID_XML_COMMENT, "invalid XML comment"))
        }
        inside => text(format!("<!--{inside}-->")),
    }
}

fn instruction(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (target, message) = (name_in(&args[0])?, "invalid XML processing instruction");
    if target.eq_ignore_ascii_case("xml") {
        return Err(SqlError::new(sqlstate::SYNTAX_ERROR, message).with_detail(format!(
            "XML processing instruction target name cannot be \"{target}\"."
        )));
    }
    match args.get(1) {
        None => text(format!("<?{target}?>")),
        Some(Datum::Text(inside)) if inside.contains("?>") => {
            Err(SqlError::new(sqlstate::INVALID_XML_PROCESSING_INSTRUCTION, message)
                .with_detail("XML processing instruction cannot contain \"?>\"."))
        }
        Some(Datum::Text(inside)) => {
            text(format!("<?{target} {}?>", inside.trim_start_matches(' ')))
        }
        Some(_) => Ok(Datum::Null),
    }
}

/// The value, the version, and perhaps what it says of standing alone.
fn root(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let Datum::Text(value) = &args[0] else { return Ok(Datum::Null) };
    let (own, rest) = Declaration::of(value).unwrap_or((Declaration::default(), value));
    let standalone = args.get(2).map_or(own.standalone, |given| {
        if let Datum::Bool(yes) = given { Some(*yes) } else { None }
    });
    let mut out = String::new();
    Declaration { version: text_of(&args[1]).ok(), standalone }.write(&mut out);
    text(out + rest)
}

/// The value, whether it must be a document, and perhaps INDENT.
fn serialize(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (value, is_document) = (text_of(&args[0])?, matches!(args[1], Datum::Bool(true)));
    match !is_document || xml::is_well_formed(value, true)? {
        true if args.len() > 2 => text(indent::indented(value, is_document)?),
        true => Ok(args[0].clone()),
        false => Err(SqlError::new(sqlstate::NOT_AN_XML_DOCUMENT, "not an XML document")),
    }
}

fn check(args: Args<'_>, is_document: bool) -> SqlResult<Datum> {
    Ok(Datum::Bool(xml::is_well_formed(text_of(&args[0])?, is_document)?))
}

const BUILDERS: &[Function] = &[
    Function::new("xml.element", &[TEXT, ANY], XML, element).stable().variadic().null_aware(),
    Function::new("xml.forest", &[ANY], XML, forest).stable().variadic().null_aware(),
    Function::new("xml.concat", &[XML], XML, concatenate).variadic().null_aware(),
    Function::new("xmlconcat2", &[XML, XML], XML, concatenate).null_aware(),
    Function::new("xmltext", &[TEXT], XML, text_node),
    Function::new("xmlcomment", &[TEXT], XML, comment),
    Function::new("xml.pi", &[TEXT], XML, instruction),
    Function::new("xml.pi", &[TEXT, TEXT], XML, instruction).null_aware(),
    Function::new("xml.root", &[XML, TEXT], XML, root).null_aware(),
    Function::new("xml.root", &[XML, TEXT, BOOL], XML, root).null_aware(),
    Function::new("xml.parse", &[TEXT, BOOL], XML, |args, _| {
        xml::parse(text_of(&args[0])?, matches!(args[1], Datum::Bool(true)))
    }),
    Function::new("xml.serialize", &[XML, BOOL], TEXT, serialize),
    Function::new("xml.serialize", &[XML, BOOL, BOOL], TEXT, serialize),
    Function::new("xml.is_document", &[XML], BOOL, |args, _| check(args, true)),
    Function::new("xml_is_well_formed", &[TEXT], BOOL, |args, context| {
        check(args, context.settings.xml_is_document)
    })
    .stable(),
    Function::new("xml_is_well_formed_document", &[TEXT], BOOL, |args, _| check(args, true)),
    Function::new("xml_is_well_formed_content", &[TEXT], BOOL, |args, _| check(args, false)),
];

pub(super) const FUNCTIONS: &[&[Function]] = &[BUILDERS, path::FUNCTIONS, mapping::FUNCTIONS];
pub(super) const AGGREGATES: &[Aggregate] =
    &[gathering("xmlagg", &[XML], XML, start::<Concatenation>)];
