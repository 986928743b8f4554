//! IMPORT FOREIGN SCHEMA.

use super::changed;
use crate::Ddl;
use crate::schema::existing_schema;
use catalog::ForeignOptions;
use catalog::acl::right;
use grammar::Utility;
use grammar::utility::foreign::ImportSchema;
use sql::common::names::fold;
use sql::foreign::import::Import;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn import_schema(&mut self, import: &ImportSchema) -> SqlResult<()> {
        let (view, server) = (self.view(), self.server_named(&import.server)?);
        let (remote, local) = (fold(&import.remote), fold(&import.local));
        view.need_of(server.oid, right::USAGE)?;
        view.need_of(existing_schema(&view, &local)?.oid, right::CREATE)?;

        let tables = import.tables.as_ref();
        let import = Import {
            server: &server,
            remote: &remote,
            local: &local,
            tables: tables.map(|(is_limit, names)| (*is_limit, names.iter().map(fold).collect())),
            options: changed(&ForeignOptions::default(), &import.options)?,
        };
        for (name, sql) in import.statements(&view).await? {
            self.import_table(&sql).await.map_err(|mut error| {
                // The place is one in a text that the client has not sent.
                error.position = None;
                error.with_context(format!("importing foreign table \"{name}\""))
            })?;
        }
        Ok(())
    }

    async fn import_table(&mut self, sql: &str) -> SqlResult<()> {
        // Types and expressions are the other server's text. They must not add a statement.
        let parsed = grammar::parse(sql)?;
        let only = parsed.first().filter(|_| parsed.len() == 1);
        let Some(Utility::CreateTable(create)) = only.and_then(|own| own.ast.utility()) else {
            let message = "the other server has sent an invalid definition";
            return Err(SqlError::new(sqlstate::PROTOCOL_VIOLATION, message));
        };

        let mut inner = Ddl::new(self.shared, self.tx, sql);
        Box::pin(inner.create_table(create)).await
    }
}
