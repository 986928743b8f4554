//! The bytes of descriptors: kind, version, then the fields in order.

use super::*;
use crate::input::Input;

pub(super) enum Descriptor {
    Database(Database),
    Schema(Schema),
    Table(Table),
    View(View),
    Sequence(Sequence),
    Role(Role),
}

const ACTIONS: [&str; 5] = ["NO ACTION", "RESTRICT", "CASCADE", "SET NULL", "SET DEFAULT"];

pub(super) fn descriptor(bytes: &[u8]) -> Result<(Oid, Descriptor)> {
    let mut input = Input::new(bytes, "descriptor");
    let kind = input.byte()?;
    input.expect(1)?;
    let oid = input.unsigned()?;
    let descriptor = match kind {
        1 => Descriptor::Database(database(&mut input)?),
        2 => Descriptor::Schema(schema(&mut input)?),
        3 => Descriptor::Table(table(&mut input)?),
        4 => Descriptor::View(view(&mut input)?),
        5 => Descriptor::Sequence(sequence(&mut input)?),
        6 => Descriptor::Role(role(&mut input)?),
        _ => return Err(input.malformed()),
    };
    input.end((oid, descriptor))
}

/// A counter with its storage id, with which its key ends.
pub(super) fn counter(key: &[u8], value: &[u8]) -> Result<(u32, Counter)> {
    let mut input = Input::new(value, "counter of a sequence");
    let storage = u32::from_be_bytes(*key.last_chunk().ok_or_else(|| input.malformed())?);
    let is_called = variant(&mut input, &[true, false])?;
    let value = i64::from_le_bytes(input.array()?);
    input.end((storage, Counter { value, is_called }))
}

fn database(input: &mut Input) -> Result<Database> {
    let (name, _owner) = (input.string()?, skip_number(input)?);
    Ok(Database { name, comment: optional_text(input)? })
}

fn schema(input: &mut Input) -> Result<Schema> {
    let (database, name, _owner) = (input.unsigned()?, input.string()?, skip_number(input)?);
    Ok(Schema { database, name, comment: optional_text(input)? })
}

fn role(input: &mut Input) -> Result<Role> {
    let role = Role {
        name: input.string()?,
        is_superuser: input.flag()?,
        can_login: input.flag()?,
        can_create_db: input.flag()?,
        can_create_role: input.flag()?,
        inherits: input.flag()?,
        password: optional_text(input)?,
    };
    let _member_of = input.list(skip_number)?;
    Ok(role)
}

fn table(input: &mut Input) -> Result<Table> {
    let (name, _kind) = (name(input)?, input.byte()?);
    let (storage, _version) = (input.unsigned()?, skip_number(input)?);
    let columns = input.list(column)?.into_iter().flatten().collect();
    let _key = input.list(index_column)?;
    let indexes = input.list(index)?.into_iter().flatten().collect();
    let (checks, foreign_keys) = (input.list(check)?, input.list(foreign_key)?);
    let (_next_column, _next_index) = (skip_number(input)?, skip_number(input)?);
    let (options, _rows_estimate) = (input.list(Input::string)?, skip_number(input)?);
    let comment = optional_text(input)?;
    Ok(Table { name, storage, columns, indexes, checks, foreign_keys, options, comment })
}

/// `None` for a column that no query sees.
fn column(input: &mut Input) -> Result<Option<Column>> {
    let (id, _attnum) = (input.unsigned()?, skip_number(input)?);
    let mut column = Column {
        id,
        name: input.string()?,
        ty: ty(input)?,
        is_not_null: input.flag()?,
        default: optional_text(input)?,
        missing: optional_text(input)?,
        identity: input.option(|input| variant(input, &["ALWAYS", "BY DEFAULT"]))?,
        generated: optional_text(input)?,
        sequence: input.option(Input::unsigned)?,
        comment: None,
    };

    let (is_dropped, is_hidden) = (input.flag()?, input.flag()?);
    column.comment = optional_text(input)?;
    Ok((!is_dropped && !is_hidden).then_some(column))
}

/// `None` for an index that was being built or dropped.
fn index(input: &mut Input) -> Result<Option<Index>> {
    let (_id, oid, name) = (skip_number(input)?, input.unsigned()?, input.string()?);
    let (columns, include) = (input.list(index_column)?, input.list(Input::unsigned)?);
    let (is_unique, is_primary, is_constraint) = (input.flag()?, input.flag()?, input.flag()?);
    let (_constraint_oid, nulls_not_distinct) = (skip_number(input)?, input.flag()?);
    let (predicate, is_public) = (optional_text(input)?, variant(input, &[false, true])?);

    Ok(is_public.then_some(Index {
        oid,
        name,
        columns,
        include,
        is_unique,
        is_primary,
        is_constraint,
        nulls_not_distinct,
        predicate,
        comment: optional_text(input)?,
    }))
}

fn index_column(input: &mut Input) -> Result<(u32, bool)> {
    Ok((input.unsigned()?, input.flag()?))
}

fn check(input: &mut Input) -> Result<Check> {
    let _oid = skip_number(input)?;
    Ok(Check { name: input.string()?, condition: input.string()? })
}

fn foreign_key(input: &mut Input) -> Result<ForeignKey> {
    let _oid = skip_number(input)?;
    Ok(ForeignKey {
        name: input.string()?,
        columns: input.list(Input::unsigned)?,
        references: input.unsigned()?,
        referenced_columns: input.list(Input::unsigned)?,
        on_delete: variant(input, &ACTIONS)?,
        on_update: variant(input, &ACTIONS)?,
        match_full: input.flag()?,
        is_deferrable: input.flag()?,
        initially_deferred: input.flag()?,
    })
}

fn view(input: &mut Input) -> Result<View> {
    Ok(View {
        name: name(input)?,
        query: input.string()?,
        search_path: input.list(Input::string)?,
        columns: input.list(|input| Ok((input.string()?, ty(input)?).0))?,
        depends_on: input.list(Input::unsigned)?,
        comment: optional_text(input)?,
    })
}

fn sequence(input: &mut Input) -> Result<Sequence> {
    let owner = |input: &mut Input| {
        let (table, column, _is_identity) = (input.unsigned()?, input.unsigned()?, input.flag()?);
        Ok((table, column))
    };

    Ok(Sequence {
        name: name(input)?,
        ty: ty(input)?,
        start: input.signed()?,
        increment: input.signed()?,
        min: input.signed()?,
        max: input.signed()?,
        cache: input.signed()?,
        cycle: input.flag()?,
        storage: input.unsigned()?,
        owned_by: input.option(owner)?,
        comment: optional_text(input)?,
    })
}

fn name(input: &mut Input) -> Result<Name> {
    let (schema, name, _owner) = (input.unsigned()?, input.string()?, skip_number(input)?);
    Ok(Name { schema, name })
}

fn ty(input: &mut Input) -> Result<Type> {
    Ok(Type { oid: input.unsigned()?, typmod: input.signed()? })
}

fn optional_text(input: &mut Input) -> Result<Option<String>> {
    input.option(Input::string)
}

fn skip_number(input: &mut Input) -> Result<u64> {
    input.unsigned()
}

/// One byte, which counts the variants from 1.
fn variant<T: Copy>(input: &mut Input, variants: &[T]) -> Result<T> {
    let at = usize::from(input.byte()?).checked_sub(1);
    at.and_then(|at| variants.get(at).copied()).ok_or_else(|| input.malformed())
}
