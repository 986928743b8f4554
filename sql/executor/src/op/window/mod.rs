//! Window functions: rows are sorted by partition and order, then each row looks at its frame.
//!
//! Calls with the same partitions and order are a stage. A stage sorts the rows that the one before has
//! left, and adds a column for each of its calls.

mod frame;
mod function;
mod moving;
mod streaming;
mod volatile;

use super::scan::is_of_value;
use super::{Operator, Step, mismatch};
use crate::errors::ExecResult;
use crate::sort::key;
use crate::spill::{Sorter, SorterOutput};
use crate::state::{Cx, State};
use frame::RangeKeys;
use function::{Numbers, only_counts};
use functions::vector::Vector;
use plan::batch::{BATCH_ROWS, Batch, null_column};
use plan::eval::values::integer;
use plan::eval::{BatchRow, Env, eval_batch, eval_row};
use plan::expr::equal::same_expr;
use plan::expr::{Expr, ExprKind};
use plan::logical::{FrameBound, FrameUnit, WindowFunction};
use plan::physical::{Op, PhysicalPlan, SortSlot, WindowNode};
use std::ops::Range;
use std::sync::Arc;
use streaming::Stream;
use types::{Datum, SqlError, SqlResult, SqlType};
use volatile::{VolatileCalls, is_stepwise};

/// Bytes that a row needs beside its values while its partition is in work.
const ROW_BYTES: usize = 40;

/// A running window operator.
pub(super) struct WindowOp {
    input: Box<dyn Operator>,
    /// The last stage, once the rows have gone through the others.
    last: Option<Stage>,
    /// In place of stages, for an input that is sorted already.
    counter: Option<Counter>,
    /// The same for calls that do more than count.
    stream: Option<Stream>,
    /// The run condition holds for no later row.
    is_past_bound: bool,
}

/// Numbers sorted rows. It needs only the row before, so partitions take no memory.
struct Counter {
    order: Order,
    last_key: Option<(Vec<u8>, usize)>,
    numbers: Numbers,
}

impl Counter {
    fn new(order: Order) -> Counter {
        Counter { order, last_key: None, numbers: Numbers::default() }
    }

    fn numbered(&mut self, calls: &[WindowNode], mut batch: Batch) -> SqlResult<Batch> {
        let mut begins = Vec::with_capacity(batch.rows);
        note_begins(&self.order, &mut self.last_key, &batch, &mut begins)?;
        batch.columns.truncate(self.order.width);
        batch.columns.extend(self.numbers.next(calls, &begins));
        Ok(batch)
    }
}

impl WindowOp {
    pub(super) fn new(input: Box<dyn Operator>) -> WindowOp {
        WindowOp { input, last: None, counter: None, stream: None, is_past_bound: false }
    }
}

impl Step for WindowOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Window { run_condition, .. } = &node.op else { return mismatch() };
        if self.is_past_bound {
            return Ok(None);
        }
        let Some(batch) = self.next_batch(node, cx).await? else { return Ok(None) };

        if let (Some((slot, bound)), Some(last)) =
            (run_condition.as_deref(), batch.rows.checked_sub(1))
        {
            let bound = cx.evaluate(|env| plan::eval::eval_scalar(bound, env)).await?;
            self.is_past_bound = integer(&batch.columns[*slot].get(last)) > integer(&bound);
        }
        Ok(Some(batch))
    }
}

impl WindowOp {
    async fn next_batch(
        &mut self,
        node: &PhysicalPlan,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Batch>> {
        let Op::Window { input, calls, is_sorted, .. } = &node.op else { return mismatch() };
        if *is_sorted && !calls.iter().all(only_counts) {
            let stream =
                self.stream.get_or_insert_with(|| Stream::new(Order::new(&calls[0], &input.types)));
            return stream.next(calls, &mut self.input, input, cx).await;
        }
        if *is_sorted {
            let Some(batch) = self.input.next(input, cx).await? else { return Ok(None) };
            let counter = self
                .counter
                .get_or_insert_with(|| Counter::new(Order::new(&calls[0], &input.types)));
            return Ok(Some(counter.numbered(calls, batch)?));
        }

        if self.last.is_none() {
            self.last = self.run_stages(node, input, calls, cx).await?;
        }
        let Some(last) = &mut self.last else { return mismatch() };
        let is_single = cx.state.is_paced(node.id) || cx.state.plan.row_by_row;
        last.next(calls, is_single, cx).await
    }

    async fn run_stages(
        &mut self,
        node: &PhysicalPlan,
        input: &PhysicalPlan,
        calls: &[WindowNode],
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Stage>> {
        let mut types = input.types.clone();
        let mut last: Option<Stage> = None;
        let mut from = 0;
        while from < calls.len() {
            // Calls with the same order share one sort.
            let same = calls[from..].iter().take_while(|call| is_same_order(&calls[from], call));
            let to = from + same.count();
            let order = Order::new(&calls[from], &types);
            let mut sorter = Sorter::new(order.types.clone(), order.keys.clone(), None);

            loop {
                let batch = match &mut last {
                    None => self.input.next(input, cx).await?,
                    Some(stage) => stage.next(calls, false, cx).await?,
                };
                let Some(batch) = batch else { break };
                let batch = order.with_keys(&calls[from], batch, &cx.state.env())?;
                sorter.push(batch, cx.state).await?;
            }

            // The next stage gets the values of this one as further columns.
            types.extend(calls[from..to].iter().map(|call| call.ty));
            let rows = sorter.finish(Some(node.id), cx.state).await?;

            let counter =
                calls[from..to].iter().all(only_counts).then(|| Counter::new(order.clone()));
            last = Some(Stage::new(from..to, order, rows, counter));
            from = to;
        }
        Ok(last)
    }
}

/// Sorted rows that get the values of some calls, as many partitions at a time as are read together.
struct Stage {
    /// Places of the calls.
    calls: Range<usize>,
    order: Order,
    rows: SorterOutput,
    /// The keys of the last row that was read, and where those of the partition end.
    last_key: Option<(Vec<u8>, usize)>,
    /// Rows of the next partitions, and how each begins.
    next: Vec<Batch>,
    begins: Vec<Boundary>,
    /// Rows with their values, and how many of them have been given.
    ready: Batch,
    given: usize,
    /// Bytes of the rows in work, which are charged.
    held: usize,
    /// Set if the calls only count rows.
    counter: Option<Counter>,
    /// Set if `ready` lacks the values of stepwise calls.
    volatile: Option<VolatileCalls>,
    failure: Option<Failure>,
}

impl Stage {
    fn new(
        calls: Range<usize>,
        order: Order,
        rows: SorterOutput,
        counter: Option<Counter>,
    ) -> Stage {
        Stage {
            calls,
            order,
            rows,

            last_key: None,
            next: Vec::new(),
            begins: Vec::new(),
            ready: Batch::default(),
            given: 0,
            held: 0,
            counter,
            volatile: None,
            failure: None,
        }
    }

    async fn next(
        &mut self,
        calls: &[WindowNode],
        is_single: bool,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Batch>> {
        let (calls, state) = (&calls[self.calls.clone()], &mut *cx.state);

        // Calls that only count need no whole partition.
        if let Some(counter) = &mut self.counter {
            let batch = self.rows.next(&self.order.types, state).await?;
            return Ok(batch.map(|batch| counter.numbered(calls, batch)).transpose()?);
        }

        if self.given == self.ready.rows && self.failure.is_none() {
            let Some((mut rows, begins)) = self.partitions(state).await? else { return Ok(None) };
            let values;
            (values, self.failure) = compute_all(calls, &rows, &begins, rows.rows, &state.env())?;
            self.volatile = calls.iter().any(is_stepwise).then(|| VolatileCalls::new(begins));

            // The columns behind these were added for the sort alone.
            rows.columns.truncate(self.order.width);
            rows.columns.extend(values);
            (self.ready, self.given) = (rows, 0);
        }

        let most = if is_single && self.volatile.is_some() { 1 } else { BATCH_ROWS };
        let end = Failure::end(&mut self.failure, self.given..self.ready.rows)?;
        let mut batch = self.ready.slice(self.given, most.min(end - self.given));
        if let Some(volatile) = &mut self.volatile {
            batch = Box::pin(volatile.fill(calls, &self.ready, self.given, batch, cx)).await?;
        }
        self.given += batch.rows;
        Ok(Some(batch))
    }

    /// The next rows, up to the end of a partition.
    async fn partitions(
        &mut self,
        state: &mut State,
    ) -> ExecResult<Option<(Batch, Vec<Boundary>)>> {
        // The rows before were given out, so their memory is free.
        self.ready = Batch::default();
        state.release(std::mem::take(&mut self.held));

        while let Some(batch) = self.rows.next(&self.order.types, state).await? {
            let known = self.begins.len();
            note_begins(&self.order, &mut self.last_key, &batch, &mut self.begins)?;
            let bytes = batch.memory() + batch.rows * ROW_BYTES;
            state.charge(bytes)?;
            self.held += bytes;

            // What is in front of the last partition is complete.
            let new = &self.begins[known..];
            let last = new.iter().rposition(|begins| *begins == Boundary::Partition);
            let Some(end) = last.map(|at| known + at).filter(|end| *end > 0) else {
                self.next.push(batch);
                continue;
            };
            let begun = self.begins.split_off(end);
            let rest = batch.slice_from(end - known);
            self.next.push(batch.slice(0, end - known));
            let complete = std::mem::replace(&mut self.next, vec![rest]);
            let begins = std::mem::replace(&mut self.begins, begun);
            return Ok(Some((Batch::chained(complete), begins)));
        }

        // The last partition ends with the input.
        let rows = Batch::chained(std::mem::take(&mut self.next));
        Ok((rows.rows > 0).then(|| (rows, std::mem::take(&mut self.begins))))
    }
}

// By what the rows of a stage are sorted, and where their partitions begin.

/// Both windows have the same partitions in the same order.
fn is_same_order(a: &WindowNode, b: &WindowNode) -> bool {
    a.partition.len() == b.partition.len()
        && a.order.len() == b.order.len()
        && a.partition.iter().zip(&b.partition).all(|(a, b)| same_expr(a, b))
        && a.order.iter().zip(&b.order).all(|(a, b)| is_same_key(a, b))
}

/// Both keys sort by the same expression, in the same direction, with NULLs at the same end.
fn is_same_key(a: &(Expr, bool, bool), b: &(Expr, bool, bool)) -> bool {
    same_expr(&a.0, &b.0) && (a.1, a.2) == (b.1, b.2)
}

/// By what the rows of a stage are sorted.
#[derive(Clone)]
struct Order {
    /// How many columns the rows have without those for keys.
    width: usize,
    /// Types of all columns.
    types: Vec<SqlType>,
    /// First those of the partition, then those of ORDER BY.
    keys: Vec<SortSlot>,
    partition_keys: usize,
}

impl Order {
    fn new(call: &WindowNode, columns: &[SqlType]) -> Order {
        let mut types = columns.to_vec();
        let mut keys = Vec::with_capacity(call.partition.len() + call.order.len());
        for (expr, desc, nulls_first) in call.sort_keys() {
            // What is no column yet becomes one.
            let slot = match expr.kind {
                ExprKind::Slot(slot) => slot,
                _ => {
                    types.push(expr.ty);
                    types.len() - 1
                }
            };
            keys.push(SortSlot { slot, desc, nulls_first, ty: expr.ty });
        }
        Order { width: columns.len(), types, keys, partition_keys: call.partition.len() }
    }

    fn with_keys(&self, call: &WindowNode, mut batch: Batch, env: &Env<'_>) -> SqlResult<Batch> {
        for (expr, ..) in call.sort_keys() {
            // `ORDER BY a + b` needs a column for its values while the rows are sorted.
            if !matches!(expr.kind, ExprKind::Slot(_)) {
                let column = eval_batch(expr, &batch, env)?;
                batch.columns.push(column);
            }
        }
        Ok(batch)
    }

    /// Appends the keys of a row; answers where those of the partition end.
    fn put_keys(&self, batch: &Batch, row: usize, out: &mut Vec<u8>) -> SqlResult<usize> {
        let (partition, order) = self.keys.split_at(self.partition_keys);
        key::put_row(batch, row, partition, out)?;
        let partition_end = out.len();
        key::put_row(batch, row, order, out)?;
        Ok(partition_end)
    }
}

/// Compares each row with the one before it, whose key is in `last_key`.
fn note_begins(
    order: &Order,
    last_key: &mut Option<(Vec<u8>, usize)>,
    batch: &Batch,
    out: &mut Vec<Boundary>,
) -> SqlResult<()> {
    let mut key = Vec::new();
    for row in 0..batch.rows {
        key.clear();
        let end = order.put_keys(batch, row, &mut key)?;

        // The key begins with the partition. Where that is equal, the rest tells whether the rows
        // are peers.
        let (begins, mut last) = match last_key.take() {
            None => (Boundary::Partition, Vec::new()),
            Some((last, last_end)) if last[..last_end] != key[..end] => (Boundary::Partition, last),
            Some((last, _)) if last != key => (Boundary::Peers, last),
            Some((last, _)) => (Boundary::Nothing, last),
        };

        out.push(begins);

        // The buffer of the old key serves the next row.
        std::mem::swap(&mut last, &mut key);
        *last_key = Some((last, end));
    }
    Ok(())
}

// Partitions: their rows, and which of these are equal in ORDER BY.

/// How a row differs from the one before it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Boundary {
    /// They are peers: equal in ORDER BY.
    Nothing,
    /// The first of its peers.
    Peers,
    /// The first of its partition.
    Partition,
}

/// One partition: sorted rows, and for each the bounds of its peers.
struct Partition<'a> {
    call: &'a WindowNode,
    /// Rows of several partitions.
    rows: &'a Batch,
    /// Where this one begins, and how many rows it has.
    first: usize,
    count: usize,
    peers: Vec<(usize, usize)>,
    /// Number of each row's peer group.
    groups: Vec<usize>,
    /// For RANGE frames with an offset.
    range: Option<RangeKeys>,
}

/// The first row that has no value. Its error waits until that row is read, which a LIMIT may prevent.
struct Failure {
    row: usize,
    error: SqlError,
}

impl Failure {
    /// Where those of some rows end that can be given; the error if it is the first one's.
    fn end(failure: &mut Option<Failure>, rows: Range<usize>) -> SqlResult<usize> {
        match failure.take_if(|own| own.row <= rows.start) {
            Some(own) => Err(own.error),
            None => Ok(failure.as_ref().map_or(rows.end, |own| own.row)),
        }
    }
}

/// A column for each call, with values for the first `wanted` of some sorted rows. Stepwise calls get NULLs.
fn compute_all(
    calls: &[WindowNode],
    rows: &Batch,
    begins: &[Boundary],
    wanted: usize,
    env: &Env<'_>,
) -> ExecResult<(Vec<Arc<Vector>>, Option<Failure>)> {
    let (mut columns, mut failure) = (Vec::with_capacity(calls.len()), None::<Failure>);
    for call in calls {
        if is_stepwise(call) {
            columns.push(null_column(wanted));
            continue;
        }

        let mut out = Vector::for_type(call.ty.oid, rows.rows);
        let end = failure.as_ref().map_or(wanted, |own| own.row);
        match compute(call, (rows, begins), end, &mut out, env) {
            Ok(()) => {}
            Err(error) if !is_of_value(&error.clone().into()) => return Err(error.into()),
            Err(error) => failure = Some(Failure { row: out.len().min(end), error }),
        }
        (out.len()..wanted).for_each(|_| out.push(Datum::Null));
        columns.push(Arc::new(out));
    }
    Ok((columns, failure))
}

/// Appends the values of a call, up to an error.
fn compute(
    call: &WindowNode,
    (rows, begins): (&Batch, &[Boundary]),
    wanted: usize,
    out: &mut Vector,
    env: &Env<'_>,
) -> SqlResult<()> {
    let mut from = 0;

    while from < wanted {
        let rest = begins[from + 1..].iter().position(|begins| *begins == Boundary::Partition);
        let to = rest.map_or(rows.rows, |rest| from + 1 + rest);
        Partition::new(call, rows, from, &begins[from..to], env)?.run(
            to.min(wanted) - from,
            out,
            env,
        )?;
        from = to;
    }
    Ok(())
}

impl<'a> Partition<'a> {
    fn new(
        call: &'a WindowNode,
        rows: &'a Batch,
        first: usize,
        begins: &[Boundary],
        env: &Env<'_>,
    ) -> SqlResult<Self> {
        // Rows that are equal in ORDER BY are peers. RANGE and GROUPS take them into a frame
        // together.
        let (peers, groups) = peers(begins);
        let range = range_keys(call, rows, first..first + begins.len(), env)?;
        Ok(Partition { call, rows, first, count: begins.len(), peers, groups, range })
    }

    fn run(&self, wanted: usize, out: &mut Vector, env: &Env<'_>) -> SqlResult<()> {
        // An aggregate can keep its state from one row to the next.
        if let WindowFunction::Aggregate(function) = self.call.function {
            return self.aggregate(function, wanted, out, env);
        }
        if matches!(self.call.function, WindowFunction::Ntile) {
            return self.ntile(out, env);
        }

        for at in 0..wanted {
            env.go_on(at)?;
            out.push(self.value(at, env)?);
        }
        Ok(())
    }

    fn row(&self, at: usize) -> BatchRow<'_> {
        BatchRow { batch: self.rows, row: self.first + at }
    }
}

/// The bounds of the peers of each row, and the number of their group.
fn peers(begins: &[Boundary]) -> (Vec<(usize, usize)>, Vec<usize>) {
    let count = begins.len();
    let mut peers = Vec::with_capacity(count);
    let mut groups = Vec::with_capacity(count);
    let mut start = 0;
    let mut group = 0;
    while start < count {
        let rest = begins[start + 1..].iter().position(|begins| *begins != Boundary::Nothing);
        let end = rest.map_or(count, |rest| start + 1 + rest);
        for _ in start..end {
            peers.push((start, end));
            groups.push(group);
        }

        group += 1;
        start = end;
    }
    (peers, groups)
}

/// The values that frames compare. Only RANGE with an offset does so.
fn range_keys(
    call: &WindowNode,
    rows: &Batch,
    places: Range<usize>,
    env: &Env<'_>,
) -> SqlResult<Option<RangeKeys>> {
    let has_offset =
        |bound: &FrameBound| matches!(bound, FrameBound::Preceding(_) | FrameBound::Following(_));
    let frame = &call.frame;

    Ok(match call.order.as_slice() {
        [(expr, desc, nulls_first)]
            if frame.unit == FrameUnit::Range
                && (has_offset(&frame.start) || has_offset(&frame.end)) =>
        {
            let row = |at| BatchRow { batch: rows, row: at };
            let keys = places.map(|at| eval_row(expr, &row(at), env));
            let keys = keys.collect::<Result<_, _>>()?;
            Some(RangeKeys::new(keys, *desc, *nulls_first))
        }
        _ => None,
    })
}
