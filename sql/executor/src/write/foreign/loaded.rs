//! The foreign keys of rows that are written without a statement for each, as by COPY. Each referenced row is locked
//! once, at the end.

use super::QueueRun;
use super::children::{WantedKeys, refers};
use super::keys::{parent_row_key, values_of};
use crate::Context;
use crate::errors::ExecResult;
use crate::kv::Kv;
use base::Key;
use plan::Plan;
use plan::physical::{Op, WriteTarget};
use std::collections::BTreeMap;
use std::sync::Arc;
use types::{Datum, SqlResult};

/// What the rows so far refer to.
pub struct WantedParents {
    target: Arc<WriteTarget>,
    context: Context,
    /// For each foreign key the keys that must exist, and the values they stand for.
    wanted: Vec<BTreeMap<Key, Vec<Datum>>>,
}

impl WantedParents {
    /// Takes the foreign keys from a plan that inserts into the table. `None` if one of them is deferred.
    pub fn new(plan: &Plan, context: Context) -> Option<WantedParents> {
        let Op::Insert(insert) = &plan.root.op else { return None };
        let (target, host) = (insert.target.clone(), &context.host);
        if target.parents.iter().any(|parent| host.is_deferred(parent.key.timing())) {
            return None;
        }

        let checked = if host.is_replica() { 0 } else { target.parents.len() };
        Some(WantedParents { wanted: vec![BTreeMap::new(); checked], target, context })
    }

    /// Notes a row: a datum for each of the table's columns.
    pub fn note(&mut self, row: &[Datum]) -> SqlResult<()> {
        let (target, settings) = (&self.target, &self.context.settings);
        for (parent, wanted) in target.parents.iter().zip(&mut self.wanted) {
            let values = values_of(&target.table, &parent.key.columns, row);
            if refers(target, &parent.key, &values)? {
                let key = parent_row_key(parent, &target.table, &values, settings, Arc::clone)?;
                wanted.entry(key).or_insert(values);
            }
        }
        Ok(())
    }

    /// Locks the referenced rows; fails if one is missing.
    pub async fn check(self, txn: &mut dyn Kv) -> ExecResult<()> {
        let mut wanted = Vec::new();
        for (number, keys) in self.wanted.into_iter().enumerate() {
            wanted.push(WantedKeys { target: self.target.clone(), number, keys });
        }
        QueueRun::new(txn, self.context).check_wanted(&wanted).await
    }
}
