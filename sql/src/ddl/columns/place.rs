//! The place of a column in its table, and the sequence of SERIAL and IDENTITY.

use super::names::check_column_name;
use crate::ddl::Ddl;
use crate::ddl::messages::column_named_twice;
use crate::ddl::names::free_relation_name;
use crate::ddl::sequence::{apply_options, new_sequence};
use crate::session::names::fold;
use catalog::acl::right;
use catalog::{Column, Oid, OwnedBy, Sequence, Table};
use sqlparser::ast::SequenceOptions;
use std::collections::BTreeSet;
use types::{SqlError, SqlResult, sqlstate};

/// Widest table.
const COLUMNS_MAX: usize = 1600;

impl Ddl<'_> {
    /// Puts a planned column into the table; checks nothing but its name.
    pub(in crate::ddl) fn place_column(
        &mut self,
        table: &mut Table,
        mut column: Column,
    ) -> SqlResult<usize> {
        if table.column_named(&column.name).is_some() {
            return Err(column_named_twice(&column.name));
        }

        // Not only definitions name columns, queries do too: CREATE TABLE t AS SELECT 1 AS xmin.
        check_column_name(&column.name)?;

        // PostgreSQL asks for USAGE on the type of each column.
        self.view().need_type(column.ty.oid)?;

        // Dropped columns keep their numbers, so they count too.
        let placed = table.columns.iter().filter(|c| !c.is_hidden).count();
        if placed >= COLUMNS_MAX {
            return Err(SqlError::new(
                sqlstate::TOO_MANY_COLUMNS,
                format!("tables can have at most {COLUMNS_MAX} columns"),
            ));
        }

        // `attnum` is the number that PostgreSQL shows. Hidden columns do not count there.
        column.id = table.next_column;
        column.attnum = placed as i16 + 1;
        table.next_column += 1;
        table.columns.push(column);
        Ok(table.columns.len() - 1)
    }

    /// Makes the sequence behind a SERIAL or IDENTITY column and points the column at it. The
    /// sequence is written by the caller, after the table.
    pub(in crate::ddl) async fn plan_sequence(
        &mut self,
        table: &mut Table,
        position: usize,
        options: &[SequenceOptions],
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<Sequence> {
        let view = self.view();
        view.need_of(table.schema, right::CREATE)?;
        let column = &table.columns[position];
        let parts = (table.name.as_str(), column.name.as_str(), "seq");

        // Dumps name the sequence of an identity column.
        let name = match grammar::node::sequence_name(options) {
            Some(name) => fold(name),
            None => free_relation_name(&view.catalog, table.schema, taken, parts),
        };
        taken.insert(name.clone());
        let oid = self.new_oid().await?;

        // The column's type limits the sequence: that of a `smallserial` ends at 32767.
        let mut sequence = new_sequence(oid, table.schema, &name, column.ty);
        apply_options(&mut sequence, options, true)?;

        // With an owner, the sequence is dropped together with its column.
        sequence.owned_by = Some(OwnedBy {
            table: table.oid,
            column: column.id,
            is_identity: column.identity.is_some(),
        });

        let column = &mut table.columns[position];
        column.sequence = Some(oid);

        // An identity column needs no default: its sequence is known by itself.
        if column.identity.is_none() {
            column.default = Some(next_value_of(oid));
        }
        Ok(sequence)
    }
}

/// The default of a SERIAL column. It names the sequence by OID, so that renaming it changes
/// nothing.
pub(crate) fn next_value_of(sequence: Oid) -> String {
    format!("nextval('{sequence}'::regclass)")
}
