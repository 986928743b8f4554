//! A document as the words of which a headline is made.

use super::super::configuration::{Configuration, lexemes};
use super::super::locations::locations;
use super::super::matching::{Places, Ternary};
use super::super::parser::Kind;
use super::options::Options;
use types::textsearch::Node;

/// A token of the document. One that several words of the query find is there several times.
pub(super) struct Word<'a> {
    pub(super) text: &'a str,
    pub(super) kind: Kind,
    pub(super) position: u16,
    /// The word of the query that finds it.
    pub(super) node: Option<&'a Node>,
    /// Not the first of several.
    is_repeated: bool,
    /// Part of the headline.
    pub(super) is_shown: bool,
}

pub(super) struct Text<'a> {
    pub(super) words: Vec<Word<'a>>,
    pub(super) root: Option<&'a Node>,
    /// Where the parts of the query are.
    pub(super) locations: Vec<Places>,
    /// The word behind which the next cover is looked for.
    pub(super) next: u32,
}

/// A piece of the document: its first and last word.
#[derive(Clone, Copy)]
pub(super) struct Piece {
    pub(super) first: usize,
    pub(super) last: usize,
}

impl<'a> Text<'a> {
    pub(super) fn new(
        configuration: &Configuration,
        document: &'a str,
        root: Option<&'a Node>,
    ) -> Text<'a> {
        let mut nodes = Vec::new();
        if let Some(root) = root {
            word_nodes(root, &mut nodes);
        }

        let mut words = Vec::new();
        for found in lexemes(configuration, document, 0) {
            // Several words of the query may find one token: `run & ru:*`.
            let mut finders = nodes
                .iter()
                .copied()
                .filter(|node| found.forms.iter().any(|form| finds(node, &form.word)));
            let mut word = |node, is_repeated| {
                words.push(Word {
                    text: found.token.text,
                    kind: found.token.kind,
                    position: found.position,
                    node,
                    is_repeated,
                    is_shown: false,
                });
            };
            // A token that no word of the query finds is there once, too.
            word(finders.next(), false);

            // These entries only serve the search. They are not shown.
            finders.for_each(|node| word(Some(node), true));
        }

        let mut text = Text { words, root, locations: Vec::new(), next: 0 };
        if let Some(root) = root {
            let all = 0..text.words.len();
            let find = |node: &Node, _| text.find(node, all.clone());
            text.locations = locations(root, &find).unwrap_or_default();
        }
        text
    }

    /// Looks for a word of the query in a part of the document.
    pub(super) fn find(&self, node: &Node, part: std::ops::Range<usize>) -> (Ternary, Vec<u32>) {
        let is_found = |word: &&Word<'_>| word.node.is_some_and(|found| std::ptr::eq(found, node));
        let found = self.words[part].iter().filter(is_found);
        let mut ends: Vec<u32> = found.map(|word| u32::from(word.position)).collect();
        ends.dedup();
        (if ends.is_empty() { Ternary::No } else { Ternary::Yes }, ends)
    }

    /// Whether a word is one of the query, counted once.
    pub(super) fn is_wanted(&self, at: usize) -> bool {
        self.words[at].node.is_some() && !self.words[at].is_repeated
    }

    /// Whether a token counts as a word.
    pub(super) fn is_word(&self, at: usize) -> bool {
        let kind = self.words[at].kind;
        !is_whole(kind) && !matches!(kind, Kind::Space | Kind::Tag)
    }

    pub(super) fn select(&mut self, piece: Piece) {
        let words = &mut self.words[piece.first..=piece.last];
        words.iter_mut().for_each(|word| word.is_shown = !word.is_repeated);
    }

    /// The chosen pieces as text, with the words of the query marked.
    pub(super) fn show(&self, options: &Options) -> String {
        let mut out = String::new();
        let (mut pieces, mut is_inside) = (0, false);
        for word in self.words.iter().filter(|word| !word.is_repeated) {
            if !word.is_shown {
                is_inside = false;
                continue;
            }
            if !is_inside {
                is_inside = true;
                pieces += 1;

                // The delimiter stands only between two pieces.
                if pieces > 1 {
                    out.push_str(&options.delimiter);
                }
            }
            // Tags are left out of pieces, and tokens whose parts follow are left out always.
            if word.kind == Kind::Tag && !options.is_whole {
                out.push(' ');
            } else if !is_whole(word.kind) {
                let is_marked = word.node.is_some();
                out.push_str(if is_marked { &options.start } else { "" });
                out.push_str(word.text);
                out.push_str(if is_marked { &options.stop } else { "" });
            }
        }
        out
    }
}

/// Tokens whose parts follow as tokens of their own.
fn is_whole(kind: Kind) -> bool {
    matches!(kind, Kind::Url | Kind::NumberHyphenated | Kind::AsciiHyphenated | Kind::Hyphenated)
}

fn word_nodes<'a>(node: &'a Node, out: &mut Vec<&'a Node>) {
    match node {
        Node::Word { .. } => out.push(node),
        Node::Not(inner) => word_nodes(inner, out),
        // In the order in which PostgreSQL stores them.
        Node::And(left, right) | Node::Or(left, right) | Node::Phrase(left, right, _) => {
            word_nodes(right, out);
            word_nodes(left, out);
        }
    }
}

fn finds(node: &Node, lexeme: &str) -> bool {
    let Node::Word { word, is_prefix, .. } = node else { return false };
    if *is_prefix { lexeme.starts_with(word.as_str()) } else { lexeme == word }
}
