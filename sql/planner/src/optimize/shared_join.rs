//! UPDATE and DELETE of several partitions join other tables once. Each write takes its share of the sorted result:
//!
//! ```text
//! Update p0 ◄─ Join (p0, other)         Update p0 ◄─ group 0 ─┐
//! Update p1 ◄─ Join (p1, other)    ►    Update p1 ◄─ group 1 ─┴─ Sort ◄─ Join (p0 UNION ALL p1, other)
//! ```
//!
//! Volatile conditions on the target stay with each write. It does not hold for volatile views, policies and lateral items.

use plan::ColumnMeta;
use plan::expr::equal::same_query;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{Branch, Cte, Get, JoinKind, LogicalPlan, SortKey, append};
use plan::statement::add_column;
use plan::volatility::{has_effect, is_pure};
use plan::walk::deep;
use std::collections::{BTreeMap, BTreeSet};
use types::{Datum, SqlType};

const NAME: &str = "target_rows";

/// A column that the tables have under one name, with the id that it gets in their UNION ALL.
struct UnionColumn {
    name: String,
    ty: SqlType,
    id: ColId,
}

/// The write to one table, taken apart.
struct Part {
    /// Of its input, only the volatile conditions are left.
    write: LogicalPlan,
    /// A projection of that input to what the write needs beside its own row. It reads the union's columns.
    join: LogicalPlan,
    scan: Get,
    /// The scan's columns by their places in the union.
    columns: BTreeMap<usize, ColId>,
    /// The other columns of the union that are not NULL for this table.
    constants: BTreeMap<usize, Datum>,
}

/// Rewrites a UNION ALL of writes, and answers the WITH query that they read then. Higher numbers than `cte` are shared already.
pub(super) fn share_join(
    writes: &mut LogicalPlan,
    cte: usize,
    metas: &mut Vec<ColumnMeta>,
) -> Option<Cte> {
    let mut places = Vec::new();
    collect_writes(writes, &mut places);
    if sources(places[0], cte) < 2 {
        return None;
    }

    let column = |(name, ty): (&str, SqlType)| UnionColumn {
        name: String::new(),
        ty,
        id: add_column(metas, name, ty),
    };
    let mut union = Vec::from([("partition", SqlType::INT4), ("ctid", SqlType::BYTEA)].map(column));
    let parts =
        places.iter().map(|write| Part::new(LogicalPlan::clone(write), cte, &mut union, metas));
    let mut parts: Vec<Part> = parts.collect::<Option<_>>()?;
    unify_table_oids(&mut parts, &mut union, metas);
    let mut join = parts[0].join.clone();
    if sources(&join, cte) == 0 || !parts.iter().all(|part| same_query(&join, &part.join)) {
        return None;
    }

    let mut branches = Vec::with_capacity(parts.len());
    for ((place, mut part), group) in places.into_iter().zip(parts).zip(0..) {
        *place = part.read_group(cte, group, union.len());
        branches.push(part.into_branch(group, &union, metas));
    }

    let LogicalPlan::Project { input, exprs } = &mut join else {
        unreachable!("a join is projected")
    };
    *target_of(input) = append(branches, union.iter().map(|own| own.id).collect(), metas);
    exprs.splice(..0, union.iter().map(|own| (own.id, Expr::column(own.id, own.ty))));
    for (id, expr) in exprs.iter_mut() {
        let name = metas[id.0 as usize].name.clone();
        *id = add_column(metas, &name, expr.ty);
    }

    let key = |(id, expr): &(ColId, Expr)| SortKey {
        expr: Expr::column(*id, expr.ty),
        desc: false,
        nulls_first: false,
        rules: None,
    };
    let keys = exprs[..2].iter().map(key).collect();
    let rel = LogicalPlan::Sort { input: Box::new(join), keys };
    Some(Cte { cte, name: NAME.to_owned(), columns: rel.columns(), rel, is_materialized: true })
}

impl Part {
    fn new(
        mut write: LogicalPlan,
        cte: usize,
        union: &mut Vec<UnionColumn>,
        metas: &mut Vec<ColumnMeta>,
    ) -> Option<Part> {
        let (place, row_key, assignments) = operands(&mut write)?;
        let mut input = place.take();
        let LogicalPlan::Get(scan) = target_of(&mut input).take() else { return None };
        let columns =
            (scan.row_key == Some(row_key)).then(|| place_columns(&scan, union, metas))?;

        // A function of the target's row sees what was written for the rows before it. One of the other tables runs once for all.
        let volatile = take_volatile(&mut input);
        if !is_pure(&input) {
            return None;
        }
        let joined = input.column_set();
        let (shared, own): (Vec<Expr>, Vec<Expr>) =
            volatile.into_iter().partition(|part| part.reads_only(&joined));
        let input = input.filter(Expr::and(shared));
        let takes_all = own.is_empty();
        *place = LogicalPlan::Unit.filter(Expr::and(own));

        // A subquery in SET reads other tables too. It may fail, so it never runs ahead of a condition.
        let is_shared =
            |value: &Expr| takes_all && sources_in(value, cte) > 0 && !has_effect(value);
        let mut exprs = Vec::new();
        for (_, value) in assignments.iter_mut().filter(|(_, own)| is_shared(own)) {
            let (id, ty) = (add_column(metas, "?column?", value.ty), value.ty);
            exprs.push((id, std::mem::replace(value, Expr::column(id, ty))));
        }
        let mut read = BTreeSet::new();
        write.visit_exprs(&mut |expr| read.extend(expr.as_column()));
        let others = input.columns().into_iter().filter(|id| read.contains(id));
        exprs.extend(others.map(|id| (id, Expr::column(id, metas[id.0 as usize].ty))));

        let renamed: BTreeMap<ColId, ColId> =
            columns.iter().map(|(at, id)| (*id, union[*at].id)).collect();
        let mut join = LogicalPlan::Project { input: Box::new(input), exprs };
        join.rewrite_exprs(&mut |expr| {
            if let ExprKind::Column(id, _) = &mut expr.kind {
                *id = renamed.get(id).copied().unwrap_or(*id);
            }
        });
        Some(Part { write, join, scan, columns, constants: BTreeMap::new() })
    }

    /// The write with its share of the join as input. `width`: that of the union.
    fn read_group(&mut self, cte: usize, group: i32, width: usize) -> LogicalPlan {
        let own = self.columns.iter().map(|(at, id)| (*id, *at));
        let columns = own.chain(self.join.columns().into_iter().zip(width..)).collect();
        if let Some((input, ..)) = operands(&mut self.write) {
            *target_of(input) = LogicalPlan::CteRef {
                cte,
                name: NAME.to_owned(),
                columns,
                rows: None,
                group: Some(group),
            };
        }
        self.write.take()
    }

    /// The scan with the number of its table, and NULL for columns that only other tables have.
    fn into_branch(
        mut self,
        group: i32,
        union: &[UnionColumn],
        metas: &mut Vec<ColumnMeta>,
    ) -> Branch {
        self.constants.insert(0, Datum::Int4(group));
        let mut exprs = Vec::new();
        for (at, own) in union.iter().enumerate() {
            self.columns.entry(at).or_insert_with(|| {
                let id = add_column(metas, &own.name, own.ty);
                exprs.push((
                    id,
                    Expr::constant(self.constants.remove(&at).unwrap_or(Datum::Null), own.ty),
                ));
                id
            });
        }

        let input = Box::new(LogicalPlan::Get(self.scan));
        (LogicalPlan::Extend { input, exprs }, self.columns.into_values().collect())
    }
}

/// Takes the conjuncts with effects out of WHERE.
fn take_volatile(input: &mut LogicalPlan) -> Vec<Expr> {
    let LogicalPlan::Filter { input: below, predicate } = input else { return Vec::new() };
    let (volatile, pure): (Vec<Expr>, Vec<Expr>) =
        predicate.and_parts().iter().cloned().partition(has_effect);
    *input = below.take().filter(Expr::and(pure));
    volatile
}

/// `tableoid` is bound as a constant. One that is each table's own OID becomes a column of the union.
fn unify_table_oids(parts: &mut [Part], union: &mut Vec<UnionColumn>, metas: &mut Vec<ColumnMeta>) {
    // The joins differ in nothing else, so an expression has the same number in each.
    let (mut counts, all) = (BTreeMap::<usize, usize>::new(), parts.len());
    for part in parts.iter_mut() {
        let (own, mut number) = (part.scan.table.oid, 0);
        part.join.rewrite_exprs(&mut |expr| {
            number += 1;
            if matches!(expr.kind, ExprKind::Const(Datum::Oid(oid)) if oid == own) {
                *counts.entry(number).or_default() += 1;
            }
        });
    }

    for (wanted, _) in counts.into_iter().filter(|(_, count)| *count == all) {
        let at = union.len();
        for part in parts.iter_mut() {
            let mut number = 0;
            part.constants.insert(at, Datum::Oid(part.scan.table.oid));
            part.join.rewrite_exprs(&mut |expr| {
                number += 1;
                if number != wanted {
                    return;
                }
                if at == union.len() {
                    let id = add_column(metas, "tableoid", expr.ty);
                    union.push(UnionColumn { name: String::new(), ty: expr.ty, id });
                }
                *expr = Expr::column(union[at].id, expr.ty);
            });
        }
    }
}

/// Finds a place in the union for each stored column of a scan. Hidden columns may share a name.
fn place_columns(
    scan: &Get,
    union: &mut Vec<UnionColumn>,
    metas: &mut Vec<ColumnMeta>,
) -> BTreeMap<usize, ColId> {
    let mut places = BTreeMap::from_iter(scan.row_key.map(|key| (1, key)));
    for (id, position) in scan.columns.iter().filter(|(_, at)| !scan.table.columns[*at].is_unstored)
    {
        let (name, ty) = (&scan.table.columns[*position].name, scan.table.columns[*position].ty);
        let is_free = |at: &usize| {
            union[*at].name == *name && union[*at].ty == ty && !places.contains_key(at)
        };

        let at = (2..union.len()).find(is_free).unwrap_or(union.len());
        if at == union.len() {
            metas.push(metas[id.0 as usize].clone());
            union.push(UnionColumn { name: name.clone(), ty, id: ColId(metas.len() as u32 - 1) });
        }
        places.insert(at, *id);
    }
    places
}

fn collect_writes<'a>(rel: &'a mut LogicalPlan, out: &mut Vec<&'a mut LogicalPlan>) {
    match rel {
        LogicalPlan::SetOp(_) => rel.inputs_mut(&mut |input| collect_writes(input, out)),
        _ => out.push(rel),
    }
}

/// Of the write below RETURNING: its input, the key of its rows, and its assignments.
fn operands(rel: &mut LogicalPlan) -> Option<(&mut LogicalPlan, ColId, &mut [(usize, Expr)])> {
    match rel {
        LogicalPlan::Project { input, .. } | LogicalPlan::Extend { input, .. } => operands(input),
        LogicalPlan::Update(update) => {
            Some((&mut update.input, update.row_key, &mut update.assignments))
        }
        LogicalPlan::Delete(delete) => Some((&mut delete.input, delete.row_key, &mut [])),
        _ => None,
    }
}

/// Where the input of a write scans its target.
fn target_of(rel: &mut LogicalPlan) -> &mut LogicalPlan {
    match rel {
        LogicalPlan::Filter { input, .. }
        | LogicalPlan::Extend { input, .. }
        | LogicalPlan::Barrier { input }
        | LogicalPlan::Join { kind: JoinKind::Inner, left: input, .. } => target_of(input),
        other => other,
    }
}

/// How many sources of rows a plan has that are neither shared nor made of the row at hand.
fn sources(rel: &LogicalPlan, shared: usize) -> usize {
    let mut count = usize::from(match rel {
        LogicalPlan::Get(_) | LogicalPlan::Rows(_) => true,
        LogicalPlan::Function(_) | LogicalPlan::Values { .. } => rel.free_columns().is_empty(),
        LogicalPlan::CteRef { cte, .. } => *cte < shared,
        _ => false,
    });
    rel.own_exprs(&mut |expr| count += sources_in(expr, shared));
    deep(|| rel.inputs(&mut |input| count += sources(input, shared)));
    count
}

fn sources_in(expr: &Expr, shared: usize) -> usize {
    let mut count =
        if let ExprKind::Subquery(sub) = &expr.kind { sources(&sub.rel, shared) } else { 0 };
    deep(|| expr.children(&mut |child| count += sources_in(child, shared)));
    count
}
