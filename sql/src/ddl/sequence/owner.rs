//! The column that a sequence belongs to: OWNED BY.

use crate::ddl::Ddl;
use crate::ddl::alter::missing_column;
use crate::ddl::names::exact_name;
use crate::ddl::related::linked_to_table;
use crate::session::names::parts;
use catalog::{OwnedBy, Sequence};
use sqlparser::ast::{ObjectName, SequenceOptions};
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// A sequence goes with the table that it belongs to: so it is in the same schema and has the same owner.
    pub(super) fn check_beside_table(&mut self, sequence: &Sequence) -> SqlResult<()> {
        let view = self.view();
        let table = sequence.owned_by.and_then(|owned| view.catalog.table(owned.table));
        let Some(table) = table else { return Ok(()) };

        // A new sequence gets the owner of its table.
        let is_new = view.catalog.sequence(sequence.oid).is_none();
        let what = if !is_new && table.owner != sequence.owner {
            "have same owner as"
        } else if table.schema != sequence.schema {
            "be in same schema as"
        } else {
            return Ok(());
        };
        let message = format!("sequence must {what} table it is linked to");
        Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message))
    }

    /// The sequence of an identity column goes with the column.
    pub(super) fn check_owner_may_change(&mut self, sequence: &Sequence) -> SqlResult<()> {
        let Some(owner) = sequence.owned_by.filter(|owner| owner.is_identity) else {
            return Ok(());
        };
        let message = "cannot change ownership of identity sequence";
        let detail = linked_to_table(&self.view().catalog, sequence, owner.table);
        Err(SqlError::not_supported(message).with_detail(detail))
    }

    pub(super) fn owner_option(
        &mut self,
        options: &[SequenceOptions],
    ) -> SqlResult<Option<Option<OwnedBy>>> {
        // `Some(None)` stands for OWNED BY NONE, `None` for a statement without OWNED BY.
        for option in options {
            match option {
                SequenceOptions::OwnedBy(None) => return Ok(Some(None)),
                SequenceOptions::OwnedBy(Some(name)) => return self.owning_column(name).map(Some),
                _ => {}
            }
        }

        Ok(None)
    }

    /// The column that OWNED BY names; `None` for NONE.
    fn owning_column(&mut self, name: &ObjectName) -> SqlResult<Option<OwnedBy>> {
        let mut names = parts(name);
        let column = names.pop().unwrap_or_default();
        if names.is_empty() {
            // A name alone can only be NONE: a column is written with its table.
            if column == "none" {
                return Ok(None);
            }
            return Err(SqlError::new(sqlstate::SYNTAX_ERROR, "invalid OWNED BY option")
                .with_hint("Specify OWNED BY table.column or OWNED BY NONE."));
        }

        let table = self.find_table(&exact_name(&names))?;
        let found =
            table.column_named(&column).ok_or_else(|| missing_column(&column, &table.name))?;
        Ok(Some(OwnedBy { table: table.oid, column: found.id, is_identity: false }))
    }
}
