//! The labels of enums.

use crate::session::names::NAME_BYTES_MAX;
use catalog::{EnumBody, Label};
use sqlparser::ast::{AlterTypeAddValue, AlterTypeAddValuePosition, Ident};
use types::{SqlError, SqlResult, first_keys, key_between, sqlstate};

/// The labels of a new type.
pub(super) fn new_body(labels: &[Ident]) -> SqlResult<EnumBody> {
    let mut body = EnumBody::default();
    for (label, key) in labels.iter().zip(first_keys(labels.len())) {
        check_label(&label.value)?;
        if position(&body, &label.value).is_some() {
            let message =
                "duplicate key value violates unique constraint \"pg_enum_typid_label_index\"";
            return Err(SqlError::new(sqlstate::UNIQUE_VIOLATION, message));
        }

        // `pg_enum` shows the order of the labels as numbers from 1 on.
        let order = Some((body.labels.len() as f32 + 1.0).to_bits());
        body.labels.push(Label { name: label.value.clone(), key, order, ..Label::default() });
    }
    Ok(body)
}

/// Adds a label that no value can have yet; false when it cannot be added.
pub(super) fn add_pending(body: &mut EnumBody, wanted: &AlterTypeAddValue) -> bool {
    // One that an earlier statement has left behind may stand at another place.
    let name = &wanted.value.value;
    body.labels.retain(|label| !(label.is_pending && label.name == *name));
    let is_added = matches!(add(body, wanted), Ok(true));
    for label in body.labels.iter_mut().filter(|label| is_added && label.name == *name) {
        label.is_pending = true;
    }
    is_added
}

/// Adds a label at its place; false when it is there already and that does not matter.
pub(super) fn add(body: &mut EnumBody, add: &AlterTypeAddValue) -> SqlResult<bool> {
    let name = &add.value.value;
    check_label(name)?;
    if position(body, name).is_some() {
        return if add.if_not_exists { Ok(false) } else { Err(exists(name)) };
    }

    let at = match &add.position {
        None => body.labels.len(),
        Some(AlterTypeAddValuePosition::Before(label)) => existing(body, &label.value)?,
        Some(AlterTypeAddValuePosition::After(label)) => existing(body, &label.value)? + 1,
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
