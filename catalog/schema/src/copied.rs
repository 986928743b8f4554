//! A descriptor as a copy of its database gets it, by a restore or from a TEMPLATE.
//!
//! Rows stay in their partitions unless the key names objects, so an enum value must hash in the copy as in the original.

use crate::descriptor::value::renumber;
use crate::descriptor::{BoundKind, Column, Descriptor, Oid, Table, Trigger, Type, TypeBody};
use crate::object_columns::Parts;
use crate::snapshot::CatalogSnapshot;
use base::Version;
use std::sync::Arc;
use types::{Datum, Settings, SqlError, SqlResult, SqlType, oid, text};

/// The new OID for each old one.
type Number<'a> = &'a dyn Fn(Oid) -> Oid;

impl CatalogSnapshot {
    /// An object of this catalog under other OIDs, for a cluster whose version is `active`.
    pub fn renumbered(
        &self,
        mut object: Descriptor,
        number: &dyn Fn(Oid) -> Oid,
        active: Version,
    ) -> SqlResult<Descriptor> {
        object.check_version(active)?;

        match &mut object {
            Descriptor::Type(ty) => keep_hashes(Arc::make_mut(ty), number),
            Descriptor::Table(table) => {
                let table = Arc::make_mut(table);
                self.renumber_values(table, number)?;
                self.renumber_trigger_comments(table, number);
            }
            _ => {}
        }
        object.renumber(&mut |oid| number(oid));
        Ok(object)
    }

    /// A table keeps values: what older rows have in an added column, and its bounds as a partition.
    fn renumber_values(&self, table: &mut Table, number: Number<'_>) -> SqlResult<()> {
        for column in table.columns.iter_mut().filter(|column| !column.is_dropped) {
            if let Some(value) = &mut column.missing {
                *value = self.renumbered_value(value, column.ty.oid, number)?;
                renumber(
                    &mut column.missing_encoded,
                    self.has_part(column.ty.oid, &types::is_reg),
                    number,
                )?;
            }
        }

        let key = self.first_parent(table).and_then(|parent| parent.partition_key.as_ref());
        let (Some(key), Some(bound)) = (key, &mut table.bound) else { return Ok(()) };
        for values in [&mut bound.values, &mut bound.from, &mut bound.to] {
            for (value, part) in values.iter_mut().zip(key.parts.iter().cycle()) {
                if value.kind == BoundKind::Value {
                    value.text = self.renumbered_value(&value.text, part.ty.oid, number)?;
                    renumber(
                        &mut value.encoded,
                        self.has_part(part.ty.oid, &types::is_reg),
                        number,
                    )?;
                }
            }
        }
        Ok(())
    }

    /// Works on the text: the process does not know the types of a backup.
    fn renumbered_value(&self, value: &str, ty: Oid, number: Number<'_>) -> SqlResult<String> {
        if !self.has_part(ty, &types::is_reg) {
            return Ok(value.to_owned());
        }

        match self.parts_of(ty) {
            Parts::None | Parts::Bounds(_) => {
                Ok(value.parse().map_or_else(|_| value.to_owned(), |old| number(old).to_string()))
            }
            Parts::Base(base) => self.renumbered_value(value, base, number),
            Parts::Fields(fields) => types::map_fields(value, |at, field| {
                self.renumbered_value(field, fields.get(at).copied().unwrap_or(oid::TEXT), number)
            }),
            Parts::Elements(element) => {
                let (texts, settings) = (SqlType::new(oid::TEXT_ARRAY), Settings::default());
                let mut parsed = text::parse(texts, value, &settings)?;
                if let Datum::Array(array) = &mut parsed {
                    for item in &mut Arc::make_mut(array).values {
                        let Datum::Text(old) = item else { continue };
                        *old = self.renumbered_value(old, element, number)?.into();
                    }
                }
                Ok(text::to_string(&parsed, texts, &settings))
            }
        }
    }

    /// The OID of a partition's copy of a trigger is computed from two others.
    fn renumber_trigger_comments(&self, table: &mut Table, number: Number<'_>) {
        let (own, parent) = (table.oid, self.first_parent(table));
        for comment in &mut table.trigger_comments {
            let above = std::iter::successors(parent, |table| self.first_parent(table));
            let mut triggers = above.flat_map(|table| &table.triggers).map(|trigger| trigger.oid);
            if let Some(trigger) =
                triggers.find(|oid| Trigger::copied_oid(*oid, own) == comment.part)
            {
                comment.part = Trigger::copied_oid(number(trigger), number(own));
            }
        }
    }

    pub(crate) fn first_parent(&self, table: &Table) -> Option<&Arc<Table>> {
        self.table(*table.parents.first()?)
    }
}

impl Descriptor {
    /// Fails for one from another cluster that the nodes of this version would misread.
    pub fn check_version(&self, active: Version) -> SqlResult<()> {
        let is_misread = match self {
            Descriptor::Database(own) => {
                active < Version::REVISED_TEXT_RULES && own.has_revised_text_rules
            }
            Descriptor::Table(own) => {
                active < Version::WIDENED_INTEGERS
                    && own.columns.iter().any(Column::is_widened_integer)
                    || active < Version::SIZED_SHAPE_KEYS
                        && own.indexes.iter().any(|index| index.has_sized_keys)
            }
            _ => false,
        };

        if is_misread {
            return Err(SqlError::not_supported(format!(
                "\"{}\" has options of a later release: run \"sharddb cluster upgrade\" before it is copied",
                self.name()
            )));
        }
        Ok(())
    }
}

fn keep_hashes(ty: &mut Type, number: Number<'_>) {
    let TypeBody::Enum(body) = &mut ty.body else { return };
    for label in &mut body.labels {
        label.original_oid = Some(label.hashed_oid()).filter(|old| *old != number(label.oid));
    }
}
