//! Pages of several scans in one round of requests.

use crate::optimistic::{ReadTimes, restart};
use crate::scan_types::{TxnScan, TxnScanPage};
use crate::txn::Txn;
use base::{BoxFuture, KvError, KvResult, Span};
use futures::future::join_all;

impl Txn {
    /// The next page of each scan; it may be empty although more follows. The spans ascend, and none is empty.
    #[inline(never)]
    pub fn scan_each(
        &mut self,
        requests: Vec<TxnScan>,
    ) -> BoxFuture<'_, KvResult<Vec<TxnScanPage>>> {
        Box::pin(async move {
            let (Some(first), Some(last)) = (requests.first(), requests.last()) else {
                return Ok(Vec::new());
            };
            let all = Span::new(first.span.start.clone(), last.span.end.clone());
            self.confirm().await?;
            self.refuse_shadowed(&|key| requests.iter().any(|own| own.span.contains(key))).await?;
            if let Some(copy) = self.local_copy(&all).await? {
                let mut pages = Vec::with_capacity(requests.len());
                for request in requests {
                    pages.push(self.scan_copy(request, &copy).await?);
                }
                return Ok(pages);
            }

            // As in `scan`: a long one draws, and a fragment may have failed on a row that the final snapshot lacks.
            if self.is_optimistic() && first.limit_rows == 0 {
                self.draw_view().await?;
            }
            match self.read_each(&requests, &all).await {
                Err(KvError::Sql { code, .. })
                    if self.is_optimistic() && !code.starts_with("53") =>
                {
                    Err(restart())
                }
                pages => pages,
            }
        })
    }

    async fn read_each(&mut self, requests: &[TxnScan], all: &Span) -> KvResult<Vec<TxnScanPage>> {
        self.begin_page(requests.iter().map(|request| &request.span));
        let answers = loop {
            let plan = self.plan_read(all, requests.len()).await?;
            let scanner = self.scanner(plan);
            let reads: Vec<_> =
                requests.iter().map(|request| scanner.one_page(request.clone())).collect();
            let answers = join_all(reads).await.into_iter().collect::<KvResult<Vec<_>>>()?;
            let times = answers
                .iter()
                .map(|(_, part)| part.read_ts)
                .fold(ReadTimes::default(), ReadTimes::with);
            if self.accept(times).await? {
                break answers;
            }
        };

        let mut pages = Vec::with_capacity(answers.len());
        answers.iter().for_each(|(request, part)| self.note_part(request, part));
        for (request, mut part) in answers {
            self.finish_run(&mut part).await?;
            let mut page = TxnScanPage::default();
            page.resume = part.add_to(&request.span.start, &mut page);
            for (range, node) in page.ranges.iter().zip(&page.nodes) {
                self.count_read(*range, *node);
            }
            pages.push(page);
        }
        self.reads.end_page();
        Ok(pages)
    }
}
