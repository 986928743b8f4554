//! A bound on the work of parsing a text, taken beforehand: the parser cannot be interrupted.
//!
//! Its work is not linear in three ways. It expands entities, it copies the namespaces in scope to each element that
//! declares another, and it compares each attribute with the others of its element. All three are overestimated here, in
//! units of about one byte or one step.

use std::collections::{HashMap, HashSet};

/// A text may cost this much, and so much more for each byte. libxml2 bounds the expansion of entities alike.
const BUDGET: usize = 10_000_000;
const BUDGET_PER_BYTE: usize = 16;
/// The cost of a node that an entity brings.
const NODE: usize = 32;
/// So many comparisons of names cost one unit.
const COMPARISONS: usize = 16;
/// The parser refuses entities that are nested more deeply.
const NESTING_MAX: usize = 10;

pub(super) fn is_affordable(text: &str) -> bool {
    let mut estimate = Estimate { entities: HashMap::new(), namespaces: namespaces_in_scope(text) };
    for (place, (at, _)) in text.match_indices("<!ENTITY").enumerate() {
        if let Some((name, value)) = entity(&text[at + "<!ENTITY".len()..]) {
            estimate.entities.entry(name).or_default().push((place, value));
        }
    }
    estimate.spend(text, 0, BUDGET + BUDGET_PER_BYTE * text.len()).is_some()
}

struct Estimate<'t> {
    /// Whatever looks like a declaration, even in a comment: by name, its place among all and its value.
    entities: HashMap<&'t str, Vec<(usize, &'t str)>>,
    namespaces: usize,
}

impl Estimate<'_> {
    /// What is left of a budget after a text and all that it expands to.
    fn spend(&self, text: &str, nesting: usize, mut budget: usize) -> Option<usize> {
        for tag in text.split('<').skip(1).map(Tag::of) {
            let names = 1 + tag.attributes;
            let searches = names.checked_mul(tag.attributes / 2 + self.namespaces)? / COMPARISONS;
            let copies = tag.namespaces.min(1) * self.namespaces;
            budget = budget.checked_sub(searches + copies + nesting.min(1) * names * NODE)?;
        }
        if self.entities.is_empty() || nesting > NESTING_MAX {
            return Some(budget);
        }

        let references = text.split('&').skip(1).filter_map(|rest| Some(rest.split_once(';')?.0));
        for (place, value) in references.filter_map(|name| self.entities.get(name)).flatten() {
            budget = budget.checked_sub(NODE + value.len() + place / COMPARISONS)?;
            budget = self.spend(value, nesting + 1, budget)?;
        }
        Some(budget)
    }
}

fn is_space(c: char) -> bool {
    c.is_ascii_whitespace()
}

/// The name and the value that follow `<!ENTITY`.
fn entity(text: &str) -> Option<(&str, &str)> {
    let text = text.strip_prefix(is_space)?.trim_start_matches(is_space);
    let (name, rest) = text.split_once(is_space)?;
    let rest = rest.trim_start_matches(is_space);
    let quote = rest.chars().next().filter(|quote| matches!(quote, '"' | '\''))?;
    Some((name, rest[1..].split_once(quote)?.0))
}

struct Tag {
    attributes: usize,
    namespaces: usize,
    is_empty_element: bool,
}

impl Tag {
    /// The tag of a text that follows `<`.
    fn of(text: &str) -> Tag {
        let (mut quote, mut attributes) = (None, 0);

        // Values of attributes may hold `>`, and never `<`.
        let end = text.bytes().position(|byte| {
            match (quote, byte) {
                (None, b'"' | b'\'') => (quote, attributes) = (Some(byte), attributes + 1),
                (Some(open), _) if open == byte => quote = None,
                _ => {}
            }
            byte == b'<' || (byte == b'>' && quote.is_none())
        });
        let inside =
            if text.starts_with(['!', '?']) { "" } else { &text[..end.unwrap_or(text.len())] };

        let attributes = attributes.min(inside.len());
        let namespaces = if attributes == 0 { 0 } else { inside.matches("xmlns").count() };
        Tag { attributes, namespaces, is_empty_element: inside.ends_with('/') }
    }
}

/// No element has more namespaces in scope.
fn namespaces_in_scope(text: &str) -> usize {
    let declarations = text.split("xmlns:").skip(1);
    let prefixes: HashSet<_> = declarations.map(|rest| rest.split('=').next()).collect();

    // Entities can nest elements otherwise than the text does.
    if prefixes.len() < COMPARISONS || text.contains("<!DOCTYPE") {
        return prefixes.len();
    }

    let (mut rest, mut open, mut most) = (text, Vec::new(), 0);
    while let Some((_, behind)) = rest.split_once('<') {
        let mut skipped = [("!--", "-->"), ("![CDATA[", "]]>"), ("?", "?>")].into_iter();
        rest = behind;
        if let Some((inside, end)) =
            skipped.find_map(|(start, end)| Some((rest.strip_prefix(start)?, end)))
        {
            rest = inside.split_once(end).map_or("", |(_, behind)| behind);
        } else if rest.starts_with('/') {
            open.pop();
        } else {
            let tag = Tag::of(rest);
            let in_scope: usize = open.last().copied().unwrap_or(0) + tag.namespaces;
            most = in_scope.max(most);
            open.extend((!tag.is_empty_element).then_some(in_scope));
        }
    }
    most.min(prefixes.len())
}
