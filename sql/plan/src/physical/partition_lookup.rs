//! Where conditions give the whole partition key, Append looks the partition up instead of testing each one.

use super::{Op, PhysicalPlan, Scan};
use crate::bounds::key_compatible;
use crate::eval::values::as_key_value;
use crate::eval::{Env, eval_scalar};
use crate::expr::equal::same_expr;
use crate::expr::{Expr, ExprKind};
use crate::partition::{Limits, Partitions};
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::{Arc, OnceLock};
use types::{Oid, SqlType};

/// The lookups of an Append. Its first run makes them, when the inputs have their final order.
#[derive(Clone, Debug, Default)]
pub struct PartitionLookups(OnceLock<Arc<[Lookup]>>);

/// For consecutive inputs that read different partitions of one table by the same key.
#[derive(Debug)]
struct Lookup {
    inputs: Range<usize>,
    key: Vec<(Expr, SqlType)>,
    partitions: Partitions,
}

impl PartitionLookups {
    /// The first input from this one on that may have rows.
    pub fn next_input(&self, inputs: &[PhysicalPlan], mut at: usize, env: &Env<'_>) -> usize {
        let all = self.0.get_or_init(|| lookups(inputs));
        for lookup in &all[all.partition_point(|lookup| lookup.inputs.end <= at)..] {
            if !lookup.inputs.contains(&at) {
                break;
            }
            // After an error each scan decides for itself.
            let Some(found) = lookup.find(env) else { break };
            at = if found >= at { found } else { lookup.inputs.end };
        }
        at
    }
}

impl Lookup {
    /// The input that may hold the key, or the end of all.
    fn find(&self, env: &Env<'_>) -> Option<usize> {
        let value = |(expr, ty): &(Expr, SqlType)| as_key_value(&eval_scalar(expr, env).ok()?, *ty);
        let key: Vec<_> = self.key.iter().map(value).collect::<Option<_>>()?;
        let place = self.partitions.find(&key).ok()?;
        Some(place.map_or(self.inputs.end, |place| self.inputs.start + place))
    }
}

/// The scan of a partition with one value for each part of the key.
struct KeyedScan<'a> {
    table: Oid,
    parents: &'a [Oid],
    limits: &'a Limits,
    key: Vec<(Expr, SqlType)>,
}

impl<'a> KeyedScan<'a> {
    fn of(input: &'a PhysicalPlan) -> Option<KeyedScan<'a>> {
        let scan = prunable(input)?;
        let (level, mut key) = (scan.partition.first()?, Vec::new());
        for (at, part) in level.limits.key.parts.iter().enumerate() {
            let value = level.wanted.as_ref()?.only_value(at)?;
            key.push(key_compatible(part.ty.oid, value.ty.oid).then(|| (value.clone(), part.ty))?);
        }
        Some(KeyedScan {
            table: scan.table.oid,
            parents: &scan.table.parents,
            limits: &level.limits,
            key,
        })
    }

    fn is_sibling(&self, other: &KeyedScan<'_>) -> bool {
        self.parents == other.parents
            && self.key.iter().zip(&other.key).all(|(a, b)| same_expr(&a.0, &b.0))
    }
}

fn lookups(inputs: &[PhysicalPlan]) -> Arc<[Lookup]> {
    let scans: Vec<_> = inputs.iter().map(KeyedScan::of).collect();
    let (mut out, mut end) = (Vec::new(), 0);
    for run in scans.chunk_by(|a, b| matches!((a, b), (Some(a), Some(b)) if a.is_sibling(b))) {
        end += run.len();
        let [Some(first), Some(second), ..] = run else { continue };

        // A UNION ALL may read a partition twice. Below a user-defined hash, all have the limits of their parent.
        let tables: BTreeSet<Oid> = run.iter().flatten().map(|scan| scan.table).collect();
        if tables.len() == run.len()
            && !first.limits.bound.overlaps(&second.limits.bound, &first.limits.key)
        {
            let bounds = run.iter().flatten().map(|scan| scan.limits.bound.clone()).enumerate();
            let partitions = Partitions::of_bounds(first.limits.key.clone(), bounds);
            out.push(Lookup { inputs: end - run.len()..end, key: first.key.clone(), partitions });
        }
    }
    out.into()
}

/// The scan of a partition without whose rows an input does nothing, if it can be pruned without a wait.
pub fn prunable(mut node: &PhysicalPlan) -> Option<&Scan> {
    loop {
        node = match &node.op {
            Op::Project { input, .. } | Op::Filter { input, .. } => input,
            Op::Update(update) => &update.input,
            Op::Delete(delete) => &delete.input,
            Op::Scan(scan) if !scan.partition.is_empty() => {
                let waits =
                    scan.is_pruned_by(&|part| matches!(part.kind, ExprKind::Awaited { .. }));
                return (!waits).then_some(&**scan);
            }
            _ => return None,
        };
    }
}
