//! Where the values of a column come from: ALTER COLUMN … DROP IDENTITY, DROP EXPRESSION and SET
//! GENERATED.

use super::Ddl;
use super::alter::missing_column;
use super::constraints::not_null::check_validated;
use super::generated::refused_for_virtual;
use super::inherit::not_with_only;
use super::messages::needs_integer_type;
use super::related::family_of;
use catalog::{Column, Identity, Oid, Table};
use grammar::ast::{AlterColumnOperation, Ident, SequenceOption, SourceChange};
use sql::common::names::fold;
use types::{SqlError, SqlResult, SqlState, SqlType, sqlstate};

impl Ddl<'_> {
    pub(super) async fn change_source(
        &mut self,
        table: Oid,
        column: &Ident,
        change: &SourceChange,
        is_only: bool,
    ) -> SqlResult<()> {
        let old = self.lock_table(table).await?;
        let name = fold(column);
        match change {
            SourceChange::DropExpression { .. } => {
                self.check_drops_expression(&old, &name, is_only)?
            }
            SourceChange::DropIdentity { .. } => {
                self.check_identity_change(&old, "drop identity from a column", is_only)?
            }
            SourceChange::AlterIdentity { .. } => {
                self.check_identity_change(&old, "change identity column", is_only)?
            }
            SourceChange::SetExpression(_) => {}
        }
        if !matches!(change, SourceChange::DropExpression { .. }) {
            return self.change_own_source(table, &name, change, is_only).await;
        }

        for table in family_of(&self.view().catalog, table) {
            self.change_own_source(table, &name, change, is_only).await?;
        }
        Ok(())
    }

    async fn change_own_source(
        &mut self,
        table: Oid,
        name: &str,
        change: &SourceChange,
        is_only: bool,
    ) -> SqlResult<()> {
        let old = self.lock_table(table).await?;
        let column = old.column_named(name).ok_or_else(|| missing_column(name, &old.name))?;
        if !self.has_source(&old, column, change)? {
            return Ok(());
        }

        if let SourceChange::SetExpression(expr) = change {
            return Box::pin(self.set_expression(&old, name, expr, is_only)).await;
        }
        if column.is_virtual {
            return Err(refused_for_virtual("DROP EXPRESSION", "", &old, column));
        }
        let (id, sequence) = (column.id, column.sequence);

        // The rows keep the values that they have. Only later rows get theirs in another way.
        let mut new = (*old).clone();
        for column in new.columns.iter_mut().filter(|column| column.id == id) {
            set_source(column, change);
        }

        self.replace_table(&old, new).await?;

        // The column no longer names its sequence, which can be dropped now.
        match change {
            SourceChange::DropIdentity { .. } => self.drop_owned_sequences(table, Some(id)).await,
            SourceChange::AlterIdentity { options, restart, .. } => {
                self.alter_identity(sequence, options, *restart).await
            }
            _ => Ok(()),
        }
    }

    /// In PostgreSQL 18 an identity belongs to a partitioned table as a whole. One that a partition has from before can go.
    pub(super) fn check_identity_change(
        &self,
        table: &Table,
        action: &str,
        is_only: bool,
    ) -> SqlResult<()> {
        if !self.view.version.is_18() {
            return Ok(());
        }
        if table.is_partitioned() && is_only {
            return Err(not_with_only(&format!("cannot {action} of only the partitioned table")));
        }

        if table.is_partition() && table.columns.iter().all(|own| own.identity.is_none()) {
            return Err(SqlError::new(
                sqlstate::INVALID_TABLE_DEFINITION,
                format!("cannot {action} of a partition"),
            ));
        }
        Ok(())
    }

    /// False, with a notice, for a column without the source that the statement names with IF EXISTS.
    fn has_source(&self, table: &Table, column: &Column, change: &SourceChange) -> SqlResult<bool> {
        let (has_source, kind, if_exists) = source_of(column, change, self.view.version.is_18());

        // IF EXISTS speaks of the source here, not of the column: `DROP IDENTITY IF EXISTS`.
        if !has_source {
            let message =
                format!("column \"{}\" of relation \"{}\" is not {kind}", column.name, table.name);
            let missing = SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message);
            self.skip_if_exists(missing, if_exists)?;
        }
        Ok(has_source)
    }

    /// Changes the sequence of an identity column.
    async fn alter_identity(
        &mut self,
        sequence: Option<Oid>,
        options: &[SequenceOption],
        restart: Option<Option<i64>>,
    ) -> SqlResult<()> {
        check_identity_options(options)?;
        let Some(sequence) = sequence else { return Ok(()) };

        // SET GENERATED alone leaves the sequence as it is.
        if options.is_empty() && restart.is_none() {
            return Ok(());
        }
        self.change_sequence(sequence, options, restart).await
    }

    /// DROP EXPRESSION is for a whole family.
    fn check_drops_expression(
        &mut self,
        table: &Table,
        column: &str,
        is_only: bool,
    ) -> SqlResult<()> {
        let view = self.view();
        if is_only && view.catalog.has_children(table) {
            let message = "ALTER TABLE / DROP EXPRESSION must be applied to child tables too";
            return Err(SqlError::not_supported(message));
        }

        if self.is_in_a_parent(table, column) {
            let message = "cannot drop generation expression from inherited column";
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        Ok(())
    }
}

/// Whether a column has the source that a change is about, what a column with it is called, and whether
/// the statement says IF EXISTS.
fn source_of(column: &Column, change: &SourceChange, is_18: bool) -> (bool, &'static str, bool) {
    match change {
        SourceChange::SetExpression(_) => (column.generated.is_some(), "a generated column", false),
        SourceChange::DropExpression { if_exists } => {
            let kind = if is_18 { "a generated column" } else { "a stored generated column" };
            (column.generated.is_some(), kind, *if_exists)
        }
        SourceChange::DropIdentity { if_exists } => {
            (column.identity.is_some(), "an identity column", *if_exists)
        }
        SourceChange::AlterIdentity { .. } => {
            (column.identity.is_some(), "an identity column", false)
        }
    }
}

/// Gives a column another source of its values, or none.
fn set_source(column: &mut Column, change: &SourceChange) {
    match change {
        SourceChange::DropExpression { .. } => column.generated = None,
        SourceChange::DropIdentity { .. } => {
            column.identity = None;
            column.sequence = None;
        }
        SourceChange::AlterIdentity { always: Some(true), .. } => {
            column.identity = Some(Identity::Always);
        }
        SourceChange::AlterIdentity { always: Some(false), .. } => {
            column.identity = Some(Identity::ByDefault);
        }
        SourceChange::AlterIdentity { always: None, .. } | SourceChange::SetExpression(_) => {}
    }
}

/// The type of an identity column's sequence and its owner are the column's.
fn check_identity_options(options: &[SequenceOption]) -> SqlResult<()> {
    let refused = options.iter().find_map(|option| match option {
        SequenceOption::DataType(_) => Some("as"),
        SequenceOption::OwnedBy(_) => Some("owned_by"),
        _ => None,
    });
    match refused {
        Some(name) => {
            let message = format!("sequence option \"{name}\" not supported here");
            Err(SqlError::new(sqlstate::SYNTAX_ERROR, message))
        }
        None => Ok(()),
    }
}

// What ALTER COLUMN cannot do to identity and generated columns.

/// The values of identity and generated columns have their source; a default would be ignored.
pub(super) fn check_alterable(
    table: &Table,
    column: &Column,
    operation: &AlterColumnOperation,
) -> SqlResult<()> {
    use AlterColumnOperation as Op;

    match operation {
        Op::SetDefault(_) | Op::DropDefault => check_takes_default(table, column, operation),
        // An identity column always has a value.
        Op::DropNotNull if column.identity.is_some() => {
            Err(not_alterable(table, column, sqlstate::SYNTAX_ERROR, "is an identity column"))
        }
        Op::AddIdentity(_) => check_takes_identity(table, column),
        _ => Ok(()),
    }
}

/// SET DEFAULT and DROP DEFAULT.
fn check_takes_default(
    table: &Table,
    column: &Column,
    operation: &AlterColumnOperation,
) -> SqlResult<()> {
    let (what, hint) = if column.identity.is_some() {
        ("is an identity column", "Use ALTER TABLE ... ALTER COLUMN ... DROP IDENTITY instead.")
    } else if column.generated.is_some() {
        ("is a generated column", "Use ALTER TABLE ... ALTER COLUMN ... DROP EXPRESSION instead.")
    } else {
        return Ok(());
    };
    let error = not_alterable(table, column, sqlstate::SYNTAX_ERROR, what);
    Err(match operation {
        AlterColumnOperation::DropDefault => error.with_hint(hint),
        _ => error,
    })
}

/// ADD GENERATED … AS IDENTITY.
fn check_takes_identity(table: &Table, column: &Column) -> SqlResult<()> {
    // The values of an identity column come from a sequence, which counts in integers.
    let is_integer = [SqlType::INT2, SqlType::INT4, SqlType::INT8].contains(&column.ty);
    if !is_integer {
        return Err(needs_integer_type("identity column"));
    }

    // ADD GENERATED does not look at the rows, so NOT NULL has to hold already.
    check_validated(table, column)?;
    let problem = if !column.is_not_null {
        "must be declared NOT NULL before identity can be added"
    } else if column.identity.is_some() {
        "is already an identity column"
    } else if column.default.is_some() || column.generated.is_some() {
        "already has a default value"
    } else {
        return Ok(());
    };
    Err(not_alterable(table, column, sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, problem))
}

/// The error of a column that does not take an operation.
fn not_alterable(table: &Table, column: &Column, code: SqlState, what: &str) -> SqlError {
    let message = format!("column \"{}\" of relation \"{}\" {what}", column.name, table.name);
    SqlError::new(code, message)
}
