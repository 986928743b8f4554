//! `isn`: between its types and the number that they store.

use crate::native::integer_of;
use crate::{EvalContext, Function};
use types::oid::*;
use types::{Datum, SqlResult};

fn number(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    integer_of(&args[0]).map(Datum::Int8)
}

fn of_number<const CODE: u32>(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let value = integer_of(&args[0])?;
    types::extension::isn::check(value, CODE).map(|()| Datum::Int8(value))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("isn.number", &[ANYELEMENT], INT8, number),
    Function::new("isn.ean13", &[INT8], EAN13, of_number::<EAN13>),
    Function::new("isn.isbn13", &[INT8], ISBN13, of_number::<ISBN13>),
    Function::new("isn.ismn13", &[INT8], ISMN13, of_number::<ISMN13>),
    Function::new("isn.issn13", &[INT8], ISSN13, of_number::<ISSN13>),
    Function::new("isn.isbn", &[INT8], ISBN, of_number::<ISBN>),
    Function::new("isn.ismn", &[INT8], ISMN, of_number::<ISMN>),
    Function::new("isn.issn", &[INT8], ISSN, of_number::<ISSN>),
    Function::new("isn.upc", &[INT8], UPC, of_number::<UPC>),
];
