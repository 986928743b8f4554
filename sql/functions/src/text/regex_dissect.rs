//! Dissects a match by PostgreSQL's rules: from the outside in and from the left, each subexpression takes as much
//! or as little as it prefers and the rest allows. This places the captures and verifies the back references.

use super::regex_nfa::{FragmentId, Operator, Subexpression};
use super::regex_scanner::{Ends, Positions, Scanner};
use super::regex_tree::{Bounds, Direction};
use rustc_hash::FxHashSet;
use types::SqlResult;

pub(super) type Span = (usize, usize);

/// The spans of a match and its groups.
pub(super) type Places = Vec<Option<Span>>;

pub(super) struct Dissector<'s, 'a> {
    pub(super) scanner: &'s mut Scanner<'a>,
    pub(super) places: &'s mut [Option<Span>],
    pub(super) case_insensitive: bool,
}

/// The untried ends of one part of a concatenation.
struct Splits {
    start: usize,
    ends: Ends,
    /// Where the following parts can begin. A single end needs no such check.
    rest: Option<Positions>,
}

impl Splits {
    fn take_next(&mut self) -> Option<Span> {
        let end = self.ends.find(|at| self.rest.as_ref().is_none_or(|rest| rest.contains(*at)))?;
        Some((self.start, end))
    }
}

impl Dissector<'_, '_> {
    /// The node's fragment must accept the span. False if a back reference does not, and then nothing is captured.
    pub(super) fn dissect(&mut self, node: &Subexpression, span: Span) -> SqlResult<bool> {
        self.scanner.count(1)?;
        let is_match = match &node.operator {
            Operator::Opaque => true,
            Operator::Capture(number, body) => {
                self.places[*number] = Some(span);
                self.dissect(body, span)?
            }
            Operator::Concat(parts) if node.has_back_references => self.backtrack(parts, span)?,
            Operator::Concat(parts) => self.concat(parts, span)?,
            Operator::Alternation(branches) => self.alternation(branches, span)?,
            Operator::Iteration(body, bounds) => self.iteration(node, body, *bounds, span)?,
            Operator::BackReference(number, bounds) => self.back_reference(*number, *bounds, span),
        };

        if !is_match {
            self.clear(node);
        }
        Ok(is_match)
    }

    /// Dissects the match with the first of these ends that the back references allow. None lies beyond the span.
    pub(super) fn first_valid(
        &mut self,
        root: &Subexpression,
        span: Span,
        ends: impl Iterator<Item = usize>,
    ) -> SqlResult<Option<usize>> {
        let mut valid = None;
        for (failures, end) in ends.enumerate() {
            if failures == 2 {
                valid = self.valid_ends(root, span, end)?;
                self.clear(root);
            }

            if valid.as_ref().is_none_or(|valid| valid.contains(end))
                && self.dissect(root, (span.0, end))?
            {
                return Ok(Some(end));
            }
        }
        Ok(None)
    }

    /// One search for all ends of a concatenation, since one for each would make `(.).*\1` cubic.
    /// `None` for another node, and as soon as the preferred end turns out valid.
    fn valid_ends(
        &mut self,
        node: &Subexpression,
        (start, limit): Span,
        preferred: usize,
    ) -> SqlResult<Option<Positions>> {
        let parts = match &node.operator {
            Operator::Capture(_, body) => return self.valid_ends(body, (start, limit), preferred),
            Operator::Concat(parts) => parts,
            _ => return Ok(None),
        };

        let mut valid = Positions::new(start);
        let mut stack =
            Vec::from_iter(self.ends(&parts[0].0, (start, limit))?.map(|ends| (start, ends)));
        while let Some((from, ends)) = stack.last_mut() {
            let (from, Some(to)) = (*from, ends.next()) else {
                stack.pop();
                continue;
            };
            let (part, rest) = &parts[stack.len() - 1];
            if !self.redissect(part, (from, to))? {
                continue;
            }

            match parts.get(stack.len()) {
                None if to == preferred => return Ok(None),
                None => valid.insert(to),
                Some((next, _)) => {
                    if let Some(ends) = self.ends(next, (to, limit))?
                        && self.scanner.probe(*rest, Direction::Forward, to)?
                    {
                        stack.push((to, ends));
                    }
                }
            }
        }
        Ok(Some(valid))
    }

    /// Where a node may end. Most back references need no scan for that.
    fn ends(&mut self, node: &Subexpression, span: Span) -> SqlResult<Option<Ends>> {
        match node.operator {
            Operator::BackReference(number, Bounds::ONCE) => Ok(self.places[number]
                .and_then(|group| self.after_copy(group, span))
                .map(Ends::only)),
            _ if !self.may_begin(node, span) => Ok(None),
            _ => self.scanner.ends(node.fragment, node.is_lazy, span).map(Some),
        }
    }

    /// Forgets the captures of an earlier attempt.
    fn clear(&mut self, node: &Subexpression) {
        self.scanner.steps += 1;
        match &node.operator {
            Operator::Opaque | Operator::BackReference(..) => {}
            Operator::Capture(number, body) => {
                self.places[*number] = None;
                self.clear(body);
            }
            Operator::Concat(parts) => parts.iter().for_each(|(part, _)| self.clear(part)),
            Operator::Alternation(branches) => branches.iter().for_each(|own| self.clear(own)),
            Operator::Iteration(body, _) => self.clear(body),
        }
    }

    fn redissect(&mut self, node: &Subexpression, span: Span) -> SqlResult<bool> {
        self.clear(node);
        self.dissect(node, span)
    }

    fn accepts(&mut self, node: &Subexpression, span: Span) -> SqlResult<bool> {
        Ok(self.scanner.best_end(node.fragment, false, span, |_| true)? == Some(span.1))
    }

    /// The first branch that matches the whole span gets it.
    fn alternation(&mut self, branches: &[Subexpression], span: Span) -> SqlResult<bool> {
        for branch in branches {
            if self.accepts(branch, span)? && self.dissect(branch, span)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn splits(
        &mut self,
        (part, rest): &(Subexpression, FragmentId),
        span: Span,
    ) -> SqlResult<Splits> {
        let ends = self.scanner.ends(part.fragment, part.is_lazy, span)?;
        let rest = if ends.is_single() { None } else { Some(self.scanner.starts(*rest, span)?) };
        Ok(Splits { start: span.0, ends, rest })
    }

    /// Without back references, the first split holds.
    fn concat(
        &mut self,
        parts: &[(Subexpression, FragmentId)],
        (mut start, end): Span,
    ) -> SqlResult<bool> {
        let last = parts.len() - 1;
        for part in &parts[..last] {
            let Some(span) = self.splits(part, (start, end))?.take_next() else { return Ok(false) };
            self.dissect(&part.0, span)?;
            start = span.1;
        }
        self.dissect(&parts[last].0, (start, end))
    }

    /// A concatenation with back references.
    fn backtrack(
        &mut self,
        parts: &[(Subexpression, FragmentId)],
        (start, end): Span,
    ) -> SqlResult<bool> {
        let mut stack = vec![self.splits(&parts[0], (start, end))?];
        while let Some(splits) = stack.last_mut() {
            let Some(span) = splits.take_next() else {
                stack.pop();
                continue;
            };
            let (next, rest) = (stack.len(), (span.1, end));
            if !self.redissect(&parts[next - 1].0, span)? {
                continue;
            }

            if next + 1 == parts.len() {
                if self.redissect(&parts[next].0, rest)? {
                    return Ok(true);
                }
            } else if self.may_begin(&parts[next].0, rest) {
                stack.push(self.splits(&parts[next], rest)?);
            }
        }
        Ok(false)
    }

    /// Refutes most back references without a scan.
    fn may_begin(&mut self, node: &Subexpression, (start, end): Span) -> bool {
        match node.operator {
            Operator::BackReference(number, bounds) if bounds.min > 0 => {
                self.places[number].and_then(|group| self.after_copy(group, (start, end))).is_some()
            }
            _ => true,
        }
    }

    /// The body's preference divides the span, not the quantifier's. The last iteration captures.
    fn iteration(
        &mut self,
        node: &Subexpression,
        body: &Subexpression,
        bounds: Bounds,
        span: Span,
    ) -> SqlResult<bool> {
        let (mut start, end) = span;
        if start == end && bounds.min == 0 {
            // A greedy body would rather match the empty text than not take part.
            if !body.is_lazy && self.accepts(body, span)? {
                self.dissect(body, span)?;
            }
            return Ok(true);
        }
        if bounds.max == Some(1) {
            return self.dissect(body, span);
        }
        if bounds.max.is_some() || body.has_back_references {
            return self.counted_iteration(body, bounds, span);
        }

        // What follows an iteration of `x*` is `x*` again, so one backward scan saves all backtracking.
        let rest = self.scanner.starts(node.fragment, span)?;
        loop {
            let is_allowed = |at| at > start && rest.contains(at);
            match self.scanner.best_end(body.fragment, body.is_lazy, (start, end), is_allowed)? {
                Some(next) if next < end => start = next,
                _ => return self.dissect(body, (start, end)),
            }
        }
    }

    /// A depth-first search. No iteration sees the captures of another, so none is tried twice.
    fn counted_iteration(
        &mut self,
        body: &Subexpression,
        bounds: Bounds,
        (start, end): Span,
    ) -> SqlResult<bool> {
        let mut visited = FxHashSet::default();
        let mut stack =
            vec![(start, self.scanner.ends(body.fragment, body.is_lazy, (start, end))?)];
        while let Some((from, ends)) = stack.last_mut() {
            let (from, Some(to)) = (*from, ends.next()) else {
                stack.pop();
                continue;
            };

            let count = stack.len();
            if to == end {
                if count >= bounds.min && self.redissect(body, (from, to))? {
                    return Ok(true);
                }
                continue;
            }

            // An iteration is empty only if the lower bound cannot be reached otherwise.
            let missing = bounds.min.saturating_sub(count);
            let is_needless =
                from == to && self.scanner.text[to..end].chars().nth(missing).is_some();
            let key = (to, count.min(bounds.max.unwrap_or(bounds.min)));
            if is_needless || bounds.max == Some(count) || visited.contains(&key) {
                continue;
            }
            if !body.has_back_references || self.redissect(body, (from, to))? {
                visited.insert(key);
                stack.push((to, self.scanner.ends(body.fragment, body.is_lazy, (to, end))?));
            }
        }
        Ok(false)
    }

    /// A reference to a group that has not taken part fails, even if it is optional.
    fn back_reference(&mut self, number: usize, bounds: Bounds, (mut start, end): Span) -> bool {
        let Some(group) = self.places[number] else { return false };
        let (length, total) = (group.1 - group.0, end - start);
        if length == 0 {
            return total == 0;
        }
        // The cases of a letter may differ in length.
        if !self.case_insensitive
            && (!total.is_multiple_of(length) || !bounds.contains(total / length))
        {
            return false;
        }

        let mut count = 0;
        while let Some(next) = self.after_copy(group, (start, end)) {
            (start, count) = (next, count + 1);
        }
        start == end && bounds.contains(count)
    }

    /// Where the copy of a group's text ends with which a span begins.
    fn after_copy(&mut self, group: Span, (start, end): Span) -> Option<usize> {
        let text = self.scanner.text;
        let mut rest = text[start..end].chars();
        for own in text[group.0..group.1].chars() {
            self.scanner.steps += 1;
            rest.next().filter(|c| {
                *c == own || (self.case_insensitive && c.to_lowercase().eq(own.to_lowercase()))
            })?;
        }
        Some(end - rest.as_str().len())
    }
}
