//! The syntax of XPath 1.0.

use super::failed;
use super::node::Axis;
use types::xml::is_name_character;
use types::{SqlError, SqlResult, sqlstate};

/// Parsing and evaluation recurse.
const NESTING_MAX: usize = 33;

/// From the weakest to the strongest. The sign of a number lies between the last two.
const OPERATORS: [&[&str]; 7] = [
    &["or"],
    &["and"],
    &["=", "!="],
    &["<=", ">=", "<", ">"],
    &["+", "-"],
    &["*", "div", "mod"],
    &["|"],
];

const NODE_TYPES: [&str; 4] = ["node", "text", "comment", "processing-instruction"];

pub(super) enum Expr<'p> {
    Text(&'p str),
    Number(f64),
    Root,
    Current,
    Call(&'p str, Vec<Expr<'p>>),
    /// Operators of one precedence, from left to right.
    Chain(Box<Expr<'p>>, Vec<(&'static str, Expr<'p>)>),
    /// Nodes, predicates for them, and the steps from those that are left.
    Path(Box<Expr<'p>>, Vec<Expr<'p>>, Vec<Step<'p>>),
}

pub(super) struct Step<'p> {
    pub(super) axis: Axis,
    pub(super) test: NodeTest<'p>,
    pub(super) predicates: Vec<Expr<'p>>,
}

#[derive(Clone, Copy)]
pub(super) enum NodeTest<'p> {
    Any,
    Text,
    Comment,
    Instruction(Option<&'p str>),
    /// The namespace and the local name; `None` is any.
    Name(Option<&'p str>, Option<&'p str>),
}

/// `namespaces` are prefixes with their URIs.
pub(super) fn parse<'p>(path: &'p str, namespaces: &[(&'p str, &'p str)]) -> SqlResult<Expr<'p>> {
    let mut parser = Parser { rest: path.trim_start(), namespaces, depth: 0 };
    let expr = parser.expr()?;
    if parser.rest.is_empty() { Ok(expr) } else { Err(invalid()) }
}

fn invalid() -> SqlError {
    SqlError::internal("invalid XPath expression")
}

fn any_node<'p>(axis: Axis) -> Step<'p> {
    Step { axis, test: NodeTest::Any, predicates: Vec::new() }
}

struct Parser<'p, 'n> {
    /// It never begins with white space.
    rest: &'p str,
    namespaces: &'n [(&'p str, &'p str)],
    depth: usize,
}

impl<'p> Parser<'p, '_> {
    fn take(&mut self, token: &str) -> bool {
        let Some(rest) = self.rest.strip_prefix(token) else { return false };
        self.rest = rest.trim_start();
        true
    }

    fn expect(&mut self, token: &str) -> SqlResult<()> {
        if self.take(token) { Ok(()) } else { Err(invalid()) }
    }

    /// The name that comes next, and what follows it.
    fn peek_name(&self) -> Option<(&'p str, &'p str)> {
        let rest = self.rest;
        let (name, behind) = rest
            .split_at(rest.find(|c: char| c == ':' || !is_name_character(c)).unwrap_or(rest.len()));
        name.starts_with(|c: char| !c.is_ascii_digit() && !matches!(c, '.' | '-'))
            .then_some((name, behind.trim_start()))
    }

    fn name(&mut self) -> SqlResult<&'p str> {
        let (name, behind) = self.peek_name().ok_or_else(invalid)?;
        self.rest = behind;
        Ok(name)
    }

    fn literal(&mut self) -> Option<&'p str> {
        let rest = self.rest;
        let quote = rest.chars().next().filter(|c| matches!(c, '"' | '\''))?;
        let (text, behind) = rest[1..].split_once(quote)?;
        self.rest = behind.trim_start();
        Some(text)
    }

    /// As in libxml2, it may have an exponent.
    fn number(&mut self) -> Option<f64> {
        let rest = self.rest;
        let mut behind = rest.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
        if let Some(exponent) = behind.strip_prefix(['e', 'E']) {
            behind = exponent
                .trim_start_matches(['+', '-'])
                .trim_start_matches(|c: char| c.is_ascii_digit());
        }
        let number = rest[..rest.len() - behind.len()].parse().ok()?;
        self.rest = behind.trim_start();
        Some(number)
    }

    fn expr(&mut self) -> SqlResult<Expr<'p>> {
        if self.depth == NESTING_MAX {
            return Err(SqlError::new(
                sqlstate::STATEMENT_TOO_COMPLEX,
                "XPath expression is too complex",
            ));
        }
        self.depth += 1;
        let expr = self.chain(0);
        self.depth -= 1;
        expr
    }

    fn chain(&mut self, level: usize) -> SqlResult<Expr<'p>> {
        let Some(operators) = OPERATORS.get(level) else { return self.path() };
        let mut signs = Vec::new();
        while level + 1 == OPERATORS.len() && self.take("-") {
            signs.push(("*", Expr::Number(-1.0)));
        }

        let (first, mut rest) = (self.chain(level + 1)?, Vec::new());
        while let Some(operator) = operators.iter().copied().find(|operator| self.take(operator)) {
            rest.push((operator, self.chain(level + 1)?));
        }
        rest.append(&mut signs);
        Ok(if rest.is_empty() { first } else { Expr::Chain(Box::new(first), rest) })
    }

    fn path(&mut self) -> SqlResult<Expr<'p>> {
        let (start, predicates, mut steps) = match self.primary()? {
            Some(primary) => (primary, self.predicates()?, Vec::new()),
            None if self.rest.starts_with('/') => (Expr::Root, Vec::new(), Vec::new()),
            None => (Expr::Current, Vec::new(), vec![self.step()?]),
        };

        loop {
            if self.take("//") {
                steps.push(any_node(Axis::DescendantOrSelf));
            } else if !self.take("/") {
                break;
            }

            // A slash alone is the root.
            let has_step = self.rest.starts_with(['.', '@', '*']) || self.peek_name().is_some();
            if !has_step && steps.is_empty() && matches!(start, Expr::Root) {
                break;
            }
            steps.push(self.step()?);
        }
        Ok(if predicates.is_empty() && steps.is_empty() {
            start
        } else {
            Expr::Path(Box::new(start), predicates, steps)
        })
    }

    fn primary(&mut self) -> SqlResult<Option<Expr<'p>>> {
        if self.take("$") {
            return Err(failed("Undefined variable"));
        }
        if self.take("(") {
            let inner = self.expr()?;
            return self.expect(")").map(|()| Some(inner));
        }

        let call = self
            .peek_name()
            .filter(|(name, behind)| behind.starts_with('(') && !NODE_TYPES.contains(name));
        let Some((name, behind)) = call else {
            return Ok(self.literal().map(Expr::Text).or_else(|| self.number().map(Expr::Number)));
        };
        self.rest = behind[1..].trim_start();
        let mut args = Vec::new();
        while !self.take(")") {
            if !args.is_empty() {
                self.expect(",")?;
            }
            args.push(self.expr()?);
        }
        Ok(Some(Expr::Call(name, args)))
    }

    fn predicates(&mut self) -> SqlResult<Vec<Expr<'p>>> {
        let mut all = Vec::new();
        while self.take("[") {
            all.push(self.expr()?);
            self.expect("]")?;
        }
        Ok(all)
    }

    fn step(&mut self) -> SqlResult<Step<'p>> {
        let (axis, test) = match self.peek_name() {
            Some((name, behind)) if behind.starts_with("::") => {
                self.rest = behind[2..].trim_start();
                (Axis::named(name).ok_or_else(invalid)?, self.node_test()?)
            }
            _ if self.take("..") => (Axis::Parent, NodeTest::Any),
            _ if self.take(".") => (Axis::Itself, NodeTest::Any),
            _ if self.take("@") => (Axis::Attribute, self.node_test()?),
            _ => (Axis::Child, self.node_test()?),
        };
        Ok(Step { axis, test, predicates: self.predicates()? })
    }

    fn node_test(&mut self) -> SqlResult<NodeTest<'p>> {
        if self.take("*") {
            return Ok(NodeTest::Name(None, None));
        }
        let name = self.name()?;
        if self.take(":") {
            let uri = self.namespaces.iter().rfind(|own| own.0 == name).map(|own| own.1);
            let uri =
                uri.ok_or_else(|| failed(format!("Undefined namespace prefix \"{name}\".")))?;
            return Ok(NodeTest::Name(
                Some(uri),
                if self.take("*") { None } else { Some(self.name()?) },
            ));
        }
        if !self.take("(") {
            return Ok(NodeTest::Name(Some(""), Some(name)));
        }

        let test = match name {
            "node" => NodeTest::Any,
            "text" => NodeTest::Text,
            "comment" => NodeTest::Comment,
            "processing-instruction" => NodeTest::Instruction(self.literal()),
            _ => return Err(invalid()),
        };
        self.expect(")").map(|()| test)
    }
}
