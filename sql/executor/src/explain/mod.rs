//! EXPLAIN and EXPLAIN ANALYZE in PostgreSQL's shape, with the ranges and nodes that hold the keys
//! a plan reads.

pub(crate) mod auto;
mod deparse;
mod json;
mod node;
mod scan;
mod serialize;
mod text;
mod xml;
mod yaml;

use crate::{ExecError, ExecResult, Execution, SortUse, TxnOwner};
use base::{BoxFuture, NodeId, RangeId};
use node::PlanNode;
use plan::batch::BatchBuilder;
use plan::{Batch, ExplainFormat};
use std::pin::pin;
use txn::Costs;
use types::{Datum, SqlError, SqlType};

/// What a run has asked of the cluster, and what it would have sent.
#[derive(Default)]
struct Requests {
    touched: Vec<(RangeId, NodeId)>,
    costs: Costs,
    commit_groups: Option<usize>,
    serialization: Option<serialize::Serialization>,
    /// See [`footer`].
    footer: Vec<(&'static str, serde_json::Value)>,
}

/// Explains a plan, after running it for ANALYZE.
#[inline(never)]
pub fn run<'a>(
    execution: &'a mut Execution,
    txn: &'a mut dyn TxnOwner,
) -> BoxFuture<'a, ExecResult<Batch>> {
    Box::pin(async move {
        let plan = execution.plan().clone();
        let Some(options) = plan.explain else {
            return Err(ExecError::Sql(SqlError::internal("not an EXPLAIN")));
        };
        let (mut micros, mut requests) = (0, Requests::default());
        if options.analyze {
            let before = execution.state().host.functions().clock_timestamp();
            // The statement runs to its end for the numbers, and its rows are dropped.
            execution.reopen();
            requests.serialization = options.serialize.map(serialize::Serialization::new);
            loop {
                let batch = requests.costs.measure(pin!(execution.pull(txn))).await?;
                let Some(batch) = batch else { break };
                if let Some(serialization) = &mut requests.serialization {
                    serialization.add(&batch, execution.state())?;
                }
            }
            micros = execution.state().host.functions().clock_timestamp() - before;
            let (log, groups) = txn.explain().await;
            (requests.touched, requests.commit_groups) = (log.touched.to_vec(), groups);
        }

        requests.footer = footer(&plan, options.verbose);
        let mut tree = PlanNode::of_plan(&plan, execution.state(), Some::<&txn::Txn>(txn));
        let host = execution.state().host.clone();
        tree.find_ranges(&*host).await;

        let document = || json::document(&tree, options, micros, &requests);
        let lines = match options.format {
            ExplainFormat::Text => text::render(&tree, options, micros, &requests),
            ExplainFormat::Json => vec![format!("{:#}", document())],
            ExplainFormat::Xml => vec![xml::render(&document())],
            ExplainFormat::Yaml => vec![yaml::render(&document())],
        };

        let mut out = BatchBuilder::new(&[SqlType::TEXT]);
        for line in lines {
            out.push([Datum::Text(line.into())]);
        }
        Ok(out.finish())
    })
}

/// What is said of the statement as a whole: its hints and its identifier.
fn footer(plan: &plan::Plan, has_id: bool) -> Vec<(&'static str, serde_json::Value)> {
    let Some(options) = &plan.options else { return Vec::new() };
    let mut out = Vec::new();
    for (label, is_used) in [("Hints", true), ("Unused Hints", false)] {
        let hints = options.hints.iter().filter(|hint| hint.is_used() == is_used);
        let texts: Vec<&str> = hints.map(|hint| hint.text.as_str()).collect();
        out.extend((!texts.is_empty()).then(|| (label, texts.join(" ").into())));
    }
    out.extend(options.query_id.filter(|_| has_id).map(|id| ("Query Identifier", id.into())));
    out
}

/// `r1 (n1), r2 (n3)`.
fn shown_ranges(ranges: &[(RangeId, NodeId)]) -> String {
    ranges.iter().map(|(range, node)| shown_range(*range, *node)).collect::<Vec<_>>().join(", ")
}

/// A range, with its node if that is known.
fn shown_range(range: RangeId, node: NodeId) -> String {
    match node.0 {
        0 => range.to_string(),
        _ => format!("{range} ({node})"),
    }
}

/// PostgreSQL's words for how rows were sorted: the method, where they were, and their kilobytes.
fn sort_use(sort: SortUse) -> (&'static str, &'static str, u64) {
    match sort {
        SortUse::All(bytes) => ("quicksort", "Memory", bytes.div_ceil(1024)),
        SortUse::First(bytes) => ("top-N heapsort", "Memory", bytes.div_ceil(1024)),
        SortUse::Merged(bytes) => ("external merge", "Disk", bytes.div_ceil(1024)),
    }
}
