//! Sorts compare the keys of values, which indexes store, so their form cannot change. For `oidvector`, and for `xid8`
//! within arrays and rows, that is not the order of the operators. A sort gets another value in the place of such a one.

use crate::Function;
use std::sync::Arc;
use types::oid::{ANY, OID, OIDVECTOR, XID8};
use types::{Array, Datum, Oid};

/// A value of the same type, whose key has the order of the argument.
pub static SORTABLE: Function = Function::new("sortable", &[ANY], ANY, |args, context| {
    Ok(sortable(&args[0], context.arg_type(0, &args[0]).oid))
})
.stable();

pub(super) fn sortable(value: &Datum, ty: Oid) -> Datum {
    match (value, types::base_oid(ty)) {
        (Datum::Int8(id), XID8) => Datum::Int8(id ^ i64::MIN),
        (Datum::Array(vector), OIDVECTOR) => {
            let length = Datum::Oid(vector.values.len() as u32);
            let values = std::iter::once(length).chain(vector.values.iter().cloned()).collect();
            Datum::Array(Arc::new(Array::one_dimensional(OID, values)))
        }

        (Datum::Array(array), _) => {
            let values = array.values.iter().map(|own| sortable(own, array.element_oid)).collect();
            let (element_oid, dimensions) = (array.element_oid, array.dimensions.clone());
            Datum::Array(Arc::new(Array { element_oid, dimensions, values }))
        }
        (Datum::Record(record), _) => {
            let values = record.fields().map(|(field, own)| sortable(own, field.ty.oid)).collect();
            Datum::Record(Arc::new(types::Record { row_type: record.row_type.clone(), values }))
        }
        _ => value.clone(),
    }
}
