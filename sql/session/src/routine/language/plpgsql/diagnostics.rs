//! What code may ask about the statement before, and about the error that it handles.

use super::Interpreter;
use grammar::plpgsql::{Item, Place};
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

impl Interpreter<'_> {
    /// Keeps how many rows a statement has read or written, and whether there were any.
    pub(super) fn note_count(&mut self, count: u64) {
        self.row_count = count;
        self.frame.set_found(count > 0);
    }

    /// GET DIAGNOSTICS.
    pub(super) fn diagnostics(
        &mut self,
        is_stacked: bool,
        items: &[(Place, Item)],
    ) -> SqlResult<()> {
        if is_stacked && self.handled.is_empty() {
            let message = "GET STACKED DIAGNOSTICS cannot be used outside an exception handler";
            let code = sqlstate::STACKED_DIAGNOSTICS_ACCESSED_WITHOUT_ACTIVE_HANDLER;
            return Err(SqlError::new(code, message));
        }

        for (place, item) in items {
            let (value, ty) = match item {
                Item::RowCount => (Datum::Int8(self.row_count as i64), SqlType::INT8),
                Item::RoutineOid => (
                    Datum::Oid(self.program.function.as_ref().map_or(0, |own| own.oid)),
                    SqlType::OID,
                ),
                Item::Context => (text(Some(self.context_here())), SqlType::TEXT),
                item => (text(self.of_error(*item)), SqlType::TEXT),
            };
            self.assign(place, value, ty)?;
        }
        Ok(())
    }

    /// A part of the error that is being handled.
    fn of_error(&self, item: Item) -> Option<String> {
        let error = self.handled.last()?;
        match item {
            Item::SqlState => Some(error.code.0.to_owned()),
            Item::Message => Some(error.message.clone()),
            Item::Detail => error.detail.clone(),
            Item::Hint => error.hint.clone(),
            Item::ErrorContext => error.context.clone(),
            Item::Column => error.column.clone(),
            Item::Constraint => error.constraint.clone(),
            Item::DataType => error.data_type.clone(),
            Item::Table => error.table.clone(),
            Item::Schema => error.schema.clone(),
            // These are not parts of an error.
            Item::RowCount | Item::RoutineOid | Item::Context => None,
        }
    }
}

/// A text; what an error lacks is empty.
fn text(value: Option<String>) -> Datum {
    Datum::Text(value.unwrap_or_default().into())
}
