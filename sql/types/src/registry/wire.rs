//! Definitions as bytes: work that is sent to another node takes along the types that it uses and
//! that are not built in, because the node may have no catalog.

use super::cache::{self, define_if_newer};
use super::defined::{BaseType, Definition, DefinitionKind};
use super::drafts::{self, Drafts};
use super::{Composite, Domain, EnumLabel, is_defined};
use crate::oid::Oid;
use crate::tuple::{put_row_type, put_sized, put_varint, take_row_type, take_sized, take_varint};
use crate::{SqlType, tuple};
use primitives::codec::CodecError;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const ENUM: u8 = 1;
const DOMAIN: u8 = 2;
const COMPOSITE: u8 = 3;
const RANGE: u8 = 4;
const MULTIRANGE: u8 = 5;
const CODED: u8 = 6;
const BASE: u8 = 7;

/// Appends the definitions of these types and of all that they are made of; built-in types need
/// none.
pub fn put_definitions(types: impl IntoIterator<Item = Oid>, out: &mut Vec<u8>) {
    let mut open: Vec<Oid> = types.into_iter().filter(|oid| is_defined(*oid)).collect();
    let mut seen = BTreeSet::new();
    let mut found = Vec::new();
    while let Some(oid) = open.pop() {
        let draft = drafts::find(oid);
        let Some(known) = draft.clone().or_else(|| cache::committed(oid)) else { continue };
        let definition = &known.definition;
        if seen.insert(definition.oid) {
            open.extend(parts(&definition.kind).into_iter().filter(|oid| is_defined(*oid)));
            found.push((known, draft.is_some()));
        }
    }

    put_varint(out, found.len() as u64);
    // What a type is made of comes first.
    for (known, is_draft) in found.into_iter().rev() {
        put_varint(out, u64::from(is_draft));
        put_definition(out, &known.definition);
    }
}

/// Reads what [`put_definitions`] wrote. Committed types become known to the process. The others are returned:
/// only the work that they came with may see them.
pub fn take_definitions(rest: &mut &[u8]) -> Result<Drafts, CodecError> {
    let mut sent = Vec::new();
    for _ in 0..take_varint(rest)? {
        sent.push((take_varint(rest)? != 0, take_definition(rest)?));
    }
    check_definitions(sent.iter().map(|(_, definition)| definition))?;

    let (mut drafts, mut pins) = (Vec::new(), Vec::new());
    for (is_draft, definition) in sent {
        if is_draft { drafts.push(definition) } else { pins.push(define_if_newer(definition)) }
    }
    Ok(Drafts::of(drafts, pins))
}

/// They outlive their message, and lookups follow a type to the one that it is declared over without a limit.
fn check_definitions<'a>(sent: impl Iterator<Item = &'a Definition>) -> Result<(), CodecError> {
    let mut bases = BTreeMap::new();
    for definition in sent {
        if !is_defined(definition.oid) {
            return Err(CodecError("type: a built-in OID"));
        }
        let base = match &definition.kind {
            DefinitionKind::Domain(domain) => domain.base.oid,
            DefinitionKind::Range { subtype, .. } => *subtype,
            DefinitionKind::Multirange { range } => *range,
            DefinitionKind::Coded(code) | DefinitionKind::Base(BaseType { code, .. }) => *code,
            DefinitionKind::Enum(_) | DefinitionKind::Composite(_) => continue,
        };
        if definition.array_oid != 0 {
            bases.insert(definition.array_oid, definition.oid);
        }
        bases.insert(definition.oid, base);
    }

    while let Some((first, mut base)) = bases.pop_first() {
        let mut path = vec![first];
        while let Some(next) = bases.remove(&base) {
            path.push(std::mem::replace(&mut base, next));
        }
        if path.contains(&base) {
            return Err(CodecError("type: it is declared over itself"));
        }
    }
    Ok(())
}

/// The types that a type is made of.
fn parts(kind: &DefinitionKind) -> Vec<Oid> {
    match kind {
        DefinitionKind::Enum(_) | DefinitionKind::Coded(_) | DefinitionKind::Base(_) => Vec::new(),
        DefinitionKind::Domain(domain) => vec![domain.base.oid],
        DefinitionKind::Composite(composite) => {
            composite.row_type.fields.iter().map(|field| field.ty.oid).collect()
        }
        DefinitionKind::Range { subtype, multirange } => vec![*subtype, *multirange],
        DefinitionKind::Multirange { range } => vec![*range],
    }
}

fn put_definition(out: &mut Vec<u8>, definition: &Definition) {
    put_varint(out, u64::from(definition.oid));
    put_varint(out, u64::from(definition.array_oid));
    put_varint(out, definition.version);
    put_sized(out, definition.name.as_bytes());

    // PostgreSQL calls it `_name`, unless another type has that name.
    put_sized(out, definition.array_name.as_bytes());
    put_sized(out, definition.sql_name.as_bytes());

    match &definition.kind {
        DefinitionKind::Enum(labels) => put_labels(out, labels),
        DefinitionKind::Domain(domain) => put_domain(out, domain),
        DefinitionKind::Composite(composite) => {
            out.push(COMPOSITE);
            put_row_type(out, &composite.row_type);
            // One number for each field: the count is known from the row type.
            composite.numbers.iter().for_each(|number| put_varint(out, u64::from(*number)));
        }
        DefinitionKind::Range { subtype, multirange } => {
            out.push(RANGE);
            put_varint(out, u64::from(*subtype));
            put_varint(out, u64::from(*multirange));
        }
        DefinitionKind::Multirange { range } => {
            out.push(MULTIRANGE);
            put_varint(out, u64::from(*range));
        }
        DefinitionKind::Coded(code) => {
            out.push(CODED);
            put_varint(out, u64::from(*code));
        }
        DefinitionKind::Base(base) => put_base(out, base),
    }
}

fn put_labels(out: &mut Vec<u8>, labels: &[EnumLabel]) {
    out.push(ENUM);
    put_varint(out, labels.len() as u64);

    // Rows have only the key of a label, so the keys go along.
    for label in labels {
        put_varint(out, u64::from(label.oid));

        // No label has a NUL in it: the former names follow behind one each.
        let names = std::iter::once(&label.label).chain(&label.former);
        let names: Vec<&str> = names.map(String::as_str).collect();
        put_sized(out, names.join("\0").as_bytes());
        put_sized(out, &label.key);
        out.push(u8::from(label.is_pending));
    }
}

fn put_domain(out: &mut Vec<u8>, domain: &Domain) {
    out.push(DOMAIN);
    put_varint(out, u64::from(domain.base.oid));
    put_varint(out, tuple::zigzag(i64::from(domain.base.typmod)));
    out.push(u8::from(domain.is_not_null));
    // A default is never an empty text, so this stands for none.
    put_sized(out, domain.default.as_deref().unwrap_or_default().as_bytes());
    put_varint(out, domain.checks.len() as u64);
    for (name, condition) in &domain.checks {
        put_sized(out, name.as_bytes());
        put_sized(out, condition.as_bytes());
    }
}

fn put_base(out: &mut Vec<u8>, base: &BaseType) {
    out.push(BASE);
    put_varint(out, u64::from(base.code));
    put_varint(out, tuple::zigzag(i64::from(base.len)));
    out.extend([base.by_value, base.preferred].map(u8::from));
    out.extend([base.align, base.storage, base.category].map(|letter| letter as u8));
    put_varint(out, u64::from(base.collation));
    // One byte tells a missing default from an empty one.
    out.push(u8::from(base.default.is_some()));
    put_sized(out, base.default.as_deref().unwrap_or_default().as_bytes());
}

fn take_definition(rest: &mut &[u8]) -> Result<Definition, CodecError> {
    Ok(Definition {
        oid: take_varint(rest)? as Oid,
        array_oid: take_varint(rest)? as Oid,
        version: take_varint(rest)?,
        name: take_string(rest)?,
        array_name: take_string(rest)?,
        sql_name: take_string(rest)?,
        kind: take_kind(rest)?,
    })
}

fn take_kind(rest: &mut &[u8]) -> Result<DefinitionKind, CodecError> {
    Ok(match take_byte(rest)? {
        ENUM => DefinitionKind::Enum(take_labels(rest)?),
        DOMAIN => DefinitionKind::Domain(take_domain(rest)?),
        COMPOSITE => {
            let row_type = Arc::new(take_row_type(rest)?);
            let number = |_: &_| take_varint(rest).map(|number| number as u32);

            // The row type tells how many numbers follow.
            let numbers = row_type.fields.iter().map(number).collect::<Result<_, _>>()?;
            DefinitionKind::Composite(Composite { row_type, numbers })
        }
        RANGE => {
            let subtype = take_varint(rest)? as Oid;
            DefinitionKind::Range { subtype, multirange: take_varint(rest)? as Oid }
        }
        MULTIRANGE => DefinitionKind::Multirange { range: take_varint(rest)? as Oid },
        CODED => DefinitionKind::Coded(take_varint(rest)? as Oid),
        BASE => DefinitionKind::Base(take_base(rest)?),
        _ => return Err(CodecError("type: kind")),
    })
}

fn take_labels(rest: &mut &[u8]) -> Result<Vec<EnumLabel>, CodecError> {
    let mut labels = Vec::new();
    for _ in 0..take_varint(rest)? {
        let (oid, names) = (take_varint(rest)? as Oid, take_string(rest)?);
        let mut names = names.split('\0').map(str::to_owned);

        // The fields are read in the order in which they stand here.
        labels.push(EnumLabel {
            oid,
            label: names.next().unwrap_or_default(),
            key: take_sized(rest)?.to_vec(),
            is_pending: take_byte(rest)? != 0,
            former: names.collect(),
        });
    }
    Ok(labels)
}

fn take_domain(rest: &mut &[u8]) -> Result<Domain, CodecError> {
    let oid = take_varint(rest)? as Oid;
    let typmod = tuple::unzigzag(take_varint(rest)?) as i32;
    let is_not_null = take_byte(rest)? != 0;
    // An empty text stands for no default.
    let default = Some(take_string(rest)?).filter(|text| !text.is_empty());
    let mut checks = Vec::new();
    for _ in 0..take_varint(rest)? {
        checks.push((take_string(rest)?, take_string(rest)?));
    }
    let base = SqlType::with_typmod(oid, typmod);
    Ok(Domain { base, is_not_null, default, checks })
}

fn take_base(rest: &mut &[u8]) -> Result<BaseType, CodecError> {
    // The fields are read in the order in which they stand here.
    Ok(BaseType {
        code: take_varint(rest)? as Oid,
        len: tuple::unzigzag(take_varint(rest)?) as i16,
        by_value: take_byte(rest)? != 0,
        preferred: take_byte(rest)? != 0,
        align: char::from(take_byte(rest)?),
        storage: char::from(take_byte(rest)?),
        category: char::from(take_byte(rest)?),
        collation: take_varint(rest)? as Oid,
        default: {
            let has_default = take_byte(rest)? != 0;
            has_default.then_some(take_string(rest)?)
        },
    })
}

fn take_byte(rest: &mut &[u8]) -> Result<u8, CodecError> {
    let (first, tail) = rest.split_first().ok_or(CodecError("type: it ends early"))?;
    *rest = tail;
    Ok(*first)
}

fn take_string(rest: &mut &[u8]) -> Result<String, CodecError> {
    let text = std::str::from_utf8(take_sized(rest)?).map_err(|_| CodecError("type: not UTF-8"))?;
    Ok(text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Range types by OID and subtype.
    fn accepts(ranges: &[(Oid, Oid)]) -> bool {
        let mut sent = vec![ranges.len() as u8];
        for &(oid, subtype) in ranges {
            let kind = DefinitionKind::Range { subtype, multirange: 0 };
            let (name, array_name, sql_name) = Default::default();
            let definition = Definition {
                oid,
                array_oid: oid + 1,
                version: 1,
                name,
                array_name,
                sql_name,
                kind,
            };
            sent.push(0);
            put_definition(&mut sent, &definition);
        }
        take_definitions(&mut &sent[..]).is_ok()
    }

    #[test]
    fn damaged_definitions_do_not_become_known() {
        let [a, b, c] = [930_000, 930_002, 930_004];
        assert!(!accepts(&[(0, 23)]));
        assert!(!accepts(&[(a, a)]));
        assert!(!accepts(&[(a, b), (b, c), (c, b + 1)]));
        assert!(cache::committed(a).is_none());

        assert!(accepts(&[(a, 23), (b, a + 1), (c, a)]));
    }
}
