//! The rows of a fenced table, page by page. One page is read while the statement works on the one before.

use super::Ddl;
use super::rewrite::CHUNK_BYTES;
use base::Span;
use catalog::Table;
use catalog::layout::RowReader;
use executor::{ExecResult, large_values};
use txn::{Spawned, Txn, TxnScan, TxnScanPage};
use types::SqlResult;

pub(super) struct Pages<'a> {
    reader: &'a RowReader,
    next: Next,
}

enum Next {
    /// Through the statement's transaction, which does one thing at a time.
    Inside(Span),
    /// Through a [`Ddl::fresh_reader`], which comes back with the page.
    Ahead(Spawned<(Txn, ExecResult<TxnScanPage>)>),
    End,
}

impl Ddl<'_> {
    /// The pages have the large values that `reader` decodes.
    pub(super) fn pages<'a>(&self, table: &Table, reader: &'a RowReader, span: Span) -> Pages<'a> {
        let mut pages = Pages { reader, next: Next::End };
        pages.go_on(self, self.fresh_reader(table), span);
        pages
    }
}

impl Pages<'_> {
    pub(super) async fn next(&mut self, ddl: &mut Ddl<'_>) -> SqlResult<Option<TxnScanPage>> {
        // A page that is there already gives other tasks no turn.
        ddl.breathe().await?;
        let (fresh, mut page) = match std::mem::replace(&mut self.next, Next::End) {
            Next::End => return Ok(None),
            Next::Inside(span) => {
                (None, ddl.read_page(&mut None, self.reader, request(span)).await?)
            }
            Next::Ahead(read) => {
                let (fresh, page) = read.answer().await.map_err(|error| ddl.kv(error))?;
                (Some(fresh), page.map_err(|error| ddl.failed(error))?)
            }
        };

        if let Some(span) = page.resume.take() {
            self.go_on(ddl, fresh, span);
        }
        Ok(Some(page))
    }

    fn go_on(&mut self, ddl: &Ddl<'_>, fresh: Option<Txn>, span: Span) {
        self.next = match fresh {
            None => Next::Inside(span),
            Some(mut fresh) => {
                let columns = self.reader.columns();
                let read = async move {
                    let page = large_values::scan(request(span), columns, &mut fresh).await;
                    Ok((fresh, page))
                };
                Next::Ahead(Spawned::begin(&**ddl.shared.engine.clock(), Box::pin(read)))
            }
        };
    }
}

fn request(span: Span) -> TxnScan {
    TxnScan { limit_bytes: CHUNK_BYTES, ..TxnScan::forward(span) }
}
