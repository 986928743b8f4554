//! The result relation, which a statement writes to: a table, or a view that stands for the rows of one.

use super::assign::assigned_twice;
use super::inherited_write::be_part;
use crate::access::TargetAccess;
use crate::columns::{column_numbers, visible_position};
use crate::scope::{Item, ScopeColumn, key_column};
use grammar::ast;
use plan::logical::Target;
use schema::acl::right;
use schema::{RuleEvent, Table, Trigger, TriggerTiming, View, ViewSource};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// What is done to the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CommandType {
    Insert,
    Update,
    Delete,
}

/// The target of a statement.
#[derive(Clone)]
pub(crate) struct ResultRelation {
    pub(crate) table: Arc<Table>,
    /// The table that is named, or that a view reads, when `table` is one of those that inherit from it:
    /// the statement sees its columns.
    pub(crate) root: Option<Arc<Table>>,
    /// The name of the relation that the statement names.
    pub(super) name: String,
    /// The name of that relation's schema.
    pub(super) schema: Option<String>,
    /// True for one of several tables that the statement writes to.
    pub(super) is_part: bool,
    /// For MERGE that of its first action.
    pub(super) verb: CommandType,
    pub(super) is_merge: bool,
    /// A view whose INSTEAD OF triggers do the work: the table stands for its rows.
    pub(super) instead: Option<Arc<View>>,
    /// Views in between, the one over the table first.
    pub(super) layers: Vec<Layer>,
    /// The innermost view reads the table with ONLY.
    pub(super) is_only: bool,
    /// Columns of the outermost view, with the positions of those that are the table's.
    pub(super) columns: Vec<(String, Option<usize>)>,
    /// What it needs privileges for.
    pub(crate) access: Option<TargetAccess>,
    /// For a text that the catalog keeps: the columns as they were called when it was written.
    pub(super) then: Option<Arc<ViewSource>>,
}

/// A view that shows rows of one relation.
#[derive(Clone)]
pub(super) struct Layer {
    pub(super) view: Arc<View>,
    pub(super) select: Box<ast::Select>,
    /// Positions in the table of its columns, as far as they are the table's.
    pub(super) places: Vec<Option<usize>>,
}

impl Layer {
    /// The default that the view has for a column of the table: its own, or else that of the column's domain.
    fn default_of(&self, table: &Table, position: usize) -> Option<String> {
        let shown = self.view.columns.get(self.place_of(position)?)?;
        shown.default.clone().or_else(|| {
            let column = table.columns.get(position).filter(|own| own.generated.is_none())?;
            types::domain_of(column.ty.oid)?.default.clone()
        })
    }

    /// The place in the view of a column of the table.
    fn place_of(&self, position: usize) -> Option<usize> {
        self.places.iter().position(|at| *at == Some(position))
    }
}

impl CommandType {
    /// The event of rules for it.
    pub(super) fn event(self) -> RuleEvent {
        match self {
            CommandType::Insert => RuleEvent::Insert,
            CommandType::Update => RuleEvent::Update,
            CommandType::Delete => RuleEvent::Delete,
        }
    }

    pub(super) fn privilege(self) -> u32 {
        match self {
            CommandType::Insert => right::INSERT,
            CommandType::Update => right::UPDATE,
            CommandType::Delete => right::DELETE,
        }
    }

    /// As in `cannot insert into view "v"`.
    fn words(self) -> &'static str {
        match self {
            CommandType::Insert => "insert into",
            CommandType::Update => "update",
            CommandType::Delete => "delete from",
        }
    }

    /// Whether the view has an INSTEAD OF trigger for it.
    pub(super) fn is_done_by_triggers(self, view: &View) -> bool {
        let is_instead = |trigger: &Trigger| trigger.timing == TriggerTiming::InsteadOf;
        view.triggers.iter().any(|trigger| is_instead(trigger) && self.is_of(trigger))
    }

    pub(super) fn is_of(self, trigger: &Trigger) -> bool {
        match self {
            CommandType::Insert => trigger.on_insert,
            CommandType::Update => trigger.on_update,
            CommandType::Delete => trigger.on_delete,
        }
    }

    pub(super) fn not_updatable(self, view: &View, reason: &str) -> SqlError {
        let (doing, word) = match self {
            CommandType::Insert => ("inserting into", "INSERT"),
            CommandType::Update => ("updating", "UPDATE"),
            CommandType::Delete => ("deleting from", "DELETE"),
        };

        SqlError::new(
            sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE,
            format!("cannot {} view \"{}\"", self.words(), view.name),
        )
        .with_detail(format!("Views {reason} are not automatically updatable."))
        .with_hint(format!(
            "To enable {doing} the view, provide an INSTEAD OF {word} trigger or an unconditional \
             ON {word} DO INSTEAD rule."
        ))
    }
}

impl ResultRelation {
    /// The views in between, the one over the table first.
    pub(crate) fn views(&self) -> impl Iterator<Item = &Arc<View>> {
        self.layers.iter().map(|layer| &layer.view)
    }

    /// For each view, the one that the statement names first: the place in it of a column of the table.
    pub(crate) fn places_of(&self, position: usize) -> Vec<Option<usize>> {
        self.layers.iter().rev().map(|layer| layer.place_of(position)).collect()
    }

    /// The default that INSERT through views gives a column of the table: that of the outermost view that has
    /// one.
    pub(super) fn shown_default(&self, position: usize) -> Option<String> {
        self.layers.iter().rev().find_map(|layer| layer.default_of(&self.table, position))
    }

    /// The default of the column in the view that the statement names.
    pub(super) fn named_default(&self, position: usize) -> Option<String> {
        self.layers.last()?.default_of(&self.table, position)
    }

    /// True when the statement names a view.
    pub(crate) fn is_view(&self) -> bool {
        !self.layers.is_empty()
    }

    /// True if a view in between shows only some of the rows.
    pub(super) fn is_filtered(&self) -> bool {
        self.layers.iter().any(|layer| layer.select.selection.is_some())
    }

    /// Positions in the table of the columns that the relation has, as far as they can be written.
    pub(super) fn positions(&self) -> Vec<usize> {
        if self.is_view() {
            return self.columns.iter().map_while(|(_, position)| *position).collect();
        }
        let columns = self.table.columns.iter().enumerate();
        columns.filter(|(_, column)| column.is_visible()).map(|(position, _)| position).collect()
    }

    /// Position in the table of a column by its name in the relation; `None` when there is none.
    pub(super) fn position(&self, name: &str) -> SqlResult<Option<usize>> {
        let Some(name) = self.present_name(name) else { return Ok(None) };
        if !self.is_view() {
            let is_seen = self.seen().column_named(name).is_some();
            return Ok(visible_position(&self.table, name).filter(|_| is_seen));
        }
        match self.columns.iter().find(|(known, _)| known == name) {
            Some((_, Some(position))) => Ok(Some(*position)),
            // The view computes this column, for example `a + 1`, so nothing can be written to it.
            Some((_, None)) => Err(self.computed(name)),
            None => Ok(None),
        }
    }

    /// What the column is called now that the statement knows by a name.
    pub(super) fn present_name<'n>(&'n self, name: &'n str) -> Option<&'n str> {
        let Some(then) = &self.then else { return Some(name) };
        let number = then.columns.iter().find(|column| column.name == name)?.id;
        match self.is_view() {
            // Columns of a view are numbered from 1.
            true => self.columns.get(number as usize - 1).map(|(name, _)| name.as_str()),
            false => self.seen().column(number).map(|column| column.name.as_str()),
        }
    }

    /// Lets the schema stand in front of a row that has the name of the relation, whichever table holds it.
    pub(super) fn qualified(&self, item: Item) -> Item {
        let (name, schema) = match &self.then {
            Some(then) => (&then.name, Some(&then.schema)),
            None => (&self.name, self.schema.as_ref()),
        };
        Item { schema: schema.filter(|_| item.name == *name).cloned(), ..item }
    }

    /// A row of the relation with the names that the statement has for its columns. `numbers`: those of the columns.
    pub(super) fn as_then(&self, item: Item, numbers: &[u32]) -> Item {
        let mut item = self.qualified(item);
        let Some(then) = &self.then else { return item };
        for (column, number) in item.columns.iter_mut().zip(numbers).filter(|(c, _)| !c.system) {
            let known = then.columns.iter().find(|known| known.id == *number);

            // No name means a column that the relation has got since.
            column.name = known.map_or_else(String::new, |known| known.name.clone());
        }
        item
    }

    /// The same for a row of the table.
    pub(super) fn row_then(&self, item: Item) -> Item {
        if self.then.is_none() || self.is_view() {
            return self.qualified(item);
        }
        let numbers = column_numbers(self.seen());
        self.as_then(item, &numbers)
    }

    /// The table whose columns the statement sees.
    pub(crate) fn seen(&self) -> &Arc<Table> {
        self.root.as_ref().unwrap_or(&self.table)
    }

    /// The same for one of the tables that hold the target's rows.
    pub(super) fn held_by(&self, table: Arc<Table>) -> ResultRelation {
        if table.oid == self.table.oid {
            return ResultRelation { is_part: true, ..self.clone() };
        }

        // The same columns stand in other places there.
        let there = |position: usize| visible_position(&table, &self.table.columns[position].name);
        let mut layers = self.layers.clone();
        for place in layers.iter_mut().flat_map(|layer| &mut layer.places) {
            *place = place.and_then(there);
        }
        let column =
            |(name, position): &(String, Option<usize>)| (name.clone(), position.and_then(there));
        let columns = self.columns.iter().map(column).collect();

        // The statement goes on to see the columns of the table that it names.
        let root = Some(self.table.clone());
        ResultRelation { columns, root, table, layers, is_part: true, ..self.clone() }
    }

    /// The place in the table that the statement sees of a column of the table that holds the row.
    pub(crate) fn seen_place(&self, place: usize) -> Option<usize> {
        let Some(root) = &self.root else { return Some(place) };
        let column = self.table.columns.get(place).filter(|column| column.is_visible())?;
        visible_position(root, &column.name)
    }

    /// True for triggers that what is done to the target may fire.
    pub(super) fn has_verb_of(&self, trigger: &Trigger) -> bool {
        self.verb.is_of(trigger)
    }

    /// Fits what a write to the table does to the statement, which may write to several.
    pub(super) fn fit(&self, target: &mut Target) {
        if self.is_part {
            be_part(target, self.seen());
        }
    }

    /// A row of the table with the columns that the statement sees, in their order.
    pub(super) fn as_seen(&self, item: Item) -> Item {
        let Some(root) = &self.root else { return item };
        let named = |column: &schema::Column| {
            item.columns.iter().find(|known| known.name == column.name).cloned()
        };
        let mut columns: Vec<ScopeColumn> = root.visible_columns().filter_map(named).collect();

        // A table without columns has rows all the same, which `tableoid` tells of.
        if columns.is_empty() {
            columns.extend(item.columns.first().map(|first| key_column(first.id, first.ty)));
        }
        Item { columns, row_of: Some(root.oid), ..item }
    }

    /// Fails if one of the first columns cannot be written, or if two of them are one of the table.
    pub(super) fn check_first(&self, count: usize) -> SqlResult<()> {
        let first = &self.columns[..count.min(self.columns.len())];
        for (at, (name, position)) in first.iter().enumerate() {
            let Some(position) = position else { return Err(self.computed(name)) };
            if first[..at].iter().any(|(_, earlier)| *earlier == Some(*position)) {
                return Err(assigned_twice(&self.table.columns[*position]));
            }
        }
        Ok(())
    }

    /// Fails if a view has a default for a column that is none of the table's: INSERT cannot put it anywhere.
    pub(super) fn check_defaults(&self) -> SqlResult<()> {
        for layer in &self.layers {
            let mut columns = layer.view.columns.iter().zip(&layer.places);
            let lost = columns.find(|(column, place)| column.default.is_some() && place.is_none());
            if let Some((column, _)) = lost {
                return Err(self.computed_in(&column.name, &layer.view.name));
            }
        }
        Ok(())
    }

    fn computed(&self, column: &str) -> SqlError {
        self.computed_in(column, &self.name)
    }

    fn computed_in(&self, column: &str, view: &str) -> SqlError {
        SqlError::not_supported(format!(
            "cannot {} column \"{column}\" of view \"{view}\"",
            if self.is_merge { "merge into" } else { self.verb.words() },
        ))
        .with_detail("View columns that are not columns of their base relation are not updatable.")
    }
}
