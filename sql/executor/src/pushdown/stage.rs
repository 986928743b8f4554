//! The operators of a parallel join as bytes. Each is encoded without its inputs; a stage lists them in postfix order.

use super::PartialCall;
use super::expr_codec::{
    get_expr, put_expr, put_signature, put_type, take_byte, take_exprs, take_flag, take_list,
    take_optional, take_slot, take_type,
};
use super::fragment::{put_slots, take_call, take_slots};
use base::codec::{CodecError, Direction};
use plan::expr::{ColId, Expr};
use plan::logical::JoinKind;
use plan::physical::*;
use schema::Table;
use schema::wire::Wire;
use std::sync::Arc;
use types::tuple::{put_sized, put_value, put_varint, take_sized, take_value, take_varint};
use types::{Datum, SqlResult, SqlType};

/// Rows of another stage. It is decoded as [`Op::Empty`].
const INPUT: u8 = 0;
const SCAN: u8 = 1;
const FILTER: u8 = 2;
const PROJECT: u8 = 3;
const HASH_JOIN: u8 = 4;
const LOOKUP_JOIN: u8 = 5;
const AGGREGATE: u8 = 6;
const APPEND: u8 = 7;
const TOP: u8 = 8;

const KINDS: [JoinKind; 6] = [
    JoinKind::Inner,
    JoinKind::Left,
    JoinKind::Right,
    JoinKind::Full,
    JoinKind::Semi,
    JoinKind::Anti,
];

/// Writes operators and expressions.
pub(crate) struct StageEncoder<'a> {
    pub(crate) out: Vec<u8>,
    /// Puts in the values that only the session knows.
    pub(crate) bind: &'a mut dyn FnMut(&Expr) -> SqlResult<Expr>,
}

/// Stands for rows that come from another stage.
pub(crate) fn encode_input(types: &[SqlType]) -> Vec<u8> {
    let mut out = Vec::new();
    put_head(&mut out, INPUT, types, 0.0);
    out
}

/// The first rows of a task in an order.
pub(crate) fn encode_top(types: &[SqlType], keys: &[SortSlot], rows: u64) -> Vec<u8> {
    let mut out = Vec::new();
    put_head(&mut out, TOP, types, rows as f64);
    put_varint(&mut out, rows.min(i64::MAX as u64));
    put_varint(&mut out, keys.len() as u64);
    for key in keys {
        put_varint(&mut out, key.slot as u64);
        out.extend([key.desc, key.nulls_first].map(u8::from));
        put_type(&mut out, key.ty);
    }
    out
}

fn put_head(out: &mut Vec<u8>, tag: u8, types: &[SqlType], rows: f64) {
    out.push(tag);
    put_types(out, types);
    put_varint(out, rows as u64);
}

fn put_types(out: &mut Vec<u8>, types: &[SqlType]) {
    put_varint(out, types.len() as u64);
    types.iter().for_each(|ty| put_type(out, *ty));
}

impl StageEncoder<'_> {
    /// Writes nothing for an operator that no task runs.
    pub(crate) fn operator(&mut self, node: &PhysicalPlan) -> SqlResult<()> {
        let mut head = |tag| put_head(&mut self.out, tag, &node.types, node.rows);
        match &node.op {
            Op::Scan(scan) => {
                head(SCAN);
                self.scan(scan)
            }
            Op::Filter { predicate, .. } => {
                head(FILTER);
                self.expr(predicate)
            }
            Op::Project { exprs, .. } => {
                head(PROJECT);
                self.exprs(exprs)
            }

            Op::HashJoin(join) => {
                head(HASH_JOIN);
                self.kind(join.kind);
                put_slots(&mut self.out, &join.emit);
                self.exprs(&join.left_keys)?;
                self.exprs(&join.right_keys)?;
                self.optional(join.residual.as_ref())
            }
            Op::LookupJoin(join) => {
                head(LOOKUP_JOIN);
                self.lookup(join)
            }

            Op::Aggregate(plan) => {
                head(AGGREGATE);
                self.out.push(u8::from(plan.merges));
                self.groups(&plan.groups, &plan.calls)
            }
            Op::Append { inputs, .. } => {
                head(APPEND);
                put_varint(&mut self.out, inputs.len() as u64);
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Its keys are not among it: each task has spans of its own.
    fn scan(&mut self, scan: &Scan) -> SqlResult<()> {
        put_varint(&mut self.out, scan.columns.len() as u64);
        for column in &scan.columns {
            put_varint(&mut self.out, column.position as u64);
            put_varint(&mut self.out, u64::from(column.id));
            put_type(&mut self.out, column.ty);
            put_value(&mut self.out, &column.missing);
        }

        self.out.extend([scan.row_key, scan.covering].map(u8::from));
        put_varint(&mut self.out, u64::from(scan.index));
        put_slots(&mut self.out, &scan.emit);
        self.optional(scan.filter.as_ref())?;
        self.out.push(u8::from(scan.partial.is_some()));
        scan.partial.iter().try_for_each(|partial| self.groups(&partial.groups, &partial.calls))
    }

    /// By equalities alone.
    fn lookup(&mut self, join: &LookupJoin) -> SqlResult<()> {
        self.scan(&join.right)?;
        put_sized(&mut self.out, &Table::to_bytes(&join.right.table));
        self.out.push(u8::from(join.right.keys.unique));
        put_varint(&mut self.out, join.right.keys.equal.len() as u64);
        for column in &join.right.keys.equal {
            put_type(&mut self.out, column.ty);
            self.out.extend(
                [column.direction == Direction::Desc, column.is_array, column.null_matches]
                    .map(u8::from),
            );
            self.exprs(&column.values)?;
        }

        self.kind(join.kind);
        put_types(&mut self.out, &join.right_types);
        self.optional(join.residual.as_ref())
    }

    pub(crate) fn groups(&mut self, groups: &[Expr], calls: &[AggregateSlot]) -> SqlResult<()> {
        self.exprs(groups)?;
        put_varint(&mut self.out, calls.len() as u64);
        for call in calls {
            put_signature(&mut self.out, call.function.name, call.function.args);
            self.exprs(&call.args)?;
            self.optional(call.filter.as_ref())?;
            put_type(&mut self.out, call.ty);
            self.out.push(u8::from(call.distinct));
        }
        Ok(())
    }

    pub(crate) fn exprs(&mut self, exprs: &[Expr]) -> SqlResult<()> {
        put_varint(&mut self.out, exprs.len() as u64);
        exprs.iter().try_for_each(|expr| self.expr(expr))
    }

    fn optional(&mut self, expr: Option<&Expr>) -> SqlResult<()> {
        self.out.push(u8::from(expr.is_some()));
        expr.map_or(Ok(()), |expr| self.expr(expr))
    }

    fn expr(&mut self, expr: &Expr) -> SqlResult<()> {
        put_expr(&mut self.out, &(self.bind)(expr)?);
        Ok(())
    }

    fn kind(&mut self, kind: JoinKind) {
        self.out.push(KINDS.iter().take_while(|other| **other != kind).count() as u8);
    }
}

/// The tree of some operators. Each has its place as its number; the inner side of a lookup has that plus their count.
pub(crate) fn decode_operators<'c>(
    codes: impl ExactSizeIterator<Item = &'c [u8]>,
) -> Result<PhysicalPlan, CodecError> {
    let (count, mut stack) = (codes.len(), Vec::new());
    for (id, mut code) in codes.enumerate() {
        let rest = &mut code;
        let (tag, types, rows) =
            (take_byte(rest)?, take_list(rest, take_type)?, take_varint(rest)? as f64);
        let op = take_operator(tag, rest, &mut stack, count + id)?;
        stack.push(PhysicalPlan { id, op, types, rows, ..PhysicalPlan::empty() });
    }
    stack.pop().filter(|_| stack.is_empty()).ok_or(CodecError("stage: no single root"))
}

/// Reads what [`StageEncoder::exprs`] wrote.
pub(crate) fn decode_exprs(mut code: &[u8]) -> Result<Vec<Expr>, CodecError> {
    take_exprs(&mut code)
}

/// Reads what [`StageEncoder::groups`] wrote.
pub(crate) fn decode_groups(mut code: &[u8]) -> Result<PartialAggregate, CodecError> {
    take_groups(&mut code)
}

/// Fields are read in the order in which they stand here.
fn take_operator(
    tag: u8,
    rest: &mut &[u8],
    stack: &mut Vec<PhysicalPlan>,
    right_id: usize,
) -> Result<Op, CodecError> {
    let mut input = || stack.pop().ok_or(CodecError("stage: an input is missing"));
    Ok(match tag {
        INPUT => Op::Empty,
        SCAN => Op::Scan(Box::new(take_scan(rest)?)),
        FILTER => Op::Filter { input: Box::new(input()?), predicate: get_expr(rest)? },
        PROJECT => Op::Project { input: Box::new(input()?), exprs: take_exprs(rest)? },
        LOOKUP_JOIN => Op::LookupJoin(Box::new(take_lookup(rest, input()?, right_id)?)),
        TOP => take_top(rest, input()?)?,

        HASH_JOIN => {
            let (right, left) = (input()?, input()?);
            Op::HashJoin(Box::new(HashJoin {
                kind: take_kind(rest)?,
                emit: take_slots(rest, left.types.len() + right.types.len())?,
                left_keys: take_exprs(rest)?,
                right_keys: take_exprs(rest)?,
                residual: take_optional(rest)?,
                left,
                right,
                is_left_named: false,
                keeps_order: false,
                batch_keys: Vec::new(),
            }))
        }
        AGGREGATE => {
            let (merges, PartialAggregate { groups, calls }) =
                (take_flag(rest)?, take_groups(rest)?);
            let (input, marks, presorted) = (input()?, Vec::new(), Vec::new());
            Op::Aggregate(Box::new(AggregateNode {
                input,
                groups,
                calls,
                sets: None,
                marks,
                merges,
                presorted,
            }))
        }

        APPEND => {
            let mut inputs =
                (0..take_varint(rest)?).map(|_| input()).collect::<Result<Vec<_>, _>>()?;
            inputs.reverse();
            Op::Append { inputs, order: Vec::new(), merges: false, partitions: Default::default() }
        }
        _ => return Err(CodecError("stage: kind of operator")),
    })
}

fn take_scan(rest: &mut &[u8]) -> Result<Scan, CodecError> {
    let columns = take_list(rest, |rest| {
        let (position, id) = (take_varint(rest)? as usize, take_varint(rest)? as u32);
        Ok(ScanColumn {
            position,
            id,
            ty: take_type(rest)?,
            missing: take_value(rest)?,
            column: ColId(0),
            is_deferred: false,
        })
    })?;
    let row_key = take_flag(rest)?;

    Ok(Scan {
        covering: take_flag(rest)?,
        index: take_varint(rest)? as u16,
        emit: take_slots(rest, columns.len() + usize::from(row_key))?,
        filter: take_optional(rest)?,
        partial: take_flag(rest)?.then(|| take_groups(rest)).transpose()?,
        columns,
        row_key,

        table: Arc::default(),
        alias: String::new(),
        keys: KeySpec::default(),
        condition: Vec::new(),
        local_filter: None,
        reverse: false,
        ordered: false,
        joined: true,
        limit: None,
        top: None,
        lock: None,
        search: None,
        first_rows: None,
        has_short_spans: false,
        facts: ColumnFacts::default(),
        partition: Vec::new(),
        skip: None,
        moved_nulls: Vec::new(),
        wrapped: None,
    })
}

fn take_lookup(
    rest: &mut &[u8],
    left: PhysicalPlan,
    right_id: usize,
) -> Result<LookupJoin, CodecError> {
    let mut right = take_scan(rest)?;
    let table = schema::record::get_field::<Table>(take_sized(rest)?);
    right.table = Arc::new(table.map_err(|error| CodecError(error.0))?);
    right.keys.unique = take_flag(rest)?;
    right.keys.equal = take_list(rest, |rest| {
        Ok(KeyColumn {
            ty: take_type(rest)?,
            direction: if take_flag(rest)? { Direction::Desc } else { Direction::Asc },
            is_array: take_flag(rest)?,
            null_matches: take_flag(rest)?,
            values: take_exprs(rest)?,
        })
    })?;

    let (kind, right_types) = (take_kind(rest)?, take_list(rest, take_type)?);
    Ok(LookupJoin { kind, left, right, right_types, residual: take_optional(rest)?, right_id })
}

fn take_top(rest: &mut &[u8], input: PhysicalPlan) -> Result<Op, CodecError> {
    let rows = Expr::constant(Datum::Int8(take_varint(rest)? as i64), SqlType::INT8);
    let keys = take_list(rest, |rest| {
        let slot = take_slot(rest, input.types.len())?;
        Ok(SortSlot {
            slot,
            desc: take_flag(rest)?,
            nulls_first: take_flag(rest)?,
            ty: take_type(rest)?,
        })
    })?;
    let limit = Some(Box::new(LimitExprs { limit: Some(rows), offset: None }));
    Ok(Op::Sort { input: Box::new(input), keys, presorted: 0, limit })
}

fn take_groups(rest: &mut &[u8]) -> Result<PartialAggregate, CodecError> {
    let groups = take_exprs(rest)?;
    let calls = take_list(rest, |rest| {
        let (PartialCall { function, args, filter, ty }, distinct) =
            (take_call(rest)?, take_flag(rest)?);
        let (direct, unused_sets, order) = (Vec::new(), Vec::new(), Vec::new());
        Ok(AggregateSlot { function, args, direct, unused_sets, distinct, order, filter, ty })
    })?;
    Ok(PartialAggregate { groups, calls })
}

fn take_kind(rest: &mut &[u8]) -> Result<JoinKind, CodecError> {
    KINDS.get(usize::from(take_byte(rest)?)).copied().ok_or(CodecError("stage: kind of join"))
}
