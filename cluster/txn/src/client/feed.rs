//! The changes between two timestamps, over any number of ranges; and the translation of timestamps into times.

use super::TxnClient;
use crate::meta_client::mismatch;
use base::api::changes::{Change, ChangesRequest};
use base::api::{RangeOp, RangeResponse};
use base::meta_api::{MetaRequest, MetaResponse};
use base::oracle_time::{CLOCK_SAMPLES, ClockSample};
use base::safe_points::SafePoints;
use base::{KvResult, Span, Timestamp, Version};

/// About how many bytes a page has.
const PAGE_BYTES: u64 = 1 << 20;

/// Reads all versions in some spans above one timestamp, and at or below another.
pub struct Feed {
    client: TxnClient,
    /// What is still unread.
    request: ChangesRequest,
}

impl TxnClient {
    /// `upto` must not lie above a draw of the oracle.
    pub fn feed(&self, mut spans: Vec<Span>, after: Timestamp, upto: Timestamp) -> Feed {
        spans.retain(|span| !span.is_empty() && after < upto);
        spans.sort_by(|a, b| a.start.cmp(&b.start));
        spans.dedup();

        let (with_previous, limit_bytes) = (false, PAGE_BYTES);
        let request =
            ChangesRequest { spans, after, upto, first_upto: upto, with_previous, limit_bytes };
        Feed { client: self.clone(), request }
    }

    /// How the oracle's time has related to the wall clock, from the safe point until now.
    pub async fn clock_samples(&self) -> KvResult<Vec<ClockSample>> {
        match self.meta(MetaRequest::GetSettings { prefix: CLOCK_SAMPLES.into() }).await? {
            MetaResponse::Settings(all) => Ok(all
                .iter()
                .filter_map(|(name, value)| ClockSample::from_setting(name, value))
                .collect()),
            _ => Err(mismatch("a request for settings")),
        }
    }

    /// For each database, the timestamp below which its history may be gone.
    pub async fn safe_points(&self) -> KvResult<SafePoints> {
        if self.active_version() < Version::DATABASE_SAFE_POINTS {
            return self.safe_point().await.map(SafePoints::uniform);
        }
        match self.meta(MetaRequest::SafePoints(base::codec::Needs)).await? {
            MetaResponse::SafePoints(safe_points, _) => Ok(safe_points),
            _ => Err(mismatch("a request for the safe points")),
        }
    }

    /// The lowest of those: no snapshot lies below it. The history of a database may end later.
    pub async fn safe_point(&self) -> KvResult<Timestamp> {
        match self.meta(MetaRequest::SafePoint).await? {
            MetaResponse::SafePoint(safe_point) => Ok(safe_point),
            _ => Err(mismatch("a request for the safe point")),
        }
    }
}

impl Feed {
    /// Each change comes with the value that it has replaced.
    pub fn with_previous(mut self) -> Feed {
        self.request.with_previous = true;
        self
    }

    /// Pages end after about so many bytes.
    pub fn with_pages_of(mut self, bytes: u64) -> Feed {
        self.request.limit_bytes = bytes;
        self
    }

    /// Leaves out the rest of a span, if it is the one at hand.
    pub(super) fn pass(&mut self, span: &Span) {
        if self.request.spans.first().is_some_and(|first| first.end == span.end) {
            self.request.spans.remove(0);
            self.request.first_upto = self.request.upto;
        }
    }

    /// The next page, which may be empty: keys ascending, the versions of one key newest first. After `None` the upper
    /// timestamp is resolved. After an error the same page may be asked for again.
    pub async fn next(&mut self) -> KvResult<Option<Vec<Change>>> {
        let Some(first) = self.request.spans.first() else { return Ok(None) };
        let make = || RangeOp::Changes(self.request.clone());
        let RangeResponse::Changes(page) = self.client.at_key(&first.start, make).await? else {
            return Err(mismatch("a request for changes"));
        };

        let request = &mut self.request;
        request.spans.retain(|span| page.resume.as_ref().is_some_and(|(key, _)| span.end > *key));
        request.first_upto = request.upto;
        if let (Some(first), Some((key, upto))) = (request.spans.first_mut(), page.resume)
            && first.start <= key
        {
            (first.start, request.first_upto) = (key, upto);
        }
        Ok(Some(page.changes))
    }
}
