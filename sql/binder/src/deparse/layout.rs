//! Lines and indentation.

use super::Printer;

/// What the clauses of a query are indented by.
pub(super) const CLAUSE: usize = 8;
/// What the parts of a CASE and the outputs of a query are indented by.
pub(super) const PART: usize = 4;
/// From here on indentation grows more slowly, and starts again where it becomes too deep.
const DEEP: usize = 40;

impl Printer<'_> {
    /// Begins a new line `plus` columns to the right of the indentation.
    pub(super) fn line(&mut self, text: &str, plus: usize) {
        self.trim_spaces();
        if self.is_flat {
            if !self.out.is_empty() && !self.out.ends_with('(') {
                self.out.push(' ');
            }
            return self.out.push_str(text.trim_start());
        }
        self.out.push('\n');

        // As in PostgreSQL, deep levels are indented by less.
        let spaces = match self.indent {
            indent if indent < DEEP => indent,
            indent => (DEEP + (indent - DEEP) / (CLAUSE / 2)) % DEEP,
        };
        self.out.extend(std::iter::repeat_n(' ', spaces + plus));
        self.out.push_str(text);
    }

    /// Begins a clause of a query, to the left of what stands inside it.
    pub(super) fn clause(&mut self, text: &str, plus: usize) {
        self.indent = self.indent.saturating_sub(CLAUSE);
        self.line(text, plus);
        self.indent += CLAUSE;
    }

    pub(super) fn trim_spaces(&mut self) {
        self.out.truncate(self.out.trim_end_matches(' ').len());
    }

    /// What `write` adds, apart from the text so far.
    pub(super) fn apart(&mut self, write: impl FnOnce(&mut Self)) -> String {
        let before = std::mem::take(&mut self.out);
        write(self);
        std::mem::replace(&mut self.out, before)
    }

    /// Adds an item of a list, in a new line if it does not fit into this one.
    pub(super) fn wrapped(&mut self, item: &str, is_first: bool, is_forced: bool) {
        if item.starts_with('\n') {
            self.trim_spaces();
        } else if !is_first {
            let line = self.out.rfind('\n').map_or(0, |at| at + 1);
            if is_forced || self.out.len() - line + item.len() > self.style.wrap {
                self.clause("", PART);
            }
        }
        self.out.push_str(item);
    }

    /// Writes items with commas between them.
    pub(super) fn list<T>(
        &mut self,
        items: impl IntoIterator<Item = T>,
        mut write: impl FnMut(&mut Self, T),
    ) {
        for (at, item) in items.into_iter().enumerate() {
            if at > 0 {
                self.out.push_str(", ");
            }
            write(self, item);
        }
    }

    /// Writes a name, in quotes if it needs them.
    pub(super) fn identifier(&mut self, name: &str) {
        self.out.push_str(&self.quoted(name));
    }

    pub(super) fn quoted(&self, name: &str) -> String {
        grammar::keywords::Quoting::of(self.style.settings).name(name)
    }

    /// Puts what `write` adds into parentheses.
    pub(super) fn in_parentheses(&mut self, write: impl FnOnce(&mut Self)) {
        self.out.push('(');
        write(self);
        self.out.push(')');
    }

    /// The same, but the parentheses are left out where they are not needed.
    pub(super) fn in_parentheses_if(&mut self, is_needed: bool, write: impl FnOnce(&mut Self)) {
        if is_needed { self.in_parentheses(write) } else { write(self) }
    }
}
