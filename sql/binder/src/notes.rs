//! Notes on what the names in a text stand for. DDL takes them while it binds a text that is to be
//! kept, so that the text goes on to mean the same objects when these get other names.

use crate::Binder;
use crate::columns::sorted_once;
use crate::scope::fold;
use grammar::ast::{self, Span};
use grammar::{Binding, Bindings};
use plan::expr::ColId;
use schema::ViewSource;
use std::cell::RefCell;
use std::ops::Range;
use types::{Datum, Oid, Settings, SqlType, oid};

/// What stands at a place of the text.
#[derive(Clone, Debug, PartialEq)]
pub enum Meaning {
    /// The name of a column, with its qualifier.
    Column(ColId),
    /// `t.*` within `ROW(…)`.
    Columns(Vec<ColId>),
    /// The text of a `regclass` constant.
    Relation(Oid),
    /// The name of a function that a user has written.
    Function(Oid, String),
    /// The name of a built-in function that needs its schema, or a later function of a user would take its place.
    BuiltIn(&'static str),
    /// A name that must be stored without quotes.
    Unquoted(&'static str),
    /// The name of a type that was made at run time.
    Type(Oid, String),
    /// The name of a field, and the composite type that it is a field of.
    Field(Oid, String),
    /// A literal whose look depends on settings or on the labels of an enum, as it reads now under any settings.
    Literal(String),
    /// A relation in FROM, with its alias unless that names columns.
    Source(SourceUse),
    /// `*` or `t.*`: the columns it stands for, by table reference (empty for merged columns of
    /// JOIN USING) and name.
    Star(Vec<(String, String)>),
}

/// How a query names a relation in FROM.
#[derive(Clone, Debug, PartialEq)]
pub struct SourceUse {
    pub oid: Oid,
    /// The name by which the query refers to it.
    pub name: String,
    /// The names by which it refers to the columns; `None` if the alias lists them.
    pub columns: Option<Vec<String>>,
}

/// Notes of one statement, in no order; a name may be noted several times.
#[derive(Default)]
pub struct Notes {
    places: RefCell<Vec<(Range<usize>, Meaning)>>,
    bindings: RefCell<Bindings>,
    /// Functions in FROM that return a type of CREATE TYPE: that, and the columns for its fields.
    pub(crate) function_fields: Vec<(Oid, Vec<ColId>)>,
    /// Values that are known by their addresses, which no other text may get.
    pub(crate) texts: Vec<Datum>,
    /// Primary keys by which further columns follow from those of GROUP BY.
    keys: RefCell<Vec<Oid>>,
    /// The types of the relations whose whole rows it reads.
    whole_rows: RefCell<Vec<Oid>>,
    /// What statements write to is noted, too.
    has_targets: bool,
    /// Relations that the statement itself names, with the columns that stand for theirs.
    sources: Vec<(ViewSource, Vec<ColId>)>,
}

impl Notes {
    /// For a text that writes: the relations that it writes to are noted with those that it reads.
    pub(crate) fn with_targets() -> Notes {
        Notes { has_targets: true, ..Notes::default() }
    }

    pub(crate) fn has_targets(&self) -> bool {
        self.has_targets
    }

    /// What was noted of places, in the order of the text.
    pub fn places(&self) -> Vec<(Range<usize>, Meaning)> {
        let mut places = self.places.borrow().clone();
        places.sort_by_key(|(place, _)| place.start);
        places.dedup_by(|b, a| a.0 == b.0);
        places
    }

    /// The operators of users that the statement uses.
    pub fn operators(&self) -> Vec<Oid> {
        let operator = |binding: &Binding| match binding {
            Binding::Operator { oid, .. } => Some(*oid),
            _ => None,
        };
        sorted_once(self.bindings.borrow().iter().filter_map(operator).collect())
    }

    /// The bindings to store with the text.
    pub(crate) fn bindings(&self) -> Bindings {
        self.bindings.borrow().clone()
    }

    /// The constraints that make GROUP BY enough.
    pub fn keys(&self) -> Vec<Oid> {
        sorted_once(self.keys.borrow().clone())
    }

    /// The types of the relations whose whole rows the statement reads.
    pub(crate) fn whole_rows(&self) -> Vec<Oid> {
        self.whole_rows.borrow().clone()
    }

    /// The relations that the statement names, each once.
    pub fn sources(self) -> Vec<(ViewSource, Vec<ColId>)> {
        self.sources
    }

    /// Adds a relation, or further columns that stand for those of a known one.
    pub(crate) fn add_source(&mut self, source: ViewSource, columns: Vec<ColId>) {
        let is_same = |(known, _): &&mut (ViewSource, Vec<ColId>)| {
            (known.oid, &known.qualifier, &known.name)
                == (source.oid, &source.qualifier, &source.name)
        };
        match self.sources.iter_mut().find(is_same) {
            // A query may name the same table several times.
            Some((_, known)) => known.extend(columns),
            None => self.sources.push((source, columns)),
        }
    }
}

impl Binder<'_> {
    /// Notes what the text from the start of one span to the end of another stands for.
    pub(crate) fn note(&self, from: Span, to: Span, meaning: impl FnOnce() -> Meaning) {
        if let Some(notes) = &self.notes
            && from != Span::empty()
        {
            let mut place = self.locator.byte(from.start)..self.locator.byte(to.end);
            // `(t).a` is a column too, and its name begins with the parenthesis.
            let text = self.context.sql;
            let Some(named) = text.get(place.clone()) else { return };
            let closed =
                named.chars().take_while(|c| !matches!(c, '"' | '\'')).filter(|c| *c == ')');
            for _ in 0..closed.count() {
                place.start = text[..place.start].rfind('(').unwrap_or(place.start);
            }
            notes.places.borrow_mut().push((place, meaning()));
        }
    }

    pub(crate) fn note_binding(&self, binding: impl FnOnce() -> Binding) {
        if let Some(notes) = &self.notes {
            notes.bindings.borrow_mut().add(binding());
        }
    }

    /// Notes that a row of this type is read as one value. Rows of subqueries do not count.
    pub(crate) fn note_whole_row(&self, row_type: Oid) {
        if let Some(notes) = self.notes.as_ref().filter(|_| row_type != oid::RECORD) {
            notes.whole_rows.borrow_mut().push(row_type);
        }
    }

    /// Notes a primary key that makes GROUP BY enough.
    pub(crate) fn note_key(&self, constraint: Oid) {
        if let Some(notes) = &self.notes {
            notes.keys.borrow_mut().push(constraint);
        }
    }

    /// Notes the value of a literal: a date is not to be read under other settings later.
    pub(crate) fn note_value(&self, text: &str, value: &Datum, ty: SqlType) {
        let Some(notes) = &self.notes else { return };
        notes.bindings.replace(notes.bindings.take().union(crate::literal_bindings(ty.oid)));

        let is_octal =
            ty.oid == types::oid::OID && text.trim_start_matches([' ', '+', '-']).starts_with('0');
        let is_weak = self.context.settings.has_weak_isn
            && types::extension::isn::is_isn(types::code_of(ty.oid));
        let has_null_word = !self.context.settings.array_nulls && text.contains('{');
        if (is_ambiguous(ty.oid)
            || types::has_labels(ty.oid)
            || is_octal
            || is_weak
            || has_null_word)
            && let Some(span) = self.literal_span(text)
        {
            let text = types::text::to_string(value, ty, &Settings::default());
            if is_read_back(&text, ty)
                && let Ok(text) = self.reshaped_literal(&text, ty.oid, true)
            {
                self.note(span, span, || Meaning::Literal(text.into_owned()));
            }
        }
    }

    /// Notes a literal whose objects are kept by name: they get their schemas.
    pub(crate) fn note_names(&self, text: &str, value: &Datum, ty: SqlType) {
        if let Some(span) = self.literal_span(text) {
            self.note(span, span, || {
                Meaning::Literal(self.context.catalog.qualified_text(value, ty))
            });
        }
    }

    /// Notes the types of users in the name of a type.
    pub(crate) fn note_type(&self, ty: &ast::DataType) {
        let (Some(_), ast::TypeName::Named(name)) = (&self.notes, &ty.name) else { return };
        let element = ast::DataType { array_bounds: Vec::new(), ..ty.clone() };

        // Built-in types keep their names.
        if let Ok(found) = self.data_type_of(&element)
            && found.oid > types::BUILT_IN_MAX
        {
            let shown = grammar::plain_name(&fold(name.last())).to_owned();
            self.note(name.0[0].span, name.last().span, || Meaning::Type(found.oid, shown));
        }
    }

    /// Notes the relation that a `regclass` constant names.
    pub(crate) fn note_relation(&self, text: &str, relation: Oid) {
        if self.notes.is_some()
            && let Some(span) = self.literal_span(text)
        {
            self.note(span, span, || Meaning::Relation(relation));
        }
    }

    /// A literal that names a user's configuration or dictionary is kept as types are.
    pub(crate) fn note_search_object(&self, text: &str, object: Oid) {
        if self.notes.is_some()
            && object > types::BUILT_IN_MAX
            && let Some(span) = self.literal_span(text)
        {
            self.note(span, span, || Meaning::Type(object, text.to_owned()));
        }
    }
}

/// A `timetz` in a POSIX zone may print an offset that input refuses or takes for another.
fn is_read_back(printed: &str, ty: SqlType) -> bool {
    if types::element_of(ty.oid).unwrap_or(ty.oid) != oid::TIMETZ {
        return true;
    }
    let settings = Settings::default();
    types::text::parse(ty, printed, &settings)
        .is_ok_and(|value| types::text::to_string(&value, ty, &settings) == printed)
}

/// True for types whose values are read as `DateStyle`, `IntervalStyle`, `TimeZone` and `lc_monetary` say.
fn is_ambiguous(ty: Oid) -> bool {
    types::has_part(ty, &|part| {
        // Built-in arrays and ranges count as one part.
        let part = types::element_of(part).unwrap_or(part);
        let part = types::range_of(part).unwrap_or(part);
        matches!(
            types::subtype_of(part).unwrap_or(part),
            oid::DATE
                | oid::TIME
                | oid::TIMETZ
                | oid::TIMESTAMP
                | oid::TIMESTAMPTZ
                | oid::INTERVAL
                | oid::MONEY
        )
    })
}

/// A text with some of its places replaced; `edits` are in the order of the text.
pub fn spliced(text: &str, edits: &[(Range<usize>, String)]) -> String {
    let mut out = String::with_capacity(text.len());
    let mut done = 0;
    for (place, new) in edits {
        // An edit inside another one is left out.
        if place.start < done {
            continue;
        }
        out.push_str(&text[done..place.start]);
        out.push_str(new);
        done = place.end;
    }
    out.push_str(&text[done..]);
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_are_replaced() {
        let edits = [(0..1, "b".to_owned()), (4..7, "42".to_owned())];
        assert_eq!(spliced("a > 'x' or a", &edits), "b > 42 or a");
    }
}
