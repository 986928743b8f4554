//! Small pieces that several statements have: lists, names of variables, USING, SCROLL.

use super::reader::Reader;
use super::tree::{Place, Query, Sql};
use types::SqlResult;

impl Reader<'_> {
    /// Items with this word or sign between them.
    pub(super) fn separated<T>(
        &mut self,
        separator: &str,
        mut item: impl FnMut(&mut Self) -> SqlResult<T>,
    ) -> SqlResult<Vec<T>> {
        let mut items = vec![item(self)?];
        while self.take(separator) {
            items.push(item(self)?);
        }
        Ok(items)
    }

    /// Goes past so many names of a path.
    pub(super) fn skip_names(&mut self, count: usize) {
        self.at += tokens_of_names(count);
    }

    /// Whether the name of a variable in sight is next.
    pub(super) fn is_variable_next(&self) -> bool {
        self.names.find(&self.path_ahead()).is_some()
    }

    /// The variable that the path ahead begins with, and how many names it takes.
    pub(super) fn known_variable(&self, path: &[String]) -> SqlResult<(usize, usize)> {
        self.names.find(path).ok_or_else(|| self.unknown_variable(path))
    }

    /// Whether a place is a variable that holds a row.
    pub(super) fn is_whole_row(&self, place: &Place) -> bool {
        matches!(place, Place::Variable(number) if self.variables[*number].is_row())
    }

    /// SCROLL is true, NO SCROLL is false.
    pub(super) fn take_scroll(&mut self) -> Option<bool> {
        self.take_one(&[("no scroll", false), ("scroll", true)])
    }

    /// Takes the rest of a statement: an expression if it has one, and the semicolon.
    pub(super) fn last_expression_if(&mut self, has_one: bool) -> SqlResult<Option<Sql>> {
        match has_one {
            true => self.last_expression().map(Some),
            false => self.need(";").map(|()| None),
        }
    }

    /// `USING a, b` up to one of these words or signs; without USING there are no values.
    pub(super) fn using_values(&mut self, ends: &[&str], missing: &str) -> SqlResult<Vec<Sql>> {
        if self.take("using") { self.expressions(ends, missing) } else { Ok(Vec::new()) }
    }

    /// `text USING a, b;` behind EXECUTE. `missing`: what an error says should follow the text.
    pub(super) fn dynamic_query(&mut self, missing: &str) -> SqlResult<Query> {
        let text = self.expression(&["using", ";"], missing)?;
        let using = self.using_values(&[";"], ", or ;")?;
        self.need(";")?;
        Ok(Query::Dynamic { text, using })
    }
}

/// How many tokens a path of so many names has.
pub(super) fn tokens_of_names(count: usize) -> usize {
    // The names, and the periods between them.
    (2 * count).saturating_sub(1)
}
