//! Foreign tables: tables whose own storage stays empty, and that have nothing which would need their rows here.

use crate::Ddl;
use crate::alter::missing_column;
use crate::messages::{action_refused, unsupported_for};
use catalog::acl::right;
use catalog::{ForeignOptions, ForeignServer, ForeignSource, Oid, Table};
use grammar::ast::{AlterTableOperation, Ident, StorageChange};
use grammar::utility::foreign::{OptionChange, ServerClause};
use sql::common::names::fold;
use sql::foreign::options::{Holder, Validator};
use sql::resolve::statement_context::StatementContext;
use types::{SqlError, SqlResult};

const KINDS: &str = "foreign tables";

impl Ddl<'_> {
    pub(crate) fn foreign_source(&mut self, clause: &ServerClause) -> SqlResult<ForeignSource> {
        let (server, none) = (self.server_named(&clause.server)?, ForeignOptions::default());
        self.view().need_of(server.oid, right::USAGE)?;
        let options =
            self.checked_options(server.wrapper, Holder::Table, &none, &clause.options)?;
        Ok(ForeignSource { server: server.oid, options, ..ForeignSource::default() })
    }

    /// OPTIONS of ALTER FOREIGN TABLE, for the table or for a column.
    pub(crate) async fn change_foreign_options(
        &mut self,
        oid: Oid,
        column: Option<&Ident>,
        changes: &[OptionChange],
    ) -> SqlResult<()> {
        let old = self.lock_table(oid).await?;
        let mut new = (*old).clone();
        let Some(source) = &mut new.foreign else {
            let action = if column.is_some() { "ALTER COLUMN ... OPTIONS" } else { "OPTIONS" };
            return Err(unsupported_for("tables", action_refused(action, &old.name)));
        };

        let server = self.view().catalog.get::<ForeignServer>(source.server).cloned();
        let (holder, options) = match column.map(fold) {
            None => (Holder::Table, &mut source.options),
            Some(name) => {
                let at = old.column_named(&name).and_then(|own| old.position(own.id));
                let at = at.ok_or_else(|| missing_column(&name, &old.name))?;
                (Holder::Column, &mut new.columns[at].foreign_options)
            }
        };
        *options =
            self.checked_options(server.map_or(0, |own| own.wrapper), holder, options, changes)?;
        self.replace_table(&old, new).await.map(drop)
    }
}

/// True for the actions of ALTER TABLE that are about stored rows.
pub(crate) fn is_refused(operation: &AlterTableOperation) -> bool {
    use AlterTableOperation as Op;
    matches!(
        operation,
        Op::SetLogged(_)
            | Op::ReplicaIdentity(_)
            | Op::RowSecurity(_)
            | Op::ForceRowSecurity(_)
            | Op::SetOptions(_)
            | Op::ResetOptions(_)
            | Op::SetTablespace(_)
            | Op::RowType(_)
            | Op::AlterConstraint { .. }
            | Op::AttachPartition { .. }
            | Op::DetachPartition { .. }
            | Op::Storage(StorageChange::Cluster(_) | StorageChange::Compression(..))
    )
}

pub(crate) fn no_indexes(table: &Table) -> SqlError {
    unsupported_for(KINDS, format!("cannot create index on relation \"{}\"", table.name))
}

/// Fails for what a foreign table cannot have, whichever statement has added it.
pub(crate) fn check_foreign(view: &StatementContext, table: &Table) -> SqlResult<()> {
    let mut options = table.visible_columns().map(|own| &own.foreign_options);
    let Some(source) = &table.foreign else {
        return match options.any(|own| !own.0.is_empty()) {
            true => Err(SqlError::not_supported("only columns of foreign tables have OPTIONS")),
            false => Ok(()),
        };
    };

    let name = &table.name;
    let unsupported = [
        (table.indexes.iter().any(|own| own.is_primary), "primary key constraints"),
        (table.indexes.iter().any(|own| own.is_exclusion()), "exclusion constraints"),
        (table.indexes.iter().any(|own| own.is_constraint), "unique constraints"),
        (!table.foreign_keys.is_empty(), "foreign key constraints"),
        (!table.parents.is_empty() || !table.children.is_empty(), "partitions and inheritance"),
        (table.columns.iter().any(|own| own.is_virtual), "virtual generated columns"),
    ];
    if let Some((_, what)) = unsupported.iter().find(|(is_used, _)| *is_used) {
        return Err(SqlError::not_supported(format!("{what} are not supported on {KINDS}")));
    }
    if table.all_indexes().next().is_some() {
        return Err(no_indexes(table));
    }
    if !table.policies.is_empty() {
        return Err(crate::messages::not_of_kind(name, "a table"));
    }

    let server = view.catalog.get::<ForeignServer>(source.server);
    let wrapper = server.and_then(|own| view.catalog.get::<catalog::ForeignWrapper>(own.wrapper));
    match wrapper.and_then(|own| Validator::of(view, own.validator)) {
        Some(validator) => options.try_for_each(|own| validator.check(view, Holder::Column, own)),
        None => Ok(()),
    }
}
