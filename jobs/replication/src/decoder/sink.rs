//! Puts the steps of a transaction into the words of the slot's plugin.

use super::route::Route;
use crate::Lsn;
use crate::pgoutput::{self, Message, Relation};
use crate::plugin::{
    Action, Change, Emitted, Step, TableInfo, TextPlugin, TransactionInfo, Truncation,
};
use bytes::Bytes;
use catalog::Oid;
use std::collections::BTreeMap;
use std::sync::Arc;
use types::SqlResult;

/// A piece of the stream.
pub enum Decoded {
    /// What the plugin says.
    Message { at: Lsn, xid: u32, data: Bytes },
    /// A transaction, or a message outside of one, ends here.
    End(Lsn),
}

#[derive(Default)]
pub(super) struct Sink {
    /// `None` for `pgoutput`.
    plugin: Option<Box<dyn TextPlugin>>,
    /// What a consumer of `pgoutput` was told of each table.
    announced: BTreeMap<Oid, Relation>,
    pub transaction: TransactionInfo,
    pub decoded: Vec<Decoded>,
    pub warnings: Vec<String>,
}

impl Sink {
    pub(super) fn new(plugin: Option<Box<dyn TextPlugin>>) -> Sink {
        Sink { plugin, ..Sink::default() }
    }

    pub(super) fn wants(&self, table: &TableInfo) -> bool {
        self.plugin.as_ref().is_none_or(|plugin| plugin.wants(table))
    }

    /// `time` is that of the commit, in microseconds since 2000.
    pub(super) fn begin(&mut self, at: Lsn, time: i64) {
        if self.tell(at, |plugin, step| plugin.begin(step)).is_none() {
            let TransactionInfo { commit, xid, .. } = self.transaction;
            self.push(at, Message::Begin { commit, time, xid }.encode());
        }
    }

    pub(super) fn commit(&mut self, time: i64) {
        let TransactionInfo { commit, end, .. } = self.transaction;
        if self.tell(end, |plugin, step| plugin.commit(step)).is_none() {
            self.push(end, Message::Commit { commit, end, time }.encode());
        }
        self.decoded.push(Decoded::End(end));
    }

    /// Sends an insertion, update or deletion.
    pub(super) fn change(&mut self, at: Lsn, route: &Route, message: &Message) -> SqlResult<()> {
        let Some(table) = &route.info else {
            self.announce(at, route);
            self.push(at, message.encode());
            return Ok(());
        };

        let (action, old, new) = match message {
            Message::Insert { new, .. } => (Action::Insert, None, Some(&new[..])),
            Message::Update { old, new, .. } => (Action::Update, old.as_ref(), Some(&new[..])),
            Message::Delete { old, .. } => (Action::Delete, Some(old), None),
            _ => return Ok(()),
        };
        let old = old.filter(|_| table.has_identity()).map(|old| &old.values[..]);
        let change = Change { table, action, old, new };
        self.tell(at, |plugin, step| plugin.change(step, &change)).unwrap_or(Ok(()))
    }

    pub(super) fn truncate(
        &mut self,
        at: Lsn,
        routes: &[Arc<Route>],
        cascades: bool,
        restarts_identity: bool,
    ) {
        let tables = routes.iter().filter_map(|route| route.info.as_ref());
        let tables = tables.filter(|table| self.wants(table)).collect();
        let truncation = Truncation { tables, cascades, restarts_identity };
        if self.tell(at, |plugin, step| plugin.truncate(step, &truncation)).is_none() {
            routes.iter().for_each(|route| self.announce(at, route));
            let relations = routes.iter().map(|route| route.relation.oid).collect();
            self.push(at, Message::Truncate { relations, cascades, restarts_identity }.encode());
        }
    }

    /// `returned` is the position that its writer was told.
    pub(super) fn message(
        &mut self,
        at: Lsn,
        returned: Lsn,
        message: &Emitted<'_>,
    ) -> SqlResult<()> {
        match self.tell(at, |plugin, step| plugin.message(step, message)) {
            Some(told) => told?,
            None => self.push(at, pgoutput::encode_emitted(message, returned)),
        }
        if !message.is_transactional {
            self.decoded.push(Decoded::End(at));
        }
        Ok(())
    }

    /// Calls the plugin, unless that is `pgoutput`.
    fn tell<T>(
        &mut self,
        at: Lsn,
        call: impl FnOnce(&mut dyn TextPlugin, &mut Step<'_>) -> T,
    ) -> Option<T> {
        let transaction = &self.transaction;
        let mut step = Step { at, transaction, messages: Vec::new(), warnings: Vec::new() };
        let result = call(&mut **self.plugin.as_mut()?, &mut step);

        let Step { messages, warnings, .. } = step;
        self.warnings.extend(warnings);
        messages.into_iter().for_each(|message| self.push(at, message.into()));
        Some(result)
    }

    /// Describes a table unless the consumer knows it so.
    fn announce(&mut self, at: Lsn, route: &Route) {
        if self.announced.get(&route.relation.oid) != Some(&route.relation) {
            self.announced.insert(route.relation.oid, route.relation.clone());
            route.types.iter().for_each(|ty| self.push(at, ty.encode()));
            self.push(at, Message::Relation(route.relation.clone()).encode());
        }
    }

    fn push(&mut self, at: Lsn, data: Bytes) {
        self.decoded.push(Decoded::Message { at, xid: self.transaction.xid, data });
    }
}
