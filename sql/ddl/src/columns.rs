//! Column definitions: types, SERIAL, defaults, identity, and the constraints written beside them.

use super::constraints::not_null;
use super::messages::{column_named_twice, needs_integer_type};
use super::names::{free_name, free_relation_name};
use super::sequence::{apply_options, new_sequence};
use super::type_kinds::is_integer_type;
use super::{Ddl, places};
use catalog::acl::right;
use catalog::{Column, Identity, NotNull, Oid, OwnedBy, Sequence, Table, TableKind};
use grammar::ast::{
    ColumnDef, ColumnOption, DataType, Expr, Ident, IdentityDef, ObjectName, SequenceOption, Span,
    TableConstraint,
};
use sql::common::missing::missing_relation;
use sql::common::names::fold;
use sql::common::place::placed;
use sql::resolve::stored::next_value_of;
use std::collections::BTreeSet;
use types::{SqlError, SqlResult, SqlType, sqlstate};

/// A column as its definition says, before it has a place in a table.
pub(super) struct ColumnPlan {
    pub(super) column: Column,
    /// A sequence to make and own: its options.
    pub(super) sequence: Option<Vec<SequenceOption>>,
    /// SERIAL has a default already.
    is_serial: bool,
    /// Constraints beside the column, as constraints of the table.
    pub(super) constraints: Vec<TableConstraint>,
    /// Expressions to be checked once all columns are known.
    pub(super) default: Option<Expr>,
    pub(super) generated: Option<Expr>,
    /// Where the definition begins: its name.
    span: Span,
}

impl ColumnPlan {
    /// A column without any options.
    pub(super) fn of(column: Column) -> ColumnPlan {
        ColumnPlan {
            column,
            sequence: None,
            is_serial: false,
            constraints: Vec::new(),
            default: None,
            generated: None,
            span: Span::empty(),
        }
    }

    /// True for DEFAULT, and for SERIAL, which stands for one.
    fn has_default(&self) -> bool {
        self.is_serial || self.default.is_some()
    }
}

impl Ddl<'_> {
    /// Reads one column definition of this table.
    pub(super) fn plan_column(&mut self, table: &str, def: &ColumnDef) -> SqlResult<ColumnPlan> {
        let name = fold(&def.name);
        check_column_name(&name)?;

        let Some(data_type) = &def.data_type else {
            return Err(SqlError::internal("a column without a type"));
        };

        // SERIAL is no type: it stands for an integer with a sequence.
        let serial = serial_type(data_type);
        let ty = match serial {
            Some(ty) => ty,
            None => binder::written_type(data_type, &*self.view())
                .map_err(|e| placed(e, self.sql, |places| places.after(def.name.span)))?,
        };
        check_column_type(&name, ty)?;
        let mut plan = ColumnPlan {
            sequence: serial.map(|_| Vec::new()),
            is_serial: serial.is_some(),
            span: def.name.span,
            ..ColumnPlan::of(Column::new(0, 0, &name, ty))
        };

        // SERIAL implies NOT NULL.
        plan.column.is_not_null = serial.is_some();
        let mut nullable = false;
        for option in &def.options {
            if matches!(option, ColumnOption::Null) {
                nullable = true;
            }
            self.column_option(table, &mut plan, option)?;

            // Checked after each option, since the error points to the one that is too many.
            self.check_one_source(table, &plan, option)?;
        }

        // `a serial NULL` contradicts itself, since SERIAL implies NOT NULL.
        if nullable && plan.column.is_not_null {
            let error = null_and_not_null(&name, table);
            return Err(placed(error, self.sql, |places| places.word(def.name.span, "NULL", 1)));
        }
        super::constraints::remove_redundant(&mut plan.constraints);
        Ok(plan)
    }
}

/// The error for a column with both NULL and NOT NULL.
fn null_and_not_null(name: &str, table: &str) -> SqlError {
    SqlError::new(
        sqlstate::SYNTAX_ERROR,
        format!(
            "conflicting NULL/NOT NULL declarations for column \"{name}\" of table \"{table}\""
        ),
    )
}

// Names of columns and constraints that a table has already.

/// Names that every PostgreSQL table has already.
pub(super) const SYSTEM_COLUMNS: [&str; 6] = ["tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"];

/// True for the names of columns that every table has.
pub(super) fn is_system_column(name: &str) -> bool {
    SYSTEM_COLUMNS.contains(&name)
}

/// A column cannot have the name of one that every table has.
pub(super) fn check_column_name(name: &str) -> SqlResult<()> {
    if !is_system_column(name) {
        return Ok(());
    }
    let message = format!("column name \"{name}\" conflicts with a system column name");
    Err(SqlError::new(sqlstate::DUPLICATE_COLUMN, message))
}

/// A constraint's name: the given one, or one that PostgreSQL would choose.
pub(super) fn constraint_name(
    table: &Table,
    given: Option<&Ident>,
    (column, label): (&str, &str),
) -> SqlResult<String> {
    let is_taken = |name: &str| has_constraint(table, name);

    match given {
        Some(ident) => {
            let name = fold(ident);
            if is_taken(&name) {
                return Err(constraint_exists(&name, table));
            }
            Ok(name)
        }
        // For example `t_a_check`, then `t_a_check1`.
        None => Ok(free_name((&table.name, column, label), is_taken)),
    }
}

pub(super) fn constraint_exists(name: &str, table: &Table) -> SqlError {
    let message = format!("constraint \"{name}\" for relation \"{}\" already exists", table.name);
    SqlError::new(sqlstate::DUPLICATE_OBJECT, message)
}

/// True when the table has a constraint with this name.
pub(super) fn has_constraint(table: &Table, name: &str) -> bool {
    table.constraints().any(|(known, _)| known == name)
}

// What stands behind the type in a column definition.

impl Ddl<'_> {
    fn column_option(
        &mut self,
        table: &str,
        plan: &mut ColumnPlan,
        option: &ColumnOption,
    ) -> SqlResult<()> {
        match option {
            ColumnOption::Null => {}
            ColumnOption::NotNull { name, no_inherit } => not_null::declare(
                &mut plan.column,
                not_null::beside_type(name.as_ref(), *no_inherit),
            )?,
            ColumnOption::Storage(kind) => {
                plan.column.storage = places::storage(&plan.column, kind)?
            }
            ColumnOption::Default(expr) => {
                self.default_option(table, plan, expr)?;
            }
            ColumnOption::Generated { expr, is_virtual } => {
                self.check_generated_once(table, plan, true)?;

                // Until its text is known, the column is marked as generated.
                plan.column.generated = Some(expr.to_string());
                plan.column.is_virtual = *is_virtual;
                plan.generated = Some(expr.clone());
            }
            ColumnOption::Identity(identity) => {
                self.check_generated_once(table, plan, false)?;
                self.identity_option(plan, identity)?;
            }

            ColumnOption::Collation(name) => {
                plan.column.collation = self.collation_of(name, plan.column.ty)?;
            }
            ColumnOption::Foreign(options) => {
                plan.column.foreign_options = super::foreign::changed(&Default::default(), options)?
            }
            ColumnOption::Compression(method) => {
                plan.column.compression = places::compression(&plan.column, method)?
            }
            ColumnOption::Constraint(constraint) => plan.constraints.push(constraint.clone()),
        }
        Ok(())
    }

    /// DEFAULT.
    fn default_option(&mut self, table: &str, plan: &mut ColumnPlan, expr: &Expr) -> SqlResult<()> {
        if plan.has_default() {
            let error = column_error("multiple default values specified", table, plan);
            // SERIAL's own default stands nowhere.
            return Err(placed(error, self.sql, |p| p.word(plan.span, "DEFAULT", 1)));
        }
        plan.default = Some(expr.clone());
        Ok(())
    }

    /// A column is an identity once, and generated once. `has_expr`: this clause has an expression.
    fn check_generated_once(
        &self,
        table: &str,
        plan: &ColumnPlan,
        has_expr: bool,
    ) -> SqlResult<()> {
        let again = match has_expr {
            true if plan.generated.is_some() => Some("multiple generation clauses specified"),
            false if plan.column.identity.is_some() => Some("multiple identity specifications"),
            _ => None,
        };
        if let Some(again) = again {
            let error = column_error(again, table, plan);
            return Err(placed(error, self.sql, |p| p.word(plan.span, "GENERATED", 1)));
        }
        Ok(())
    }

    /// The values of a column come from a default, an identity's sequence or an expression.
    fn check_one_source(
        &self,
        table: &str,
        plan: &ColumnPlan,
        option: &ColumnOption,
    ) -> SqlResult<()> {
        let is_identity = plan.column.identity.is_some();
        let sources = match (plan.has_default(), is_identity, plan.generated.is_some()) {
            (true, true, _) => "both default and identity specified",
            (true, _, true) => "both default and generation expression specified",
            (_, true, true) => "both identity and generation expression specified",
            _ => return Ok(()),
        };

        // The place is that of the last option, which has brought the second source.
        let word = if matches!(option, ColumnOption::Default(_)) { "DEFAULT" } else { "GENERATED" };
        let error = column_error(sources, table, plan);
        Err(placed(error, self.sql, |places| places.word(plan.span, word, 0)))
    }

    fn identity_option(&self, plan: &mut ColumnPlan, identity: &IdentityDef) -> SqlResult<()> {
        if !is_integer_type(plan.column.ty.oid) {
            return Err(needs_integer_type("identity column"));
        }

        plan.column.identity =
            Some(if identity.always { Identity::Always } else { Identity::ByDefault });

        // The sequence gives a value to each row.
        not_null::declare(&mut plan.column, NotNull::default())?;
        plan.sequence = Some(identity.options.clone());
        Ok(())
    }
}

/// What a definition says of a column that does not go together.
fn column_error(what: &str, table: &str, plan: &ColumnPlan) -> SqlError {
    let name = &plan.column.name;
    let message = format!("{what} for column \"{name}\" of table \"{table}\"");
    SqlError::new(sqlstate::SYNTAX_ERROR, message)
}

// The place of a column in its table, and the sequence of SERIAL and IDENTITY.

/// Widest table.
const COLUMNS_MAX: usize = 1600;

impl Ddl<'_> {
    /// Puts a planned column into the table; checks nothing but its name.
    pub(super) fn place_column(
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
    pub(super) async fn plan_sequence(
        &mut self,
        table: &mut Table,
        position: usize,
        options: &[SequenceOption],
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<Sequence> {
        let view = self.view();
        view.need_of(table.schema, right::CREATE)?;
        let column = &table.columns[position];
        let parts = (table.name.as_str(), column.name.as_str(), "seq");

        // Dumps name the sequence of an identity column.
        let given = options.iter().find_map(|option| match option {
            SequenceOption::Name(name) => Some(name),
            _ => None,
        });
        let name = match given {
            Some(name) => self.sequence_name(table, name).await?,
            None => free_relation_name(&view.catalog, table.schema, taken, parts),
        };
        taken.insert(name.clone());
        let oid = self.new_oid_in(table.schema).await?;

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

    /// SEQUENCE NAME, whose schema has to be that of the table.
    async fn sequence_name(&mut self, table: &Table, name: &ObjectName) -> SqlResult<String> {
        if let (None, simple) = self.qualified(name)? {
            return Ok(simple);
        }

        let (schema, simple) = self.schema_for(name, table.kind == TableKind::Temporary).await?;
        match schema.oid == table.schema {
            true => Ok(simple),
            // PostgreSQL looks for the table in the sequence's schema.
            false => Err(missing_relation(Some(&schema.name), &table.name)
                .with_detail("A sequence must be in the same schema as its table.")),
        }
    }
}

// The types that a column can have.

fn serial_type(ty: &DataType) -> Option<SqlType> {
    match fold(ty.as_named()?.unqualified()?).as_str() {
        "serial" | "serial4" => Some(SqlType::INT4),
        "bigserial" | "serial8" => Some(SqlType::INT8),
        "smallserial" | "serial2" => Some(SqlType::INT2),
        _ => None,
    }
}

pub(super) fn check_column_type(name: &str, ty: SqlType) -> SqlResult<()> {
    // `record`, `any` and `anyelement` are for arguments and results of functions, not for stored values.
    let is_pseudo = ty == SqlType::UNKNOWN
        || types::type_by_oid(ty.oid).is_none_or(|info| info.category == 'P');
    if is_pseudo {
        return Err(SqlError::new(
            sqlstate::INVALID_TABLE_DEFINITION,
            format!("column \"{name}\" has pseudo-type {ty}"),
        ));
    }
    Ok(())
}

/// The rows of a table, or values of a composite type, cannot have a field that they are in.
pub(super) fn check_not_inside(name: &str, row: Oid, field: SqlType) -> SqlResult<()> {
    if is_made_of(field.oid, row) { Err(member_of_itself(name)) } else { Ok(()) }
}

pub(super) fn member_of_itself(name: &str) -> SqlError {
    let message = format!("composite type {name} cannot be made a member of itself");
    SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message)
}

/// True when values of a type have values of the other one in them, or are such.
pub(super) fn is_made_of(ty: Oid, part: Oid) -> bool {
    types::has_part(ty, &|inner| inner == part)
}
