//! Parses a translated pattern, and groups its atoms into the subexpressions that PostgreSQL has.

use super::regex_errors::{
    invalid_back_reference, invalid_count, invalid_escape, invalid_quantifier, invalid_range,
    too_complex, unbalanced_brackets, unbalanced_parentheses,
};
use super::regex_flags::Flags;
use super::regex_tree::{
    Attributes, Bounds, Constraint, Direction, Kind, Label, LookAround, Node, Preference, Tree,
};
use regex_automata::util::look::Look;
use regex_syntax::ast::ErrorKind;
use regex_syntax::hir::{Class, ClassUnicode, ClassUnicodeRange, HirKind};
use regex_syntax::{Error, ParserBuilder};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use types::{SqlError, SqlResult};

const HEIGHT_MAX: u16 = 250;
const GROUPS_MAX: usize = 10_000;
const CACHED_CLASSES_MAX: usize = 128;
const CACHED_CLASS_BYTES_MAX: usize = 4 << 10;

type Classes = BTreeMap<String, Arc<ClassUnicode>>;

thread_local! {
    /// Without and with case folding, which takes 0.3 ms for all letters of Unicode.
    static CLASSES: RefCell<[Classes; 2]> = const { RefCell::new([BTreeMap::new(), BTreeMap::new()]) };
}

pub(super) fn parse(translated: &str, flags: Flags) -> SqlResult<Tree> {
    let mut parser = Parser { rest: translated, flags, ..Parser::default() };
    let root = parser.alternation()?;
    if !parser.rest.is_empty() {
        return Err(unbalanced_parentheses());
    }

    let Parser { groups, classes, look_arounds, is_ambiguous, .. } = parser;
    Ok(Tree {
        root,
        groups: groups.len() + 1,
        classes,
        look_arounds,
        is_unambiguous: !is_ambiguous,
    })
}

#[derive(Default)]
struct Parser<'a> {
    rest: &'a str,
    flags: Flags,
    depth: u16,
    /// The bodies of the groups; `None` while one is open.
    groups: Vec<Option<Rc<Node>>>,
    classes: Vec<Arc<ClassUnicode>>,
    look_arounds: Vec<LookAround<Node>>,
    has_preference: bool,
    is_ambiguous: bool,
}

impl Parser<'_> {
    fn eat(&mut self, prefix: &str) -> bool {
        let Some(rest) = self.rest.strip_prefix(prefix) else { return false };
        self.rest = rest;
        true
    }

    fn next_char(&mut self) -> SqlResult<char> {
        let c = self.rest.chars().next().ok_or_else(invalid_escape)?;
        self.rest = &self.rest[c.len_utf8()..];
        Ok(c)
    }

    fn is_branch_end(&self) -> bool {
        matches!(self.rest.as_bytes().first(), None | Some(b'|' | b')'))
    }

    fn is_at_quantifier(&self) -> bool {
        matches!(self.rest.as_bytes().first(), Some(b'*' | b'+' | b'?' | b'{'))
    }

    fn alternation(&mut self) -> SqlResult<Node> {
        let mut branches = vec![self.branch()?];
        while self.eat("|") {
            self.is_ambiguous = true;
            branches.push(self.branch()?);
        }
        Ok(Node::alternation(branches))
    }

    /// A uniform run of pieces is one part, and the piece that ends it is the next: `a*b+`, `c*?` and `d` in `a*b+c*?d`.
    fn branch(&mut self) -> SqlResult<Node> {
        let (mut parts, mut run, mut attributes) = (Vec::new(), Vec::new(), Attributes::default());
        while !self.is_branch_end() {
            let piece = self.piece(attributes)?;
            attributes = attributes.then(piece.attributes);
            if attributes.is_uniform() {
                run.push(piece);
                continue;
            }

            parts.extend((!run.is_empty()).then(|| Node::concat(std::mem::take(&mut run))));
            parts.push(piece);
            attributes = Attributes::default();
        }
        parts.extend((!run.is_empty()).then(|| Node::concat(run)));
        Ok(Node::concat(parts))
    }

    /// An atom with its quantifier, behind a run with these attributes.
    fn piece(&mut self, run: Attributes) -> SqlResult<Node> {
        let reference = self.back_reference()?;
        let is_reference = reference.is_some();
        let atom = reference.map_or_else(|| self.atom(), Ok)?;
        if !self.is_at_quantifier() {
            return Ok(atom);
        }

        let (bounds, preference) = self.quantifier()?;
        let inner = atom.attributes;
        let attributes = Attributes::preferring(preference).then(inner);
        self.is_ambiguous |= inner.has_captures
            || inner.preference.is_some()
            || (preference.is_some() && self.has_preference);
        self.has_preference |= preference.is_some();

        let is_redundant = bounds == Bounds::ONCE && (preference.is_none() || !attributes.is_mixed);
        Ok(match atom.kind {
            _ if bounds.max == Some(0) => Node::leaf(Label::Empty),
            Kind::BackReference(number, body, _) if is_reference => {
                Node { kind: Kind::BackReference(number, body, bounds), attributes }
            }
            // PostgreSQL forgets the preference of `{1,1}` on the last part of a branch.
            _ if is_redundant && self.is_branch_end() && !run.then(attributes).is_uniform() => atom,
            kind if is_redundant => Node { kind, attributes },
            _ => Node { kind: Kind::Repeat(Box::new(atom), bounds), attributes },
        })
    }

    fn quantifier(&mut self) -> SqlResult<(Bounds, Option<Preference>)> {
        let count = |digits: &str| digits.parse::<usize>().map_err(|_| invalid_count());
        let (min, max, is_exact) = match self.next_char()? {
            '*' => (0, None, false),
            '+' => (1, None, false),
            '?' => (0, Some(1), false),
            _ => {
                let (bounds, rest) = self.rest.split_once('}').ok_or_else(invalid_count)?;
                self.rest = rest;
                let (min, max) = bounds.split_once(',').unwrap_or((bounds, bounds));
                let max = if max.is_empty() { None } else { Some(count(max)?) };
                (count(min)?, max, !bounds.contains(','))
            }
        };

        // `{3}` and `{3}?` leave the preference to their atom.
        let preference = if self.eat("?") { Preference::Shortest } else { Preference::Longest };
        Ok((Bounds { min, max }, (!is_exact).then_some(preference)))
    }

    /// `\k<1>`, if that is next.
    fn back_reference(&mut self) -> SqlResult<Option<Node>> {
        let Some((digits, rest)) =
            self.rest.strip_prefix("\\k<").and_then(|rest| rest.split_once('>'))
        else {
            return Ok(None);
        };
        self.rest = rest;

        let number: usize = digits.parse().map_err(|_| invalid_back_reference())?;
        let body =
            self.groups.get(number - 1).cloned().flatten().ok_or_else(invalid_back_reference)?;
        let attributes = Attributes {
            has_back_references: true,
            height: body.attributes.height,
            ..Attributes::default()
        };
        Ok(Some(Node { kind: Kind::BackReference(number, body, Bounds::ONCE), attributes }))
    }

    fn atom(&mut self) -> SqlResult<Node> {
        let (text, flags) = (self.rest, self.flags);
        Ok(Node::leaf(match self.next_char()? {
            '*' | '+' | '?' | '{' => return Err(invalid_quantifier()),
            '(' => return self.group(),
            '.' => Label::AnyBut(flags.newline_stops.then_some('\n')),
            '^' => anchor(if flags.line_anchors { Look::StartLF } else { Look::Start }),
            '$' => anchor(if flags.line_anchors { Look::EndLF } else { Look::End }),
            '\\' => self.escape()?,

            '[' => {
                let (own, rest) =
                    text.split_at(class_length(text).ok_or_else(unbalanced_brackets)?);
                self.rest = rest;
                let class = cached_class(own, flags.case_insensitive && !flags.is_c)?;
                self.class(match flags.case_insensitive && flags.is_c {
                    true => Arc::new(with_ascii_cases(&class, own.starts_with("[^"))),
                    false => class,
                })
            }
            c => self.literal(c),
        }))
    }

    /// Behind its opening parenthesis.
    fn group(&mut self) -> SqlResult<Node> {
        let prefix = ["?:", "?=", "?!", "?<=", "?<!"].into_iter().find(|own| self.eat(own));
        if prefix.is_none() {
            self.groups.push(None);
        }
        let number = self.groups.len();
        let body = self.group_body()?;

        match prefix {
            None => {
                let attributes = Attributes { has_captures: true, ..body.attributes };
                let body = self.groups[number - 1].insert(Rc::new(body)).clone();
                Ok(Node { kind: Kind::Capture(number, body), attributes })
            }
            Some("?:") => Ok(body),
            Some(_) if self.is_at_quantifier() => Err(invalid_quantifier()),
            Some(prefix) => {
                let direction =
                    if prefix.contains('<') { Direction::Backward } else { Direction::Forward };
                let constraint = Constraint::LookAround(self.look_arounds.len());
                self.look_arounds.push(LookAround {
                    body,
                    direction,
                    is_negated: prefix.ends_with('!'),
                });
                Ok(Node::leaf(Label::Constraint(constraint)))
            }
        }
    }

    fn group_body(&mut self) -> SqlResult<Node> {
        if self.depth == HEIGHT_MAX || self.groups.len() > GROUPS_MAX {
            return Err(too_complex());
        }
        self.depth += 1;
        let mut body = self.alternation()?;
        self.depth -= 1;

        body.attributes.height += 1;
        if body.attributes.height > HEIGHT_MAX {
            return Err(too_complex());
        }
        if self.eat(")") { Ok(body) } else { Err(unbalanced_parentheses()) }
    }

    fn escape(&mut self) -> SqlResult<Label> {
        let is_c = self.flags.is_c;
        let boundary = |ascii, unicode| anchor(if is_c { ascii } else { unicode });
        Ok(match self.next_char()? {
            'A' => anchor(Look::Start),
            'z' => anchor(Look::End),
            'b' if self.eat("{start}") => boundary(Look::WordStartAscii, Look::WordStartUnicode),
            'b' if self.eat("{end}") => boundary(Look::WordEndAscii, Look::WordEndUnicode),
            'b' => boundary(Look::WordAscii, Look::WordUnicode),
            'B' => boundary(Look::WordAsciiNegate, Look::WordUnicodeNegate),
            c => Label::Char(c),
        })
    }

    fn literal(&mut self, c: char) -> Label {
        if !self.flags.case_insensitive || (c.is_ascii() && !c.is_ascii_alphabetic()) {
            return Label::Char(c);
        }
        let mut cases = class_of([c]);
        match self.flags.is_c {
            true => cases = with_ascii_cases(&cases, false),
            false => cases.case_fold_simple(),
        }
        self.class(Arc::new(cases))
    }

    fn class(&mut self, class: Arc<ClassUnicode>) -> Label {
        self.classes.push(class);
        Label::Class(self.classes.len() - 1)
    }
}

fn anchor(look: Look) -> Label {
    Label::Constraint(Constraint::Anchor(look))
}

fn class_of(members: impl IntoIterator<Item = char>) -> ClassUnicode {
    ClassUnicode::new(members.into_iter().map(|c| ClassUnicodeRange::new(c, c)))
}

/// A class that has each letter of ASCII in both cases or in none. One case is enough to be in it, or else to be left out.
fn with_ascii_cases(class: &ClassUnicode, is_negated: bool) -> ClassUnicode {
    let has = |c: char| class.iter().any(|range| (range.start()..=range.end()).contains(&c));
    let pairs = ('a'..='z').map(|c| [c, c.to_ascii_uppercase()]);
    let halves = class_of(pairs.filter(|[small, capital]| has(*small) != has(*capital)).flatten());

    let mut class = class.clone();
    if is_negated {
        class.difference(&halves)
    } else {
        class.union(&halves)
    }
    class
}

/// The length of `[…]`, which may hold further brackets.
fn class_length(text: &str) -> Option<usize> {
    let (mut open, mut is_escaped) = (0, false);
    for (at, byte) in text.bytes().enumerate() {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = true,
            b'[' => open += 1,
            b']' if open == 1 => return Some(at + 1),
            b']' => open -= 1,
            _ => {}
        }
    }
    None
}

/// The members of `[…]`.
fn cached_class(text: &str, case_insensitive: bool) -> SqlResult<Arc<ClassUnicode>> {
    let cache = usize::from(case_insensitive);
    if let Some(class) = CLASSES.with_borrow(|both| both[cache].get(text).cloned()) {
        return Ok(class);
    }

    crate::waiter_interrupted().map_or(Ok(()), Err)?;
    let parsed = ParserBuilder::new().case_insensitive(case_insensitive).build().parse(text);
    let class = Arc::new(match parsed.map_err(|error| class_error(&error))?.into_kind() {
        HirKind::Class(Class::Unicode(class)) => class,
        HirKind::Literal(only) => class_of(String::from_utf8_lossy(&only.0).chars()),
        _ => ClassUnicode::empty(),
    });

    if text.len() <= CACHED_CLASS_BYTES_MAX {
        CLASSES.with_borrow_mut(|both| {
            if both[cache].len() == CACHED_CLASSES_MAX {
                both[cache].clear();
            }
            both[cache].insert(text.to_owned(), class.clone());
        });
    }
    Ok(class)
}

fn class_error(error: &Error) -> SqlError {
    let Error::Parse(error) = error else { return invalid_escape() };
    match error.kind() {
        ErrorKind::ClassRangeInvalid | ErrorKind::ClassRangeLiteral => invalid_range(),
        ErrorKind::ClassUnclosed => unbalanced_brackets(),
        _ => invalid_escape(),
    }
}
