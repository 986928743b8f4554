//! A regular expression as a tree of the parts whose matches PostgreSQL chooses one by one. The pattern is the
//! translated one.
//!
//! Each part wants to be as long or as short as possible, or does not care. Neighbours that want the same and hold
//! no groups are one part: `a*b+` of `a*b+(c*?)`.

use super::regex_part::{Greediness, Kind, Part};

/// Reads a translated pattern; `None` for one with a construct that is not known here.
pub(super) fn read(pattern: &str) -> Option<Part> {
    let mut reader = Reader { rest: pattern, groups: 0, parts: 0, depth: 0 };
    let whole = reader.branches()?;
    reader.rest.is_empty().then_some(whole)
}

/// How deep groups may nest.
const DEPTH_MAX: usize = 100;

/// Most parts behind each other. Each keeps the pattern of all that follows it, and a machine that searches for it.
const PARTS_MAX: usize = 100;

struct Reader<'p> {
    rest: &'p str,
    groups: usize,
    parts: usize,
    depth: usize,
}

/// How often something is repeated, and with which wish.
struct Quantifier {
    min: u32,
    max: Option<u32>,
    wish: Greediness,
}

/// What stands next in a branch.
enum Atom {
    /// `^`, `\b`: it matches between two characters.
    Place,
    Part(Part),
}

impl<'p> Reader<'p> {
    fn branches(&mut self) -> Option<Part> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return None;
        }
        let mut branches = vec![self.branch()?];
        while let Some(rest) = self.rest.strip_prefix('|') {
            self.rest = rest;
            branches.push(self.branch()?);
        }
        self.depth -= 1;

        // A single branch is no choice, so it keeps its wish.
        if branches.len() == 1 {
            return branches.pop();
        }
        let patterns: Vec<&str> = branches.iter().map(|branch| branch.pattern.as_str()).collect();
        let is_mixed = branches.iter().any(|branch| branch.is_mixed);
        Some(Part {
            pattern: format!("(?:{})", patterns.join("|")),
            // Several branches together have no wish, whatever each of them wants.
            wish: Greediness::None,
            is_mixed,
            has_groups: branches.iter().any(|branch| branch.has_groups),
            kind: if is_mixed { Kind::OneOf(branches) } else { Kind::Plain },
        })
    }

    fn is_at_end(&self) -> bool {
        self.rest.is_empty() || self.rest.starts_with(['|', ')'])
    }

    fn branch(&mut self) -> Option<Part> {
        let mut plain = Part::default();
        while !self.is_at_end() {
            let before = self.rest;
            let atom = self.atom()?;
            let Atom::Part(atom) = atom else {
                // `^` and its kin have no length, so they go along with their neighbours.
                plain.pattern.push_str(&before[..before.len() - self.rest.len()]);
                continue;
            };
            let quantifier = self.quantifier()?;
            if quantifier.max == Some(0) {
                // What is repeated no time matches nothing.
                continue;
            }

            let wish = quantifier.wish.or(atom.wish);
            let clashes = [quantifier.wish, atom.wish].iter().any(|w| plain.wish.contradicts(*w))
                || quantifier.wish.contradicts(atom.wish);
            if !atom.is_mixed && !clashes {
                plain.pattern.push_str(&repeated(&atom.pattern, &quantifier));
                plain.wish = plain.wish.or(wish);
                continue;
            }

            // The rest of the branch is a part of its own.
            let first = quantified(atom, &quantifier);
            let rest = match self.is_at_end() {
                true => first,
                // What the quantifier wants counts for the branch, also if the part cannot have it.
                false => {
                    self.parts += 1;
                    if self.parts > PARTS_MAX {
                        return None;
                    }
                    let both = pair(first, self.branch()?);
                    Part { wish: wish.or(both.wish), ..both }
                }
            };
            return Some(match plain.pattern.is_empty() {
                true => rest,
                false => pair(plain, rest),
            });
        }
        Some(plain)
    }

    fn atom(&mut self) -> Option<Atom> {
        let text = self.rest;
        let mut chars = text.chars();
        let first = chars.next()?;
        match first {
            '^' | '$' => {
                self.rest = chars.as_str();
                return Some(Atom::Place);
            }
            '(' => return self.group().map(Atom::Part),
            '[' => self.rest = &text[class_length(text)?..],
            '\\' => {
                let letter = chars.next()?;
                let rest = chars.as_str();
                self.rest = match letter {
                    // `\b{start}` and `\p{Alphabetic}` go on in braces.
                    'b' if rest.starts_with('{') => &rest[rest.find('}')? + 1..],
                    'p' | 'P' if rest.starts_with('{') => &rest[rest.find('}')? + 1..],
                    // The translated pattern always has two digits here.
                    'x' => rest.get(2..)?,
                    _ => rest,
                };

                // These match a place, not a character.
                if matches!(letter, 'b' | 'B' | 'A' | 'z') {
                    return Some(Atom::Place);
                }
            }
            _ => self.rest = chars.as_str(),
        }
        let pattern = text[..text.len() - self.rest.len()].to_owned();
        Some(Atom::Part(Part::plain(pattern, Greediness::None)))
    }

    fn group(&mut self) -> Option<Part> {
        let (number, rest) = match self.rest.strip_prefix("(?:") {
            Some(rest) => (None, rest),
            // Look-around is not known here.
            None if self.rest.starts_with("(?") => return None,
            None => {
                self.groups += 1;
                (Some(self.groups), &self.rest[1..])
            }
        };
        self.rest = rest;
        let inside = self.branches()?;
        self.rest = self.rest.strip_prefix(')')?;

        let pattern = format!("(?:{})", inside.pattern);
        Some(match number {
            None => Part { pattern, ..inside },
            Some(number) => Part {
                pattern,
                wish: inside.wish,
                // A group needs a place of its own in the match.
                is_mixed: true,
                has_groups: true,
                kind: Kind::Group(number, Box::new(inside)),
            },
        })
    }

    fn quantifier(&mut self) -> Option<Quantifier> {
        let (min, max, rest) = match self.rest.chars().next() {
            Some('*') => (0, None, &self.rest[1..]),
            Some('+') => (1, None, &self.rest[1..]),
            Some('?') => (0, Some(1), &self.rest[1..]),
            Some('{') => {
                let (bounds, rest) = self.rest[1..].split_once('}')?;
                let Some((min, max)) = bounds.split_once(',') else {
                    // `{3}` leaves the wish to what is repeated.
                    let count = bounds.parse().ok()?;
                    self.rest = rest.strip_prefix('?').unwrap_or(rest);
                    return Some(Quantifier {
                        min: count,
                        max: Some(count),
                        wish: Greediness::None,
                    });
                };
                let max = if max.is_empty() { None } else { Some(max.parse().ok()?) };
                (min.parse().ok()?, max, rest)
            }
            // Exactly once, and without a wish.
            _ => return Some(Quantifier { min: 1, max: Some(1), wish: Greediness::None }),
        };

        // `a*?` wants the shortest match, `a*` the longest one.
        let (wish, rest) = match rest.strip_prefix('?') {
            Some(rest) => (Greediness::Shortest, rest),
            None => (Greediness::Longest, rest),
        };
        self.rest = rest;
        Some(Quantifier { min, max, wish })
    }
}

/// The length of `[…]`, which may hold further brackets.
pub(super) fn class_length(text: &str) -> Option<usize> {
    let mut open = 0;
    let mut is_escaped = false;
    for (at, c) in text.char_indices() {
        match c {
            _ if is_escaped => is_escaped = false,
            '\\' => is_escaped = true,
            // A class like `[:digit:]` has brackets of its own.
            '[' => open += 1,
            ']' if open == 1 => return Some(at + 1),
            ']' => open -= 1,
            _ => {}
        }
    }
    None
}

fn repeated(pattern: &str, quantifier: &Quantifier) -> String {
    let Quantifier { min, max, .. } = quantifier;
    match max {
        Some(1) if *min == 1 => pattern.to_owned(),
        Some(max) => format!("(?:{pattern}){{{min},{max}}}"),
        None => format!("(?:{pattern}){{{min},}}"),
    }
}

fn quantified(atom: Part, quantifier: &Quantifier) -> Part {
    let wish = quantifier.wish.or(atom.wish);
    let pattern = repeated(&atom.pattern, quantifier);
    let is_once = (quantifier.min, quantifier.max) == (1, Some(1));
    if is_once && !quantifier.wish.contradicts(atom.wish) {
        return atom;
    }

    // Without groups it does not matter where one repetition ends.
    if !atom.has_groups {
        return Part::plain(pattern, wish);
    }

    // If it is missing, its groups are NULL.
    if quantifier.min == 0 {
        let kind = Kind::Repeated(Box::new(atom), quantifier.max);
        return Part { pattern, wish, kind, is_mixed: true, has_groups: true };
    }
    // Only the last repetition counts: the others are a part without groups.
    let others = Quantifier {
        min: quantifier.min - 1,
        max: quantifier.max.map(|max| max - 1),
        wish: quantifier.wish,
    };
    let others = Part::plain(repeated(&atom.pattern, &others), wish);
    Part {
        pattern,
        wish,
        kind: Kind::Pair(Box::new([others, atom])),
        is_mixed: true,
        has_groups: true,
    }
}

fn pair(first: Part, second: Part) -> Part {
    let pattern = format!("{}{}", first.pattern, second.pattern);
    let wish = first.wish.or(second.wish);
    let is_plain = !first.is_mixed && !second.is_mixed && !first.wish.contradicts(second.wish);
    if is_plain {
        return Part::plain(pattern, wish);
    }
    let has_groups = first.has_groups || second.has_groups;
    let kind = Kind::Pair(Box::new([first, second]));
    Part { pattern, wish, kind, is_mixed: true, has_groups }
}
