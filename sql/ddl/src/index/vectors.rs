//! Finds the centres for an index of vectors, from a sample of the table's rows.

use super::Ddl;
use bytes::Bytes;
use catalog::layout::{RowReader, row_span};
use catalog::{Index, IndexMethod, Table};
use sql::resolve::operator_class::operator_class_name;
use txn::TxnScan;
use types::extension::quantizer::{Metric, Trainer};
use types::{Datum, SqlError, SqlResult, oid, sqlstate};

impl Ddl<'_> {
    /// What [`Index::quantizer`] holds; nothing for other indexes. The index may be one that the table is about to get.
    pub(crate) async fn train(&mut self, table: &Table, index: &Index) -> SqlResult<Bytes> {
        let Some(column) = index
            .columns
            .first()
            .and_then(|key| table.column(key.column))
            .filter(|_| index.method.is_of_vectors())
        else {
            return Ok(Bytes::new());
        };
        let most = match types::base_oid(column.ty.oid) {
            oid::VECTOR => 2000,
            oid::HALFVEC => 4000,
            _ => 60_000,
        };
        let dimensions = types::plain_type(column.ty).typmod;
        if dimensions < 1 {
            return Err(SqlError::new(
                sqlstate::INVALID_PARAMETER_VALUE,
                "column does not have dimensions",
            ));
        }
        if dimensions > most {
            let message = format!(
                "column cannot have more than {most} dimensions for {} index",
                index.method.name()
            );
            return Err(SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, message));
        }

        let class = operator_class_name(index.class(0)).map_or("", |(name, _)| name);
        let mut trainer = Trainer::new(Metric::of_class(class), dimensions as u16);
        self.offer_vectors(table, (column, index), &mut trainer).await?;

        let lists =
            index.options.iter().find_map(|option| option.strip_prefix("lists=")?.parse().ok());
        let lists = lists.or((index.method == IndexMethod::Ivfflat).then_some(100));
        trainer.begin(lists);
        loop {
            while trainer.step() {
                self.breathe().await?;
            }
            if !trainer.begin_second_level() {
                return Ok(trainer.finish().into());
            }
            self.offer_vectors(table, (column, index), &mut trainer).await?;
        }
    }

    /// One pass over the rows, with the rights of their owner.
    async fn offer_vectors(
        &mut self,
        table: &Table,
        key: (&catalog::Column, &Index),
        trainer: &mut Trainer,
    ) -> SqlResult<()> {
        let old = self.view().catalog.table(table.oid).cloned();
        let Some(old) = old.filter(|old| old.has_rows()) else { return Ok(()) };
        let before = self.lend_to(old.owner);
        let sampled = self.sample_vectors(&old, key, trainer).await;
        self.take_back(&before);
        sampled
    }

    async fn sample_vectors(
        &mut self,
        old: &std::sync::Arc<Table>,
        (column, index): (&catalog::Column, &Index),
        trainer: &mut Trainer,
    ) -> SqlResult<()> {
        // The rows do not have the column of an expression yet.
        let stored = column.generated.as_ref().filter(|_| column.is_hidden);
        let view = self.view();
        let plan = |stored: Option<&String>| {
            stored.map(|stored| view.stored_expression(old, stored)).transpose()
        };
        let (mut expr, mut predicate) = (plan(stored)?, plan(index.predicate.as_ref())?);
        let (reader, position) = (RowReader::new(old)?, old.position(column.id));

        let (mut fresh, mut next) = (self.fresh_reader(old), Some(row_span(old)));
        while let Some(span) = next {
            let page = self
                .read_page(
                    &mut fresh,
                    &reader,
                    TxnScan { limit_bytes: 1 << 20, ..TxnScan::forward(span) },
                )
                .await?;
            for (_, value) in &page.rows {
                let row = reader.read(value)?;
                if let Some(predicate) = &mut predicate
                    && !matches!(
                        predicate
                            .value(&row, &mut *self.tx)
                            .await
                            .map_err(|error| self.failed(error))?,
                        Datum::Bool(true)
                    )
                {
                    continue;
                }
                match (&mut expr, position) {
                    (Some(expr), _) => {
                        let value = expr.value(&row, &mut *self.tx).await;
                        trainer.offer(&value.map_err(|error| self.failed(error))?, column.ty);
                    }
                    (None, Some(position)) => trainer.offer(&row[position], column.ty),
                    (None, None) => {}
                }
            }
            self.breathe().await?;
            next = page.resume;
        }
        Ok(())
    }
}

impl Ddl<'_> {
    /// Ends with the statement, and lets others run.
    pub(crate) async fn breathe(&mut self) -> SqlResult<()> {
        self.shared.interrupted().map_or(Ok(()), Err)?;
        base::yield_if_due(|| self.shared.is_time_slice_over()).await;
        Ok(())
    }
}
