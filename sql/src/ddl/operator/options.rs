//! What CREATE OPERATOR says besides operands and function.

use super::invalid;
use crate::ddl::Ddl;
use catalog::{Descriptor, Oid, Operator};
use sqlparser::ast::{ObjectName, OperatorOption};
use std::sync::Arc;
use types::{SqlResult, oid};

impl Ddl<'_> {
    pub(super) fn set_operator_option(
        &mut self,
        operator: &mut Operator,
        option: &OperatorOption,
    ) -> SqlResult<()> {
        // MERGES and HASHES are about joins with `a = b`: two operands, and a boolean result.
        let is_test = operator.left != 0 && operator.returns == oid::BOOL;
        let kind = if operator.left == 0 { "binary" } else { "boolean" };
        let refuse = |what: &str| Err(invalid(format!("only {kind} operators can {what}")));

        match option {
            OperatorOption::Commutator(_) if operator.left == 0 => {
                return refuse("have commutators");
            }
            OperatorOption::Negator(_) if operator.returns != oid::BOOL => {
                return Err(invalid("only boolean operators can have negators"));
            }
            OperatorOption::Merges if !is_test => return refuse("merge join"),
            OperatorOption::Hashes if !is_test => return refuse("hash"),
            OperatorOption::Commutator(other) => {
                // `a < b` is the same as `b > a`: a commutator takes the operands in the other
                // order.
                let operands = (operator.right, operator.left);
                operator.commutator = self.other_operator(operator, other, operands);
            }
            OperatorOption::Negator(other) => {
                let operands = (operator.left, operator.right);
                operator.negator = self.other_operator(operator, other, operands);
            }
            OperatorOption::Merges => operator.can_merge = true,
            OperatorOption::Hashes => operator.can_hash = true,
            // They help to estimate how many rows there will be.
            OperatorOption::Restrict(_) | OperatorOption::Join(_) => {}
        }
        Ok(())
    }

    /// An operator that another one names: itself, one of a user, or none yet.
    fn other_operator(&mut self, own: &Operator, name: &ObjectName, operands: (Oid, Oid)) -> Oid {
        let Ok((schema, symbol)) = self.qualified(name) else { return 0 };
        if symbol == own.name && operands == (own.left, own.right) {
            return own.oid;
        }
        let view = self.view();
        let schema = match schema {
            Some(schema) => view.schema_named(&schema).map(|schema| schema.oid),
            None => Some(own.schema),
        };
        let found = schema.and_then(|schema| self.find_operator(schema, &symbol, operands));
        found.map_or(0, |found| found.oid)
    }

    pub(super) async fn forget_counterpart(&mut self, gone: Oid) -> SqlResult<()> {
        let view = self.view();
        let names = |other: &&Arc<Operator>| {
            other.oid != gone && (other.commutator == gone || other.negator == gone)
        };
        let others: Vec<Oid> =
            view.catalog.all::<Operator>().filter(names).map(|other| other.oid).collect();
        for other in others {
            let old = self.lock(other).await?;
            let Descriptor::Operator(known) = &old else { continue };
            let mut new = Operator::clone(known);
            new.commutator = if known.commutator == gone { 0 } else { known.commutator };
            new.negator = if known.negator == gone { 0 } else { known.negator };
            self.replace(&old, new.into()).await?;
        }
        Ok(())
    }
}
