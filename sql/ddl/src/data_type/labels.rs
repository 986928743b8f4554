//! The labels of enums.

use super::texts::{texts_of, users_of};
use crate::Ddl;
use catalog::{BoundKind, Descriptor, EnumBody, Label, Oid, Table, TableLock, Type, TypeBody};
use grammar::Bindings;
use grammar::ast::{LabelPosition, NewLabel};
use sql::common::names::NAME_BYTES_MAX;
use sql::depend::{Address, TYPE};
use sql::resolve::statement_context::StatementContext;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{SqlError, SqlResult, first_keys, key_between, sqlstate};

/// The labels of a new type.
pub(super) fn new_body(labels: &[String]) -> SqlResult<EnumBody> {
    let mut body = EnumBody::default();
    for (label, key) in labels.iter().zip(first_keys(labels.len())) {
        check_label(label)?;
        if position(&body, label).is_some() {
            let message =
                "duplicate key value violates unique constraint \"pg_enum_typid_label_index\"";
            return Err(SqlError::new(sqlstate::UNIQUE_VIOLATION, message));
        }

        // `pg_enum` shows the order of the labels as numbers from 1 on.
        let order = Some((body.labels.len() as f32 + 1.0).to_bits());
        body.labels.push(Label { name: label.clone(), key, order, ..Label::default() });
    }
    Ok(body)
}

impl Ddl<'_> {
    /// An import copies each partition by itself, so it needs labels that hash as at its source.
    pub(super) fn with_hash_oids(&self, mut body: EnumBody) -> SqlResult<EnumBody> {
        let Some(list) = self.shared.guc.lock().enum_hash_oids().map(str::to_owned) else {
            return Ok(body);
        };

        let oids: Vec<Option<u32>> = list.split(',').map(|oid| oid.trim().parse().ok()).collect();
        if oids.len() != body.labels.len() || oids.contains(&None) {
            let message = "sharddb.enum_hash_oids must list one OID for each label";
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        body.labels.iter_mut().zip(oids).for_each(|(label, oid)| label.original_oid = oid);
        Ok(body)
    }
}

/// Adds a label that no value can have yet; false when it cannot be added.
pub(super) fn add_pending(body: &mut EnumBody, wanted: &NewLabel) -> bool {
    // One that an earlier statement has left behind may stand at another place.
    let name = &wanted.label;
    body.labels.retain(|label| !(label.is_pending && label.name == *name));
    let is_added = matches!(add(body, wanted), Ok(true));
    for label in body.labels.iter_mut().filter(|label| is_added && label.name == *name) {
        label.is_pending = true;
    }
    is_added
}

/// Adds a label at its place; false when it is there already and that does not matter.
pub(super) fn add(body: &mut EnumBody, add: &NewLabel) -> SqlResult<bool> {
    let name = &add.label;
    check_label(name)?;
    if position(body, name).is_some() {
        return if add.if_not_exists { Ok(false) } else { Err(exists(name)) };
    }

    let at = match &add.position {
        LabelPosition::Last => body.labels.len(),
        LabelPosition::Before(label) => existing(body, label)?,
        LabelPosition::After(label) => existing(body, label)? + 1,
    };

    // An announced label is known to all nodes already. From now on values can have it.
    if let Some(known) = body.labels.iter().position(|label| label.name == *name) {
        if body.labels[known.min(at)..known.max(at)].iter().all(|label| label.is_pending) {
            body.labels[known].is_pending = false;
            return Ok(true);
        }

        // A statement that was rolled back has left it at another place.
        body.labels.remove(known);
        return self::add(body, add);
    }

    // The key lies between those of its neighbours, so the keys of stored values stay as they are.
    let key = |at: usize| body.labels.get(at).map(|label| label.key.as_slice());
    let key = key_between(at.checked_sub(1).and_then(key), key(at));

    // PostgreSQL's numbers: one in the middle of two neighbours, or the next one at an end.
    let order = |at: usize| body.labels.get(at).map(|label| label.sort_order(at));
    let order = match (at.checked_sub(1).and_then(order), order(at)) {
        (Some(before), Some(behind)) => (before + behind) / 2.0,
        (Some(before), None) => before + 1.0,
        (None, Some(behind)) => behind - 1.0,
        (None, None) => 1.0,
    };
    let order = Some(order.to_bits());
    body.labels.insert(at, Label { name: name.clone(), key, order, ..Label::default() });
    Ok(true)
}

/// Gives a label another name.
pub(super) fn rename(body: &mut EnumBody, from: &str, to: &str) -> SqlResult<()> {
    check_label(to)?;

    // A statement that was rolled back may have left a label of this name behind.
    body.labels.retain(|label| !(label.is_pending && label.name == to));
    let at = existing(body, from)?;
    if position(body, to).is_some() {
        return Err(exists(to));
    }

    // Defaults, checks and views are kept as texts, which go on to mean this label.
    let label = &mut body.labels[at];
    let former = std::mem::replace(&mut label.name, to.to_owned());
    label.former.push(former);
    Ok(())
}

/// `enum label "x" already exists`.
pub(super) fn exists(name: &str) -> SqlError {
    let message = format!("enum label \"{name}\" already exists");
    SqlError::new(sqlstate::DUPLICATE_OBJECT, message)
}

fn position(body: &EnumBody, name: &str) -> Option<usize> {
    body.labels.iter().position(|label| !label.is_pending && label.name == name)
}

fn existing(body: &EnumBody, name: &str) -> SqlResult<usize> {
    position(body, name).ok_or_else(|| {
        let message = format!("\"{name}\" is not an existing enum label");
        SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
    })
}

fn check_label(name: &str) -> SqlResult<()> {
    if name.len() <= NAME_BYTES_MAX {
        return Ok(());
    }
    let message = format!("invalid enum label \"{name}\"");
    Err(SqlError::new(sqlstate::INVALID_NAME, message)
        .with_detail(format!("Labels must be {NAME_BYTES_MAX} bytes or less.")))
}

// Former names of the labels of an enum.
//
// RENAME VALUE changes no text of the catalog: the label keeps its former name, and such texts are read with it.
// They are rewritten only when another label is to get that name.

impl Ddl<'_> {
    /// Before a former name is reused: waits for transactions whose new texts may have it, and keeps others out.
    pub(super) async fn fence_label(&mut self, ty: &Type, name: &str) -> SqlResult<()> {
        if !is_former(ty, name)
            || !self.is_shared(ty.oid)
            || self.has_fenced(ty.oid, TableLock::AccessExclusive)
        {
            return Ok(());
        }
        self.fence_dropped(&[ty.oid]).await?;

        // Their objects need not refer to the type itself.
        match self.first_catalog.shares_objects(&self.shared.engine.catalog().current()) {
            true => Ok(()),
            false => Err(self.outdated()),
        }
    }

    /// Before a descriptor with new literals is written: keeps the names of labels from being reused until the commit.
    pub(crate) async fn pin_labels(
        &mut self,
        old: Option<&Descriptor>,
        new: &Descriptor,
    ) -> SqlResult<()> {
        let enums = enums_in_reach(&self.view(), new);
        if enums.is_empty() || literals(new).is_subset(&old.map(literals).unwrap_or_default()) {
            return Ok(());
        }
        for ty in enums {
            self.pin_dependency(ty).await?;
        }
        Ok(())
    }

    /// Makes a name free that a label had before, if one had.
    pub(super) async fn free_label(&mut self, ty: &Type, name: &str) -> SqlResult<()> {
        if !is_former(ty, name) {
            // The rename may be one that this lock waits for.
            return match self.lock(ty.oid).await? {
                Descriptor::Type(now) if is_former(&now, name) => Err(self.outdated()),
                _ => Ok(()),
            };
        }

        let view = self.view();
        for user in users_at_any_depth(&view, ty) {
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

fn is_former(ty: &Type, name: &str) -> bool {
    ty.labels().iter().flat_map(|label| &label.former).any(|former| former == name)
}

/// The enums within the types of an object, and of those that it refers to. Its literals can have no others.
fn enums_in_reach(view: &StatementContext, object: &Descriptor) -> BTreeSet<Oid> {
    let referred = object.references().into_iter().filter_map(|oid| view.catalog.object_with(oid));
    let enums = RefCell::new(BTreeSet::new());
    let note = |part: Oid| {
        if let Some(Descriptor::Type(ty)) = view.catalog.object(part)
            && matches!(ty.body, TypeBody::Enum(_))
        {
            enums.borrow_mut().insert(part);
        }
        false
    };
    for ty in referred.chain([object]).flat_map(types_in).filter(|ty| *ty > types::BUILT_IN_MAX) {
        types::has_part(ty, &note);
    }
    enums.into_inner()
}

fn types_in(object: &Descriptor) -> Vec<Oid> {
    match object {
        Descriptor::Table(table) => table.columns.iter().map(|column| column.ty.oid).collect(),
        Descriptor::View(view) => view.columns.iter().map(|column| column.ty.oid).collect(),
        Descriptor::Function(function) => {
            function.parameters.iter().map(|own| own.ty.oid).chain([function.returns]).collect()
        }
        Descriptor::Type(ty) => vec![ty.oid],
        // An operator or a cast refers to the types that it takes.
        other => other.references().into_iter().collect(),
    }
}

/// The texts of an object that may name a label.
fn literals(object: &Descriptor) -> BTreeSet<String> {
    let mut copy = object.clone();
    let texts = texts_of(&mut copy).into_iter().map(|own| std::mem::take(own.text));
    let mut out: BTreeSet<_> =
        texts.filter(|text| Bindings::split(text).0.contains('\'')).collect();

    if let Descriptor::Table(table) = object {
        out.extend(table.columns.iter().filter_map(|column| column.missing.clone()));
        let values = table.bound.iter().flat_map(|own| [&own.values, &own.from, &own.to]).flatten();
        out.extend(values.map(|value| value.text.clone()));
    }
    out
}

/// A literal of a composite type or of a table's row may have a label in one of its fields.
fn users_at_any_depth(view: &StatementContext, ty: &Type) -> Vec<Descriptor> {
    let (mut out, mut known) = (Vec::new(), BTreeSet::new());
    let mut holders = vec![Address::new(TYPE, ty.oid)];

    while let Some(holder) = holders.pop() {
        for user in users_of(view, holder).into_iter().filter(|user| known.insert(user.oid())) {
            if matches!(user, Descriptor::Type(_) | Descriptor::Table(_)) && user.oid() != ty.oid {
                holders.push(Address::new(user.class(), user.oid()));
            }
            out.push(user);
        }
    }
    out
}

/// An object whose texts call all labels as these are called now. `name`: the former name that has to go.
fn with_new_labels(
    view: &StatementContext,
    object: &Descriptor,
    name: &str,
) -> SqlResult<Descriptor> {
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
fn print_values_anew(view: &StatementContext, table: &mut Table) -> SqlResult<()> {
    for column in table.columns.iter_mut().filter(|column| !column.is_dropped) {
        if column.missing.is_some() && types::has_labels(column.ty.oid) {
            column.missing = Some(types::descriptor_text(&column.missing_value()?, column.ty));
        }
    }

    let parent = table.parents.first().and_then(|parent| view.catalog.table(*parent));
    let key = parent.and_then(|parent| parent.partition_key.as_ref());
    let (Some(key), Some(bound)) = (key, &mut table.bound) else { return Ok(()) };

    // The key of a list has one part.
    for values in [&mut bound.values, &mut bound.from, &mut bound.to] {
        for (value, part) in values.iter_mut().zip(key.parts.iter().cycle()) {
            if value.kind == BoundKind::Value && types::has_labels(part.ty.oid) {
                value.text = types::descriptor_text(&value.value(part.ty)?, part.ty);
            }
        }
    }
    Ok(())
}
