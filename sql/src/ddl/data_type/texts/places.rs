//! Where a text names a field, and where it has constants.

use super::{Over, Text};
use crate::session::language::{read_body, uses_of_body};
use crate::session::quote;
use crate::session::view::SessionView;
use binder::kept_places::{self, Places};
use binder::notes::{Meaning, spliced};
use binder::{BindContext, FieldOf, RuleOf};
use plan::CatalogView;
use std::ops::Range;
use types::{Settings, SqlResult};

impl Text<'_> {
    /// Whether the text reads the field, by its name or as one of all fields.
    pub(in crate::ddl::data_type) fn reads(&self, view: &SessionView, field: FieldOf<'_>) -> bool {
        let has_star = self.text.contains(".*");
        if let (Over::Query(query), true) = (&self.over, has_star) {
            let settings = Settings::default();
            let context = BindContext::new("", view, &settings);
            return field.is_in_view(query, &context).unwrap_or(false);
        }
        !self.places(view, field).is_empty()
    }

    /// Where the text names the field. A text that means nothing any more names none.
    pub(in crate::ddl::data_type) fn places(
        &self,
        view: &SessionView,
        field: FieldOf<'_>,
    ) -> Vec<Range<usize>> {
        // Most texts have no such word in them.
        match self.text.contains(field.name) {
            true => field.named_in(self.bound_places(view).unwrap_or_default()),
            false => Vec::new(),
        }
    }

    /// False if the text means nothing under this catalog.
    pub(in crate::ddl::data_type) fn can_be_bound(&self, view: &SessionView) -> bool {
        self.bound_places(view).is_ok()
    }

    /// The text with the names that the labels of enums have now.
    pub(in crate::ddl::data_type) fn with_new_labels(
        &self,
        view: &SessionView,
    ) -> SqlResult<String> {
        let edit = |(place, meaning)| match meaning {
            Meaning::Literal(value) => Some((place, quote::literal(&value))),
            _ => None,
        };
        let edits: Vec<_> = self.bound_places(view)?.into_iter().filter_map(edit).collect();
        Ok(spliced(self.text, &edits))
    }

    fn bound_places(&self, view: &SessionView) -> SqlResult<Places> {
        // Names in queries mean what they meant when these were made.
        let path = match &self.over {
            Over::Query(query) => &query.search_path,
            Over::Rule { search_path, .. } => search_path,
            Over::Body(function) => &function.search_path,
            _ => &view.path_names,
        };
        let (catalog, settings) = (view.with_search_path(path), Settings::default());
        let context = BindContext::new(self.text.as_str(), &*catalog, &settings);
        match &self.over {
            Over::Table(table, target) => {
                kept_places::in_expression(Some(table), *target, &context)
            }
            Over::Nothing(target) => kept_places::in_expression(None, Some(*target), &context),
            Over::Rows(table) => kept_places::in_rows(table, &context),
            Over::Value(base) => kept_places::in_condition(*base, &context),
            Over::Query(query) => kept_places::in_view(query, &context),
            Over::Rule { relation, event, is_condition, .. } => {
                let Some(relation) = catalog.relation_by_oid(*relation) else {
                    return Ok(Vec::new());
                };
                let of = RuleOf { relation: &relation, event: *event, is_condition: *is_condition };
                let statement = grammar::parse_statement(self.text.as_str())?;
                Ok(binder::bind_rule(&statement, &of, &context)?.uses.places)
            }
            Over::Body(function) => {
                let statements = read_body(view, function)?;
                let uses = uses_of_body(view, &*catalog, function, &statements, &settings)?;
                Ok(uses.into_iter().flat_map(|uses| uses.places).collect())
            }
        }
    }
}
