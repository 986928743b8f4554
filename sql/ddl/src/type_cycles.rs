//! **No row type contains itself**, or whatever walks its fields would overflow the stack.
//!
//! An object is locked while it gains a field, and waits for the changes of all that the field is made of. Of the
//! transactions that would close a cycle, the last to take its lock therefore sees the fields of the others.

use super::Ddl;
use super::columns::member_of_itself;
use base::BoxFuture;
use catalog::{Descriptor, Oid, TypeBody};
use std::collections::BTreeSet;
use types::{BUILT_IN_MAX, SqlResult};

impl Ddl<'_> {
    #[inline(never)]
    pub(super) fn check_no_type_cycle<'f>(
        &'f mut self,
        old: &'f Descriptor,
        new: &'f Descriptor,
    ) -> BoxFuture<'f, SqlResult<()>> {
        Box::pin(async move {
            let (mut open, mut seen) = (&part_types(new) - &part_types(old), BTreeSet::new());
            while let Some(ty) = open.pop_first() {
                let Some(mut part) = self.view().catalog.object_with(ty).cloned() else { continue };
                if part.oid() == new.oid() {
                    return Err(member_of_itself(new.name()));
                }
                if !seen.insert(part.oid()) {
                    continue;
                }

                if can_gain_fields(&part) && self.check_not_built_in(part.oid()).is_ok() {
                    part = self.await_changes(part.oid()).await?;
                }
                open.extend(part_types(&part));
            }
            Ok(())
        })
    }
}

fn can_gain_fields(object: &Descriptor) -> bool {
    match object {
        Descriptor::Type(ty) => matches!(ty.body, TypeBody::Composite(_)),
        other => matches!(other, Descriptor::Table(_) | Descriptor::View(_)),
    }
}

/// The user-defined types that the rows or values of an object consist of.
fn part_types(object: &Descriptor) -> BTreeSet<Oid> {
    let types: Vec<Oid> = match object {
        Descriptor::Table(table) => table.visible_columns().map(|column| column.ty.oid).collect(),
        Descriptor::View(view) => view.columns.iter().map(|column| column.ty.oid).collect(),
        Descriptor::Type(ty) => match &ty.body {
            TypeBody::Composite(body) => body.attributes.iter().map(|field| field.ty.oid).collect(),
            TypeBody::Domain(body) => vec![body.base.oid],
            TypeBody::Range(body) => vec![body.subtype],
            TypeBody::Multirange(body) => vec![body.range],
            TypeBody::Enum(_) | TypeBody::Coded(_) | TypeBody::Base(_) => Vec::new(),
        },
        _ => Vec::new(),
    };
    types.into_iter().filter(|ty| *ty > BUILT_IN_MAX).collect()
}
