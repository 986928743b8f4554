//! What the polymorphic types of a signature stand for in a call.

use crate::coerce::can_coerce;
use crate::common::plain;
use crate::resolve::is_same;
use types::cast::CastContext::Implicit;
use types::{Oid, SqlError, SqlResult, oid, sqlstate};

/// What the polymorphic types of a signature stand for in a call.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Polymorphic {
    /// `anyelement`.
    pub element: Option<Oid>,
    /// `anycompatible`.
    pub compatible: Option<Oid>,
    /// `anyrange`.
    pub(crate) range: Option<Oid>,
    /// The type of an extension whose code the signature names.
    pub(crate) coded: Option<Oid>,
}

impl Polymorphic {
    /// The actual type in place of a declared one.
    pub fn actual(&self, declared: Oid) -> Option<Oid> {
        let array = |e: Option<Oid>| e.and_then(types::array_of);
        match declared {
            oid::ANYELEMENT | oid::ANYNONARRAY | oid::ANYENUM => self.element,
            oid::ANYARRAY => array(self.element),
            oid::ANYRANGE | oid::ANYCOMPATIBLERANGE => self.range,
            oid::ANYMULTIRANGE | oid::ANYCOMPATIBLEMULTIRANGE => {
                self.range.and_then(types::multirange_of)
            }
            oid::ANYCOMPATIBLE | oid::ANYCOMPATIBLENONARRAY => self.compatible,
            oid::ANYCOMPATIBLEARRAY => array(self.compatible),
            other => Some(self.coded.filter(|ty| types::code_of(*ty) == other).unwrap_or(other)),
        }
    }

    /// The same; a type of which the call tells nothing stays as it is declared.
    pub(crate) fn or_declared(&self, declared: Oid) -> Oid {
        self.actual(declared).unwrap_or(declared)
    }

    /// Notes the range type that an argument tells; `None` when it contradicts the others.
    fn add_range(&mut self, range: Oid) -> Option<()> {
        match self.range {
            Some(known) if known != range => return None,
            _ => self.range = Some(range),
        }
        Some(())
    }

    /// The same with text for what only literals of undecided type could tell.
    fn or_text(mut self, declared: &[Oid]) -> Polymorphic {
        // Only literals of undecided type: text, as PostgreSQL resolves them in the end.
        let wants = |list: [Oid; 3]| declared.iter().any(|d| list.contains(d));
        if self.element.is_none() && wants([oid::ANYELEMENT, oid::ANYARRAY, oid::ANYNONARRAY]) {
            self.element = Some(oid::TEXT);
        }
        if self.compatible.is_none()
            && wants([oid::ANYCOMPATIBLE, oid::ANYCOMPATIBLEARRAY, oid::ANYCOMPATIBLENONARRAY])
        {
            self.compatible = Some(oid::TEXT);
        }
        self
    }

    /// Notes the type of one more argument; `None` when it contradicts the others.
    fn add_element(&mut self, element: Oid) -> Option<()> {
        // All arguments of type `anyelement`, and the elements of `anyarray`, have the same type.
        match self.element {
            Some(known) if known == element => {}
            Some(known) if plain(known) != plain(element) => return None,
            Some(known) => self.element = Some(plain(known)),
            None => self.element = Some(element),
        }
        Some(())
    }
}

/// Matches polymorphic arguments; `None` when they contradict each other.
pub(crate) fn polymorphic(declared: &[Oid], actual: &[Oid]) -> Option<Polymorphic> {
    let mut out = Polymorphic::default();
    let mut compatible = Vec::new();
    for (&to, &from) in declared.iter().zip(actual) {
        if from == oid::UNKNOWN {
            continue;
        }
        // A domain counts as itself where any single value may stand, and else as what it is declared over.
        let own = from;
        let from = plain(from);
        if types::is_extension_code(to) && is_same(to, from) {
            out.coded = Some(from);
            continue;
        }

        // A range type tells the type of its bounds, but several range types may have the same
        // one.
        if let Some(range) = range_type(to, from) {
            out.add_range(range)?;
        }

        // Arguments of type `anycompatible` need only a common type, which is chosen at the end.
        if let Some(told) = compatible_element(to, (own, from), out.range)? {
            compatible.push(told);
            continue;
        }
        let element = match to {
            oid::ANYELEMENT | oid::ANYNONARRAY | oid::ANYENUM => own,
            oid::ANYRANGE | oid::ANYMULTIRANGE => types::subtype_of(out.range?)?,
            oid::ANYARRAY => types::element_of(from)?,
            _ => continue,
        };

        out.add_element(element)?;
    }

    if !compatible.is_empty() {
        out.compatible = Some(compatible_type(declared, &compatible, out.range)?);
    }
    Some(out.or_text(declared))
}

/// The type that an argument tells for `anycompatible`, if it is declared so; `None` for one that
/// cannot be such an argument. `own`: its type, `plain`: what that is declared over.
fn compatible_element(
    declared: Oid,
    (own, plain): (Oid, Oid),
    range: Option<Oid>,
) -> Option<Option<Oid>> {
    Some(Some(match declared {
        oid::ANYCOMPATIBLERANGE | oid::ANYCOMPATIBLEMULTIRANGE => types::subtype_of(range?)?,
        oid::ANYCOMPATIBLE | oid::ANYCOMPATIBLENONARRAY => own,
        oid::ANYCOMPATIBLEARRAY => types::element_of(plain)?,
        _ => return Some(None),
    }))
}

/// Arguments of type `anycompatible` need only a common type.
fn compatible_type(declared: &[Oid], actual: &[Oid], range: Option<Oid>) -> Option<Oid> {
    let common = crate::common::common_type(actual).ok()?;
    if !actual.iter().all(|ty| can_coerce(*ty, common, Implicit)) {
        return None;
    }

    // Values are converted to the common type, ranges are not.
    let is_range = |ty: &Oid| matches!(*ty, oid::ANYCOMPATIBLERANGE | oid::ANYCOMPATIBLEMULTIRANGE);
    let subtype = range.and_then(types::subtype_of);
    let is_other = declared.iter().any(is_range) && subtype.is_some_and(|ty| ty != common);
    (!is_other).then_some(common)
}

/// Polymorphic types whose arguments must tell what they stand for. `anycompatible` is text for
/// lack of better knowledge.
const TELLING: [Oid; 6] = [
    oid::ANYELEMENT,
    oid::ANYARRAY,
    oid::ANYNONARRAY,
    oid::ANYENUM,
    oid::ANYRANGE,
    oid::ANYMULTIRANGE,
];

/// Literals without a type do not say what a polymorphic type stands for.
pub(crate) fn check_known(declared: &[Oid], actual: &[Oid]) -> SqlResult<()> {
    check_ranges_known(declared, actual)?;
    let telling = || declared.iter().zip(actual).filter(|(to, _)| TELLING.contains(to));
    if telling().next().is_none() || telling().any(|(_, from)| *from != oid::UNKNOWN) {
        return Ok(());
    }
    let message = "could not determine polymorphic type because input has type unknown";
    Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
}

/// A range keeps its type, so that a literal does not tell it even where a common type is looked for.
fn check_ranges_known(declared: &[Oid], actual: &[Oid]) -> SqlResult<()> {
    const RANGES: [Oid; 2] = [oid::ANYCOMPATIBLERANGE, oid::ANYCOMPATIBLEMULTIRANGE];
    let ranges = || declared.iter().zip(actual).filter(|(to, _)| RANGES.contains(to));
    let Some((first, _)) = ranges().next() else { return Ok(()) };
    if ranges().any(|(_, from)| *from != oid::UNKNOWN) {
        return Ok(());
    }
    let ty = types::sql_name(*first);
    let message =
        format!("could not determine polymorphic type {ty} because input has type unknown");
    Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
}

/// The range type that an argument of a declared range or multirange type tells.
fn range_type(declared: Oid, actual: Oid) -> Option<Oid> {
    match declared {
        oid::ANYRANGE | oid::ANYCOMPATIBLERANGE => types::subtype_of(actual).map(|_| actual),
        oid::ANYMULTIRANGE | oid::ANYCOMPATIBLEMULTIRANGE => types::range_of(actual),
        _ => None,
    }
}
