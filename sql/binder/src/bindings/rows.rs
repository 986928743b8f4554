//! Composite types as a stored text knows them: with the fields that they had, under the names of that time.

use crate::Binder;
use crate::scope::{ScopeColumn, fold};
use grammar::{Binding, Bindings, ast};
use plan::expr::{ColId, Expr, ExprKind};
use std::borrow::Cow;
use std::cell::RefCell;
use std::sync::Arc;
use types::{Datum, Oid, RowType, Settings, SqlResult, SqlType, oid, text};

/// A field as the text knows it.
pub(crate) struct BoundField {
    pub(crate) name: String,
    /// Its place in the type now; `None` if it was dropped.
    pub(crate) place: Option<usize>,
}

/// The bindings of a literal: the fields of all composite types within its type.
pub fn literal_bindings(ty: Oid) -> Bindings {
    let bindings = RefCell::new(Bindings::default());
    types::has_part(ty, &|part| {
        field_bindings(part, |_| false).for_each(|field| bindings.borrow_mut().add(field));
        false
    });
    bindings.into_inner()
}

fn field_bindings(ty: Oid, is_read: impl Fn(usize) -> bool) -> impl Iterator<Item = Binding> {
    // The row types of the system never change.
    let composite = types::composite(ty).filter(|_| ty > types::BUILT_IN_MAX);
    let fields = composite.iter().flat_map(|own| own.numbers.iter().zip(&own.row_type.fields));
    let bindings = fields.enumerate().map(|(at, (number, field))| Binding::Field {
        ty,
        number: *number,
        name: field.name.to_string(),
        is_read: is_read(at),
    });
    bindings.collect::<Vec<_>>().into_iter()
}

impl Binder<'_> {
    /// Notes the fields of a type, and by their places those that the text reads.
    pub(crate) fn note_fields(&self, ty: Oid, is_read: impl Fn(usize) -> bool) {
        if self.notes.is_some() {
            field_bindings(types::base_oid(ty), is_read)
                .for_each(|field| self.note_binding(|| field));
        }
    }

    /// The fields of a type in the order that they had; `None` if the bindings do not list them.
    pub(crate) fn bound_fields(&self, row_type: Oid) -> Option<Vec<BoundField>> {
        let (bindings, row_type) = (self.bindings.as_ref()?, types::base_oid(row_type));
        let composite = types::composite(row_type)?;
        let fields = bindings.iter().filter_map(|binding| match binding {
            Binding::Field { ty, number, name, .. } if *ty == row_type => Some(BoundField {
                name: name.clone(),
                place: composite.numbers.iter().position(|own| own == number),
            }),
            _ => None,
        });
        Some(fields.collect::<Vec<_>>()).filter(|fields| !fields.is_empty())
    }

    /// The place of the field that a name means.
    pub(crate) fn field_place(&self, ty: Oid, row_type: &RowType, name: &str) -> Option<usize> {
        let place = match self.bound_fields(ty) {
            Some(fields) => fields.iter().find(|field| field.name == name)?.place?,
            None => row_type.position(name)?,
        };
        self.note_fields(ty, |at| at == place);
        Some(place)
    }

    /// The names and places of the fields that `*` means.
    pub(crate) fn star_fields(&self, ty: Oid, row_type: &RowType) -> Vec<(String, usize)> {
        self.note_fields(ty, |_| true);
        match self.bound_fields(ty) {
            Some(fields) => {
                fields.into_iter().filter_map(|field| Some((field.name, field.place?))).collect()
            }
            None => row_type.fields.iter().map(|field| field.name.to_string()).zip(0..).collect(),
        }
    }

    /// The columns that names see of a function in FROM. `columns`: the fields of its type now, then its ordinality.
    pub(crate) fn bound_columns(
        &mut self,
        row_type: Oid,
        columns: Vec<ScopeColumn>,
        aliases: &[ast::TableAliasColumnDef],
    ) -> Vec<ScopeColumn> {
        let Some(mut fields) = self.bound_fields(row_type) else { return columns };
        let width = types::fields_of(row_type).map_or(0, |row| row.fields.len());
        if columns.len() > width {
            fields.push(BoundField { name: "ordinality".to_owned(), place: Some(width) });
        }

        let column = |(at, field): (usize, BoundField)| {
            let name = aliases.get(at).map_or(field.name, |alias| fold(&alias.name));
            Some(ScopeColumn { name, ..columns.get(field.place?)?.clone() })
        };
        let known: Vec<Option<ScopeColumn>> = fields.into_iter().enumerate().map(column).collect();
        let fields = &known[..known.len() - usize::from(columns.len() > width)];
        self.note_dropped(fields.iter().map(|column| Some(column.as_ref()?.id)));
        known.into_iter().flatten().collect()
    }

    /// Notes where a table reference has lost columns. `known`: those that it had, `None` for the dropped ones.
    pub(crate) fn note_dropped(&mut self, known: impl Iterator<Item = Option<ColId>> + Clone) {
        let (first, mut previous) = (known.clone().flatten().next(), None);
        for column in known {
            match (column, previous) {
                (Some(_), _) => previous = column,
                (None, Some(previous)) => self.facts.dropped_after.push(previous),
                (None, None) => self.facts.dropped_before.extend(first),
            }
        }
    }

    /// Gives columns the next of these aliases. Dropped columns still take theirs.
    pub(crate) fn apply_aliases(
        &self,
        columns: &mut [ScopeColumn],
        aliases: &mut std::slice::Iter<'_, ast::TableAliasColumnDef>,
    ) {
        for column in columns.iter_mut().filter(|column| !column.system) {
            let id = column.id;
            let count = |dropped: &[ColId]| dropped.iter().filter(|own| **own == id).count();
            aliases.by_ref().take(count(&self.facts.dropped_before)).for_each(drop);
            if !column.merged
                && let Some(alias) = aliases.next()
            {
                column.name = fold(&alias.name);
            }
            aliases.by_ref().take(count(&self.facts.dropped_after)).for_each(drop);
        }
    }

    /// A literal of the text with the fields that its composite types have now, or with `is_inverse` the other way.
    pub(crate) fn reshaped_literal<'t>(
        &self,
        literal: &'t str,
        ty: Oid,
        is_inverse: bool,
    ) -> SqlResult<Cow<'t, str>> {
        if self.bindings.is_none() || !types::has_part(ty, &|part| self.has_other_fields(part)) {
            return Ok(literal.into());
        }

        let ty = types::base_oid(ty);
        if let Some(element) = types::element_of(ty) {
            let (texts, settings) = (SqlType::new(oid::TEXT_ARRAY), Settings::default());
            let mut parsed = text::parse(texts, literal, &settings)?;
            if let Datum::Array(array) = &mut parsed {
                for item in &mut Arc::make_mut(array).values {
                    let Datum::Text(old) = item else { continue };
                    *old = self.reshaped_literal(old, element, is_inverse)?.into_owned().into();
                }
            }
            return Ok(text::to_string(&parsed, texts, &settings).into());
        }

        let (Some(fields), Some(row)) = (self.bound_fields(ty), types::fields_of(ty)) else {
            return Ok(literal.into());
        };
        let former = |at| fields.iter().position(|field| field.place == Some(at));
        let places: Vec<_> = match is_inverse {
            true => fields.iter().map(|field| field.place).collect(),
            false => (0..row.fields.len()).map(former).collect(),
        };
        let reshaped = types::select_fields(literal, &places, |at, field| {
            let ty = row.fields[places[at].filter(|_| is_inverse).unwrap_or(at)].ty;
            Ok(self.reshaped_literal(field, ty.oid, is_inverse)?.into_owned())
        });
        reshaped.map(Cow::Owned)
    }

    /// Notes the composite type that a default such as `ROW(1, 2)` takes from its column, as an object without a name.
    pub(crate) fn note_row_target(&self, value: &Expr, target: SqlType) {
        if matches!(value.kind, ExprKind::Row(..)) && value.ty.oid == oid::RECORD {
            self.note_binding(|| Binding::Object {
                name: String::new(),
                reg_type: oid::REGTYPE,
                oid: target.oid,
            });
        }
    }

    /// Such a default with the fields that the type has now, to be printed without the type.
    pub(crate) fn with_target_fields(&mut self, value: Expr) -> SqlResult<Expr> {
        let Some(target) =
            self.bound_object("", oid::REGTYPE).filter(|ty| types::fields_of(*ty).is_some())
        else {
            return Ok(value);
        };
        Ok(Expr { ty: SqlType::RECORD, ..self.assign(value, SqlType::new(target), "")? })
    }

    /// Whether a type has gained or lost fields since the text was stored.
    fn has_other_fields(&self, ty: Oid) -> bool {
        types::fields_of(ty).zip(self.bound_fields(ty)).is_some_and(|(row, fields)| {
            fields.iter().map(|field| field.place).ne((0..row.fields.len()).map(Some))
        })
    }
}
