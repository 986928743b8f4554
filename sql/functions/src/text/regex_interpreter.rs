//! A bounded backtracker. For a pattern that is used once, as those from a table are, it takes a small part of the time to
//! compile that. It finds the same match as the compiled engines, or gives up when its steps are spent.

use super::longest::Places;
use super::regex_program::{Instruction, Program};
use regex_automata::util::look::{Look, LookMatcher};

/// About the time that compiling takes.
pub(super) const STEP_BUDGET: usize = 100_000;

/// Clearing so many bits counts as a step.
const BITS_PER_STEP: usize = 256;

impl Program {
    /// The first match from a byte position on. The outer `None`: it has given up.
    pub(super) fn find(
        &self,
        text: &str,
        from: usize,
        steps_left: &mut usize,
    ) -> Option<Option<Places>> {
        let mut run = Interpreter::new(self, text, (from, text.len()), steps_left)?;
        let is_anchored = matches!(self.code.first(), Some(Instruction::Assert(Look::Start)));
        let last = if is_anchored { from } else { text.len() };

        for start in (from..=last).filter(|at| text.is_char_boundary(*at)) {
            run.stack.push(Frame::Branch(0, start));
            if let Some(end) = run.next_end(&self.code, None)? {
                (run.slots[0], run.slots[1]) = (Some(start), Some(end));
                return Some(Some(run.slots.chunks(2).map(|both| both[0].zip(both[1])).collect()));
            }
        }
        Some(None)
    }

    /// Where the matches end that begin at `start`, ascending and up to `limit`. `None`: it has given up.
    pub(super) fn ends(
        &self,
        text: &str,
        start: usize,
        limit: usize,
        steps_left: &mut usize,
    ) -> Option<Vec<usize>> {
        let (mut run, mut ends) =
            (Interpreter::new(self, text, (start, limit), steps_left)?, Vec::new());
        run.stack.push(Frame::Branch(0, start));
        while let Some(end) = run.next_end(&self.code, None)? {
            ends.push(end);
        }

        ends.sort_unstable();
        ends.dedup();
        Some(ends)
    }
}

enum Frame {
    /// An instruction and a position that are still to be tried.
    Branch(usize, usize),
    /// A slot with its former value.
    Restore(usize, Option<usize>),
}

struct Interpreter<'a> {
    text: &'a str,
    /// Matches lie between these positions.
    from: usize,
    limit: usize,
    stack: Vec<Frame>,
    slots: Vec<Option<usize>>,
    /// A bit for each position and instruction. No split is taken twice, so the time is linear in the text.
    visited: Vec<u64>,
    steps_left: &'a mut usize,
}

impl<'a> Interpreter<'a> {
    fn new(
        program: &Program,
        text: &'a str,
        (from, limit): (usize, usize),
        steps_left: &'a mut usize,
    ) -> Option<Self> {
        let bits = program.code.len() * (limit.checked_sub(from)? + 1);
        *steps_left = steps_left.checked_sub(bits / BITS_PER_STEP)?;
        let (slots, visited) = (vec![None; 2 * program.groups], vec![0; bits.div_ceil(64)]);
        Some(Interpreter { text, from, limit, stack: Vec::new(), slots, visited, steps_left })
    }

    /// Backtracks to the next match. `floor`: within a look-around, the frames that belong to the code around it.
    fn next_end(&mut self, code: &[Instruction], floor: Option<usize>) -> Option<Option<usize>> {
        while self.stack.len() > floor.unwrap_or(0) {
            match self.stack.pop()? {
                Frame::Restore(slot, former) => self.slots[slot] = former,
                Frame::Branch(pc, at) => {
                    if let Some(end) = self.follow(code, pc, at, floor.is_none())? {
                        return Some(Some(end));
                    }
                }
            }
        }
        Some(None)
    }

    /// Follows one branch until it matches or fails.
    fn follow(
        &mut self,
        code: &[Instruction],
        mut pc: usize,
        mut at: usize,
        is_memoized: bool,
    ) -> Option<Option<usize>> {
        while let Some(instruction) = code.get(pc) {
            *self.steps_left = self.steps_left.checked_sub(1)?;
            let mut offset = 1;
            let holds = match instruction {
                Instruction::Char(own) => self.consume(&mut at) == Some(*own),
                Instruction::Any(except) => {
                    self.consume(&mut at).is_some_and(|c| Some(c) != *except)
                }
                Instruction::Class(class) => self.consume(&mut at).is_some_and(|c| {
                    let place = class.ranges().partition_point(|range| range.end() < c);
                    class.ranges().get(place).is_some_and(|range| range.start() <= c)
                }),
                Instruction::Assert(look) => {
                    LookMatcher::new().matches(*look, self.text.as_bytes(), at)
                }
                Instruction::LookAround { body, back, is_negated } => {
                    self.look_around(body, *back, at)? != *is_negated
                }

                Instruction::Split(..)
                    if is_memoized && !self.visit((at - self.from) * code.len() + pc) =>
                {
                    false
                }
                Instruction::Split(first, second) => {
                    self.stack.push(Frame::Branch(pc.wrapping_add_signed(*second), at));
                    offset = *first;
                    true
                }
                Instruction::Jump(to) => {
                    offset = *to;
                    true
                }
                Instruction::Save(slot) => {
                    self.stack.push(Frame::Restore(*slot, self.slots[*slot].replace(at)));
                    true
                }
            };

            if !holds {
                return Some(None);
            }
            pc = pc.wrapping_add_signed(offset);
        }
        Some(Some(at))
    }

    fn consume(&self, at: &mut usize) -> Option<char> {
        self.text.get(*at..self.limit)?.chars().next().inspect(|c| *at += c.len_utf8())
    }

    /// True the first time.
    fn visit(&mut self, bit: usize) -> bool {
        let (word, mask) = (&mut self.visited[bit / 64], 1u64 << (bit % 64));
        let is_first = *word & mask == 0;
        *word |= mask;
        is_first
    }

    /// Whether a body matches. It has no groups, so its frames can be dropped.
    fn look_around(&mut self, body: &[Instruction], back: usize, at: usize) -> Option<bool> {
        let before = self.text[..at].char_indices().rev().map(|(start, _)| start);
        let Some(start) = std::iter::once(at).chain(before).nth(back) else { return Some(false) };

        let floor = self.stack.len();
        self.stack.push(Frame::Branch(0, start));
        let end = self.next_end(body, Some(floor))?;
        self.stack.truncate(floor);
        Some(end.is_some())
    }
}
