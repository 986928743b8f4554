//! CDATA sections as nodes of their own, as in libxml2.
//!
//! The parser merges them with the text around. So they are set apart by processing instructions, which no path sees.

use super::xpath::TreeNode;

const OPEN: &str = "<![CDATA[";
const CLOSE: &str = "]]>";
const SEPARATOR: &str = "sharddb.cdata";

/// The text of a document with separators around each run of sections; `None` if it needs none.
pub(super) fn separated(document: &roxmltree::Document<'_>) -> Option<String> {
    let (prolog, mut rest) = document.input_text().split_at(document.root_element().range().start);
    if !rest.contains(OPEN) {
        return None;
    }

    let (mut out, mut was_section) = (prolog.to_owned(), false);
    while !rest.is_empty() {
        let is_section = rest.starts_with(OPEN);
        if std::mem::replace(&mut was_section, is_section) != is_section {
            out.extend(["<?", SEPARATOR, "?>"]);
        }
        let (piece, behind) = rest.split_at(piece_length(rest).unwrap_or(rest.len()));
        out.push_str(piece);
        rest = behind;
    }
    Some(out)
}

/// Of a construct that may contain `<`, or else of all up to the next `<`.
fn piece_length(text: &str) -> Option<usize> {
    match [(OPEN, CLOSE), ("<!--", "-->"), ("<?", "?>")]
        .iter()
        .find(|(open, _)| text.starts_with(open))
    {
        Some((open, close)) => Some(open.len() + text[open.len()..].find(close)? + close.len()),
        None => Some(1 + text.bytes().skip(1).position(|byte| byte == b'<')?),
    }
}

pub(super) fn is_separator(node: TreeNode<'_>) -> bool {
    node.pi().is_some_and(|own| own.target == SEPARATOR)
}

pub(super) fn is_section(node: TreeNode<'_>) -> bool {
    node.document().input_text().get(node.range()).is_some_and(|text| text.starts_with(OPEN))
}

pub(super) fn write(text: &str, out: &mut String) {
    out.extend([OPEN, text.replace(CLOSE, "]]]]><![CDATA[>").as_str(), CLOSE]);
}
