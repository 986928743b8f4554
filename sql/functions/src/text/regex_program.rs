//! Turns a translated pattern into instructions for [`super::regex_interpreter`], in a few microseconds.
//!
//! It refuses what is malformed or unusual, so that errors and corner cases are those of the compiled engines.

use super::regex_flags::Flags;
use super::regex_tree::class_length;
use regex_automata::util::look::Look;
use regex_syntax::ParserBuilder;
use regex_syntax::hir::{Class, ClassUnicode, ClassUnicodeRange, HirKind};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

const PATTERN_BYTES_MAX: usize = 4 << 10;
const INSTRUCTIONS_MAX: usize = 2_000;
const DEPTH_MAX: u32 = 24;
const CLASSES_MAX: usize = 128;

type Classes = BTreeMap<String, Arc<ClassUnicode>>;

thread_local! {
    /// Without and with case folding, which takes 0.3 ms for all letters of Unicode.
    static CLASSES: RefCell<[Classes; 2]> = const { RefCell::new([BTreeMap::new(), BTreeMap::new()]) };
}

/// Offsets are relative, so code can be moved and repeated.
#[derive(Clone)]
pub(super) enum Instruction {
    Char(char),
    Class(Arc<ClassUnicode>),
    /// Any character but this one.
    Any(Option<char>),
    Assert(Look),
    /// The body begins so many characters back.
    LookAround {
        body: Arc<[Instruction]>,
        back: usize,
        is_negated: bool,
    },
    /// Tries the first offset, and then the second.
    Split(isize, isize),
    Jump(isize),
    /// Notes the position: slots 2n and 2n + 1 are the bounds of group n.
    Save(usize),
}

/// It has matched when it runs off its end.
pub(super) struct Program {
    pub(super) code: Vec<Instruction>,
    /// With the whole match.
    pub(super) groups: usize,
}

impl Program {
    pub(super) fn parse(translated: &str, flags: Flags) -> Option<Program> {
        if flags.expanded || translated.len() > PATTERN_BYTES_MAX {
            return None;
        }
        let mut parser =
            Parser { rest: translated, flags, code: Vec::new(), groups: 1, has_look_around: false };
        parser.alternation(0)?;
        parser.rest.is_empty().then_some(Program { code: parser.code, groups: parser.groups })
    }
}

/// Its rules append their code, and answer whether that is nullable: it may match the empty text.
struct Parser<'a> {
    rest: &'a str,
    flags: Flags,
    code: Vec<Instruction>,
    groups: usize,
    has_look_around: bool,
}

impl Parser<'_> {
    fn eat(&mut self, prefix: &str) -> bool {
        let Some(rest) = self.rest.strip_prefix(prefix) else { return false };
        self.rest = rest;
        true
    }

    fn next_char(&mut self) -> Option<char> {
        let c = self.rest.chars().next()?;
        self.rest = &self.rest[c.len_utf8()..];
        Some(c)
    }

    fn alternation(&mut self, depth: u32) -> Option<bool> {
        let (mut is_nullable, mut jumps) = (false, Vec::new());
        loop {
            let (start, mut is_branch_nullable) = (self.code.len(), true);
            while !self.rest.is_empty() && !self.rest.starts_with(['|', ')']) {
                is_branch_nullable &= self.piece(depth)?;
            }
            is_nullable |= is_branch_nullable;
            if !self.eat("|") {
                break;
            }

            let length = (self.code.len() - start) as isize;
            self.code.insert(start, Instruction::Split(1, length + 2));
            jumps.push(self.code.len());
            self.code.push(Instruction::Jump(0));
        }

        for at in jumps {
            self.code[at] = Instruction::Jump((self.code.len() - at) as isize);
        }
        Some(is_nullable)
    }

    /// An atom with its quantifier.
    fn piece(&mut self, depth: u32) -> Option<bool> {
        let (start, is_group) = (self.code.len(), self.eat("("));
        let is_nullable = if is_group { self.group(depth + 1)? } else { self.atom()? };
        if !self.rest.starts_with(['*', '+', '?', '{']) {
            return Some(is_nullable);
        }
        let ((min, max), is_lazy) = (self.quantifier()?, self.eat("?"));

        // Engines differ in what empty iterations capture.
        let is_optional_group = is_group && max == Some(1) && !self.has_look_around;
        let body = self.code.split_off(start);
        if (is_nullable && !is_optional_group)
            || max == Some(0)
            || start + (body.len() + 2) * max.unwrap_or(min + 1) > INSTRUCTIONS_MAX
        {
            return None;
        }

        let step = body.len() as isize + 1;
        let split =
            |exit| if is_lazy { Instruction::Split(exit, 1) } else { Instruction::Split(1, exit) };
        (0..min).for_each(|_| self.code.extend_from_slice(&body));
        if let Some(max) = max {
            for left in (1..=max.checked_sub(min)?).rev() {
                self.code.push(split(step * left as isize));
                self.code.extend_from_slice(&body);
            }
        } else {
            self.code.push(split(step + 1));
            self.code.extend(body);
            self.code.push(Instruction::Jump(-step));
        }
        Some(is_nullable || min == 0)
    }

    fn quantifier(&mut self) -> Option<(usize, Option<usize>)> {
        let count = |digits: &str| digits.parse::<u8>().ok().map(usize::from);
        Some(match self.next_char()? {
            '*' => (0, None),
            '+' => (1, None),
            '?' => (0, Some(1)),
            _ => {
                let (bounds, rest) = self.rest.split_once('}')?;
                self.rest = rest;
                let (min, max) = bounds.split_once(',').unwrap_or((bounds, bounds));
                (count(min)?, if max.is_empty() { None } else { Some(count(max)?) })
            }
        })
    }

    /// Behind its opening parenthesis.
    fn group(&mut self, depth: u32) -> Option<bool> {
        if depth > DEPTH_MAX {
            return None;
        }
        let kind = ["?:", "?=", "?!", "?<=", "?<!"].into_iter().find(|kind| self.eat(kind));
        let (start, slot) = (self.code.len(), 2 * self.groups);
        if kind.is_none() {
            self.groups += 1;
            self.code.push(Instruction::Save(slot));
        }
        let is_nullable = self.alternation(depth)?;
        self.eat(")").then_some(())?;

        match kind {
            None => self.code.push(Instruction::Save(slot + 1)),
            Some("?:") => {}
            Some(kind) => return self.look_around(start, kind),
        }
        Some(is_nullable)
    }

    /// Wraps the code from `start` on. A look-behind must have a fixed length.
    fn look_around(&mut self, start: usize, kind: &str) -> Option<bool> {
        let body: Arc<[Instruction]> = self.code.split_off(start).into();
        let back = if kind.contains('<') { body.len() } else { 0 };
        let is_fixed = body[..back].iter().all(|own| {
            matches!(own, Instruction::Char(_) | Instruction::Class(_) | Instruction::Any(_))
        });

        self.has_look_around = true;
        self.code.push(Instruction::LookAround { body, back, is_negated: kind.ends_with('!') });
        is_fixed.then_some(true)
    }

    fn atom(&mut self) -> Option<bool> {
        let (text, flags) = (self.rest, self.flags);
        let instruction = match self.next_char()? {
            '*' | '+' | '?' | '{' | '}' => return None,
            '.' => Instruction::Any(flags.newline_stops.then_some('\n')),
            '^' => {
                Instruction::Assert(if flags.line_anchors { Look::StartLF } else { Look::Start })
            }
            '$' => Instruction::Assert(if flags.line_anchors { Look::EndLF } else { Look::End }),
            '\\' => self.escape()?,
            '[' => {
                let (own, rest) = text.split_at(class_length(text)?);
                self.rest = rest;
                Instruction::Class(class(own, flags.case_insensitive)?)
            }
            c => self.literal(c)?,
        };

        let is_nullable = matches!(instruction, Instruction::Assert(_));
        self.code.push(instruction);
        Some(is_nullable)
    }

    fn escape(&mut self) -> Option<Instruction> {
        Some(match self.next_char()? {
            'A' => Instruction::Assert(Look::Start),
            'z' => Instruction::Assert(Look::End),
            'b' if self.eat("{start}") => Instruction::Assert(Look::WordStartUnicode),
            'b' if self.eat("{end}") => Instruction::Assert(Look::WordEndUnicode),
            'b' => Instruction::Assert(Look::WordUnicode),
            'B' => Instruction::Assert(Look::WordUnicodeNegate),

            'n' => Instruction::Char('\n'),
            'r' => Instruction::Char('\r'),
            't' => Instruction::Char('\t'),
            c if regex_syntax::is_meta_character(c) => Instruction::Char(c),
            _ => return None,
        })
    }

    fn literal(&self, c: char) -> Option<Instruction> {
        if !self.flags.case_insensitive || (c.is_ascii() && !c.is_ascii_alphabetic()) {
            return Some(Instruction::Char(c));
        }
        let mut cases = singleton(c);
        cases.try_case_fold_simple().ok()?;
        Some(Instruction::Class(Arc::new(cases)))
    }
}

fn singleton(c: char) -> ClassUnicode {
    ClassUnicode::new([ClassUnicodeRange::new(c, c)])
}

/// The members of `[…]`.
fn class(text: &str, case_insensitive: bool) -> Option<Arc<ClassUnicode>> {
    CLASSES.with_borrow_mut(|both| {
        let known = &mut both[usize::from(case_insensitive)];
        if let Some(class) = known.get(text) {
            return Some(class.clone());
        }

        let tree =
            ParserBuilder::new().case_insensitive(case_insensitive).build().parse(text).ok()?;
        let class = Arc::new(match tree.kind() {
            HirKind::Class(Class::Unicode(class)) => class.clone(),
            HirKind::Literal(only) => singleton(std::str::from_utf8(&only.0).ok()?.parse().ok()?),
            _ => return None,
        });
        if known.len() == CLASSES_MAX {
            known.clear();
        }
        known.insert(text.to_owned(), class.clone());
        Some(class)
    })
}
