//! Code as a flat list of instructions, so that it can stop anywhere and go on with one number.
//!
//! A walk over the syntax tree keeps its place on the stack, so each statement on the way to one that waits has to be a future.
//! Here branches and loops are jumps:
//!
//! ```text
//! WHILE n > 0 LOOP        0  Compute(n > 0, JumpUnless(4))
//!   n := n - 1;           1  Compute(n - 1, Assign(n))
//!   DELETE FROM t;        2  Statement(DELETE FROM t)
//! END LOOP;               3  Jump(0)
//! ```
//!
//! Only a block with handlers and a loop over a query still enclose their instructions, because they have work to do however
//! those end.

use super::statement_name::name_of;
use grammar::ast::AccessExpr;
use grammar::plpgsql::{Action, Block, Condition, Place, Rounds, Sql, Step, Target, Variable};
use plan::walk::deep;
use std::collections::BTreeSet;
use std::ops::Range;

/// Where RETURN jumps to: behind all instructions.
pub(super) const RETURNED: usize = usize::MAX;

/// The target of a jump until it is known.
const OPEN: usize = usize::MAX - 1;

const INITIALIZING: &str = "during statement block local variable initialization";

pub(super) struct Instruction {
    /// The line and the kind of its statement, for CONTEXT.
    pub line: u32,
    pub doing: &'static str,
    pub op: Op,
}

/// `depth` counts the loops over numbers and elements around one, each of which has its state in the frame.
pub(super) enum Op {
    Compute(Sql, Use),
    /// Only the end of a loop jumps back.
    Jump(usize),
    /// A variable without a value of its own begins anew.
    Declare(usize),
    /// Gives the variable its first number, or jumps behind the loop.
    FirstNumber {
        depth: usize,
        variable: usize,
        is_reverse: bool,
        end: usize,
    },
    /// Gives it the next one and jumps to the body, unless the loop ends.
    NextNumber {
        depth: usize,
        variable: usize,
        is_reverse: bool,
        body: usize,
    },
    /// Gives the target the next element or slice, or jumps behind the loop.
    NextElement {
        depth: usize,
        target: Target,
        end: usize,
    },
    /// EXIT or CONTINUE leaves a loop that has had a round.
    SetFound,
    /// RETURN without a value.
    Return,
    /// RETURN NEXT without a value.
    ReturnNext,
    CaseNotFound,
    Guarded(Box<Guarded>),
    /// A loop over a query or a cursor. A round ends where its body does, and the loop with the instruction behind that.
    Rows(Box<RowLoop>),
    /// Any statement that encloses no other and does more than compute.
    Statement(Box<Action>),
}

/// What becomes of the value of an expression.
pub(super) enum Use {
    /// `steps` lead to a part of the place: `a[1] := 2`.
    Assign {
        place: Place,
        steps: Vec<AccessExpr>,
    },
    Initialize(Place),
    JumpUnless(usize),
    /// That of CASE, which its conditions read as this variable.
    Operand(usize),
    Bound {
        depth: usize,
        bound: Bound,
    },
    /// The array of FOREACH, whose target the next instruction has.
    Elements {
        depth: usize,
        slice: u32,
    },
    Return,
    ReturnNext,
}

#[derive(Clone, Copy)]
pub(super) enum Bound {
    First,
    Last,
    Step,
}

/// A block with EXCEPTION.
pub(super) struct Guarded {
    pub body: Range<usize>,
    pub sqlstate: usize,
    pub sqlerrm: usize,
    pub handlers: Vec<(Vec<Condition>, Range<usize>)>,
}

pub(super) struct RowLoop {
    pub rounds: Rounds,
    pub body: Range<usize>,
    /// The body has an EXIT or a RETURN, outside of further loops.
    pub may_exit: bool,
}

/// The instructions of some code.
#[derive(Default)]
pub(super) struct Instructions {
    pub list: Vec<Instruction>,
    /// The variables of [`Use::Operand`], which take the type of their value.
    pub operands: BTreeSet<usize>,
}

impl Instructions {
    /// The first values of the variables move into the instructions.
    pub(super) fn of(body: Block, variables: &mut [Variable]) -> Instructions {
        let mut lowering = Lowering {
            out: Instructions::default(),
            variables,
            scopes: Vec::new(),
            depth: 0,
            place: (0, ""),
        };
        lowering.block(body);
        lowering.out
    }
}

struct Lowering<'a> {
    out: Instructions,
    variables: &'a mut [Variable],
    scopes: Vec<Scope>,
    depth: usize,
    place: (u32, &'static str),
}

/// A block or a loop, with the jumps that wait for its end.
#[derive(Default)]
struct Scope {
    label: Option<String>,
    is_loop: bool,
    /// Leaving it sets FOUND, and no instruction that encloses it does that.
    sets_found: bool,
    exits: Vec<usize>,
    continues: Vec<usize>,
}

impl Lowering<'_> {
    fn next(&self) -> usize {
        self.out.list.len()
    }

    fn add(&mut self, op: Op) -> usize {
        let (line, doing) = self.place;
        self.out.list.push(Instruction { line, doing, op });
        self.next() - 1
    }

    /// These jumps go to the next instruction.
    fn close(&mut self, jumps: impl IntoIterator<Item = usize>) {
        let next = self.next();
        for at in jumps {
            match &mut self.out.list[at].op {
                Op::Jump(to)
                | Op::Compute(_, Use::JumpUnless(to))
                | Op::FirstNumber { end: to, .. }
                | Op::NextElement { end: to, .. } => *to = next,
                _ => unreachable!("only a jump has a target"),
            }
        }
    }

    fn steps(&mut self, steps: Vec<Step>) -> Range<usize> {
        let (first, place) = (self.next(), self.place);
        for Step { line, action } in steps {
            self.place = (line, name_of(&action));
            deep(|| self.action(action));
        }
        self.place = place;
        first..self.next()
    }

    fn action(&mut self, action: Action) {
        // What encloses other statements adds its own instructions.
        let op = match action {
            Action::Block(block) => return self.block(block),
            Action::If { arms, otherwise } => return self.branches(arms, Some(otherwise)),
            Action::Case { operand, arms, otherwise } => {
                if let Some((value, variable)) = operand {
                    self.out.operands.insert(variable);
                    self.add(Op::Compute(value, Use::Operand(variable)));
                }
                return self.branches(arms, otherwise);
            }
            Action::Loop { label, rounds, body } => return self.rounds(label, rounds, body),
            Action::Leave { is_continue, label, when } => {
                return self.leave(is_continue, label.as_deref(), when);
            }
            Action::Assign { place, steps, value } => {
                Op::Compute(value, Use::Assign { place, steps })
            }
            Action::Return(Some(value)) => Op::Compute(value, Use::Return),
            Action::Return(None) => Op::Return,
            Action::ReturnNext(Some(value)) => Op::Compute(value, Use::ReturnNext),
            Action::ReturnNext(None) => Op::ReturnNext,
            other => Op::Statement(Box::new(other)),
        };
        self.add(op);
    }

    fn block(&mut self, Block { label, declared, body, handlers }: Block) {
        let place = self.place;
        for number in declared {
            let variable = &mut self.variables[number];
            self.place = (variable.line, INITIALIZING);
            let op = match variable.value.take() {
                Some(value) => Op::Compute(value, Use::Initialize(Place::Variable(number))),
                None => Op::Declare(number),
            };
            self.add(op);
        }
        self.place = place;

        self.scopes.push(Scope { label, ..Scope::default() });
        let mut ends = Vec::new();
        match handlers {
            None => _ = self.steps(body),
            Some(all) => {
                let guard = self.add(Op::Jump(OPEN));
                let body = self.steps(body);
                let mut handlers = Vec::new();
                for handler in all.list {
                    ends.push(self.add(Op::Jump(OPEN)));
                    handlers.push((handler.conditions, self.steps(handler.body)));
                }
                let guarded =
                    Guarded { body, sqlstate: all.sqlstate, sqlerrm: all.sqlerrm, handlers };
                self.out.list[guard].op = Op::Guarded(Box::new(guarded));
            }
        }
        ends.extend(self.scopes.pop().unwrap_or_default().exits);
        self.close(ends);
    }

    /// IF and CASE.
    fn branches(&mut self, arms: Vec<(Sql, Vec<Step>)>, otherwise: Option<Vec<Step>>) {
        let mut ends = Vec::new();
        for (condition, body) in arms {
            let test = self.add(Op::Compute(condition, Use::JumpUnless(OPEN)));
            self.steps(body);
            ends.push(self.add(Op::Jump(OPEN)));
            self.close([test]);
        }
        match otherwise {
            Some(body) => _ = self.steps(body),
            None => _ = self.add(Op::CaseNotFound),
        }
        self.close(ends);
    }

    fn rounds(&mut self, label: Option<String>, rounds: Rounds, body: Vec<Step>) {
        let (depth, head) = (self.depth, self.next());
        let mut scope = Scope { label, is_loop: true, ..Scope::default() };
        let mut rows = None;
        let again = match rounds {
            Rounds::Forever => Op::Jump(head),
            Rounds::While(condition) => {
                scope.exits.push(self.add(Op::Compute(condition, Use::JumpUnless(OPEN))));
                Op::Jump(head)
            }
            Rounds::Numbers { variable, is_reverse, first, last, step } => {
                let bounds = [(first, Bound::First), (last, Bound::Last)];
                for (value, bound) in bounds.into_iter().chain(step.map(|by| (by, Bound::Step))) {
                    self.add(Op::Compute(value, Use::Bound { depth, bound }));
                }
                scope.sets_found = true;
                scope.exits.push(self.add(Op::FirstNumber {
                    depth,
                    variable,
                    is_reverse,
                    end: OPEN,
                }));
                Op::NextNumber { depth, variable, is_reverse, body: self.next() }
            }
            Rounds::Elements { target, slice, array } => {
                self.add(Op::Compute(array, Use::Elements { depth, slice }));
                scope.sets_found = true;
                scope.exits.push(self.add(Op::NextElement { depth, target, end: OPEN }));
                Op::Jump(head + 1)
            }
            Rounds::Rows { .. } | Rounds::Cursor { .. } => {
                self.add(Op::Jump(OPEN));
                rows = Some((rounds, may_exit(&body)));
                Op::Jump(OPEN)
            }
        };

        self.depth += usize::from(scope.sets_found);
        self.scopes.push(scope);
        let body = self.steps(body);
        let Scope { mut exits, continues, .. } = self.scopes.pop().unwrap_or_default();
        self.depth = depth;

        self.close(continues);
        let last = self.add(again);
        if let Some((rounds, may_exit)) = rows {
            self.out.list[head].op = Op::Rows(Box::new(RowLoop { rounds, body, may_exit }));
            exits.push(last);
        }
        self.close(exits);
    }

    /// EXIT and CONTINUE.
    fn leave(&mut self, is_continue: bool, label: Option<&str>, when: Option<Sql>) {
        let is_meant = |scope: &Scope| match label {
            Some(_) => scope.label.as_deref() == label && (scope.is_loop || !is_continue),
            None => scope.is_loop,
        };
        // The parser has checked the label. One that no scope has is the function's name.
        let meant = self.scopes.iter().rposition(is_meant).unwrap_or(0);

        let test = when.map(|condition| self.add(Op::Compute(condition, Use::JumpUnless(OPEN))));
        if self.scopes[meant + usize::from(is_continue)..].iter().any(|left| left.sets_found) {
            self.add(Op::SetFound);
        }
        let (jump, scope) = (self.add(Op::Jump(OPEN)), &mut self.scopes[meant]);
        if is_continue { &mut scope.continues } else { &mut scope.exits }.push(jump);
        self.close(test);
    }
}

fn may_exit(body: &[Step]) -> bool {
    body.iter().any(|step| match &step.action {
        Action::Leave { is_continue: false, .. } | Action::Return(_) => true,
        Action::Block(block) => may_exit(&block.body),
        Action::If { arms, otherwise } => {
            arms.iter().any(|(_, steps)| may_exit(steps)) || may_exit(otherwise)
        }
        _ => false,
    })
}
