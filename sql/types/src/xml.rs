//! `xml`: a text that is well-formed, as a document or as content.

mod cost;

use crate::{Datum, SqlError, SqlResult, sqlstate};
use roxmltree::{Document, Error, ParsingOptions};

/// As in libxml2. XPath recurses.
const DEPTH_MAX: usize = 256;

/// Prefixes without a namespace that one value may have.
const UNDECLARED_MAX: usize = 32;

/// What `<?xml … ?>` says.
#[derive(Clone, Copy, Debug, Default)]
pub struct Declaration<'a> {
    pub version: Option<&'a str>,
    pub standalone: Option<bool>,
}

impl<'a> Declaration<'a> {
    /// That at the beginning of a text, and the rest of the text. `None` if it is malformed.
    pub fn of(text: &'a str) -> Option<(Declaration<'a>, &'a str)> {
        let Some(rest) =
            text.strip_prefix("<?xml").filter(|rest| !rest.starts_with(is_name_character))
        else {
            return Some((Declaration::default(), text));
        };
        let (mut inside, rest) = rest.split_once("?>")?;
        let mut take = |name: &str| {
            let value = inside
                .strip_prefix(char::is_whitespace)?
                .trim_start()
                .strip_prefix(name)?
                .trim_start()
                .strip_prefix('=')?
                .trim_start();
            let quote = value.chars().next().filter(|quote| matches!(quote, '"' | '\''))?;
            let (value, behind) = value[1..].split_once(quote)?;
            inside = behind;
            Some(value)
        };

        let (version, _, standalone) = (take("version")?, take("encoding"), take("standalone"));
        let is_valid = inside.trim().is_empty() && matches!(standalone, None | Some("yes" | "no"));
        is_valid.then(|| {
            (
                Declaration {
                    version: Some(version),
                    standalone: standalone.map(|word| word == "yes"),
                },
                rest,
            )
        })
    }

    /// Writes it, unless it says nothing but the defaults; true if it did.
    pub fn write(self, out: &mut String) -> bool {
        let version = self.version.unwrap_or("1.0");
        let is_needed = version != "1.0" || self.standalone.is_some();
        if is_needed {
            let standalone = self
                .standalone
                .map_or("", |yes| if yes { " standalone=\"yes\"" } else { " standalone=\"no\"" });
            out.push_str(&format!("<?xml version=\"{version}\"{standalone}?>"));
        }
        is_needed
    }
}

pub fn is_name_character(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '.' | '-' | '_' | ':')
}

/// Why a text has no tree.
#[derive(Debug)]
pub enum ParseError {
    Syntax(Error),
    TooDeep,
    /// The text may be well-formed, but parsing it would take too long.
    TooCostly,
}

impl std::fmt::Display for ParseError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            ParseError::Syntax(error) => write!(f, "{error}"),
            ParseError::TooDeep => f.write_str("Excessive depth in document."),
            ParseError::TooCostly => {
                f.write_str("Excessive entities, namespaces or attributes in document.")
            }
        }
    }
}

fn is_too_deep(document: &Document<'_>) -> bool {
    let mut path = Vec::new();
    document.descendants().filter(|node| node.is_element()).any(|node| {
        while path.pop_if(|last| Some(*last) != node.parent()).is_some() {}
        path.push(node);
        path.len() > DEPTH_MAX
    })
}

/// The tree of a document without its declaration. Nothing outside of the text is ever read.
pub fn tree(text: &str) -> Result<Document<'_>, ParseError> {
    if !cost::is_affordable(text) {
        return Err(ParseError::TooCostly);
    }

    let options = ParsingOptions { allow_dtd: true, ..ParsingOptions::default() };
    let document = Document::parse_with_options(text, options).map_err(ParseError::Syntax)?;
    match is_too_deep(&document) {
        true => Err(ParseError::TooDeep),
        false => Ok(document),
    }
}

fn too_complex(detail: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, "XML value is too complex").with_detail(detail)
}

/// What is wrong with a text, if anything. Fails if a limit of this parser keeps it from finding out.
fn problem(text: &str, is_document: bool) -> SqlResult<Option<String>> {
    let Some((_, text)) = Declaration::of(text) else {
        return Ok(Some("Malformed declaration.".to_owned()));
    };
    if text.contains("<!DOCTYPE") {
        match tree(text) {
            Ok(_) => return Ok(None),
            Err(error @ ParseError::TooDeep) => return Ok(Some(error.to_string())),
            Err(error @ ParseError::TooCostly) => return Err(too_complex(error.to_string())),
            Err(ParseError::Syntax(Error::UnknownEntityReference(..)))
                if text.contains("SYSTEM") || text.contains("PUBLIC") =>
            {
                return Ok(None);
            }
            Err(_) => {}
        }
    }

    // PostgreSQL takes prefixes that nothing declares.
    let mut declared = String::new();
    for _ in 0..UNDECLARED_MAX {
        let wrapped = format!("<content{declared}>{text}</content>");
        match tree(&wrapped) {
            Ok(whole) if is_document => {
                let top = || whole.root_element().children();
                let has_text = top().any(|node| {
                    node.is_text() && !node.text().unwrap_or_default().trim().is_empty()
                });
                return Ok((has_text || top().filter(|node| node.is_element()).count() != 1).then(
                    || "A document has one root element, and no text beside it.".to_owned(),
                ));
            }
            Ok(_) => return Ok(None),
            Err(error @ ParseError::TooCostly) => return Err(too_complex(error.to_string())),
            Err(ParseError::Syntax(Error::UnknownNamespace(prefix, _))) => {
                declared.push_str(&format!(" xmlns:{prefix}='urn:{prefix}'"))
            }
            // Its places are those of the wrapped text.
            Err(error) => {
                return Ok(error.to_string().split(" at ").next().map(str::to_owned));
            }
        }
    }
    Err(too_complex("Too many prefixes have no namespace."))
}

pub fn is_well_formed(text: &str, is_document: bool) -> SqlResult<bool> {
    Ok(problem(text, is_document)?.is_none())
}

pub fn parse(input: &str, is_document: bool) -> SqlResult<Datum> {
    let Some(detail) = problem(input, is_document)? else { return Ok(Datum::Text(input.into())) };
    Err(match is_document {
        true => SqlError::new(sqlstate::INVALID_XML_DOCUMENT, "invalid XML document"),
        false => SqlError::new(sqlstate::INVALID_XML_CONTENT, "invalid XML content"),
    }
    .with_detail(detail))
}

pub fn format(text: &str, out: &mut String) {
    let (declaration, rest) = Declaration::of(text).unwrap_or((Declaration::default(), text));
    let is_written = declaration.write(out);
    out.push_str(rest.strip_prefix('\n').filter(|_| !is_written).unwrap_or(rest));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn depth_is_not_hidden_by_what_looks_like_an_end() {
        assert!(
            is_well_formed(&format!("{}{}", "<a>".repeat(200), "</a>".repeat(200)), true).unwrap()
        );
        for open in ["<a>", "<a b='/>'>", "<a><!--</a>-->", "<a><![CDATA[</a>]]>"] {
            assert!(
                !is_well_formed(
                    &format!("{}{}", open.repeat(100_000), "</a>".repeat(100_000)),
                    false
                )
                .unwrap(),
                "{open}"
            );
        }
    }
}
