//! The values of subqueries and of calls into the session, as far as they are known.
//!
//! The evaluator never waits. Where it misses one, it fails and leaves a [`Question`] for the executor.

use super::hash_key;
use super::subquery_rows::SubqueryRows;
use crate::physical::Awaited;
use functions::{NoEnv, is_huge, offload};
use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult};

/// Bytes of the answers, and of the rows behind them, that are kept for one subquery; beyond it all are
/// forgotten.
const KEPT_BYTES: usize = 16 << 20;

/// Bytes of an answer beside its arguments.
const ANSWER_BYTES: usize = 64;

/// The answers that are known, and the one that is missing.
#[derive(Default)]
pub struct Answers {
    known: Vec<AnswerCache>,
    missing: Mutex<Option<Question>>,
    /// Of the evaluation under way, if it may begin again.
    volatile: Mutex<Option<VolatileResults>>,
}

/// What volatile built-in functions have returned in an evaluation, in order. When it begins again, they are not called again.
#[derive(Default)]
pub struct VolatileResults {
    values: Vec<Datum>,
    next: usize,
}

/// What is known of one [`Awaited`].
#[derive(Default)]
struct AnswerCache {
    /// The answer for the row at hand, or for all rows when it depends on none.
    here: Option<Datum>,
    /// The only answer so far, if an array is among its arguments. Code asks once in each run, with
    /// arrays of any length, and should not pay for encoding them.
    only: Option<(Vec<Datum>, Datum)>,
    /// Answers by their arguments.
    by_args: FxHashMap<Vec<u8>, Datum>,
    bytes: usize,
    /// Rows of a subquery with a test, by the values of the rows around it that it reads. Other arguments
    /// matter to the test alone.
    rows: FxHashMap<Vec<u8>, Arc<SubqueryRows>>,
    rows_bytes: usize,
    /// How often the session has run the code of a user for it, up to two.
    calls: u8,
}

/// A value that an evaluation could not do without.
pub struct Question {
    pub at: usize,
    pub args: Vec<Datum>,
}

/// Knows nothing and never will: for expressions without a run.
pub(super) static NO_ANSWERS: Answers = Answers {
    known: Vec::new(),
    missing: parking_lot::Mutex::new(None),
    volatile: parking_lot::Mutex::new(None),
};

impl Answers {
    pub fn new(count: usize) -> Answers {
        Answers {
            known: (0..count).map(|_| AnswerCache::default()).collect(),
            ..Answers::default()
        }
    }

    /// The answer for these arguments, or the error that makes the evaluation begin again.
    pub fn get(&self, at: usize, args: Vec<Datum>) -> SqlResult<Datum> {
        let unknown = || SqlError::internal("a subquery or a session call cannot stand here");
        let known = self.known.get(at).ok_or_else(unknown)?;

        // An answer for the row at hand holds whatever the arguments are.
        let answer = match (&known.here, &known.only) {
            (None, Some((asked, answer))) => are_same(asked, &args)?.then_some(answer),
            (None, None) if !known.by_args.is_empty() => known.by_args.get(&encoded(&args)?),
            (here, _) => here.as_ref(),
        };
        if let Some(answer) = answer {
            return Ok(answer.clone());
        }

        // `Cx::evaluate` reads the question, finds the answer and begins again. The error gets no
        // further.
        *self.missing.lock() = Some(Question { at, args });
        Err(unknown())
    }

    /// True if an answer is known that needs no arguments.
    pub fn has(&self, at: usize) -> bool {
        self.known.get(at).is_some_and(|known| known.here.is_some())
    }

    /// The session has run the code of a user for an answer.
    pub fn note_call(&mut self, at: usize) {
        if let Some(known) = self.known.get_mut(at) {
            known.calls = (known.calls + 1).min(2);
        }
    }

    /// False while one answer may serve all rows, which is cheaper than any call. Code keeps no answers.
    #[inline]
    pub fn is_called_often(&self, at: usize) -> bool {
        self.known.get(at).is_none_or(|known| known.calls > 1 && known.here.is_none())
    }

    /// An evaluation begins, with what its earlier attempts have computed.
    pub fn begin_attempt(&mut self, earlier: Option<VolatileResults>) {
        if !self.known.is_empty() {
            *self.volatile.get_mut() =
                Some(VolatileResults { next: 0, ..earlier.unwrap_or_default() });
        }
    }

    pub fn end_attempt(&mut self) -> Option<VolatileResults> {
        self.volatile.get_mut().take()
    }

    /// Calls a volatile function, unless an earlier attempt has.
    pub(super) fn call_once(&self, call: impl FnOnce() -> SqlResult<Datum>) -> SqlResult<Datum> {
        if self.known.is_empty() {
            return call();
        }
        let mut results = self.volatile.lock();
        let Some(results) = &mut *results else { return call() };

        if results.next == results.values.len() {
            results.values.push(call()?);
        }
        results.next += 1;
        Ok(results.values[results.next - 1].clone())
    }

    /// The question at which the last evaluation has failed, if it has.
    pub fn take_question(&self) -> Option<Question> {
        self.missing.lock().take()
    }

    /// What that question is about.
    pub fn asked(&self) -> Option<usize> {
        self.missing.lock().as_ref().map(|question| question.at)
    }

    /// The next row gets answers of its own.
    pub fn forget(&mut self, answered: &[usize]) {
        for at in answered {
            if let Some(known) = self.known.get_mut(*at) {
                known.here = None;
            }
        }
    }

    /// Keeps an answer: for the row at hand only, or for all later questions with these arguments.
    pub fn keep(&mut self, question: Question, only_here: bool, answer: Datum) -> SqlResult<()> {
        let Some(known) = self.known.get_mut(question.at) else { return Ok(()) };
        if only_here || question.args.is_empty() {
            known.here = Some(answer);
            return Ok(());
        }

        if let Some((asked, answer)) = known.only.take() {
            known.insert(&asked, answer)?;
        }
        if known.by_args.is_empty()
            && question.args.iter().any(|arg| matches!(arg, Datum::Array(_)))
        {
            known.only = Some((question.args, answer));
            return Ok(());
        }
        known.insert(&question.args, answer)
    }

    /// The rows that a subquery has had for these values of the rows around it.
    pub fn rows(&self, at: usize, outer: &[Datum]) -> SqlResult<Option<Arc<SubqueryRows>>> {
        let known = self.known.get(at).filter(|known| !known.rows.is_empty());
        let Some(known) = known else { return Ok(None) };
        Ok(known.rows.get(&encoded(outer)?).cloned())
    }

    /// Keeps the rows of a subquery for its next question.
    pub fn keep_rows(
        &mut self,
        at: usize,
        outer: &[Datum],
        rows: &Arc<SubqueryRows>,
    ) -> SqlResult<()> {
        let Some(known) = self.known.get_mut(at) else { return Ok(()) };

        // Without outer values these are the rows for the whole run, whatever their size.
        if !outer.is_empty() {
            let bytes = rows.memory() + ANSWER_BYTES;
            if known.rows_bytes + bytes > KEPT_BYTES {
                known.rows.clear();
                known.rows_bytes = 0;
            }
            if bytes > KEPT_BYTES {
                return Ok(());
            }
            known.rows_bytes += bytes;
        }
        known.rows.insert(encoded(outer)?, rows.clone());
        Ok(())
    }

    /// Forgets what subqueries have made of WITH queries that begin anew.
    pub fn forget_readers(&mut self, awaited: &[Awaited], cte: usize) {
        for (known, awaited) in self.known.iter_mut().zip(awaited) {
            if matches!(awaited, Awaited::Query(sub) if sub.reads.contains(&cte)) {
                *known = AnswerCache::default();
            }
        }
    }
}

impl AnswerCache {
    fn insert(&mut self, args: &[Datum], answer: Datum) -> SqlResult<()> {
        let key = encoded(args)?;

        // It is not known which answers later rows will ask for, so all are forgotten at once. An update needs two.
        if self.bytes > KEPT_BYTES && self.by_args.len() > 1 {
            self.by_args.clear();
            self.bytes = 0;
        }
        self.bytes += key.len() + ANSWER_BYTES;
        self.by_args.insert(key, answer);
        Ok(())
    }
}

/// Compares the arguments of two questions. An array that both share is not read.
fn are_same(a: &[Datum], b: &[Datum]) -> SqlResult<bool> {
    let is_shared = |pair: &(&Datum, &Datum)| matches!(pair, (Datum::Array(a), Datum::Array(b)) if Arc::ptr_eq(a, b));
    let others = a.iter().zip(b).filter(|pair| !is_shared(pair));
    let (a, b): (Vec<Datum>, Vec<Datum>) = others.map(|(a, b)| (a.clone(), b.clone())).unzip();
    Ok(encoded(&a)? == encoded(&b)?)
}

/// Arguments with all their digits and blanks: values that are equal may still look different.
fn encoded(args: &[Datum]) -> SqlResult<Vec<u8>> {
    let encode = |args: &[Datum]| types::tuple::encode((1u32..).zip(args));
    if !args.iter().any(is_huge) {
        return Ok(encode(args));
    }

    // A digest stands for huge values, as in the keys of hash tables.
    let args = args.to_vec();
    offload(&NoEnv, move || Ok(hash_key::digest(&encode(&args)).to_vec()))
}
