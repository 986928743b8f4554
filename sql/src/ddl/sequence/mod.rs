//! CREATE SEQUENCE, and the options that SERIAL, IDENTITY and ALTER SEQUENCE share with it.
//!
//! * `options`: what the options say, `bounds`: the values that a sequence can have.
//! * `owner`: OWNED BY.

mod bounds;
mod options;
mod owner;

pub(super) use options::{apply_options, new_sequence};

use super::Ddl;
use super::messages::not_of_kind;
use super::place::placed;
use crate::session::functions::sequence::state;
use bounds::{change_type, check_restart};
use catalog::{Descriptor, Oid, Relation, Sequence};
use sqlparser::ast::{ObjectName, SequenceOptions, Spanned};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType};

impl Ddl<'_> {
    pub(super) async fn create_sequence(
        &mut self,
        name: &ObjectName,
        is_temporary: bool,
        if_not_exists: bool,
        options: &[SequenceOptions],
    ) -> SqlResult<()> {
        let span = name.span();
        let (schema, name) = self.schema_for(name, is_temporary).await?;
        if self.exists_already(schema.oid, &name, if_not_exists)? {
            return Ok(());
        }

        let oid = self.new_oid().await?;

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
        options: &[SequenceOptions],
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

    /// Gives a sequence other options, and a new counter if it restarts.
    pub(super) async fn change_sequence(
        &mut self,
        oid: Oid,
        options: &[SequenceOptions],
        restart: Option<Option<i64>>,
    ) -> SqlResult<()> {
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
        let counted = state(&self.view(), old).await?.concat();
        if let Some(Datum::Int8(last)) = counted.first() {
            check_restart(*last, new)?;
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
        sequence.storage_id = self.new_oid().await?;
        sequence.first = None;

        // RESTART without a value goes back to START.
        let at = start.unwrap_or(sequence.start);
        check_restart(at, sequence)?;

        // A new counter begins at the sequence's start by itself. No other session knows its number
        // yet, so it can be set outside of the transaction.
        if at != sequence.start {
            let op = base::api::increment::IncrementOp::Set { value: at, is_called: false };
            let key = catalog::layout::sequence_key(sequence);
            let set = self.shared.engine.client().increment(key, op).await;
            set.map_err(|e| self.kv(e))?;
        }
        Ok(())
    }

    fn type_option(&mut self, options: &[SequenceOptions]) -> SqlResult<Option<SqlType>> {
        let view = self.view();
        let ty = options.iter().find_map(|option| match option {
            SequenceOptions::DataType(ty) => Some(binder::data_type(ty, &*view)),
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
