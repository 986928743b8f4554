//! Conditions that indexes with search keys find rows for: `tags @> '{a}'`, `doc ? 'k'`, `name LIKE '%x%'`.

use super::access_path::AccessPath;
use super::keys::ROWS_PER_POINT;
use super::restrictions::{column_of, is_known};
use super::{PhysicalPlanner, bitmap};
use crate::optimize::{
    over_copied_columns, push_filters, search_selectivity, selectivity, table_rows,
};
use plan::bounds::{is_time, key_compatible};
use plan::expr::parts::conjuncts_of;
use plan::expr::{Callee, ColId, Expr, ExprKind, turned};
use plan::hints::Methods;
use plan::logical::{Get, LogicalPlan};
use plan::physical::{IndexSearch, NEAREST, SearchFor, SearchTest};
use plan::walk::deep;
use schema::descriptor::{Index, IndexMethod};
use schema::search_keys::class;
use std::collections::BTreeSet;
use std::slice::from_ref;
use types::extension::spatial;
use types::gin::trigram::MEASURES;
use types::gin::{self, Search};
use types::{Datum, SqlResult, SqlType};

/// Conditions that indexes find rows for.
pub(super) struct SearchConditions {
    /// What is looked for, and the conjuncts that each test is made of.
    pub(super) tests: Vec<(SearchFor, Vec<usize>)>,
    pub(super) cost: f64,
}

/// The share of rows that a condition of this kind is expected to find: as for a value of a column with an
/// index.
pub(super) const SHARE: f64 = 0.005;

/// Smallest number of rows up to which an index is read, whatever the table's size is.
const READ_AT_LEAST: u64 = 1000;

/// A search holds its keys in memory, and BRIN is used for wide ranges of the largest tables.
const BRIN_ROWS_MAX: u64 = 1_000_000;

/// What GIN indexes are asked for; `None` where the other way to the rows is better.
pub(super) fn find(
    get: &Get,
    parts: &[Expr],
    own: &BTreeSet<ColId>,
    other: &AccessPath,
) -> Option<SearchConditions> {
    // A known key is faster than any search.
    if other.found.spec.is_points() {
        return None;
    }
    let (search, share) = candidate(get, parts, own)?;

    // A condition that both can use says nothing against either.
    let others: Vec<Expr> = other.found.used.iter().map(|at| parts[*at].clone()).collect();
    let is_rare = share < 1.0 / ROWS_PER_POINT as f64
        || share * table_rows(get.rows()) <= READ_AT_LEAST as f64;
    (is_rare && (others.is_empty() || share < selectivity(get, &others))).then_some(search)
}

/// The search for all conditions that have an index, and its selectivity.
pub(super) fn candidate(
    get: &Get,
    parts: &[Expr],
    own: &BTreeSet<ColId>,
) -> Option<(SearchConditions, f64)> {
    let finder = Finder::new(get, own);
    if finder.indexes.is_empty() {
        return None;
    }

    let tests = parts.iter().enumerate();
    let tests: Vec<_> =
        tests.filter_map(|(at, part)| Some((finder.test(part)?, vec![at]))).collect();
    let share = search_selectivity(get, tests.iter().map(|(_, at)| &parts[at[0]]), SHARE);
    let cost = ROWS_PER_SEARCH + table_rows(get.rows()) * share * ROWS_PER_POINT as f64;
    (!tests.is_empty()).then_some((SearchConditions { tests, cost }, share))
}

/// A search takes as long as the comparison with so many rows.
pub(crate) const ROWS_PER_SEARCH: f64 = 100.0;

/// The right side of a join with the join's conditions on it, when an index finds its rows for each row
/// of the left side. The alternative is to compare all pairs.
pub(super) fn searched_for_each(
    lower: &PhysicalPlanner<'_>,
    right: &LogicalPlan,
    on: &[Expr],
) -> Option<LogicalPlan> {
    let mut is_searched = false;
    for (rel, on) in tables_behind(right, on)? {
        let (LogicalPlan::Get(get), filter) = rel.below_filter() else { return None };
        if get.lock.is_some() {
            return None;
        }

        // A small table is compared as fast.
        if table_rows(get.rows()) < ROWS_PER_SEARCH {
            continue;
        }
        let mut get = Some(get.clone()).filter(|own| own.allows(Methods::BITMAP_SCAN))?;
        let parts = [conjuncts_of(filter), on.clone()].concat();
        lower.keep_usable(&mut get, &parts);

        // Only the join's own conditions count: the others find the same rows for each left row.
        let whole = AccessPath::whole_table(&get);
        find(&get, &on, &get.own_columns(), &whole).or_else(|| bitmap::find(&get, &on, &whole))?;
        if std::ptr::eq(rel, right) {
            let input = Box::new(LogicalPlan::Get(get));
            return Some(LogicalPlan::Filter { input, predicate: Expr::and(parts) });
        }
        is_searched = true;
    }

    let (moved, others): (Vec<Expr>, Vec<Expr>) = on.iter().cloned().partition(may_move);
    (is_searched && !super::nearest::has_open_search(right))
        .then(|| push_filters(right.clone(), moved).filter(Expr::and(others)))
}

/// True if indexes of this input of a join find its rows by a condition, for each row of the other side.
pub(crate) fn is_searched_by(rel: &LogicalPlan, condition: &Expr) -> bool {
    tables_behind(rel, from_ref(condition)).into_iter().flatten().any(|(rel, on)| {
        let (LogicalPlan::Get(get), _) = rel.below_filter() else { return false };
        let own = get.own_columns();
        on.iter().any(|part| Finder::new(get, &own).test(part).is_some())
    })
}

fn may_move(condition: &Expr) -> bool {
    !condition.waits() && !condition.has_volatile()
}

/// The tables of which a plan only shows the rows, as a view or a partitioned table does, each with its filter. With each come
/// the conditions that can be asked of its own columns.
fn tables_behind<'p>(
    rel: &'p LogicalPlan,
    on: &[Expr],
) -> Option<Vec<(&'p LogicalPlan, Vec<Expr>)>> {
    let below = |input: &'p LogicalPlan, exprs: &[(ColId, Expr)]| {
        let movable = on.iter().filter(|part| may_move(part));
        let on: Vec<Expr> = movable.filter_map(|part| over_copied_columns(part, exprs)).collect();
        deep(|| tables_behind(input, &on))
    };

    match rel {
        _ if matches!(rel.below_filter().0, LogicalPlan::Get(_)) => Some(vec![(rel, on.to_vec())]),
        LogicalPlan::Project { input, exprs } | LogicalPlan::Extend { input, exprs }
            if exprs.iter().all(|(_, expr)| may_move(expr)) =>
        {
            below(input, exprs)
        }
        LogicalPlan::SetOp(op) if op.is_union_all() => {
            let types: Vec<_> = on.iter().flat_map(Expr::typed_columns).collect();
            let copies = |columns: &[ColId]| -> Vec<(ColId, Expr)> {
                let place = |id: ColId| op.columns.iter().position(|own| *own == id);
                let copy = |(id, ty): &(ColId, SqlType)| {
                    Some((*id, Expr::column(columns[place(*id)?], *ty)))
                };
                types.iter().filter_map(copy).collect()
            };
            let mut tables = below(&op.left, &copies(&op.left_columns))?;
            tables.extend(below(&op.right, &copies(&op.right_columns))?);
            Some(tables)
        }
        _ => None,
    }
}

impl PhysicalPlanner<'_> {
    /// The search that a scan of the whole table begins with.
    pub(super) fn index_search(
        &mut self,
        get: &Get,
        parts: &[Expr],
        found: SearchConditions,
    ) -> SqlResult<IndexSearch> {
        // The scan itself checks all conditions. These lists are for EXPLAIN.
        let (tests, used): (Vec<SearchFor>, Vec<Vec<usize>>) = found.tests.into_iter().unzip();
        let made_of =
            |used: &Vec<usize>| Expr::and(used.iter().map(|at| parts[*at].clone()).collect());
        let condition = used.iter().map(made_of).collect();
        let others =
            parts.iter().enumerate().filter(|(at, _)| !used.iter().any(|used| used.contains(at)));
        let filter = others.map(|(_, part)| part.clone()).collect();

        // If the search finds too many rows, it is faster to read the whole table.
        let rows = get
            .rows()
            .filter(|_| {
                get.allows(Methods::SEQ_SCAN) || parts.iter().any(super::nearest::is_search)
            })
            .map(|_| READ_AT_LEAST.max(table_rows(get.rows()) as u64 / ROWS_PER_POINT));
        let mut indexes =
            tests.iter().flat_map(SearchFor::indexes).filter_map(|id| get.table.index(id));
        let brin = indexes.any(|index| index.method == IndexMethod::Brin).then_some(BRIN_ROWS_MAX);
        Ok(IndexSearch {
            wanted: self.search_tests(tests)?,
            rows_max: rows.into_iter().chain(brin).min().map(|rows| rows as usize),
            condition,
            filter,
        })
    }

    fn search_tests(&mut self, tests: Vec<SearchFor>) -> SqlResult<Vec<SearchFor>> {
        let lowered = tests.into_iter().map(|test| {
            Ok(match test {
                SearchFor::Test(test) => {
                    let operands = self.exprs(test.operands, &[])?;
                    SearchFor::Test(SearchTest { operands, ..test })
                }
                SearchFor::Keys(index, keys) => SearchFor::Keys(index, self.lower_keys(keys, &[])?),
                SearchFor::All(tests) => SearchFor::All(self.search_tests(tests)?),
                SearchFor::Any(tests) => SearchFor::Any(self.search_tests(tests)?),
            })
        });
        lowered.collect()
    }
}

// Which tests of a condition an index can find rows for, and how many rows these are.

pub(super) struct Finder<'a> {
    get: &'a Get,
    own: &'a BTreeSet<ColId>,
    indexes: Vec<&'a Index>,
}

impl<'a> Finder<'a> {
    pub(super) fn new(get: &'a Get, own: &'a BTreeSet<ColId>) -> Finder<'a> {
        let has_all =
            |index: &Index| index.predicate.is_none() || get.predicate(index.id).is_some();
        let is_usable = |index: &&Index| {
            index.has_search_keys
                && index.is_readable()
                && has_all(index)
                && get.allows_index(index.id)
        };
        Finder { get, own, indexes: get.table.indexes.iter().filter(is_usable).collect() }
    }

    /// What indexes are asked for, if they help with a condition.
    pub(super) fn test(&self, part: &Expr) -> Option<SearchFor> {
        match &part.kind {
            // Each side has to help: the rows of the others would be missing.
            ExprKind::Or(arms) => {
                arms.iter().map(|arm| self.test(arm)).collect::<Option<_>>().map(SearchFor::Any)
            }
            ExprKind::And(parts) => {
                let tests: Vec<_> = parts.iter().filter_map(|part| self.test(part)).collect();
                (!tests.is_empty()).then_some(SearchFor::All(tests))
            }
            // Functions of users that are strict become such an expression.
            ExprKind::Case { whens, otherwise: Some(otherwise) } => {
                let only_otherwise = whens.iter().all(|(_, value)| value.is_null_const());
                if only_otherwise { self.test(otherwise) } else { None }
            }
            ExprKind::AnyAll { op, arg, array, all: false } => {
                let in_column = match op.symbol {
                    "=" => self.leaf(array, gin::ELEMENT, vec![(**arg).clone()]),
                    _ => None,
                };
                in_column.or_else(|| self.any_of(arg, op.symbol, &listed(array)?))
            }
            ExprKind::InList { eq, arg, list, negated: false } => self.any_of(arg, eq.symbol, list),
            ExprKind::Call(Callee::Function(function), args) => {
                match (function.name, args.as_slice()) {
                    (NEAREST, [index, operands @ .., column]) => {
                        self.nearest(index, operands, column)
                    }
                    (name, [left, right, rest @ ..]) if spatial::is_searched(name) => {
                        let with =
                            |other: &Expr| [other].into_iter().chain(rest).cloned().collect();
                        self.leaf(left, name, with(right))
                            .or_else(|| self.leaf(right, name, with(left)))
                    }
                    (name, [left, right]) => self.binary(left, operator_of(name)?, right),
                    _ => None,
                }
            }
            ExprKind::Call(Callee::Operator(op), args) => {
                let [left, right] = args.as_slice() else { return None };
                if matches!(op.symbol, ">=" | ">")
                    && let Some(test) = self.measure(left, right)
                {
                    return Some(test);
                }
                self.binary(left, op.symbol, right)
            }
            _ => None,
        }
    }

    fn binary(&self, left: &Expr, operator: &'static str, right: &Expr) -> Option<SearchFor> {
        self.leaf(left, operator, vec![right.clone()])
            .or_else(|| self.leaf(right, turned_search(operator)?, vec![left.clone()]))
    }

    fn nearest(&self, index: &Expr, operands: &[Expr], column: &Expr) -> Option<SearchFor> {
        let Datum::Int4(index) = index.as_const()? else { return None };
        let (index, id) = (*index as u16, self.get.table_column(column_of(column)?)?.id);
        let place = self.get.table.index(index)?.columns.iter().position(|own| own.column == id)?;
        let operands = operands.to_vec();
        Some(SearchFor::Test(SearchTest { index, place, operator: NEAREST, operands }))
    }

    fn any_of(&self, column: &Expr, operator: &'static str, values: &[Expr]) -> Option<SearchFor> {
        if values.len() > LISTED_MAX {
            return None;
        }
        let tests = values.iter().map(|value| self.leaf(column, operator, vec![value.clone()]));
        tests.collect::<Option<_>>().map(SearchFor::Any)
    }

    /// `similarity(column, 'text') >= share`, which the operators of `pg_trgm` stand for.
    fn measure(&self, call: &Expr, share: &Expr) -> Option<SearchFor> {
        let ExprKind::Call(Callee::Function(function), args) = &call.kind else { return None };
        let name = MEASURES.iter().find(|name| **name == function.name)?;
        let [first, second] = args.as_slice() else { return None };
        // Only the first measure is the same from both sides; the others look for the first text in
        // the second one.
        let in_first = match *name == MEASURES[0] {
            true => self.leaf(first, name, vec![second.clone(), share.clone()]),
            false => None,
        };
        in_first.or_else(|| self.leaf(second, name, vec![first.clone(), share.clone()]))
    }

    fn leaf(
        &self,
        column: &Expr,
        operator: &'static str,
        operands: Vec<Expr>,
    ) -> Option<SearchFor> {
        let id = searched(column).filter(|id| self.own.contains(id))?;
        let column = self.get.table_column(id)?.id;

        // The search runs before the scan, so its operands must be known by then.
        if !operands.iter().all(|operand| is_known(operand, self.own)) {
            return None;
        }

        let table = &self.get.table;
        let place = |index: &&Index| {
            // For BRIN the search converts a bound to the type of its column.
            let operand_type = |ty: SqlType| {
                let own = operands[0].ty.oid;
                let converts = key_compatible(ty.oid, own) || is_time(ty.oid) && is_time(own);
                if converts && index.method == IndexMethod::Brin { ty.oid } else { own }
            };
            let places = index.columns.iter().enumerate().filter(|(_, own)| own.column == column);
            let mut places = places.map(|(place, _)| (place, class(table, index, place)));
            let (place, found) = places.find(|(_, found)| {
                found.as_ref().is_ok_and(|(class, ty)| {
                    class.finds(operator, ty.oid, operand_type(*ty)) && ty.oid != types::oid::TID
                })
            })?;
            let (class, ty) = found.ok()?;
            // A search that finds everything is worse than none.
            let helps = match constants(&operands)
                .filter(|_| operand_type(ty) == operands[0].ty.oid)
            {
                Some(values) => {
                    class.search_typed(operator, &values, ty, operands[0].ty) != Search::Everything
                }
                None => true,
            };
            helps.then_some((index.id, index.class(place), place))
        };

        // The keys of this class say where in a document a value stands, so they are the rarest.
        let places =
            self.indexes.iter().filter(|index| !index.method.is_of_vectors()).filter_map(place);
        let (index, _, place) = places.max_by_key(|(_, class, _)| *class == gin::JSONB_PATH_OPS)?;
        Some(SearchFor::Test(SearchTest { index, place, operator, operands }))
    }
}

/// The operator of an extension that a function stands for.
pub(crate) fn operator_of(function: &str) -> Option<&'static str> {
    Some(match function {
        "ltree.isparent" | "hstore.contains" | "intarray.contains" => "@>",
        "ltree.matches" => "~",
        "hstore.exist" => "?",
        "hstore.exists_any" => "?|",
        "hstore.exists_all" => "?&",
        "intarray.overlap" => "&&",
        "intarray.matches" => "@@",
        _ => return None,
    })
}

/// Longer lists in conditions are not searched for one by one.
const LISTED_MAX: usize = 100;

/// The elements of an array that is written out.
fn listed(array: &Expr) -> Option<Vec<Expr>> {
    match &array.kind {
        ExprKind::Const(Datum::Array(array)) => {
            let ty = SqlType::new(array.element_oid);
            let value = |value: &Datum| Expr::new(ExprKind::Const(value.clone()), ty);
            Some(array.values.iter().map(value).collect())
        }
        ExprKind::Array(values, false) => Some(values.clone()),
        _ => None,
    }
}

/// The values of constants that are not NULL.
fn constants(operands: &[Expr]) -> Option<Vec<Datum>> {
    let value = |operand: &Expr| operand.as_const().filter(|_| !operand.is_null_const()).cloned();
    operands.iter().map(value).collect()
}

/// A column, or one behind a cast that changes no value.
pub(crate) fn searched(expr: &Expr) -> Option<ColId> {
    let element = |ty: SqlType| types::element_of(types::base_oid(ty.oid)).map(types::base_oid);
    match &expr.kind {
        // `varchar[]` to `text[]`
        ExprKind::Cast { arg, .. } if expr.ty.typmod < 0 && element(expr.ty).is_some() => {
            let is_same = match (element(arg.ty), element(expr.ty)) {
                (Some(from), Some(to)) => {
                    super::restrictions::is_same_string(from, to) || from == to
                }
                _ => false,
            };
            if is_same { searched(arg) } else { None }
        }
        _ => column_of(expr),
    }
}

/// The operator for operands that have changed places.
pub(crate) fn turned_search(operator: &'static str) -> Option<&'static str> {
    match operator {
        "@>" => Some("<@"),
        "<@" => Some("@>"),
        // These mean the same with their operands in either order.
        "&&" | "@@" | "@@@" | "~=" | "-|-" => Some(operator),
        "<<" => Some(">>"),
        ">>" => Some("<<"),
        "<<=" => Some(">>="),
        ">>=" => Some("<<="),
        _ => turned(operator),
    }
}
