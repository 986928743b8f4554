//! Reads hints: `IndexScan(o orders_day_idx) Leading((o c)) NestLoop(o c)`.

use super::{Hint, HintKind, JoinTree, Methods};
use types::{SqlError, sqlstate};

/// Bounds the depth of a join tree.
const ARGUMENTS_MAX: usize = 200;

type Parsed<T> = Result<T, &'static str>;

/// The hints up to the first mistake, and that mistake.
pub fn parse(text: &str) -> (Vec<Hint>, Option<SqlError>) {
    let (mut hints, mut rest) = (Vec::new(), text.trim());
    while !rest.is_empty() {
        let mut reader = Reader { rest, arguments: 0 };
        let kind = match reader.hint() {
            Ok(kind) => kind,
            Err(detail) => {
                let message = format!("pg_hint_plan: hint syntax error at or near \"{rest}\"");
                return (
                    hints,
                    Some(SqlError::new(sqlstate::SYNTAX_ERROR, message).with_detail(detail)),
                );
            }
        };

        let text = rest[..rest.len() - reader.rest.len()].replace(char::is_whitespace, " ");
        hints.push(Hint { kind, text, is_used: false.into() });
        rest = reader.rest.trim_start();
    }
    (hints, None)
}

struct Reader<'a> {
    rest: &'a str,
    arguments: usize,
}

impl Reader<'_> {
    fn hint(&mut self) -> Parsed<HintKind> {
        let keyword = self.word()?.to_ascii_lowercase();
        if !self.take('(') {
            return Err("Opening parenthesis is necessary.");
        }
        let arguments = self.list()?;
        if keyword == "leading" {
            return leading(arguments);
        }

        let words = arguments.into_iter().map(|argument| match argument {
            JoinTree::Table(word) => Ok(word),
            JoinTree::Pair(_) => Err("Only Leading takes pairs."),
        });
        let words: Vec<String> = words.collect::<Parsed<_>>()?;
        match (keyword.as_str(), &words[..]) {
            ("set", [name, value]) => {
                Ok(HintKind::Set { name: name.to_ascii_lowercase(), value: value.clone() })
            }
            ("set", _) => Err("Set takes a parameter and its value."),
            ("rows", _) => {
                rows(words).ok_or("Rows takes two or more tables, and #n, +n, -n or *n.")
            }
            ("parallel" | "memoize" | "nomemoize", _) => Ok(HintKind::Inapplicable),
            _ => method(&keyword, words),
        }
    }

    /// The arguments behind an opening parenthesis.
    fn list(&mut self) -> Parsed<Vec<JoinTree>> {
        let mut out = Vec::new();
        while !self.take(')') {
            self.arguments += 1;
            if self.arguments > ARGUMENTS_MAX {
                return Err("The hint has too many arguments.");
            }

            out.push(match self.take('(') {
                true => JoinTree::Pair(Box::new(
                    self.list()?.try_into().map_err(|_| "A pair has two sides.")?,
                )),
                false => JoinTree::Table(self.word()?),
            });
        }
        Ok(out)
    }

    fn take(&mut self, wanted: char) -> bool {
        self.rest = self.rest.trim_start();
        let behind = self.rest.strip_prefix(wanted);
        self.rest = behind.unwrap_or(self.rest);
        behind.is_some()
    }

    /// Names keep their case, also without quotes.
    fn word(&mut self) -> Parsed<String> {
        if !self.take('"') {
            let end = self.rest.find(|c: char| c.is_whitespace() || "()\"".contains(c));
            let (word, rest) = self.rest.split_at(end.unwrap_or(self.rest.len()));
            self.rest = rest;
            return if word.is_empty() {
                Err("Parentheses are not balanced.")
            } else {
                Ok(word.to_owned())
            };
        }

        let mut parts = Vec::new();
        loop {
            let (part, rest) = self.rest.split_once('"').ok_or("Unterminated quoted string.")?;
            parts.push(part);
            self.rest = rest.strip_prefix('"').unwrap_or(rest);
            if !rest.starts_with('"') {
                return Ok(parts.join("\""));
            }
        }
    }
}

fn leading(arguments: Vec<JoinTree>) -> Parsed<HintKind> {
    let is_directed = arguments.len() == 1;
    match arguments.into_iter().reduce(|left, right| JoinTree::Pair(Box::new([left, right]))) {
        Some(tree @ JoinTree::Pair(_)) => Ok(HintKind::Leading { tree, is_directed }),
        _ => Err("Leading takes two or more tables."),
    }
}

fn rows(mut tables: Vec<String>) -> Option<HintKind> {
    let correction = tables.pop()?;
    let (sign, number) = correction.split_at_checked(1)?;
    let number = number.parse::<f64>().ok().filter(|number| number.is_finite())?;
    let (factor, addend) = match sign {
        "#" => (0.0, number),
        "+" => (1.0, number),
        "-" => (1.0, -number),
        "*" => (number, 0.0),
        _ => return None,
    };
    (tables.len() > 1).then_some(HintKind::Rows { tables, factor, addend })
}

fn method(keyword: &str, mut words: Vec<String>) -> Parsed<HintKind> {
    let (is_negated, is_regexp) = (keyword.starts_with("no"), keyword.ends_with("regexp"));
    let name = keyword.strip_prefix("no").or(keyword.strip_suffix("regexp")).unwrap_or(keyword);
    let named = match name {
        "seqscan" => Methods::SEQ_SCAN,
        "tidscan" => Methods::TID_SCAN,
        "indexscan" => Methods::INDEX_SCAN,
        "indexonlyscan" if is_negated => Methods::INDEX_ONLY_SCAN,
        "indexonlyscan" => Methods::INDEX_ONLY_SCAN.with(Methods::INDEX_SCAN),
        "bitmapscan" => Methods::BITMAP_SCAN,
        "nestloop" => Methods::NESTED_LOOP,
        "hashjoin" => Methods::HASH_JOIN,
        "mergejoin" => Methods::MERGE_JOIN,
        _ => return Err("Unrecognized hint keyword."),
    };

    let family = if Methods::JOINS.has(named) { Methods::JOINS } else { Methods::SCANS };
    let allowed = if is_negated { family.without(named) } else { named };
    let takes_indexes = !is_negated && named.has(Methods::INDEX_SCAN.with(Methods::BITMAP_SCAN));
    match (family == Methods::JOINS, words.len()) {
        (true, 2..) => Ok(HintKind::Join { tables: words, allowed }),
        (true, _) => Err("A join hint takes two or more tables."),
        (false, count) if count == 0 || count > 1 && !takes_indexes => {
            Err("A scan hint takes one table.")
        }
        (false, _) => {
            Ok(HintKind::Scan { table: words.remove(0), allowed, indexes: words, is_regexp })
        }
    }
}
