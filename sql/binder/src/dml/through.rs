//! Rows of a table as views show them: a statement that writes to a view is bound over these.

use super::result_relation::{CommandType, Layer, ResultRelation};
use crate::Binder;
use crate::access::is_on;
use crate::columns::{column_numbers, view_numbers};
use crate::make::extended;
use crate::query::{Clause, OutputExpr};
use crate::scope::{Item, Scope, ScopeColumn, fold};
use crate::syntax::first_table;
use grammar::ast;
use plan::expr::parts::{nodes_after, replace};
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{LogicalPlan, Target};
use schema::{CheckOption, View, ViewSource};
use types::{SqlError, SqlResult, SqlType};

/// Nodes of the largest expression that views may compute of each other.
const NODES_MAX: usize = 100_000;

/// How a view shows rows.
pub(super) struct ViewProjection {
    /// Which rows it shows.
    predicate: Expr,
    /// Columns that are none of the relation below.
    computed: Vec<(ColId, Expr)>,
    /// All of its columns.
    pub(super) item: Item,
}

impl ViewProjection {
    /// Puts what the views below compute into what this one computes.
    fn spell_out_computed(&mut self, below: &[(ColId, Expr)]) -> SqlResult<()> {
        self.computed.iter_mut().try_for_each(|(_, expr)| spell_out(expr, below))
    }
}

impl Binder<'_> {
    /// Rows of the table as the target shows them; `item` has the table's visible columns. With
    /// `is_filtered` only the rows that the views show.
    pub(super) fn through(
        &mut self,
        written: &ResultRelation,
        mut rel: LogicalPlan,
        mut item: Item,
        is_filtered: bool,
    ) -> SqlResult<(LogicalPlan, Item)> {
        let name = item.name.clone();
        item = written.as_seen(item);

        // Views know columns by number, since names may have changed.
        let mut numbers = column_numbers(written.seen());
        for (at, layer) in written.layers.iter().enumerate() {
            let shown = self.layer(written.verb, layer, &item, &numbers)?;
            if is_filtered {
                // The statement's own conditions must not see the rows that such a view hides.
                let is_barrier =
                    layer.select.selection.is_some() && is_on(&layer.view, "security_barrier");
                rel = rel.filter(shown.predicate);
                if is_barrier {
                    rel = LogicalPlan::Barrier { input: Box::new(rel) };
                }
            }
            rel = extended(rel, shown.computed);
            item = shown.item;

            // Columns of a view are numbered from 1.
            numbers = view_numbers(&item);
            self.note_target_view(written, written.layers.len() - 1 - at, &item);
        }

        // The views may compute something from the `ctid` of the rows below.
        self.place_marks(&mut rel);
        item.name = name;
        Ok((rel, written.as_then(item, &numbers)))
    }

    /// A row of the table as the relation names it, and what the views compute of it: to be put in place
    /// of the columns that stand for it, see [`spell_out`].
    pub(super) fn shown(
        &mut self,
        written: &ResultRelation,
        item: Item,
    ) -> SqlResult<(Item, Vec<(ColId, Expr)>)> {
        if !written.is_view() {
            return Ok((written.row_then(item), Vec::new()));
        }
        let name = item.name.clone();
        let mut computed: Vec<(ColId, Expr)> = Vec::new();
        let mut item = written.as_seen(item);
        let mut numbers = column_numbers(written.seen());
        for (at, layer) in written.layers.iter().enumerate() {
            let mut shown = self.layer(written.verb, layer, &item, &numbers)?;

            // A view may use what the one below it computes.
            shown.spell_out_computed(&computed)?;
            computed.extend(shown.computed);
            item = shown.item;
            numbers = view_numbers(&item);
            self.note_target_view(written, written.layers.len() - 1 - at, &item);
        }

        Ok((written.as_then(Item { name, ..item }, &numbers), computed))
    }

    /// Adds what views WITH CHECK OPTION ask of written rows. `item` has the columns of the new row; with `is_routed`,
    /// another table than the target may hold it.
    pub(super) fn add_view_checks(
        &mut self,
        written: &ResultRelation,
        target: &mut Target,
        item: &Item,
        is_routed: bool,
    ) -> SqlResult<()> {
        target.holder =
            (is_routed && written.is_view()).then(|| self.new_column("tableoid", SqlType::OID));
        let holder = target.holder;

        // An inner view's condition is checked before that of the view around it.
        let marks = self.marks.len();
        let mut computed: Vec<(ColId, Expr)> = Vec::new();
        let mut item = written.as_seen(item.clone());
        let mut numbers = column_numbers(written.seen());
        for (at, layer) in written.layers.iter().enumerate() {
            let mut shown = self.layer_in(written.verb, layer, &item, &numbers, holder)?;

            // Columns that the view below computes are none of the row.
            spell_out(&mut shown.predicate, &computed)?;
            shown.spell_out_computed(&computed)?;

            if is_checked(&written.layers[at..]) && !shown.predicate.is_true_const() {
                target.view_checks.push((layer.view.name.clone(), shown.predicate));
            }

            computed.extend(shown.computed);
            item = shown.item;
            numbers = view_numbers(&item);
        }
        // Computed columns that no condition names need nothing of the row.
        self.marks.truncate(marks);
        Ok(())
    }

    /// Rows of a relation as the view over it shows them. `numbers`: how the view knows the
    /// relation's columns.
    pub(super) fn layer(
        &mut self,
        verb: CommandType,
        layer: &Layer,
        below: &Item,
        numbers: &[u32],
    ) -> SqlResult<ViewProjection> {
        let holder = below.columns.iter().find_map(|column| self.holder_of(column.id));
        self.layer_in(verb, layer, below, numbers, holder)
    }

    /// The same for rows whose `tableoid` is in the column `holder`.
    fn layer_in(
        &mut self,
        verb: CommandType,
        layer: &Layer,
        below: &Item,
        numbers: &[u32],
        holder: Option<ColId>,
    ) -> SqlResult<ViewProjection> {
        let view = &layer.view;
        let stamps = self.facts.stamps.clone();
        let ((predicate, outputs), used) = self.inside_view(view, |inner| {
            // The view may show `ctid` or `xmin` of the rows below.
            inner.facts.stamps = stamps;
            let placed = below.columns.iter().filter_map(|column| Some((column.id, holder?)));
            inner.facts.placed.extend(placed);
            inner.accesses.get_mut().read_columns = Some(Vec::new());
            let parts = inner.shown_parts(verb, layer, below, numbers)?;
            Ok((parts, inner.accesses.get_mut().read_columns.take().unwrap_or_default()))
        })?;
        self.note_used_below(&used);

        let (columns, computed) = self.shown_columns(view, outputs);

        let name = view.name.clone();
        let schema = self.context.catalog.schema_name(view.schema);
        let item = Item { schema, row_of: Some(view.oid), ..Item::new(name, columns) };
        Ok(ViewProjection { predicate, computed, item })
    }

    /// The condition of a view, and its columns.
    fn shown_parts(
        &mut self,
        verb: CommandType,
        layer: &Layer,
        below: &Item,
        numbers: &[u32],
    ) -> SqlResult<(Expr, Vec<OutputExpr>)> {
        let Layer { view, select, .. } = layer;
        let scope = Scope::of(vec![self.named_below(select, below, numbers)?]);
        self.push_level(Clause::Where);
        let predicate = match &select.selection {
            Some(selection) => self.condition(selection, "WHERE", &scope)?,
            None => Expr::bool(true),
        };

        self.enter(Clause::Select);
        let outputs = self.select_list(&select.projection, &scope, false)?;

        // Rows that are made by such functions are not those of the relation below.
        let level = self.levels.pop().unwrap_or_default();
        let returned = [
            (level.aggregates.is_empty(), "aggregate functions"),
            (level.windows.is_empty(), "window functions"),
            (level.sets.is_empty(), "set-returning functions"),
        ];
        match returned.iter().find(|(is_empty, _)| !is_empty) {
            Some((_, what)) => Err(verb.not_updatable(view, &format!("that return {what}"))),
            None => Ok((predicate, outputs)),
        }
    }

    /// The columns of a view, and those among them that it computes.
    fn shown_columns(
        &mut self,
        view: &View,
        outputs: Vec<OutputExpr>,
    ) -> (Vec<ScopeColumn>, Vec<(ColId, Expr)>) {
        let mut computed = Vec::new();
        let mut columns = Vec::with_capacity(outputs.len());
        for (output, declared) in outputs.into_iter().zip(&view.columns) {
            let ty = output.expr.ty;
            // A column of the relation below keeps its id, so that it can be written to.
            let id = match output.expr.kind {
                ExprKind::Column(id, _) => id,
                _ => {
                    let id = self.new_column(&declared.name, ty);
                    computed.push((id, output.expr));
                    id
                }
            };
            let name = declared.name.clone();
            columns.push(ScopeColumn::new(name, id, ty));
        }
        (columns, computed)
    }

    /// The relation below a view under the names that the view's query uses.
    pub(crate) fn named_below(
        &self,
        select: &ast::Select,
        below: &Item,
        numbers: &[u32],
    ) -> SqlResult<Item> {
        let Some(ast::TableRef { name, alias, .. }) = first_table(select) else {
            return Err(SqlError::internal("a view without a table"));
        };
        let (schema, relation, _) = self.relation_name(name)?;
        let known = self.source(schema.as_deref(), &relation);
        let mut columns = columns_then(known, below, numbers);

        // `FROM t AS x (a, b)` gives the first columns other names.
        let aliases = alias.iter().flat_map(|alias| &alias.columns);
        columns.iter_mut().zip(aliases).for_each(|(column, alias)| column.name = fold(&alias.name));
        Ok(Item {
            name: alias.as_ref().map_or(relation, |alias| fold(&alias.name)),
            schema: known.filter(|_| alias.is_none()).map(|known| known.schema.clone()),
            columns,
            qualified_only: false,
            table: below.table,
            row_of: below.row_of,
            unlockable: None,
        })
    }
}

/// Whether new rows have to be visible in the first of these views.
fn is_checked(layers: &[Layer]) -> bool {
    // CASCADED concerns the views below too.
    let is_cascaded = |outer: &Layer| outer.view.check_option == Some(CheckOption::Cascaded);
    layers.first().is_some_and(|layer| layer.view.check_option.is_some())
        || layers.iter().any(is_cascaded)
}

/// The columns of a relation by the names of the time when the view over it was made.
pub(super) fn columns_then(
    known: Option<&ViewSource>,
    below: &Item,
    numbers: &[u32],
) -> Vec<ScopeColumn> {
    match known {
        None => below.columns.clone(),
        // The view's query knows the columns by the names of the time when the view was made.
        Some(known) => {
            let named = |column: &schema::SourceColumn| {
                let at = numbers.iter().position(|number| *number == column.id)?;
                Some(ScopeColumn { name: column.name.clone(), ..below.columns.get(at)?.clone() })
            };
            known.columns.iter().filter_map(named).collect()
        }
    }
}

/// Puts what views compute in place of the columns that stand for it.
pub(super) fn spell_out(expr: &mut Expr, computed: &[(ColId, Expr)]) -> SqlResult<()> {
    let made = |id: ColId| computed.iter().find(|(known, _)| *known == id).map(|(_, expr)| expr);

    // A view that names a column twice which the view below it computes doubles that.
    if nodes_after(expr, &made) > NODES_MAX {
        return Err(grammar::too_deep());
    }
    replace(expr, &made);
    Ok(())
}
