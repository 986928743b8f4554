//! The column that a misspelt name may have meant (`parse_relation.c`).

use crate::errors::invalid_reference;
use crate::scope::{Item, Scope, fold};
use grammar::ast;
use types::SqlError;

/// Names further away than this are not suggested.
const DISTANCE_MAX: usize = 3;

/// The best matches so far: none, one, or two that are equally good.
struct BestMatches<'s> {
    distance: usize,
    found: Vec<(&'s str, &'s str)>,
}

/// Adds a hint with one or two columns whose names are like the one that was not found.
pub(crate) fn with_suggestion(
    error: SqlError,
    table: Option<&str>,
    name: &str,
    scope: &Scope<'_>,
) -> SqlError {
    let mut best = BestMatches { distance: DISTANCE_MAX + 1, found: Vec::new() };
    for current in scope.levels() {
        // The merged columns of JOIN USING have no table that the hint could name.
        for item in current.items.iter().filter(|item| !item.name.is_empty()) {
            best.search(item, table, name);
        }
    }

    let shown = |(table, column): &(&str, &str)| format!("\"{table}.{column}\"");
    match best.found.as_slice() {
        [] => error,
        [one] => {
            error.with_hint(format!("Perhaps you meant to reference the column {}.", shown(one)))
        }
        [first, second, ..] => error.with_hint(format!(
            "Perhaps you meant to reference the column {} or the column {}.",
            shown(first),
            shown(second)
        )),
    }
}

/// Says so if a name that was not found is one of these table references, or of their columns, which the place in
/// the query cannot see.
pub(crate) fn with_hidden(mut error: SqlError, hidden: &[Item]) -> SqlError {
    let not_seen = "but it cannot be referenced from this part of the query.";

    if let Some(table) = between(&error.message, "missing FROM-clause entry for table \"", "\"")
        && let Some(item) = hidden.iter().find(|item| item.name == table)
    {
        let name = &item.name;
        error.message = invalid_reference(name);
        return error.with_hint(format!("There is an entry for table \"{name}\", {not_seen}"));
    }

    let column = between(&error.message, "column \"", "\" does not exist");
    let has_column = |item: &&Item| {
        let mut shown = item.own_columns();
        !item.name.is_empty() && shown.any(|known| Some(known.name.as_str()) == column)
    };
    let mut found = hidden.iter().filter(has_column);
    match (column, found.next(), found.next()) {
        (Some(column), Some(item), None) => {
            let hint = format!(
                "There is a column named \"{column}\" in table \"{}\", {not_seen}",
                item.name
            );
            error.with_hint(hint)
        }
        _ => error,
    }
}

/// Says so if a relation that was not found is a WITH query: itself, or one that follows.
pub(crate) fn with_later(error: SqlError, later: &[ast::Cte]) -> SqlError {
    let name = between(&error.message, "relation \"", "\" does not exist");
    let Some(cte) = later.iter().find(|cte| name == Some(fold(&cte.alias.name).as_str())) else {
        return error;
    };

    let detail = format!(
        "There is a WITH item named \"{}\", but it cannot be referenced from this part of the query.",
        fold(&cte.alias.name)
    );
    error
        .with_detail(detail)
        .with_hint("Use WITH RECURSIVE, or re-order the WITH items to remove forward references.")
}

/// What stands in a message between its first and its last words, if it has these.
fn between<'m>(message: &'m str, start: &str, end: &str) -> Option<&'m str> {
    message.strip_prefix(start)?.strip_suffix(end)
}

impl<'s> BestMatches<'s> {
    fn search(&mut self, item: &'s Item, table: Option<&str>, name: &str) {
        let penalty = table.map_or(0, |table| distance(table, &item.name));
        if penalty > self.distance {
            return;
        }
        for column in item.own_columns() {
            let apart = distance(&column.name, name);
            // More than half of it differs: that would be ridiculous.
            if apart <= name.len() / 2 {
                self.add(apart + penalty, (&item.name, &column.name));
            }
        }
    }

    fn add(&mut self, distance: usize, column: (&'s str, &'s str)) {
        if distance < self.distance {
            self.distance = distance;
            self.found = vec![column];
        } else if distance == self.distance {
            match self.found.len() {
                // A third one as good: none of them is worth naming, nor any that is not better.
                2.. => {
                    self.found.clear();
                    self.distance = distance.saturating_sub(1);
                }
                0 if distance > DISTANCE_MAX => {}
                _ => self.found.push(column),
            }
        }
    }
}

/// Levenshtein's distance: insertions, deletions and changes of characters.
fn distance(a: &str, b: &str) -> usize {
    let b: Vec<char> = b.chars().collect();

    // Each row of the usual table follows from the one before, so one is enough.
    let mut row: Vec<usize> = (0..=b.len()).collect();
    for (i, from) in a.chars().enumerate() {
        let mut diagonal = std::mem::replace(&mut row[0], i + 1);
        for (j, to) in b.iter().enumerate() {
            let changed = diagonal + usize::from(from != *to);
            diagonal = row[j + 1];
            row[j + 1] = changed.min(row[j] + 1).min(diagonal + 1);
        }
    }
    row[b.len()]
}

#[cfg(test)]
mod tests {
    use super::distance;

    #[test]
    fn distances() {
        for (a, b, apart) in
            [("", "", 0), ("name", "nme", 1), ("kitten", "sitting", 3), ("a", "", 1), ("ä", "a", 1)]
        {
            assert_eq!(distance(a, b), apart, "{a} {b}");
            assert_eq!(distance(b, a), apart, "{b} {a}");
        }
    }
}
