//! Reads the rows of many short spans at once: a request for each range, not one for each span.

use crate::merge::merge;
use crate::meta_client::mismatch;
use crate::optimistic::ReadTimes;
use crate::read::ReadPlan;
use crate::scatter::{Routed, Scattered};
use crate::sender::{Attempt, Sent};
use crate::txn::Txn;
use base::api::probe::{ProbeRequest, ProbeResponse};
use base::api::{RangeOp, RangeResponse};
use base::{Key, KvResult, Span};
use bytes::Bytes;

/// Bytes of one answer.
const ANSWER_BYTES: u64 = 4 << 20;

/// A read with a limit on its rows asks for so many bytes a row, and gives up after so many in all.
const ROW_BYTES: u64 = 512;
const LIMITED_BYTES_MAX: usize = 32 << 20;

/// A span goes to the range in which it begins. That range tells when it ends elsewhere.
impl Routed for Span {
    fn key(&self) -> &Key {
        &self.start
    }
    fn size(&self) -> usize {
        self.start.len() + self.end.len()
    }
}

impl Txn {
    /// The rows of all spans in the order of their keys, own buffered writes merged in. The spans must
    /// be in order and apart from each other.
    pub async fn probe(&mut self, spans: Vec<Span>) -> KvResult<Vec<(Key, Bytes)>> {
        Ok(self.probe_within(spans, usize::MAX).await?.unwrap_or_default())
    }

    /// The same for spans that may be long; `None` if there is more to read after so many rows, or very large ones.
    pub async fn probe_within(
        &mut self,
        spans: Vec<Span>,
        rows_max: usize,
    ) -> KvResult<Option<Vec<(Key, Bytes)>>> {
        let (Some(first), Some(last)) = (spans.first(), spans.last()) else {
            return Ok(Some(Vec::new()));
        };
        let all = Span::new(first.start.clone(), last.end.clone());

        self.confirm().await?;
        self.refuse_shadowed(&|key| spans.iter().any(|span| span.contains(key))).await?;
        spans.iter().for_each(|span| self.note_read(span));
        let mut rows = Vec::new();
        let mut left = spans.clone();
        if let Some(copy) = self.local_copy(&all).await? {
            for span in left.drain(..) {
                let found = copy.within(&span);
                if copy.is_shared && rows.len() + found.len() > rows_max {
                    return Ok(None);
                }
                rows.extend_from_slice(found);
            }
        }

        let limit_bytes =
            (rows_max as u64).saturating_mul(ROW_BYTES).clamp(ROW_BYTES, ANSWER_BYTES);
        let bytes = |rows: &[(Key, Bytes)]| rows.iter().map(|(_, row)| row.len()).sum::<usize>();
        let mut answers = 0;
        while !left.is_empty() {
            if rows.len() > rows_max || (rows_max < usize::MAX && bytes(&rows) > LIMITED_BYTES_MAX)
            {
                return Ok(None);
            }
            // What several ranges have left interleaves.
            left.sort_by(|a, b| a.start.cmp(&b.start));
            let plan = self.plan_batch(&all, &left).await?;
            let (mut found, mut times) = (Vec::new(), ReadTimes::default());
            let asked = std::mem::take(&mut left);
            let mut read = Vec::new();
            for (part, sent) in self.send_probes(asked, limit_bytes, plan).await.complete()? {
                let (sent, response) = expect_probe(sent)?;
                self.count_read(sent.range, sent.node);

                // The answer was full, or the range has changed its bounds.
                left.extend(response.resume.iter().flat_map(|from| behind(&part, from)));
                times = times.with(response.read_ts);
                found.push(response);
                read.extend(part);
            }

            if !self.accept(times).await? {
                left = read;
                continue;
            }
            self.note_optimistic(read);
            answers += found.len();
            for response in found {
                rows.extend(response.rows.into_iter().map(|(key, value)| (key, value.0)));
            }
        }

        // The rows of different answers may interleave.
        if answers > 1 && !rows.is_sorted_by(|(a, _), (b, _)| a < b) {
            rows.sort_unstable_by(|(a, _), (b, _)| a.cmp(b));
        }
        let visibility = self.visibility();
        let own = || spans.iter().flat_map(|span| self.buffer.range(span, visibility));
        if rows_max < usize::MAX
            && own().filter(|(_, own)| own.value().is_some()).nth(rows_max).is_some()
        {
            return Ok(None);
        }
        let mut own = own().peekable();
        Ok(Some(if own.peek().is_some() { merge(rows, own, false).collect() } else { rows }))
    }

    /// Sends the spans to their ranges.
    async fn send_probes(
        &self,
        spans: Vec<Span>,
        limit_bytes: u64,
        plan: ReadPlan,
    ) -> Scattered<Span> {
        let make = |spans: &[Span], attempt: Attempt| {
            let at = plan.at(attempt);
            RangeOp::Probe(ProbeRequest { spans: spans.to_vec(), at, limit_bytes })
        };
        self.core.scatter(spans, self.reading(), make).await
    }
}

/// What of some spans lies at or behind a key.
fn behind<'a>(spans: &'a [Span], from: &'a Key) -> impl Iterator<Item = Span> + 'a {
    let rest = spans
        .iter()
        .map(|span| Span { start: span.start.clone().max(from.clone()), end: span.end.clone() });
    rest.filter(|span| !span.is_empty())
}

fn expect_probe(sent: Sent) -> KvResult<(Sent, ProbeResponse)> {
    match sent.response {
        RangeResponse::Probe(response) => {
            Ok((Sent { response: RangeResponse::Done, ..sent }, response))
        }
        _ => Err(mismatch("a read of spans")),
    }
}
