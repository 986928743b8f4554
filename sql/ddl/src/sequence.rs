//! CREATE SEQUENCE, and the options that SERIAL, IDENTITY and ALTER SEQUENCE share with it.

use super::Ddl;
use super::alter::missing_column;
use super::messages::{needs_integer_type, not_of_kind};
use super::names::exact_name;
use super::related::linked_to_table;
use super::type_kinds::is_integer_type;
use catalog::{Descriptor, Header, Oid, OwnedBy, Relation, Sequence, UnknownFields};
use grammar::ast::{ObjectName, SequenceOption, Spanned};
use sql::common::names::parts;
use sql::common::place::placed;
use sql::routine::functions::sequence::state;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType, oid, sqlstate};

impl Ddl<'_> {
    pub(super) async fn create_sequence(
        &mut self,
        name: &ObjectName,
        is_temporary: bool,
        if_not_exists: bool,
        options: &[SequenceOption],
    ) -> SqlResult<()> {
        let span = name.span();
        let (schema, name) = self.schema_for(name, is_temporary).await?;
        if self.exists_already(schema.oid, &name, if_not_exists)? {
            return Ok(());
        }

        let oid = self.new_oid_in(schema.oid).await?;

        // The type comes first: the other options are checked against its bounds.
        let ty = self.type_option(options);
        let ty = ty.map_err(|e| placed(e, self.sql, |p| p.after_word(span, "AS")))?;
        let ty = ty.unwrap_or(SqlType::INT8);
        let mut sequence = new_sequence(oid, schema.oid, &name, ty);
        apply_options(&mut sequence, options, true)?;
        sequence.owned_by = self.owner_option(options)?.flatten();
        self.check_beside_table(&sequence)?;
        self.create(Descriptor::Sequence(Arc::new(sequence))).await
    }

    /// ALTER SEQUENCE … options.
    pub(crate) async fn alter_sequence(
        &mut self,
        name: &ObjectName,
        if_exists: bool,
        options: &[SequenceOption],
        restart: Option<Option<i64>>,
    ) -> SqlResult<()> {
        if !self.is_there(name, if_exists)? {
            return Ok(());
        }
        let found = self.find_owned_sequence(name)?;
        self.change_sequence(found.oid(), options, restart).await
    }

    /// An existing sequence that the session's role has to own.
    pub(super) fn find_owned_sequence(&mut self, name: &ObjectName) -> SqlResult<Relation> {
        let found = self.find(name)?;

        // ALTER SEQUENCE may name sequences only, while ALTER TABLE may name any relation.
        check_sequence(&found)?;
        self.view().need_owner(found.oid())?;
        Ok(found)
    }

    /// Waits for transactions that have drawn from a sequence, and keeps `nextval` and `setval` waiting.
    pub(super) async fn fence_sequence(&mut self, oid: Oid) -> SqlResult<()> {
        match self.is_shared(oid) {
            true => self.fence_as(oid, catalog::TableLock::ShareRowExclusive).await,
            false => Ok(()),
        }
    }

    /// Gives a sequence other options, and a new counter if it restarts.
    pub(super) async fn change_sequence(
        &mut self,
        oid: Oid,
        options: &[SequenceOption],
        restart: Option<Option<i64>>,
    ) -> SqlResult<()> {
        self.fence_sequence(oid).await?;
        let old = self.lock(oid).await?;
        let Descriptor::Sequence(sequence) = &old else {
            return Err(SqlError::internal("a sequence turned into something else"));
        };
        let mut new = (**sequence).clone();

        // Values that nodes have fetched in advance follow the old options: they are void. Those that are fetched under
        // the new ones are void after a rollback, so no other generation may get the same number.
        new.generation = u64::from(self.new_oid().await?) << 32;

        // The type comes first: the other options are checked against its bounds.
        if let Some(ty) = self.type_option(options)? {
            change_type(&mut new, ty)?;
        }
        apply_options(&mut new, options, false)?;

        if let Some(owner) = self.owner_option(options)? {
            self.check_owner_may_change(sequence)?;
            new.owned_by = owner;
            self.check_beside_table(&new)?;
        }

        match restart {
            Some(start) => self.restart(&mut new, start).await?,
            None => self.keep_counter(sequence, &mut new).await?,
        }
        self.replace(&old, Descriptor::Sequence(Arc::new(new))).await
    }

    /// The counter goes on from where it is.
    async fn keep_counter(&mut self, old: &Arc<Sequence>, new: &mut Sequence) -> SqlResult<()> {
        let engine = &self.shared.engine;
        engine.counters().give_back(engine.client(), old).await;

        let counted = state(&self.view(), old).await?.concat();
        if let [Datum::Int8(last), _, Datum::Bool(is_called)] = counted[..] {
            check_restart(last, new)?;

            // Draws could take the counter back to used values, where a rollback would leave it.
            if (new.increment > 0) != (old.increment > 0) || new.cycle && !old.cycle {
                (new.storage_id, new.first) = (self.new_oid_in(new.schema).await?, None);
                return self.set_new_counter(new, last, is_called).await;
            }
        }
        if new.start != old.start {
            new.first = Some(old.first_value());
        }
        Ok(())
    }

    /// A fresh counter; it begins at `start` when given.
    pub(super) async fn restart(
        &mut self,
        sequence: &mut Sequence,
        start: Option<i64>,
    ) -> SqlResult<()> {
        // The old counter stays as it is, so that a rollback finds it unchanged.
        sequence.storage_id = self.new_oid_in(sequence.schema).await?;
        sequence.first = None;

        // RESTART without a value goes back to START.
        let at = start.unwrap_or(sequence.start);
        check_restart(at, sequence)?;

        // A new counter begins at the sequence's start by itself.
        if at == sequence.start { Ok(()) } else { self.set_new_counter(sequence, at, false).await }
    }

    /// No other session knows its number yet, so it can be set outside of the transaction.
    async fn set_new_counter(
        &self,
        sequence: &Sequence,
        value: i64,
        is_called: bool,
    ) -> SqlResult<()> {
        let op = base::api::increment::IncrementOp::Set { value, is_called };
        let key = catalog::layout::sequence_key(sequence);
        let set = self.shared.engine.client().increment(key, op).await;
        set.map(drop).map_err(|error| self.kv(error))
    }

    fn type_option(&mut self, options: &[SequenceOption]) -> SqlResult<Option<SqlType>> {
        let view = self.view();
        let ty = options.iter().find_map(|option| match option {
            SequenceOption::DataType(ty) => Some(binder::written_type(ty, &*view)),
            _ => None,
        });
        ty.transpose()
    }
}

fn check_sequence(found: &Relation) -> SqlResult<()> {
    match found {
        Relation::Sequence(_) => Ok(()),
        other => Err(not_of_kind(other.name(), "a sequence")),
    }
}

// The values that a sequence can have: those of its type, and MINVALUE and MAXVALUE.

fn bounds(ty: SqlType) -> (i64, i64) {
    match ty.oid {
        oid::INT2 => (i64::from(i16::MIN), i64::from(i16::MAX)),
        oid::INT4 => (i64::from(i32::MIN), i64::from(i32::MAX)),
        _ => (i64::MIN, i64::MAX),
    }
}

/// Another type; bounds that were those of the old one become those of the new one.
fn change_type(sequence: &mut Sequence, ty: SqlType) -> SqlResult<()> {
    let (old_min, old_max) = bounds(sequence.ty);
    sequence.ty = SqlType::new(ty.oid);
    check_type(sequence)?;

    let (min, max) = bounds(ty);
    if sequence.max == old_max {
        sequence.max = max;
    }
    if sequence.min == old_min {
        sequence.min = min;
    }
    Ok(())
}

fn check_type(sequence: &Sequence) -> SqlResult<()> {
    if is_integer_type(sequence.ty.oid) {
        return Ok(());
    }
    let is_identity = sequence.owned_by.is_some_and(|owner| owner.is_identity);
    Err(needs_integer_type(if is_identity { "identity column" } else { "sequence" }))
}

/// Sets MINVALUE and MAXVALUE: `None` without the option, `Some(None)` for its NO.
fn set_bounds(
    sequence: &mut Sequence,
    (min, max): (Option<Option<i64>>, Option<Option<i64>>),
    is_new: bool,
) -> SqlResult<()> {
    let (type_min, type_max) = bounds(sequence.ty);
    let ascending = sequence.increment > 0;

    // An option that is not written leaves the bound alone. NO MINVALUE and NO MAXVALUE bring the
    // default back.
    if min.is_some() || is_new {
        let default = if ascending { 1 } else { type_min };
        sequence.min = min.flatten().unwrap_or(default);
    }
    if max.is_some() || is_new {
        let default = if ascending { type_max } else { -1 };
        sequence.max = max.flatten().unwrap_or(default);
    }

    check_bound("MAXVALUE", sequence.max, sequence.ty, (type_min, type_max))?;
    check_bound("MINVALUE", sequence.min, sequence.ty, (type_min, type_max))?;
    if sequence.min >= sequence.max {
        return Err(invalid(format!(
            "MINVALUE ({}) must be less than MAXVALUE ({})",
            sequence.min, sequence.max
        )));
    }
    Ok(())
}

/// The value from which a sequence goes on lies within its bounds.
fn check_restart(value: i64, sequence: &Sequence) -> SqlResult<()> {
    let (word, edge, bound) = if value < sequence.min {
        ("less", "MINVALUE", sequence.min)
    } else if value > sequence.max {
        ("greater", "MAXVALUE", sequence.max)
    } else {
        return Ok(());
    };
    Err(invalid(format!("RESTART value ({value}) cannot be {word} than {edge} ({bound})")))
}

fn check_bound(what: &str, value: i64, ty: SqlType, (min, max): (i64, i64)) -> SqlResult<()> {
    if value < min || value > max {
        return Err(invalid(format!(
            "{what} ({value}) is out of range for sequence data type {ty}"
        )));
    }
    Ok(())
}

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

// The options of a sequence.

/// A sequence with the defaults of its type.
pub(super) fn new_sequence(oid: Oid, schema: Oid, name: &str, ty: SqlType) -> Sequence {
    let (_, max) = bounds(ty);
    Sequence {
        header: Header::new(oid, schema, name),
        ty: SqlType::new(ty.oid),
        start: 1,
        increment: 1,
        min: 1,
        max,
        cache: 1,
        cycle: false,
        storage_id: oid,
        owned_by: None,
        generation: 0,
        first: None,
        unknown: UnknownFields::default(),
    }
}

/// Applies options and checks that they fit together. `is_new`: unset ones take their defaults.
pub(super) fn apply_options(
    sequence: &mut Sequence,
    options: &[SequenceOption],
    is_new: bool,
) -> SqlResult<()> {
    check_type(sequence)?;
    let (mut min, mut max, mut start) = (None, None, None);
    for option in options {
        match option {
            SequenceOption::Increment(value) => sequence.increment = *value,
            SequenceOption::MinValue(value) => min = Some(*value),
            SequenceOption::MaxValue(value) => max = Some(*value),
            SequenceOption::Start(value) => start = Some(*value),
            SequenceOption::Cache(value) => sequence.cache = *value,
            SequenceOption::Cycle(cycles) => sequence.cycle = *cycles,
            // The callers read these, since they need the catalog.
            SequenceOption::DataType(_) | SequenceOption::OwnedBy(_) | SequenceOption::Name(_) => {}
        }
    }

    if sequence.increment == 0 {
        return Err(invalid("INCREMENT must not be zero".to_owned()));
    }

    let ascending = sequence.increment > 0;
    set_bounds(sequence, (min, max), is_new)?;

    // Without START an ascending sequence begins at MINVALUE, a descending one at MAXVALUE.
    match start {
        Some(start) => sequence.start = start,
        None if is_new => sequence.start = if ascending { sequence.min } else { sequence.max },
        None => {}
    }

    check_values(sequence)
}

/// START and CACHE have to fit the rest.
fn check_values(sequence: &Sequence) -> SqlResult<()> {
    // An older start may lie outside of the new bounds.
    if sequence.start < sequence.min {
        return Err(invalid(format!(
            "START value ({}) cannot be less than MINVALUE ({})",
            sequence.start, sequence.min
        )));
    }
    if sequence.start > sequence.max {
        return Err(invalid(format!(
            "START value ({}) cannot be greater than MAXVALUE ({})",
            sequence.start, sequence.max
        )));
    }

    if sequence.cache <= 0 {
        return Err(invalid(format!("CACHE ({}) must be greater than zero", sequence.cache)));
    }
    Ok(())
}

// The column that a sequence belongs to: OWNED BY.

impl Ddl<'_> {
    /// A sequence goes with the table that it belongs to: so it is in the same schema and has the same owner.
    fn check_beside_table(&mut self, sequence: &Sequence) -> SqlResult<()> {
        let view = self.view();
        let table = sequence.owned_by.and_then(|owned| view.catalog.table(owned.table));
        let Some(table) = table else { return Ok(()) };

        // A new sequence gets the owner of its table, so the role has to have that one's rights.
        let has_same_owner = match view.catalog.sequence(sequence.oid) {
            Some(_) => table.owner == sequence.owner,
            None => view.current().has(table.owner),
        };
        let what = if !has_same_owner {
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
    fn check_owner_may_change(&mut self, sequence: &Sequence) -> SqlResult<()> {
        let Some(owner) = sequence.owned_by.filter(|owner| owner.is_identity) else {
            return Ok(());
        };
        let message = "cannot change ownership of identity sequence";
        let detail = linked_to_table(&self.view().catalog, sequence, owner.table);
        Err(SqlError::not_supported(message).with_detail(detail))
    }

    fn owner_option(&mut self, options: &[SequenceOption]) -> SqlResult<Option<Option<OwnedBy>>> {
        // `Some(None)` stands for OWNED BY NONE, `None` for a statement without OWNED BY.
        for option in options {
            match option {
                SequenceOption::OwnedBy(None) => return Ok(Some(None)),
                SequenceOption::OwnedBy(Some(name)) => return self.owning_column(name).map(Some),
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
