//! Which keys of an index the conditions on a table allow.
//!
//! An OR allows the keys of all its arms together:
//!
//! ```text
//! a = 1 OR a = 2                          keys: a IN (1, 2)
//! (a, b) IN ((1, 2), (3, 4))              keys: (1, 2) and (3, 4)
//! (a, b) > (1, 2)                         keys: from (1, 2) on, as `a > 1 OR (a = 1 AND b > 2)`
//! (a = 1 AND c > 0) OR a IS NULL          keys: a = 1 and a IS NULL; the OR is checked
//! ```
//!
//! This does not hold if an arm says nothing of the index, as in `a = 1 OR b = 2`.

use super::PhysicalPlanner;
use super::restrictions::{Restriction, Test, restrictions};
use super::skip_scan::movable_nulls;
use crate::optimize::{leaks, restriction_selectivity};
use base::codec::Direction;
use plan::expr::equal::same_expr;
use plan::expr::{Callee, ColId, Expr, ExprKind};
use plan::logical::Get;
use plan::physical::{ColumnFacts, KeyColumn, KeyLimit, KeyRange, KeySpec};
use plan::walk::deep;
use schema::descriptor::IndexColumn;
use std::collections::BTreeSet;
use types::{Datum, SqlResult, SqlType, oid};

/// IN lists multiply. No more keys than this are listed, unless the table is so large that reading
/// all of it takes longer still.
const POINTS_MAX: usize = 10_000;

/// The same for a table of unknown size, which may be very large.
const POINTS_OF_UNKNOWN: usize = 100_000;

/// The same for lists of unknown length, in a table of any size.
const POINTS_OF_ARRAYS: usize = 1 << 20;

/// Rows that are read in their order in the time of one that is looked up by its key.
pub(super) const ROWS_PER_POINT: u64 = 10;

/// The share of rows above or below a value that is known only when the statement runs. Mostly such
/// statements want few rows (`WHERE at > now()`), and to read all of a large table is far worse than to
/// look up a part of it.
const EXPECTED_PART: f64 = 0.005;

/// An OR with more arms is not combined with an array of unknown length.
const COMBINED_ARMS_MAX: usize = 32;

/// What the restrictions mean for one index.
pub(super) struct IndexMatch {
    /// The keys, expressions not lowered yet.
    pub(super) spec: KeySpec,
    /// Conjuncts that the keys are made of.
    pub(super) used: Vec<usize>,
    /// Those of them that hold for every key.
    pub(super) exact: Vec<usize>,
    /// The share of the entries that have these keys.
    pub(super) share: f64,
    /// How many keys or spans there are.
    pub(super) points: usize,
}

impl Default for IndexMatch {
    fn default() -> IndexMatch {
        let spec = KeySpec::default();
        IndexMatch { spec, used: Vec::new(), exact: Vec::new(), share: 1.0, points: 1 }
    }
}

impl IndexMatch {
    /// How good it is: unique keys first, then more equal columns, then a range.
    pub(super) fn score(&self) -> (bool, usize, usize) {
        let of = |spec: &KeySpec| {
            (spec.unique, spec.equal.len(), spec.range.as_ref().map_or(0, KeyRange::bounded_ends))
        };
        self.spec.union.iter().map(of).min().unwrap_or_else(|| of(&self.spec))
    }
}

/// What the conjuncts of a condition say of the columns of a table.
pub(super) struct Conditions<'g> {
    get: &'g Get,
    restrictions: Vec<Restriction>,
    /// The ORs among them by their numbers, with their arms.
    ors: Vec<(usize, Vec<Arm>)>,
}

/// An arm of an OR.
struct Arm {
    /// Its conjuncts are numbered from [`ARM_PARTS`] on.
    restrictions: Vec<Restriction>,
    conjuncts: usize,
}

/// Beyond the numbers of all conjuncts of a condition.
const ARM_PARTS: usize = usize::MAX / 2;

impl<'g> Conditions<'g> {
    pub(super) fn new(get: &'g Get, parts: &[Expr]) -> Conditions<'g> {
        let own: BTreeSet<ColId> = get.own_columns().into_iter().chain(get.row_key).collect();
        let mut found = restrictions(parts, &own, &|id| get.position(id), &get.table);

        let mut ors = Vec::new();
        for (part, expr) in parts.iter().enumerate() {
            if !matches!(expr.kind, ExprKind::Or(_)) {
                continue;
            }
            let arms = disjuncts(expr);
            let has_guard = arms.iter().flatten().any(|part| part.columns().is_disjoint(&own));
            let arms = arms.iter().map(|conjuncts| Arm::new(get, &own, conjuncts, has_guard));
            let Some(arms) = arms.collect::<Option<Vec<Arm>>>() else { continue };
            match as_list(part, &arms) {
                Some(list) => found.push(list),
                None => {
                    found.extend(leading_bound(part, &arms));
                    ors.push((part, arms));
                }
            }
        }
        Conditions { get, restrictions: found, ors }
    }

    /// The fewest keys of an index with these columns that hold all wanted rows.
    pub(super) fn keys(&self, columns: &[IndexColumn], unique: bool) -> IndexMatch {
        let all: Vec<&Restriction> = self.restrictions.iter().collect();
        let plain = match_index(self.get, columns, unique, &all);
        let unions =
            self.ors.iter().filter_map(|(part, arms)| self.union(*part, arms, columns, unique));

        // Where the table's rows were not counted, more columns are better.
        unions.fold(plain, |best, next| {
            let is_better = match self.get.rows() {
                Some(_) => next.share <= best.share,
                None => next.score() > best.score(),
            };

            // The keys of the arms lie within the bound that follows from their OR.
            let is_within = next.used.last().is_some_and(|or| best.used.contains(or));
            match (is_better || is_within) && !best.spec.is_point() {
                true => IndexMatch { share: next.share.min(best.share), ..next },
                false => best,
            }
        })
    }

    /// The keys of all arms of an OR, each together with the other conditions.
    fn union(
        &self,
        part: usize,
        arms: &[Arm],
        columns: &[IndexColumn],
        unique: bool,
    ) -> Option<IndexMatch> {
        let mut all = IndexMatch { share: 0.0, points: 0, ..IndexMatch::default() };
        let mut is_exact = true;
        for arm in arms {
            let both: Vec<&Restriction> =
                arm.restrictions.iter().chain(&self.restrictions).collect();
            let found = match_index(self.get, columns, unique, &both);
            all.points += found.points;
            let has_array = found.spec.equal.iter().any(|column| column.is_array);
            if found.used.iter().all(|used| *used < ARM_PARTS)
                || all.points > points_max(self.get.rows())
                || (has_array && arms.len() > COMBINED_ARMS_MAX)
            {
                return None;
            }

            is_exact &= (0..arm.conjuncts).all(|at| found.exact.contains(&(ARM_PARTS + at)));
            if all.spec.union.is_empty() {
                (all.used, all.exact) = (found.used.clone(), found.exact.clone());
            }
            all.used.retain(|used| *used < ARM_PARTS && found.used.contains(used));
            all.exact.retain(|exact| *exact < ARM_PARTS && found.exact.contains(exact));
            all.share = (all.share + found.share).min(1.0);
            all.spec.union.push(found.spec);
        }

        all.spec.unique = all.spec.union.iter().all(|arm| arm.unique);
        all.used.retain(|used| *used != part);
        all.used.push(part);
        all.exact.extend(is_exact.then_some(part));
        Some(all)
    }

    /// What follows for all rows that satisfy the conditions.
    pub(super) fn facts(&self) -> ColumnFacts {
        let mut facts = ColumnFacts::default();
        for restriction in &self.restrictions {
            let id = self.get.table.columns[restriction.position].id;
            if matches!(&restriction.test, Test::Equal(values) | Test::Same(values) if values.len() == 1)
                && restriction.rules.is_none()
            {
                facts.constant.push(id);
            }
            if !matches!(restriction.test, Test::Same(_)) {
                facts.not_null.push(id);
            }
        }

        facts.movable_nulls = movable_nulls(self.get, &facts.constant);
        facts
    }
}

impl Arm {
    /// `None` if it restricts no column. `has_guard`: a part of the OR is not about the table's rows.
    fn new(get: &Get, own: &BTreeSet<ColId>, conjuncts: &[&Expr], has_guard: bool) -> Option<Arm> {
        let mut found =
            restrictions(conjuncts.iter().copied(), own, &|id| get.position(id), &get.table);
        found.retain(|restriction| is_unguarded(&restriction.test, has_guard));
        found.iter_mut().for_each(|restriction| restriction.part += ARM_PARTS);
        (!found.is_empty()).then_some(Arm { restrictions: found, conjuncts: conjuncts.len() })
    }
}

/// Keys are computed before any row is read, but an arm may guard its value against an error:
/// `t.n <> 0 AND id = 10 / t.n`. Arithmetic on times, as in `now() - interval '1 day'`, needs no guard.
fn needs_guard(node: &Expr) -> bool {
    let is_time = matches!(node.ty.oid, oid::DATE | oid::TIMESTAMP | oid::TIMESTAMPTZ);
    let is_arithmetic = is_time && matches!(node.kind, ExprKind::Call(Callee::Operator(_), _));
    let is_call_without_arguments =
        matches!(&node.kind, ExprKind::Call(_, args) if args.is_empty());
    leaks(node) && !is_arithmetic && !is_call_without_arguments
}

fn is_unguarded(test: &Test, has_guard: bool) -> bool {
    let values = match test {
        Test::Equal(values) | Test::Same(values) => &values[..],
        Test::EqualAny(value) | Test::Low(value, _) | Test::High(value, _) => {
            std::slice::from_ref(value)
        }
        Test::Present => &[],
    };
    let is_plain = |value: &Expr| !has_guard && !value.waits() && value.columns().is_empty();
    values.iter().all(|value| is_plain(value) || !value.any(&needs_guard))
}

/// The arms of a condition as lists of conjuncts. Of several ORs in an AND only the last is taken apart, so
/// there are no more arms than the condition has nodes.
fn disjuncts(condition: &Expr) -> Vec<Vec<&Expr>> {
    deep(|| match &condition.kind {
        ExprKind::Or(arms) => arms.iter().flat_map(disjuncts).collect(),
        ExprKind::And(parts) => {
            let mut others: Vec<&Expr> = parts.iter().collect();
            let Some(at) = others.iter().rposition(|part| matches!(part.kind, ExprKind::Or(_)))
            else {
                return vec![others];
            };
            let arms = disjuncts(others.remove(at));
            arms.into_iter().map(|arm| [&others[..], &arm[..]].concat()).collect()
        }
        _ => vec![vec![condition]],
    })
}

/// An OR of equalities on one column as a list, which combines with the lists of other columns.
fn as_list(part: usize, arms: &[Arm]) -> Option<Restriction> {
    let Restriction { position, rules, .. } = arms.first()?.restrictions[0];
    let mut all = Vec::with_capacity(arms.len());
    for arm in arms {
        match &arm.restrictions[..] {
            [
                Restriction {
                    position: own,
                    test: Test::Equal(values),
                    rules: same,
                    is_exact: true,
                    ..
                },
            ] if *own == position && *same == rules && arm.conjuncts == 1 => {
                all.extend(values.iter().cloned());
            }
            _ => return None,
        }
    }

    Some(Restriction { part, position, test: Test::Equal(all), is_exact: true, rules })
}

/// `a >= 1` follows from `(a, b) > (1, 2)`. It narrows the keys of a second OR, as between two rows.
fn leading_bound(part: usize, arms: &[Arm]) -> Option<Restriction> {
    let (first, others) = arms.split_first()?;
    let Restriction { position, test, rules, .. } = &first.restrictions[0];
    let (value, test) = match test {
        Test::Low(value, _) => (value, Test::Low(value.clone(), true)),
        Test::High(value, _) => (value, Test::High(value.clone(), true)),
        _ => return None,
    };

    let is_equal = |r: &Restriction| {
        let is_same = |own: &Expr| match (own.as_const(), value.as_const()) {
            // A constant that a locale compares has the type of its rules.
            (Some(a), Some(b)) if rules.is_some() => a == b,
            _ => same_expr(own.without_label(), value.without_label()),
        };
        r.position == *position
            && (r.rules.is_none() || r.rules == *rules)
            && matches!(&r.test, Test::Equal(own) if own.len() == 1 && is_same(&own[0]))
    };
    let follows = others.iter().all(|arm| arm.restrictions.iter().any(is_equal));
    follows.then_some(Restriction {
        part,
        position: *position,
        test,
        is_exact: false,
        rules: *rules,
    })
}

/// Matches restrictions with the columns of an index.
fn match_index(
    get: &Get,
    columns: &[IndexColumn],
    unique: bool,
    restrictions: &[&Restriction],
) -> IndexMatch {
    let (mut spec, mut used, mut points) = (KeySpec::default(), Vec::new(), 1usize);

    // An index helps up to the first column that has no equality.
    for column in columns {
        let Some(position) = get.table.position(column.column) else { break };
        let (ty, direction) = (column.key_type(get.table.columns[position].ty), column.direction);
        let here =
            || restrictions.iter().copied().filter(|r| r.position == position && r.suits(column));

        // Of several restrictions, the first one counts that does not list too many keys.
        let equal = here().find_map(|restriction| {
            let more = points.saturating_mul(listed(&restriction.test)?);
            (more <= points_max(get.rows())).then_some((restriction, more))
        });
        if let Some((restriction, more)) = equal {
            points = more;
            used.push(restriction);
            spec.equal.push(key_column(&restriction.test, ty, direction));
            continue;
        }

        // Behind a range, the next columns narrow the span no further.
        spec.range = range(here(), ty, direction, &mut used);
        break;
    }

    // Only a key with all its columns names a single row, and many rows may have a NULL.
    let has_null = spec.equal.iter().any(|column| column.null_matches);
    spec.limit = key_limit(get, &used[..spec.equal.len()]);
    spec.unique = unique && spec.equal.len() == columns.len() && !has_null && spec.limit.is_none();

    let certain = &used[..spec.limit.map_or(used.len(), |limit| limit.columns)];
    IndexMatch {
        spec,
        exact: certain.iter().filter(|r| r.is_exact).map(|r| r.part).collect(),
        share: restriction_selectivity(get, used.iter().copied(), EXPECTED_PART),
        used: used.iter().map(|r| r.part).collect(),
        points,
    }
}

/// The limit for the equalities of leading columns, if they have several lists and not all lengths are known.
fn key_limit(get: &Get, equal: &[&Restriction]) -> Option<KeyLimit> {
    let is_open =
        |r: &&Restriction| matches!(&r.test, Test::EqualAny(array) if array.as_const().is_none());
    let mut lists = (0..equal.len()).filter(|at| {
        is_open(&equal[*at]) || listed(&equal[*at].test).is_some_and(|count| count > 1)
    });

    let columns = lists.nth(1).filter(|_| equal.iter().any(is_open))?;
    Some(KeyLimit { columns, keys: points_max(get.rows()).min(POINTS_OF_ARRAYS) })
}

/// How many keys may be listed for a table with so many rows.
fn points_max(rows: Option<u64>) -> usize {
    match rows {
        None => POINTS_OF_UNKNOWN,
        Some(rows) => POINTS_MAX.max((rows / ROWS_PER_POINT) as usize),
    }
}

/// How many values a test lists, as far as that is known; `None` for bounds.
fn listed(test: &Test) -> Option<usize> {
    match test {
        Test::Equal(values) | Test::Same(values) => Some(values.len()),
        Test::EqualAny(Expr { kind: ExprKind::Const(Datum::Array(array)), .. }) => {
            Some(array.values.len())
        }
        Test::EqualAny(_) => Some(1),
        Test::Present | Test::Low(..) | Test::High(..) => None,
    }
}

fn key_column(test: &Test, ty: SqlType, direction: Direction) -> KeyColumn {
    let values = match test {
        Test::Equal(values) | Test::Same(values) => values.clone(),
        Test::EqualAny(array) => vec![array.clone()],
        Test::Present | Test::Low(..) | Test::High(..) => Vec::new(),
    };
    let (is_array, null_matches) =
        (matches!(test, Test::EqualAny(_)), matches!(test, Test::Same(_)));
    KeyColumn { ty, direction, values, is_array, null_matches }
}

fn range<'r>(
    here: impl Iterator<Item = &'r Restriction>,
    ty: SqlType,
    direction: Direction,
    used: &mut Vec<&'r Restriction>,
) -> Option<KeyRange> {
    let (mut out, before) =
        (KeyRange { ty, direction, low: Vec::new(), high: Vec::new() }, used.len());
    for restriction in here {
        match &restriction.test {
            Test::Low(value, inclusive) => out.low.push((value.clone(), *inclusive)),
            Test::High(value, inclusive) => out.high.push((value.clone(), *inclusive)),
            Test::Present => {}
            _ => continue,
        }
        used.push(restriction);
    }
    (used.len() > before).then_some(out)
}

impl PhysicalPlanner<'_> {
    /// Lowers the expressions of keys over a layout (that of the left side of a lookup join, or
    /// nothing).
    pub(super) fn lower_keys(&mut self, mut spec: KeySpec, layout: &[ColId]) -> SqlResult<KeySpec> {
        for column in spec.equal.iter_mut().chain(&mut spec.row) {
            let values = std::mem::take(&mut column.values);
            column.values = self.exprs(values, layout)?;
        }
        for arm in &mut spec.union {
            *arm = self.lower_keys(std::mem::take(arm), layout)?;
        }

        if let Some(range) = &mut spec.range {
            for (value, _) in range.low.iter_mut().chain(&mut range.high) {
                let old = std::mem::replace(value, Expr::bool(true));
                *value = self.expr(old, layout)?;
            }
        }
        Ok(spec)
    }
}
