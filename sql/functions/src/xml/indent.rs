//! XMLSERIALIZE … INDENT. It works on the text, since our tree keeps neither CDATA nor the document type.

use crate::text::check_room;
use types::SqlResult;
use types::xml::Declaration;

/// Deeper levels are not indented further, as in libxml2.
const LEVELS_MAX: usize = 30;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// `has_text`: a line break among its children would change them.
    Start {
        has_text: bool,
    },
    End,
    Empty,
    Text,
    /// A comment, a processing instruction or the document type.
    Other,
}

/// The kind and length of the first token of well-formed XML.
fn token(text: &str) -> (Kind, usize) {
    let through = |end: &str| text.find(end).map_or(text.len(), |at| at + end.len());
    match text.as_bytes() {
        [b'<', b'!', b'-', ..] => (Kind::Other, through("-->")),
        [b'<', b'!', b'[', ..] => (Kind::Text, through("]]>")),
        [b'<', b'!', ..] => (Kind::Other, tag_length(text)),
        [b'<', b'?', ..] => (Kind::Other, through("?>")),
        [b'<', b'/', ..] => (Kind::End, through(">")),
        [b'<', ..] => match tag_length(text) {
            length if text[..length].ends_with("/>") => (Kind::Empty, length),
            length => (Kind::Start { has_text: false }, length),
        },
        _ => (Kind::Text, text.find('<').unwrap_or(text.len())),
    }
}

/// A `>` between quotes or brackets does not end a tag.
fn tag_length(text: &str) -> usize {
    let mut closer = None;
    for (at, byte) in text.bytes().enumerate() {
        closer = match (closer, byte) {
            (None, b'>') => return at + 1,
            (None, b'"' | b'\'') => Some(byte),
            (None, b'[') => Some(b']'),
            _ => closer.filter(|closer| *closer != byte),
        };
    }
    text.len()
}

/// The tokens without the blanks between elements.
fn tokens(mut rest: &str) -> SqlResult<Vec<(Kind, &str)>> {
    let (mut all, mut open) = (Vec::<(Kind, &str)>::new(), Vec::<usize>::new());
    while !rest.is_empty() {
        types::memory::check()?;
        let (kind, length) = token(rest);
        let text;
        (text, rest) = rest.split_at(length);

        let is_first_child = open.last().is_some_and(|parent| parent + 1 == all.len());
        let parent = open.last().map(|parent| &mut all[*parent]);
        let keeps_blanks = (is_first_child && rest.starts_with("</"))
            || parent.as_ref().is_some_and(|parent| parent.0 == Kind::Start { has_text: true });
        match (kind, parent) {
            (Kind::Text, _) if !keeps_blanks && text.trim_ascii().is_empty() => continue,
            (Kind::Text, Some(parent)) => parent.0 = Kind::Start { has_text: true },
            (Kind::End, Some(parent)) if is_first_child => {
                parent.0 = Kind::Empty;
                open.pop();
                continue;
            }
            (Kind::End, _) => open.truncate(open.len().saturating_sub(1)),
            (Kind::Start { .. }, _) => open.push(all.len()),
            _ => {}
        }

        let preserves = matches!(kind, Kind::Start { .. })
            && text.contains("xml:space")
            && text.contains("preserve");
        all.push((if preserves { Kind::Start { has_text: true } } else { kind }, text));
    }
    Ok(all)
}

/// Writes a tag up to its end, with single blanks and double quotes.
fn write_tag(tag: &str, out: &mut String) {
    let tag = tag.trim_end_matches(['>', '/']);
    let (name, mut rest) = tag.split_once(char::is_whitespace).unwrap_or((tag, ""));
    out.push_str(name);
    while let Some((attribute, quoted)) = rest.split_once('=')
        && let Some((quote, quoted)) = quoted.trim_start().split_at_checked(1)
        && let Some((value, behind)) = quoted.split_once(quote)
    {
        out.push_str(&format!(
            " {}=\"{}\"",
            attribute.trim(),
            value.replace('"', "&quot;").replace('>', "&gt;")
        ));
        rest = behind;
    }
}

fn write_tokens(tokens: &[(Kind, &str)], out: &mut String) -> SqlResult<()> {
    // For each open element: whether its children stay in one line.
    let mut inline = Vec::new();
    for (kind, text) in tokens {
        let is_inline =
            if *kind == Kind::End { inline.pop() } else { inline.last().copied() } == Some(true);
        if !is_inline && *kind != Kind::Text && !out.is_empty() {
            out.push('\n');
            out.push_str(&"  ".repeat(inline.len().min(LEVELS_MAX)));
        }

        check_room(out, text.len())?;
        if matches!(kind, Kind::Text | Kind::Other) {
            out.push_str(text);
            continue;
        }
        write_tag(text, out);
        out.push_str(if *kind == Kind::Empty { "/>" } else { ">" });
        if let Kind::Start { has_text } = kind {
            inline.push(is_inline || *has_text);
        }
    }
    Ok(())
}

pub(super) fn indented(value: &str, is_document: bool) -> SqlResult<String> {
    let (declaration, rest) = Declaration::of(value).unwrap_or((Declaration::default(), value));
    let tokens = tokens(rest)?;
    if tokens.is_empty() {
        return Ok(rest.to_owned());
    }

    // Content with a document type is written as a document, and keeps the last line break.
    let has_type = tokens.iter().any(|(_, text)| text.starts_with("<!DOCTYPE"));
    let mut out = String::new();
    if let Some(version) = declaration.version.filter(|_| is_document || has_type) {
        let standalone = declaration
            .standalone
            .map_or("", |yes| if yes { " standalone=\"yes\"" } else { " standalone=\"no\"" });
        out = format!("<?xml version=\"{version}\" encoding=\"UTF-8\"{standalone}?>");
    }
    write_tokens(&tokens, &mut out)?;
    Ok(if has_type && !is_document { out + "\n" } else { out })
}
