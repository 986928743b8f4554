//! Joins whose small side travels with a fragment. Only nodes below cluster version 7 still send them.

use super::expr_codec::{
    put_exprs, put_optional, put_type, take_byte, take_exprs, take_list, take_optional, take_type,
};
use super::fragment::{put_slots, take_slots};
use super::wire::{decode_batch, encode_batch};
use crate::op::{BuildSide, join_batch};
use base::codec::CodecError;
use plan::Batch;
use plan::eval::{Env, eval_columns};
use plan::expr::Expr;
use plan::logical::JoinKind;
use plan::physical::{HashJoin, PhysicalPlan};
use std::sync::Arc;
use types::tuple::{put_sized, put_varint, take_sized};
use types::{SqlResult, SqlType};

/// The joins that a shard runs, by their numbers in a fragment. The next number is a projection.
const KINDS: [JoinKind; 4] = [JoinKind::Inner, JoinKind::Left, JoinKind::Semi, JoinKind::Anti];
const PROJECT: u8 = KINDS.len() as u8;

/// One step between a scan and its aggregation. The first is a projection of the scan's slots.
#[derive(Clone, Debug)]
pub enum Stage {
    Project(Vec<Expr>),
    /// Of its inputs only the types are known. The batch has the right rows.
    Join(Arc<HashJoin>, Batch),
}

impl Stage {
    /// A join of rows of the first types with rows of the second. `on` has the keys of both sides.
    pub(crate) fn join(
        kind: JoinKind,
        types: [Vec<SqlType>; 2],
        (on, residual): ([Vec<Expr>; 2], Option<Expr>),
        emit: Vec<usize>,
        rows: Batch,
    ) -> Stage {
        let [left, right] = types.map(|types| PhysicalPlan { types, ..PhysicalPlan::empty() });
        let [left_keys, right_keys] = on;
        let (is_left_named, keeps_order, batch_keys) = (false, false, Vec::new());

        let join = HashJoin {
            kind,
            left,
            right,
            left_keys,
            right_keys,
            residual,
            emit,
            is_left_named,
            keeps_order,
            batch_keys,
        };
        Stage::Join(Arc::new(join), rows)
    }

    pub(super) fn exprs(&self) -> Box<dyn Iterator<Item = &Expr> + '_> {
        match self {
            Stage::Project(exprs) => Box::new(exprs.iter()),
            Stage::Join(join, _) => {
                Box::new(join.left_keys.iter().chain(&join.right_keys).chain(&join.residual))
            }
        }
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        let (join, rows) = match self {
            Stage::Join(join, rows) => (join, rows),
            Stage::Project(exprs) => {
                out.push(PROJECT);
                return put_exprs(out, exprs);
            }
        };

        out.push(KINDS.iter().take_while(|kind| **kind != join.kind).count() as u8);
        for types in [&join.left.types, &join.right.types] {
            put_varint(out, types.len() as u64);
            types.iter().for_each(|ty| put_type(out, *ty));
        }
        put_exprs(out, &join.left_keys);
        put_exprs(out, &join.right_keys);
        put_optional(out, join.residual.as_ref());
        put_slots(out, &join.emit);
        put_sized(out, &encode_batch(&rows.columns, rows.rows));
    }

    pub(super) fn take(rest: &mut &[u8]) -> Result<Stage, CodecError> {
        let kind = match take_byte(rest)? {
            PROJECT => return take_exprs(rest).map(Stage::Project),
            number => {
                *KINDS.get(usize::from(number)).ok_or(CodecError("fragment: kind of stage"))?
            }
        };

        let types = [take_list(rest, take_type)?, take_list(rest, take_type)?];
        let condition = ([take_exprs(rest)?, take_exprs(rest)?], take_optional(rest)?);
        let emit = take_slots(rest, types[0].len() + types[1].len())?;
        Ok(Stage::join(kind, types, condition, emit, decode_batch(take_sized(rest)?)?))
    }
}

/// The stages of a running fragment, with the tables of its joins once a row has got to them.
pub(super) struct RunningStages(Vec<(Stage, Option<BuildSide>)>);

impl RunningStages {
    pub(super) fn new(stages: Vec<Stage>) -> RunningStages {
        RunningStages(stages.into_iter().map(|stage| (stage, None)).collect())
    }

    /// Sends rows through all stages, and gives those that come out to `take`.
    pub(super) fn push(
        &mut self,
        mut batch: Batch,
        env: &Env<'_>,
        take: impl FnOnce(&Batch) -> SqlResult<()>,
    ) -> SqlResult<()> {
        for (stage, table) in &mut self.0 {
            if batch.rows == 0 {
                return Ok(());
            }

            batch = match (&*stage, table) {
                (Stage::Project(exprs), _) => {
                    Batch::new(eval_columns(exprs, &batch, env)?, batch.rows)
                }
                (Stage::Join(join, _), Some(table)) => join_batch(join, table, batch, env)?,
                (Stage::Join(join, rows), none) => {
                    let table = none.insert(BuildSide::new(join, vec![rows.clone()], env)?);
                    join_batch(join, table, batch, env)?
                }
            };
        }
        take(&batch)
    }
}
