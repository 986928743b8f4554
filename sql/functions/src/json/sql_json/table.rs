//! The rows of JSON_TABLE. A nested path is outer-joined to its parent, and its rows follow those of its siblings.

use super::query::{PathQuery, Variables};
use super::{Args, Context, malformed};
use crate::SetRows;
use crate::json::path::{Goal, Item, can_be_silent, parsed};
use crate::long_work::Steps;
use std::sync::Arc;
use types::jsonb::Node;
use types::jsonpath::JsonPath;
use types::{Datum, Settings, SqlResult};

/// A path whose items make rows.
struct RowPath<'a> {
    path: Arc<JsonPath>,
    /// The place of its first column in a row.
    first: usize,
    /// `None` is FOR ORDINALITY.
    columns: Vec<Option<PathQuery<'a>>>,
    nested: Vec<RowPath<'a>>,
}

impl<'a> RowPath<'a> {
    /// Reads arguments from `at` on: the path, the numbers of its columns and nested paths, and then these. A column is a
    /// [`PathQuery`], or one NULL for the ordinal number. `width` counts the columns.
    fn read(
        args: Args<'a>,
        at: &mut usize,
        width: &mut usize,
        context: Context<'_, 'a>,
    ) -> SqlResult<Self> {
        let Some([Datum::Text(path), Datum::Int4(count), Datum::Int4(nested), ..]) =
            args.get(*at..)
        else {
            return Err(malformed());
        };
        *at += 3;

        let (first, mut columns) = (*width, Vec::new());
        for _ in 0..*count {
            let has_path = !matches!(args.get(*at), Some(Datum::Null));
            columns.push(has_path.then(|| PathQuery::read(args, *at, context)).transpose()?);
            *at += if has_path { PathQuery::ARGS } else { 1 };
        }
        *width += columns.len();

        let nested =
            (0..*nested).map(|_| Self::read(args, at, width, context)).collect::<SqlResult<_>>()?;
        Ok(RowPath { path: parsed(path)?, first, columns, nested })
    }
}

struct Scan<'a> {
    variables: &'a Variables,
    settings: &'a Settings,
    error_on_error: bool,
    steps: Steps,
    /// Has values for the present path and its parents, and NULL elsewhere.
    row: Vec<Datum>,
    rows: Vec<Vec<Datum>>,
}

impl Scan<'_> {
    fn add_path(&mut self, path: &RowPath<'_>, document: Node<'_>) -> SqlResult<()> {
        let items = match self.variables.find(&path.path, document, Goal::Values, self.settings) {
            Err(error) if can_be_silent(&error) && !self.error_on_error => return Ok(()),
            items => items?,
        };

        for (number, item) in (1..).zip(items) {
            match item {
                Item::Part(part) => self.add_item(path, number, part)?,
                other => self.add_item(path, number, other.into_json()?.root())?,
            }
        }
        self.row[path.first..][..path.columns.len()].fill(Datum::Null);
        Ok(())
    }

    fn add_item(&mut self, path: &RowPath<'_>, number: i32, item: Node<'_>) -> SqlResult<()> {
        self.steps.add(self.row.len())?;
        types::memory::check()?;
        for (value, column) in self.row[path.first..].iter_mut().zip(&path.columns) {
            *value = match column {
                Some(query) => query.evaluate(Some(item), self.variables)?,
                None => Datum::Int4(number),
            };
        }

        let before = self.rows.len();
        path.nested.iter().try_for_each(|nested| self.add_path(nested, item))?;
        if self.rows.len() == before {
            self.rows.push(self.row.clone());
        }
        Ok(())
    }
}

/// The document, ERROR ON ERROR, a [`RowPath`] and the [`Variables`].
pub(super) fn table(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<SetRows> {
    let [Datum::Jsonb(document), Datum::Bool(error_on_error), ..] = args else {
        return crate::set_rows::no_rows();
    };
    let (mut at, mut width) = (2, 0);
    let root = RowPath::read(args, &mut at, &mut width, context)?;

    let mut scan = Scan {
        variables: &Variables::read(args, at..args.len(), context)?,
        settings: context.settings,
        error_on_error: *error_on_error,
        steps: Steps::default(),
        row: vec![Datum::Null; width],
        rows: Vec::new(),
    };
    scan.add_path(&root, document.root())?;
    Ok(Box::new(scan.rows.into_iter().map(Ok)))
}
