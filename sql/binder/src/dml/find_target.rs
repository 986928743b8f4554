//! The table that a statement writes to. Its way there may lead through views (`rewriteTargetView`).

use super::result_relation::{CommandType, Layer, ResultRelation};
use super::simple_view::{reads_only, rows_of, simple_select};
use crate::{Binder, VIEW_DEPTH_MAX};
use grammar::ast;
use plan::catalog_view::Relation;
use schema::{Oid, Table, TableKind, View, ViewSource};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Binder<'_> {
    /// The relation that a statement writes to.
    pub(super) fn written(
        &mut self,
        name: &ast::ObjectName,
        verb: CommandType,
    ) -> SqlResult<ResultRelation> {
        self.written_to(name, verb, None)
    }

    /// The same as far as a view on the way, whose rules do the work.
    pub(super) fn written_to(
        &mut self,
        name: &ast::ObjectName,
        verb: CommandType,
        ruled: Option<Oid>,
    ) -> SqlResult<ResultRelation> {
        let (found, relation) = self.target_relation(name)?;
        let (then, schema) = (self.target_then(&found), self.target_schema(&found));
        let (table, layers, instead) = self.way_to_rows(found, verb, ruled)?;

        let (columns, access, root) = (Vec::new(), None, None);
        let name = relation;
        let is_part = false;
        let is_only = layers.first().is_some_and(|layer: &Layer| reads_only(&layer.select));
        let mut written = ResultRelation {
            table,
            root,
            name,
            schema,
            is_part,
            verb,
            is_merge: false,
            instead,
            layers,
            is_only,
            columns,
            access,
            then,
        };
        if written.is_view() {
            self.place_columns(&mut written)?;

            // DELETE needs no column, the others need at least one that can be written.
            let has_none = written.columns.iter().all(|(_, position)| position.is_none());
            if let Some(layer) =
                written.layers.last().filter(|_| has_none && verb != CommandType::Delete)
            {
                return Err(verb.not_updatable(&layer.view, "that have no updatable columns"));
            }
        }
        self.note_target(&mut written, verb.privilege());
        Ok(written)
    }

    /// The table that the rows lie in, the views on the way to it, the one over the table first,
    /// and the view that ends the way if triggers or rules do the work there.
    fn way_to_rows(
        &mut self,
        mut found: Relation,
        verb: CommandType,
        ruled: Option<Oid>,
    ) -> SqlResult<(Arc<Table>, Vec<Layer>, Option<Arc<View>>)> {
        let (mut layers, mut instead): (Vec<Layer>, _) = (Vec::new(), None);
        let table = loop {
            self.check_way(&found, &layers, verb)?;
            found = match found {
                Relation::Table(table) if table.kind != TableKind::Virtual => break table,
                // What is only written down need not be possible yet: rules may do the work.
                Relation::View(view)
                    if self.is_kept()
                        || ruled == Some(view.oid)
                        || verb.is_done_by_triggers(&view) =>
                {
                    let table = rows_of(&view);
                    instead = Some(view);
                    break table;
                }
                // A simple view stands for the rows of the relation below it.
                Relation::View(view) => {
                    let select = simple_select(&view)
                        .and_then(|select| select.map_err(|why| verb.not_updatable(&view, why)))?;
                    let below = self.inside_view(&view, |inner| inner.only_source(&select))?;
                    layers.push(Layer { view, select, places: Vec::new() });
                    below
                }
                other => return Err(unwritable(&other)),
            };
        };

        // The search began at the named view, but `layers` begins at the table.
        layers.reverse();
        Ok((table, layers, instead))
    }

    /// Fails if the way to the rows ends at this relation.
    fn check_way(&self, found: &Relation, layers: &[Layer], verb: CommandType) -> SqlResult<()> {
        match found {
            // A view over a sequence shows no table.
            Relation::Sequence(_) if let Some(layer) = layers.last() => {
                let reason = "that do not select from a single table or view";
                Err(verb.not_updatable(&layer.view, reason))
            }
            Relation::Table(table) if table.is_foreign() && !self.is_kept() => {
                Err(crate::foreign_write(table))
            }
            Relation::View(_) if layers.len() >= VIEW_DEPTH_MAX => Err(grammar::too_deep()),
            Relation::View(view) => self.check_unrestricted(view),
            _ => Ok(()),
        }
    }

    /// The target of a statement, and what it leads to through views that can be written to.
    pub(super) fn way_down(&mut self, target: Relation, verb: CommandType) -> Vec<Relation> {
        // Each view on the way may have rules of its own.
        let mut way = vec![target];
        while let Some(Relation::View(view)) = way.last().cloned()
            && way.len() <= VIEW_DEPTH_MAX
            && !verb.is_done_by_triggers(&view)
        {
            let Ok(Ok(select)) = simple_select(&view) else { break };
            match self.inside_view(&view, |inner| inner.only_source(&select)) {
                Ok(below) => way.push(below),
                Err(_) => break,
            }
        }
        way
    }

    /// The relation that a statement names as its target. In a rule the name goes on to mean the same one.
    pub(crate) fn target_relation(
        &mut self,
        name: &ast::ObjectName,
    ) -> SqlResult<(Relation, String)> {
        let (schema, relation, span) = self.relation_name(name)?;
        let found = match self.known_relation(schema.as_deref(), &relation) {
            Some(found) => found,
            None => self.find_relation(schema.as_deref(), &relation, span)?,
        };
        self.note_target_name((schema, relation.clone()), &found);
        Ok((found, relation))
    }

    fn target_schema(&self, target: &Relation) -> Option<String> {
        self.context.catalog.schema_name(match target {
            Relation::Table(table) => table.schema,
            Relation::View(view) => view.schema,
            Relation::Sequence(sequence) => sequence.schema,
        })
    }

    /// What a text that the catalog keeps knows of its target.
    fn target_then(&self, target: &Relation) -> Option<Arc<ViewSource>> {
        let oid = match target {
            Relation::Table(table) => table.oid,
            Relation::View(view) => view.oid,
            Relation::Sequence(_) => return None,
        };
        let is_meant = |source: &&ViewSource| source.oid == oid && !source.name.is_empty();
        self.sources.iter().find(is_meant).cloned().map(Arc::new)
    }

    /// A relation whose rules do the work: its rows and nothing else.
    pub(super) fn ruled(
        &mut self,
        found: &Relation,
        name: String,
        verb: CommandType,
    ) -> ResultRelation {
        let (table, instead) = match found {
            Relation::View(view) => (rows_of(view), Some(view.clone())),
            Relation::Table(table) => (table.clone(), None),
            Relation::Sequence(sequence) => {
                (Arc::new(Table::new(sequence.header.clone(), TableKind::Virtual)), None)
            }
        };

        let mut written = ResultRelation {
            table,
            root: None,
            name,
            schema: self.target_schema(found),
            is_part: false,
            verb,
            is_merge: false,
            instead,
            layers: Vec::new(),
            is_only: false,
            columns: Vec::new(),
            access: None,
            then: self.target_then(found),
        };

        // The statement needs its privilege for the relation also where a rule replaces it.
        self.note_target(&mut written, verb.privilege());
        written
    }
}

/// The error for a relation that nothing can be written to.
fn unwritable(found: &Relation) -> SqlError {
    match found {
        // The rows that a trigger sees as a table are in no schema.
        Relation::Table(table) if table.schema == 0 => SqlError::not_supported(format!(
            "relation \"{}\" cannot be the target of a modifying statement",
            table.name
        )),
        // The session makes up the rows of the system catalogs.
        Relation::Table(table) => SqlError::new(
            sqlstate::INSUFFICIENT_PRIVILEGE,
            format!("permission denied: \"{}\" is a system catalog", table.name),
        ),
        Relation::Sequence(sequence) => SqlError::new(
            sqlstate::WRONG_OBJECT_TYPE,
            format!("cannot change sequence \"{}\"", sequence.name),
        ),
        Relation::View(view) => SqlError::internal(format!("view \"{}\" has no rows", view.name)),
    }
}
