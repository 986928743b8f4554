//! What the names in the query of a view, or in a statement of a function, stand for.

use crate::notes::{Meaning, Notes};
use crate::scope::Scope;
use crate::{BindContext, Binder, Parameters};
use grammar::{Bindings, ast};
use plan::Access;
use plan::OutputColumn;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::LogicalPlan;
use schema::{Oid, ViewSource};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use types::SqlResult;

/// The query of a view, bound while the view is made.
pub struct BoundView {
    /// Its columns.
    pub output: Vec<OutputColumn>,
    /// Of each column: see [`plan::ColumnMeta::collation`].
    pub collations: Vec<Option<Oid>>,
    /// What the names in its text stand for, in order.
    pub places: Vec<(Range<usize>, Meaning)>,
    /// The relations that it names.
    pub sources: Vec<ViewSource>,
    /// The operators of users that it uses.
    pub operators: Vec<Oid>,
    /// The primary keys that make its GROUP BY enough.
    pub keys: Vec<Oid>,
    /// To be stored with its text.
    pub bindings: Bindings,
}

/// Binds the query of a view. The context's text is the query's own. `sources`: what its names stand
/// for, if the view has been made already.
pub fn bind_view<'a>(
    query: &ast::Query,
    sources: &'a [ViewSource],
    context: &'a BindContext<'a>,
) -> SqlResult<BoundView> {
    let mut binder = Binder::new(context);
    binder.sources = sources;
    binder.notes = Some(Notes::default());
    let mut bound = binder.top_query(query, &Scope::default())?;
    binder.settle_params()?;
    let Uses { places, sources, operators, keys, bindings } = binder.uses(&bound.rel, &[]);

    binder.apply_collations(&mut bound.rel)?;
    let collations = bound.output.iter().map(|(id, _)| binder.meta(*id).collation).collect();
    let output = bound.output.into_iter().map(|(_, column)| column).collect();
    Ok(BoundView { output, collations, places, sources, operators, keys, bindings })
}

/// What the names in a text stand for.
#[derive(Default)]
pub struct Uses {
    /// In the order of the text.
    pub places: Vec<(Range<usize>, Meaning)>,
    /// The relations that it names, with the columns that it reads.
    pub sources: Vec<ViewSource>,
    /// The operators of users that it uses.
    pub operators: Vec<Oid>,
    /// The primary keys that make its GROUP BY enough.
    pub keys: Vec<Oid>,
    /// To be stored with its text.
    pub bindings: Bindings,
}

/// What a statement of a function's body names. The context's text is the body. `sources`: what its names stand
/// for, if the function has been made already.
pub fn uses_of_statement<'a>(
    statement: &ast::Statement,
    parameters: Parameters,
    sources: &'a [ViewSource],
    context: &'a BindContext<'a>,
) -> SqlResult<Uses> {
    let mut binder = Binder::new(context);
    binder.parameters = Some(parameters);
    binder.sources = sources;
    binder.notes = Some(Notes::with_targets());
    let bound = binder.statement(statement)?;
    let mut uses = binder.uses(&bound.rel, &bound.accesses);

    // What it writes to is needed as a whole.
    bound.rel.visit(&mut |node| {
        let tables = node.targets().into_iter().map(|target| target.table.oid);
        uses.sources.extend(tables.map(|oid| ViewSource { oid, ..ViewSource::default() }));
    });
    Ok(uses)
}

impl Binder<'_> {
    /// What was noted while a plan was made. `accesses`: those of a statement that may write.
    pub(crate) fn uses(&mut self, rel: &LogicalPlan, accesses: &[Access]) -> Uses {
        let used =
            used_columns(rel, self.notes.as_ref().map(Notes::whole_rows).unwrap_or_default());
        for (ty, ids) in self.notes.iter().flat_map(|notes| &notes.function_fields) {
            self.note_fields(*ty, |at| ids.get(at).is_some_and(|id| used.contains(id)));
        }

        let notes = self.notes.take().unwrap_or_default();
        let bindings = notes.bindings();
        let (places, operators, keys) = (notes.places(), notes.operators(), notes.keys());
        let has_whole_rows = !notes.whole_rows().is_empty();
        let sources = notes.sources().into_iter();
        let mut sources: Vec<_> =
            sources.map(|(source, ids)| with_used(source, &ids, &used)).collect();

        // `old` and `new` of a rule have no schema, and a whole row needs none of its columns.
        for source in sources.iter_mut().filter(|own| !own.schema.is_empty()) {
            self.mark_target_columns(source, accesses, !has_whole_rows);
        }
        Uses { places, sources, operators, keys, bindings }
    }
}

/// The columns that expressions read. `whole_rows`: the types of relations whose rows are read as one value, as in
/// `to_json(t)`. Such a value has the columns that the relation has by then, so it needs none of them.
fn used_columns(rel: &LogicalPlan, whole_rows: Vec<Oid>) -> BTreeSet<ColId> {
    // A query that takes fields out of such a value needs those.
    let mut fields = BTreeSet::new();
    rel.visit_exprs(&mut |expr| {
        if let ExprKind::Field(row, at) = &expr.kind {
            fields.insert((row.ty.oid, *at));
        }
    });

    let mut reads: BTreeMap<ColId, i64> = BTreeMap::new();
    let mut count = |expr: &Expr, by| {
        if let ExprKind::Column(id, _) = expr.kind {
            *reads.entry(id).or_default() += by;
        }
    };
    rel.visit_exprs(&mut |expr| match &expr.kind {
        // The walk comes to each of these columns too, and counts it.
        ExprKind::Row(_, columns) if whole_rows.contains(&expr.ty.oid) => {
            let unread =
                columns.iter().enumerate().filter(|(at, _)| !fields.contains(&(expr.ty.oid, *at)));
            unread.for_each(|(_, column)| count(column, -1));
        }
        _ => count(expr, 1),
    });
    reads.into_iter().filter(|(_, count)| *count > 0).map(|(id, _)| id).collect()
}

/// Marks the columns of a relation that are read. `ids`: the columns that stand for them.
fn with_used(mut source: ViewSource, ids: &[ColId], used: &BTreeSet<ColId>) -> ViewSource {
    // A relation that is named twice has its columns twice, one list behind the other.
    let width = source.columns.len().max(1);
    for (at, id) in ids.iter().enumerate() {
        source.columns[at % width].is_used |= used.contains(id);
    }
    source
}
