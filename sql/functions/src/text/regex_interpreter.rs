//! Matches a short text against the syntax tree of a pattern, by sets of positions. For a pattern that is used once, as
//! those from a table are, this takes a small part of the time to compile it.

use super::regex_flags::Flags;
use super::regex_translate::translate;
use regex_automata::util::look::{Look, LookMatcher};
use regex_syntax::ParserBuilder;
use regex_syntax::hir::{Class, Hir, HirKind, Repetition};

/// One bit for each byte offset of the text, its end included.
type Positions = u128;

const PATTERN_BYTES_MAX: usize = 256;
const DEPTH_MAX: u32 = 32;

/// Nested repetitions multiply the work.
const STEPS_MAX: u32 = 1000;

/// `None` if the pattern has to be compiled, be it for its error.
pub(super) fn interpret(pattern: &str, mut flags: Flags, text: &str) -> Option<bool> {
    // Counted groups can make a short pattern too complex.
    if text.len() >= Positions::BITS as usize
        || pattern.len() > PATTERN_BYTES_MAX
        || pattern.contains("){")
    {
        return None;
    }
    let (translated, _) =
        translate(pattern, &mut flags).ok().filter(|(_, looks_back)| !looks_back)?;
    let mut parser = ParserBuilder::new()
        .case_insensitive(flags.case_insensitive)
        .dot_matches_new_line(!flags.newline_stops)
        .multi_line(flags.line_anchors)
        .ignore_whitespace(flags.expanded)
        .nest_limit(DEPTH_MAX)
        .build();

    let tree = parser.parse(&translated).ok()?;
    let starts =
        text.char_indices().fold(1 << text.len(), |all: Positions, (at, _)| all | (1 << at));
    Some(Interpreter { text, steps_left: STEPS_MAX }.ends(&tree, starts)? != 0)
}

struct Interpreter<'a> {
    text: &'a str,
    steps_left: u32,
}

impl Interpreter<'_> {
    /// Where the matches end that begin at these positions.
    fn ends(&mut self, tree: &Hir, starts: Positions) -> Option<Positions> {
        self.steps_left = self.steps_left.checked_sub(1)?;
        let (text, bytes) = (self.text, self.text.as_bytes());
        match tree.kind() {
            _ if starts == 0 => Some(0),
            HirKind::Empty => Some(starts),
            HirKind::Literal(own) => {
                Some(advance(starts, |at| bytes[at..].starts_with(&own.0).then_some(own.0.len())))
            }
            HirKind::Class(Class::Bytes(_)) => None,
            HirKind::Class(Class::Unicode(class)) => Some(advance(starts, |at| {
                let (c, ranges) = (text.get(at..)?.chars().next()?, class.ranges());
                let range = ranges.get(ranges.partition_point(|range| range.end() < c))?;
                (range.start() <= c).then_some(c.len_utf8())
            })),
            HirKind::Look(look) => {
                let look = Look::from_repr(look.as_repr())?;
                Some(advance(starts, |at| LookMatcher::new().matches(look, bytes, at).then_some(0)))
            }

            HirKind::Capture(group) => self.ends(&group.sub, starts),
            HirKind::Concat(parts) => parts.iter().try_fold(starts, |at, part| self.ends(part, at)),
            HirKind::Alternation(arms) => {
                arms.iter().try_fold(0, |all: Positions, arm| Some(all | self.ends(arm, starts)?))
            }
            HirKind::Repetition(repetition) => self.repeat(repetition, starts),
        }
    }

    fn repeat(&mut self, repetition: &Repetition, starts: Positions) -> Option<Positions> {
        let mut all =
            (0..repetition.min).try_fold(starts, |at, _| self.ends(&repetition.sub, at))?;
        let mut new = all;
        for _ in repetition.min..repetition.max.unwrap_or(u32::MAX) {
            new = self.ends(&repetition.sub, new)? & !all;
            if new == 0 {
                break;
            }
            all |= new;
        }
        Some(all)
    }
}

/// Moves each position on by the length of what matches there.
fn advance(mut starts: Positions, length: impl Fn(usize) -> Option<usize>) -> Positions {
    let mut ends: Positions = 0;
    while starts != 0 {
        let at = starts.trailing_zeros() as usize;
        starts &= starts - 1;
        if let Some(length) = length(at) {
            ends |= 1 << (at + length);
        }
    }
    ends
}
