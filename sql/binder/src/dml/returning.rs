//! RETURNING, with the rows before and after the write as `old` and `new`.
//!
//! These two names yield to all that they meant in PostgreSQL 15: tables, the rows of rules, and variables such as
//! those of trigger functions.

use super::through::spell_out;
use crate::Binder;
use crate::make::{columns_read, extended, null_when};
use crate::query::{BoundQuery, Clause, OutputExpr};
use crate::scope::{Item, Scope, fold};
use grammar::ast::{self, Ident, Node, Returning, SelectItem, Spanned, Visit, Walk};
use plan::expr::{ColId, Expr};
use plan::logical::LogicalPlan;
use std::slice::from_ref;
use types::{SqlResult, sqlstate};

/// A row of the target before or after the write.
#[derive(Clone)]
pub(crate) struct RowImage {
    pub(crate) item: Item,
    /// True where there is no such row, whatever the columns hold.
    pub(crate) is_absent: Expr,
    /// Columns of the item that no operator computes.
    pub(super) computed: Vec<(ColId, Expr)>,
}

impl RowImage {
    pub(super) fn new(item: &Item, is_absent: Expr) -> RowImage {
        RowImage { item: item.clone(), is_absent, computed: Vec::new() }
    }

    pub(super) fn present(item: &Item) -> RowImage {
        RowImage::new(item, Expr::bool(false))
    }

    pub(super) fn absent(item: &Item) -> RowImage {
        RowImage::new(item, Expr::bool(true))
    }

    /// An expression over the row; NULL without one.
    pub(crate) fn value(&self, mut expr: Expr) -> SqlResult<Expr> {
        spell_out(&mut expr, &self.computed)?;
        Ok(null_when(self.is_absent.clone(), expr))
    }
}

impl Binder<'_> {
    /// RETURNING over these table references. `images` makes the old row and the new one of them, if they are wanted.
    pub(super) fn returning(
        &mut self,
        mut rel: LogicalPlan,
        returning: Option<&Returning>,
        items: Vec<Item>,
        images: impl FnOnce(&mut Self, &[Item]) -> SqlResult<[RowImage; 2]>,
    ) -> SqlResult<BoundQuery> {
        let Some(returning) = returning else {
            self.place_marks(&mut rel);
            return Ok(BoundQuery { rel, output: Vec::new() });
        };
        let images = match self.wants_images(returning) {
            true => images(self, &items)?.to_vec(),
            false => Vec::new(),
        };
        self.returned_rows(rel, returning, items, &images)
    }

    fn returned_rows(
        &mut self,
        mut rel: LogicalPlan,
        returning: &Returning,
        mut items: Vec<Item>,
        images: &[RowImage],
    ) -> SqlResult<BoundQuery> {
        let mut computed = Vec::new();
        for (alias, image) in self.image_aliases(returning, &items)?.into_iter().zip(images) {
            let Some(alias) = alias else { continue };
            let item = self.copy_of_row(alias, &image.item);
            for (own, stored) in item.columns.iter().zip(&image.item.columns) {
                computed.push((own.id, image.value(stored.value())?));
            }
            self.facts.images.extend(item.first_id().map(|first| (first, image.clone())));
            items.push(item);
        }

        let mut scope = self.write_scope(items);
        let mut outputs = self.returning_list(returning, &scope)?;
        if self.facts.rule_returning == Some(returning.keyword.0) {
            for image in images {
                scope.items[0].clone_from(&image.item);
                for OutputExpr { name, expr } in self.returning_list(returning, &scope)? {
                    outputs.push(OutputExpr { name, expr: image.value(expr)? });
                }
                outputs.push(OutputExpr {
                    name: "?absent?".to_owned(),
                    expr: image.is_absent.clone(),
                });
            }
        }

        // RETURNING may name `ctid` and the like, which the scans below have to hand out.
        self.place_marks(&mut rel);
        let read = columns_read(outputs.iter().map(|output| &output.expr));
        computed.retain(|(id, _)| read.contains(id));
        let (input, output) = (Box::new(extended(rel, computed)), self.output_columns(&outputs)?);
        let exprs =
            output.iter().zip(outputs).map(|((id, _), output)| (*id, output.expr)).collect();
        Ok(BoundQuery { rel: LogicalPlan::Project { input, exprs }, output })
    }

    pub(crate) fn returning_list(
        &mut self,
        returning: &Returning,
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<OutputExpr>> {
        let outputs =
            self.in_level(Clause::Returning, |b| b.select_list(&returning.items, scope, false))?;
        if outputs.is_empty() {
            let message = "RETURNING must have at least one column";
            return Err(self.error_at(returning.items.span(), sqlstate::SYNTAX_ERROR, message));
        }
        Ok(outputs)
    }

    /// False if it is plain that neither the old row nor the new one is read.
    pub(super) fn wants_images(&self, returning: &Returning) -> bool {
        returning.old.is_some()
            || returning.new.is_some()
            || self.facts.rule_returning == Some(returning.keyword.0)
            || ["old", "new"].iter().any(|row| !references(returning, row).is_empty())
    }

    /// The names of the old row and the new one beside these table references, as far as they have and need one.
    pub(crate) fn image_aliases(
        &mut self,
        returning: &Returning,
        items: &[Item],
    ) -> SqlResult<[Option<String>; 2]> {
        let mut taken: Vec<String> = items.iter().map(|item| item.name.clone()).collect();
        for alias in returning.old.iter().chain(&returning.new) {
            let name = fold(alias);
            if taken.contains(&name) {
                let message = format!("table name \"{name}\" specified more than once");
                return Err(self.error_at(alias.span, sqlstate::DUPLICATE_ALIAS, message));
            }
            taken.push(name);
        }

        Ok([(&returning.old, "old"), (&returning.new, "new")].map(|(alias, row)| match alias {
            Some(alias) => Some(fold(alias)),
            None if taken.iter().any(|name| name == row) => None,
            None => self.means_image(returning, row).then(|| row.to_owned()),
        }))
    }

    /// Whether the list uses this name, and no variable or parameter has it.
    fn means_image(&mut self, returning: &Returning, row: &str) -> bool {
        let references = references(returning, row);
        !references.is_empty()
            && !references.iter().any(|names| {
                matches!(self.variable(names), Ok(Some(_)))
                    || self.parameter_named(names).is_some()
                    || self
                        .parameter_named(&names[..1])
                        .is_some_and(|own| self.row_type(own.ty).is_some())
            })
    }

    /// A row under another name, with columns of its own. Reading them takes the same privileges.
    pub(crate) fn copy_of_row(&mut self, name: String, item: &Item) -> Item {
        let mut copy = Item { name, schema: None, qualified_only: true, ..item.clone() };
        for column in &mut copy.columns {
            let id = self.new_column(&column.name, column.ty);
            *self.meta_mut(id) =
                plan::ColumnMeta { relation: copy.name.clone(), ..self.meta(column.id).clone() };

            let reached = &mut self.accesses.get_mut().columns;
            if let Some(accesses) = reached.get(&column.id).cloned() {
                reached.insert(id, accesses);
            }
            column.id = id;
        }
        copy
    }

    /// What a table reference stands for, if it is `old` or `new` of RETURNING.
    pub(crate) fn image_of(&self, item: &Item) -> Option<&RowImage> {
        let found = self.facts.images.iter().find(|(first, _)| Some(*first) == item.first_id());
        found.map(|(_, image)| image)
    }
}

/// The qualified names in a list that begin with this name.
fn references(returning: &Returning, row: &str) -> Vec<Vec<Ident>> {
    let mut found = Vec::new();
    let _ = returning.walk(&mut |node| {
        let names: &[Ident] = match node {
            Node::Expr(ast::Expr::Identifier(name)) => from_ref(name),
            Node::Expr(ast::Expr::CompoundIdentifier(names)) => names,
            Node::Expr(ast::Expr::QualifiedWildcard(name, _))
            | Node::Output(SelectItem::QualifiedWildcard(name, _)) => &name.0,
            _ => &[],
        };
        if names.first().is_some_and(|name| name.value.len() == row.len() && fold(name) == row) {
            found.push(names.to_vec());
        }
        Walk::Descend
    });
    found
}
