//! Decides `tsvector @@ tsquery` from the entries of its index where rows lack the vector. A recheck would parse each document.

use crate::errors::ExecResult;
use crate::state::Cx;
use base::{Key, Span};
use plan::batch::Batch;
use plan::eval::{Env, eval_scalars};
use plan::expr::{Callee, Expr, ExprKind};
use plan::physical::{IndexSearch, Scan, SearchFor};
use schema::Table;
use schema::search_keys::{key_span, range_span, row_key};
use txn::TxnScan;
use types::textsearch::{Node, TsQuery};
use types::{Datum, gin, oid};

/// Fewer documents are parsed in the time of a request.
const ROWS_MIN: usize = 8;
/// Entries that are read in about the time that a short document takes to parse.
const ENTRIES_PER_ROW: usize = 100;
const PAGE_ROWS: usize = 10_000;
/// Bounds the requests, and the depth of recursion.
const NODES_MAX: usize = 64;

/// True for a match, and for an OR of matches.
fn is_match(part: &Expr) -> bool {
    match &part.kind {
        ExprKind::Call(Callee::Operator(op), _) => {
            op.symbol == "@@" && [op.left, op.right].contains(&oid::TSVECTOR)
        }
        ExprKind::Or(arms) => arms.iter().all(is_match),
        _ => false,
    }
}

/// A condition on which spans have an entry of a row.
enum Formula {
    Span(usize),
    Not(Box<Formula>),
    All(Vec<Formula>),
    Any(Vec<Formula>),
}

impl Formula {
    /// `spans` has a bit for each.
    fn holds(&self, spans: u64) -> bool {
        match self {
            Formula::Span(at) => spans >> at & 1 == 1,
            Formula::Not(inner) => !inner.holds(spans),
            Formula::All(parts) => parts.iter().all(|part| part.holds(spans)),
            Formula::Any(parts) => parts.iter().any(|part| part.holds(spans)),
        }
    }
}

#[derive(Default)]
struct FormulaBuilder {
    spans: Vec<Span>,
    nodes: usize,
    has_unstored: bool,
}

impl FormulaBuilder {
    /// For all matches among the conditions of a scan; `None` if the entries do not decide one.
    fn scan(&mut self, table: &Table, search: &IndexSearch, env: &Env<'_>) -> Option<Formula> {
        let has_match = |own: &Expr| own.and_parts().iter().any(is_match);
        if search.filter.iter().any(has_match) {
            return None;
        }
        let matches = search.wanted.iter().zip(&search.condition).filter(|(_, own)| has_match(own));
        let parts =
            matches.map(|(wanted, own)| self.test(table, wanted, env).filter(|_| is_match(own)));
        parts.collect::<Option<_>>().map(Formula::All)
    }

    fn test(&mut self, table: &Table, wanted: &SearchFor, env: &Env<'_>) -> Option<Formula> {
        let test = match wanted {
            SearchFor::Test(test) => test,
            SearchFor::Any(arms) => {
                return arms
                    .iter()
                    .map(|arm| self.test(table, arm, env))
                    .collect::<Option<_>>()
                    .map(Formula::Any);
            }
            _ => return None,
        };
        let index = table.index(test.index)?;
        self.has_unstored |= table.has_unstored_key(index);
        let Datum::Bytea(query) = eval_scalars(&test.operands, env).ok()?.pop()? else {
            return None;
        };
        let span = |word: &[u8], is_prefix| match is_prefix {
            true => range_span(table, index, test.place, word, Some(word)),
            false => key_span(table, index, test.place, word),
        };

        // Entries do not tell NULL from a vector without the words.
        self.node(TsQuery::from_bytes(&query).root.as_ref()?, &span).filter(|own| !own.holds(0))
    }

    /// Entries have neither positions nor weights, and long words are cut.
    fn node(&mut self, node: &Node, span: &dyn Fn(&[u8], bool) -> Span) -> Option<Formula> {
        self.nodes += 1;
        Some(match node {
            _ if self.nodes > NODES_MAX => return None,
            Node::Word { word, weights: 0, is_prefix }
                if gin::stored(word.clone().into()) == word.as_bytes() =>
            {
                self.spans.push(span(word.as_bytes(), *is_prefix));
                Formula::Span(self.spans.len() - 1)
            }
            Node::Not(inner) => Formula::Not(Box::new(self.node(inner, span)?)),
            Node::And(a, b) => Formula::All(vec![self.node(a, span)?, self.node(b, span)?]),
            Node::Or(a, b) => Formula::Any(vec![self.node(a, span)?, self.node(b, span)?]),
            Node::Word { .. } | Node::Phrase(..) => return None,
        })
    }
}

/// Keeps those of the sorted keys whose rows satisfy all [matches](is_match). False if that is left to the filters.
pub(super) async fn decide(
    scan: &Scan,
    search: &IndexSearch,
    keys: &mut Vec<Key>,
    cx: &mut Cx<'_>,
) -> ExecResult<bool> {
    // A locked row may be newer than the entries.
    if scan.lock.is_some() || keys.len() < ROWS_MIN || !keys.is_sorted() {
        return Ok(false);
    }
    let mut builder = FormulaBuilder::default();
    let formula = builder.scan(&scan.table, search, &cx.state.env());
    cx.state.answers.take_question();
    let Some(formula) = formula.filter(|_| builder.has_unstored) else { return Ok(false) };
    if (builder.spans.len(), search.wanted.len()) == (1, 1) {
        return Ok(true);
    }

    let (mut found, mut budget) = (vec![0u64; keys.len()], keys.len() * ENTRIES_PER_ROW);
    for (bit, span) in builder.spans.into_iter().enumerate() {
        let mut rest = Some(span);
        while let Some(span) = rest {
            let limit_rows = budget.clamp(1, PAGE_ROWS) as u64;
            let page = cx.txn.scan(TxnScan { limit_rows, ..TxnScan::forward(span) }).await?;
            let Some(left) = budget.checked_sub(page.rows.len()) else { return Ok(false) };
            for (entry, _) in &page.rows {
                if let Some(Ok(at)) =
                    row_key(&scan.table, entry).map(|key| keys.binary_search(&key))
                {
                    found[at] |= 1 << bit;
                }
            }
            (budget, rest) = (left, page.resume);
            cx.state.pause().await?;
        }
    }

    let mut found = found.into_iter();
    keys.retain(|_| found.next().is_some_and(|spans| formula.holds(spans)));
    Ok(true)
}

/// Applies what [`decide`] has left of a filter.
pub(super) async fn filter_rest(
    filter: &Expr,
    mut batch: Batch,
    cx: &mut Cx<'_>,
) -> ExecResult<Batch> {
    for part in filter.and_parts() {
        if batch.rows > 0 && !is_match(part) {
            batch = cx.filtered(part, batch).await?;
        }
    }
    Ok(batch)
}
