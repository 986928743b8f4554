//! A connection that prepares each statement when it first runs it.

use super::inputs::Customer;
use std::collections::HashMap;
use tokio_postgres::types::ToSql;
use tokio_postgres::{Client, Error, Row, Statement};

type Values<'a> = &'a [&'a (dyn ToSql + Sync)];

/// The statements that a connection has prepared, by their texts.
#[derive(Default)]
pub(in crate::bench) struct Statements(HashMap<&'static str, Statement>);

pub(super) struct Session<'a> {
    client: &'a Client,
    statements: &'a mut Statements,
}

impl<'a> Session<'a> {
    pub(super) fn new(client: &'a Client, statements: &'a mut Statements) -> Session<'a> {
        Session { client, statements }
    }

    async fn prepared(&mut self, sql: &'static str) -> Result<Statement, Error> {
        if let Some(statement) = self.statements.0.get(sql) {
            return Ok(statement.clone());
        }
        let statement = self.client.prepare(sql).await?;
        self.statements.0.insert(sql, statement.clone());
        Ok(statement)
    }

    pub(super) async fn execute(
        &mut self,
        sql: &'static str,
        values: Values<'_>,
    ) -> Result<(), Error> {
        self.rows(sql, values).await.map(drop)
    }

    pub(super) async fn rows(
        &mut self,
        sql: &'static str,
        values: Values<'_>,
    ) -> Result<Vec<Row>, Error> {
        self.client.query(&self.prepared(sql).await?, values).await
    }

    /// Fails unless there is exactly one row.
    pub(super) async fn row(
        &mut self,
        sql: &'static str,
        values: Values<'_>,
    ) -> Result<Row, Error> {
        self.client.query_one(&self.prepared(sql).await?, values).await
    }

    /// Of customers with one last name, the middle one by first names is meant.
    pub(super) async fn customer_id(
        &mut self,
        (warehouse, district): (i32, i32),
        customer: &Customer,
    ) -> Result<i32, Error> {
        let name = match customer {
            Customer::Id(id) => return Ok(*id),
            Customer::LastName(name) => name,
        };
        let sql = "SELECT c_id FROM customer WHERE c_w_id = $1 AND c_d_id = $2 AND c_last = $3 ORDER BY c_first";
        let rows = self.rows(sql, &[&warehouse, &district, name]).await?;

        // Without a row, the statement that looks for customer 0 fails.
        rows.get(rows.len().saturating_sub(1) / 2).map_or(Ok(0), |row| row.try_get(0))
    }
}
