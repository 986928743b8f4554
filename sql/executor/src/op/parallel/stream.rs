//! The operators of a stage that is being put together, and how its rows are divided among its tasks.

use super::message::Input;
use crate::pushdown::stage::encode_input;
use base::codec::Blob;
use base::colocation::LeadingColumn;
use base::layout::{PRIMARY_INDEX, index_prefix};
use base::{Key, Span};
use plan::expr::{Expr, ExprKind};
use plan::logical::JoinKind;
use plan::physical::{HashJoin, Scan};
use schema::colocation::leading_column;
use std::collections::BTreeMap;
use types::{SqlType, oid};

/// A task that joins in place reads from all inputs of an append, so there must not be many.
pub(super) const ALIGNED_INPUTS_MAX: usize = 32;

/// Rows that tasks compute.
#[derive(Clone)]
pub(super) struct Stream {
    /// In postfix order.
    pub(super) operators: Vec<StageOperator>,
    pub(super) layout: Layout,
    /// The columns by which rows are divided, or could be; each as the slots that hold its value.
    pub(super) keys: Vec<Vec<usize>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Layout {
    /// A task reads any part of one scan. `keys` are the first columns of the indexes.
    Spans,
    /// A task reads one interval of `keys` in all scans.
    Aligned,
    /// A task reads the partition of one hash of `keys` in all exchanges.
    Hashed,
}

#[derive(Clone)]
pub(super) struct StageOperator {
    pub(super) code: Blob,
    /// The number of the plan's operator that it stands for.
    pub(super) origin: Option<usize>,
    pub(super) role: Role,
}

/// What the gateway has to know of an operator.
#[derive(Clone)]
pub(super) enum Role {
    Other,
    Scan(Box<ScanInput>),
    /// It reads the stage with this number.
    Exchange(usize),
    /// A hash join whose inner side is this output of the gateway.
    Broadcast(u64),
    /// A lookup join: its inner side, and the number of that in the plan.
    Lookup(Box<Scan>, usize),
}

#[derive(Clone)]
pub(super) struct ScanInput {
    pub(super) scan: Scan,
    pub(super) spans: Vec<Span>,
    pub(super) rows: f64,
    /// Its keys decide where tasks begin.
    pub(super) is_driver: bool,
    columns: Vec<LeadingColumn>,
}

impl ScanInput {
    fn prefix(&self) -> Vec<u8> {
        index_prefix(self.scan.table.storage_id, self.scan.index)
    }

    /// The values of the first columns of a key or bound; `None` if it lies in another index.
    fn values(&self, key: &Key, width: usize) -> Option<Vec<Key>> {
        let (mut rest, mut values) = (key.strip_prefix(&self.prefix()[..])?, Vec::new());
        for column in &self.columns[..width] {
            if rest.is_empty() {
                break;
            }
            let value = column.value(rest);
            rest = rest.get(column.bound(Vec::new(), &value).len()..).unwrap_or_default();
            values.push(value);
        }
        Some(values)
    }

    /// The bound in front of its rows with these values.
    fn bound(&self, values: &[Key]) -> Key {
        let mut bound = Key::from(self.prefix());
        for (column, value) in self.columns.iter().zip(values) {
            bound = column.bound(bound.to_vec(), value);

            // No row has a value that does not fit the column, so later columns do not matter.
            if *value == Key::max() || column.value(&column.bound(Vec::new(), value)) != *value {
                break;
            }
        }
        bound
    }

    /// Its spans between each two of some ascending bounds, and on both sides of them.
    fn parts(&self, bounds: impl Iterator<Item = Key>) -> impl Iterator<Item = Vec<Span>> {
        let mut start = Key::MIN;
        bounds.chain([Key::max()]).map(move |end| {
            assert!(start <= end, "the bounds of tasks ascend");
            let part = Span::new(std::mem::replace(&mut start, end.clone()), end);
            self.spans
                .iter()
                .map(|span| span.intersect(&part))
                .filter(|span| !span.is_empty())
                .collect()
        })
    }
}

/// The first columns of a scan's index, as far as the keys of other indexes can be cut at the same values.
fn index_columns(scan: &Scan) -> Vec<LeadingColumn> {
    let table = &scan.table;
    let columns = match table.index(scan.index) {
        _ if table.buckets(scan.index) > 0 => &[][..],
        _ if scan.index == PRIMARY_INDEX && !table.has_former_key => &table.key[..],
        index => index.map_or(&[][..], |index| &index.columns[..]),
    };
    let columns = columns.iter().map_while(|key| leading_column(key, table.column(key.column)?.ty));
    columns.take_while(|column| !column.is_descending).collect()
}

/// For each of those columns, the slots of the scan's output that hold it.
pub(super) fn scan_keys(scan: &Scan) -> Vec<Vec<usize>> {
    let sources: Vec<Option<usize>> = match &scan.partial {
        Some(partial) => partial.groups.iter().map(plain_slot).collect(),
        None => scan.emit.iter().copied().map(Some).collect(),
    };
    let id = |slot: usize| Some(scan.columns.get(sources[slot]?)?.id);
    let slots = |key: &LeadingColumn| {
        (0..sources.len()).filter(|slot| id(*slot) == Some(key.column)).collect()
    };
    index_columns(scan).iter().map(slots).collect()
}

/// The slot that an expression passes on. A cast counts if values are equal before it exactly when they are behind it.
pub(super) fn plain_slot(expr: &Expr) -> Option<usize> {
    let family = |ty: SqlType| match ty.oid {
        oid::INT2 | oid::INT4 | oid::INT8 => Some(oid::INT8),
        oid::TEXT | oid::VARCHAR => Some(oid::TEXT),
        _ => None,
    };
    match &expr.kind {
        ExprKind::Cast { arg, .. } if expr.ty.typmod < 0 && family(arg.ty)? == family(expr.ty)? => {
            plain_slot(arg)
        }
        _ => expr.as_slot(),
    }
}

fn holds(slots: &[usize], expr: &Expr) -> bool {
    plain_slot(expr).is_some_and(|slot| slots.contains(&slot))
}

impl Stream {
    fn leaf(
        code: Blob,
        origin: Option<usize>,
        role: Role,
        layout: Layout,
        keys: Vec<Vec<usize>>,
    ) -> Stream {
        Stream { operators: vec![StageOperator { code, origin, role }], layout, keys }
    }

    /// No rows, and so no tasks.
    pub(super) fn empty(types: &[SqlType]) -> Stream {
        Stream::leaf(encode_input(types).into(), None, Role::Other, Layout::Spans, Vec::new())
    }

    /// True if none of its operators brings rows in.
    pub(super) fn is_empty(&self) -> bool {
        matches!(self.layout, Layout::Spans)
            && self.operators.iter().all(|own| matches!(own.role, Role::Other))
    }

    pub(super) fn of_scan(
        code: Blob,
        id: usize,
        scan: &Scan,
        spans: Vec<Span>,
        rows: f64,
    ) -> Stream {
        let input = ScanInput {
            scan: scan.clone(),
            spans,
            rows,
            is_driver: true,
            columns: index_columns(scan),
        };
        Stream::leaf(code, Some(id), Role::Scan(Box::new(input)), Layout::Spans, scan_keys(scan))
    }

    /// The rows that a stage has divided by these keys.
    pub(super) fn of_exchange(stage: usize, types: &[SqlType], keys: &[Expr]) -> Stream {
        let keys = keys.iter().map(|key| Vec::from_iter(plain_slot(key))).collect();
        Stream::leaf(encode_input(types).into(), None, Role::Exchange(stage), Layout::Hashed, keys)
    }

    pub(super) fn push(&mut self, code: Blob, origin: Option<usize>, role: Role) {
        self.operators.push(StageOperator { code, origin, role });
    }

    /// With the places of their operators.
    pub(super) fn scans(&self) -> impl Iterator<Item = (usize, &ScanInput)> {
        self.operators.iter().enumerate().filter_map(|(at, operator)| match &operator.role {
            Role::Scan(input) => Some((at, &**input)),
            _ => None,
        })
    }

    pub(super) fn drivers(&self) -> impl Iterator<Item = &ScanInput> {
        self.scans().map(|(_, input)| input).filter(|input| input.is_driver)
    }

    pub(super) fn driver_rows(&self) -> f64 {
        self.drivers().map(|input| input.rows).sum()
    }

    /// Its rows become these expressions.
    pub(super) fn project(&mut self, exprs: &[Expr]) {
        for slots in &mut self.keys {
            *slots = (0..exprs.len()).filter(|at| holds(slots, &exprs[*at])).collect();
        }
    }

    /// Takes the operators of the next input of an append. Both are plain scans.
    pub(super) fn append(&mut self, other: Stream) {
        self.keys.truncate(self.comparable_keys(&other));
        for (slots, others) in self.keys.iter_mut().zip(&other.keys) {
            slots.retain(|slot| others.contains(slot));
        }
        self.operators.extend(other.operators);
    }

    /// Takes the operators of the inner side of a join, which is divided alike or has no keys.
    pub(super) fn join(&mut self, join: &HashJoin, mut right: Stream) {
        let (width, kind) = (join.left.types.len(), join.kind);
        for (at, slots) in self.keys.iter_mut().enumerate() {
            let equal =
                join.left_keys.iter().zip(&join.right_keys).filter(|(left, _)| holds(slots, left));
            let mut others: Vec<usize> = equal.filter_map(|(_, right)| plain_slot(right)).collect();
            others.extend(right.keys.get(at).into_iter().flatten());

            // NULLs that an outer join adds turn up in any task.
            let is_key = |slot: usize| match slot.checked_sub(width) {
                None => slots.contains(&slot) && !matches!(kind, JoinKind::Right | JoinKind::Full),
                Some(slot) => others.contains(&slot) && kind == JoinKind::Inner,
            };
            *slots = (0..join.emit.len()).filter(|at| is_key(join.emit[*at])).collect();
        }

        let smaller =
            if self.driver_rows() < right.driver_rows() { &mut *self } else { &mut right };
        for operator in &mut smaller.operators {
            if let Role::Scan(input) = &mut operator.role {
                input.is_driver = false;
            }
        }
        self.operators.extend(right.operators);
    }

    /// How many of the first keys of both are in one order.
    fn comparable_keys(&self, other: &Stream) -> usize {
        let Some(((_, own), (_, others))) = self.scans().next().zip(other.scans().next()) else {
            return 0;
        };
        let columns =
            own.columns.iter().zip(&others.columns).take(self.keys.len().min(other.keys.len()));
        columns.take_while(|(a, b)| a.family == b.family).count()
    }

    /// How many of the first columns of both sides' indexes a join equates.
    pub(super) fn joined_keys(&self, join: &HashJoin, right: &Stream) -> usize {
        let is_equated = |at: &usize| {
            let mut pairs = join.left_keys.iter().zip(&join.right_keys);
            pairs.any(|(a, b)| holds(&self.keys[*at], a) && holds(&right.keys[*at], b))
        };
        (0..self.comparable_keys(right)).take_while(is_equated).count()
    }

    /// How many of its first keys are among some expressions.
    pub(super) fn keys_among(&self, exprs: &[Expr]) -> usize {
        self.keys.iter().take_while(|slots| exprs.iter().any(|expr| holds(slots, expr))).count()
    }

    pub(super) fn is_hashed_by(&self, keys: &[Expr]) -> bool {
        self.layout == Layout::Hashed
            && self.keys.len() == keys.len()
            && self.keys.iter().zip(keys).all(|(slots, key)| holds(slots, key))
    }

    /// Rows that agree in so many keys have to meet in one task.
    pub(super) fn align(&mut self, width: usize) {
        self.keys.truncate(width);
        self.layout = Layout::Aligned;
    }

    /// The different values of so many keys at some cuts of its drivers, ascending.
    pub(super) fn cut_values(&self, cuts: &[Key], width: usize) -> Vec<Vec<Key>> {
        let values =
            cuts.iter().filter_map(|cut| self.drivers().find_map(|input| input.values(cut, width)));
        let mut values: Vec<_> = values.collect();
        values.sort();
        values.dedup();
        values
    }

    /// The spans of each task, given ascending cuts of its drivers.
    pub(super) fn divide(&self, cuts: &[Key]) -> Vec<Vec<(usize, Input)>> {
        let values =
            (self.layout == Layout::Aligned).then(|| self.cut_values(cuts, self.keys.len()));
        let mut scans: Vec<_> = self.scans().collect();
        // A task runs near its first input.
        scans.sort_by_key(|(_, input)| !input.is_driver);

        let mut tasks: BTreeMap<(usize, usize), Vec<(usize, Input)>> = BTreeMap::new();
        for (at, input) in scans {
            let prefix = input.prefix();
            let (group, bounds): (usize, Vec<Key>) = match &values {
                Some(values) => (0, values.iter().map(|values| input.bound(values)).collect()),
                None => (at, cuts.iter().filter(|cut| cut.starts_with(&prefix)).cloned().collect()),
            };
            for (part, spans) in
                input.parts(bounds.into_iter()).enumerate().filter(|(_, spans)| !spans.is_empty())
            {
                tasks.entry((group, part)).or_default().push((at, Input::Spans(spans)));
            }
        }
        tasks.into_values().collect()
    }
}
