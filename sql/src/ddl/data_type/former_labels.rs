//! Former names of the labels of an enum.
//!
//! RENAME VALUE changes no text of the catalog: the label keeps its former name, and such texts are read with it.
//! They are rewritten only when another label is to get that name.

use super::super::Ddl;
use super::texts::{texts_of, users_of};
use crate::depend::{Address, TYPE};
use crate::session::view::SessionView;
use catalog::{BoundKind, Descriptor, Table, Type, TypeBody};
use std::sync::Arc;
use types::{Settings, SqlResult, SqlType, text};

impl Ddl<'_> {
    /// Makes a name free that a label had before, if one had.
    pub(super) async fn free_label(&mut self, ty: &Type, name: &str) -> SqlResult<()> {
        if !ty.labels().iter().flat_map(|label| &label.former).any(|former| former == name) {
            return Ok(());
        }

        let view = self.view();
        for user in users_of(&view, Address::new(TYPE, ty.oid)) {
            if with_new_labels(&view, &user, name)? != user {
                // Another session may have changed the object meanwhile.
                let old = self.lock(user.oid()).await?;
                self.replace(&old, with_new_labels(&view, &old, name)?).await?;
            }
        }

        self.change_type(ty, |ty| {
            if let TypeBody::Enum(body) = &mut ty.body {
                body.labels.iter_mut().for_each(|label| label.former.retain(|was| was != name));
            }
            Ok(())
        })
        .await
    }
}

/// An object whose texts call all labels as these are called now. `name`: the former name that has to go.
fn with_new_labels(view: &SessionView, object: &Descriptor, name: &str) -> SqlResult<Descriptor> {
    let mut object = object.clone();
    for text in texts_of(&mut object) {
        match text.with_new_labels(view) {
            Ok(new) => *text.text = new,
            Err(error) if text.text.contains(name) => return Err(error),
            // The text means nothing any more, but not because of this label.
            Err(_) => {}
        }
    }
    if let Descriptor::Table(table) = &mut object {
        print_values_anew(view, Arc::make_mut(table))?;
    }
    Ok(object)
}

/// A table also keeps plain values as texts: what older rows have in an added column, and its bounds as a partition.
fn print_values_anew(view: &SessionView, table: &mut Table) -> SqlResult<()> {
    for column in table.columns.iter_mut().filter(|column| !column.is_dropped) {
        column.missing.iter_mut().try_for_each(|value| print_anew(value, column.ty))?;
    }

    let parent = table.parents.first().and_then(|parent| view.catalog.table(*parent));
    let key = parent.and_then(|parent| parent.partition_key.as_ref());
    let (Some(key), Some(bound)) = (key, &mut table.bound) else { return Ok(()) };

    // The key of a list has one part.
    for values in [&mut bound.values, &mut bound.from, &mut bound.to] {
        for (value, part) in values.iter_mut().zip(key.parts.iter().cycle()) {
            if value.kind == BoundKind::Value {
                print_anew(&mut value.text, part.ty)?;
            }
        }
    }
    Ok(())
}

fn print_anew(value: &mut String, ty: SqlType) -> SqlResult<()> {
    if types::has_labels(ty.oid) {
        let (ty, settings) = (types::plain_type(ty), Settings::default());
        *value = text::to_string(&text::parse(ty, value, &settings)?, ty, &settings);
    }
    Ok(())
}
