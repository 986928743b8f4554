//! Delegation in the extended protocol. The connection shows the session the messages up to Sync before it passes them one by one.
//! If they have run elsewhere, each is then answered from a [`Replay`].

use super::Session;
use super::bind::check_result_formats;
use super::gateway::{DELEGATED_BYTES_MAX, Target};
use crate::common::api::{BindParams, Message, PortalDescription, StatementDescription};
use crate::common::sink::{Field, RowSink};
use crate::delegation::arguments::{Call, hash_shape};
use crate::delegation::message::{Answer, BlockModes, Column, Event, Report, Script, Step};
use crate::portal::Portal;
use crate::portal::suspended::Progress;
use crate::prepare::prepared::Statement;
use crate::transaction::State;
use crate::transaction::failed::Failed;
use base::codec::Blob;
use base::layout::FIRST_USER_OID;
use rustc_hash::FxHasher;
use std::collections::VecDeque;
use std::hash::Hasher;
use std::sync::Arc;
use types::{SqlResult, SqlType};

/// A longer pipeline is bulk work.
const MESSAGES_MAX: usize = 512;

/// What the remaining messages of a delegated transaction are answered with.
#[derive(Default)]
pub(super) struct Replay {
    /// One for each Parse.
    pub(super) parsed: VecDeque<Arc<Statement>>,
    /// One for each Describe of a statement.
    pub(super) described: VecDeque<StatementDescription>,
    /// One for each Execute.
    pub(super) portals: VecDeque<PortalDescription>,
    /// In a block, the portal outlives its Execute.
    kept: Option<(String, Portal)>,
    events: std::vec::IntoIter<Event>,
    error: Option<Box<Report>>,
    failed_block: Option<BlockModes>,
}

impl Replay {
    pub(super) fn of(answer: Answer) -> Replay {
        Replay::default().with(answer)
    }

    fn with(self, Answer { events, error, failed_block, .. }: Answer) -> Replay {
        Replay { events: events.into_iter(), error, failed_block, ..self }
    }
}

/// FNV-1a of the types of a statement's parameters, and the names and types of its columns.
pub(super) fn signature(params: &[SqlType], fields: Option<&[Field]>) -> u64 {
    let mut hash: u64 = 0xcbf2_9ce4_8422_2325;
    let mut add = |word: u32| hash = (hash ^ u64::from(word)).wrapping_mul(0x0100_0000_01b3);
    params.iter().for_each(|ty| add(ty.oid));
    add(fields.is_some().into());
    for field in fields.unwrap_or_default() {
        field
            .name
            .bytes()
            .map(u32::from)
            .chain([field.ty.oid, field.ty.typmod as u32])
            .for_each(&mut add);
    }
    hash
}

impl Session {
    /// These messages and a Sync come next, and nothing else: the session may run them on another node now.
    pub async fn look_ahead(&mut self, messages: &[Message]) {
        if let Some(target) = self.target_of_pipeline(messages) {
            self.gateway.replay = Box::pin(self.delegate_pipeline(target, messages)).await;
        }
    }

    fn target_of_pipeline(&mut self, messages: &[Message]) -> Option<Target> {
        if messages.len() > MESSAGES_MAX || !self.may_delegate() {
            return None;
        }

        let (mut texts, mut calls) = (FxHasher::default(), Vec::<Call<'_>>::new());
        for (at, message) in messages.iter().enumerate() {
            let Message::Bind { statement, params, .. } = message else { continue };
            let parsed = messages[..at].iter().rev().find_map(|earlier| match earlier {
                Message::Parse { name, sql, .. } if name == statement => Some(sql),
                _ => None,
            });

            let sql = if let Some(sql) = parsed {
                hash_shape(sql, &mut texts);
                sql.clone()
            } else {
                let known = self
                    .statement(statement)
                    .ok()
                    .filter(|known| known.sql.len() <= DELEGATED_BYTES_MAX)?;
                texts.write_i64(known.fingerprint().exact_id);
                known.sql.clone()
            };
            calls.push((sql, Some(params)));
        }

        let bytes: usize = calls.iter().map(|(sql, _)| sql.len()).sum();
        if calls.is_empty() || bytes > DELEGATED_BYTES_MAX || (calls.len() > 1 && !self.is_idle()) {
            return None;
        }
        self.choose_target(texts, &calls)
    }

    async fn delegate_pipeline(
        &mut self,
        target: Target,
        messages: &[Message],
    ) -> Option<Box<Replay>> {
        self.begin_planning();
        let notices = self.shared.notices.lock().len();
        let prepared = self.prepare_pipeline(messages).await;

        // Errors and notices of these messages are told in their turn, so the transaction runs here.
        if self.shared.notices.lock().drain(notices..).len() > 0 {
            return None;
        }
        let (replay, steps, last) = prepared?;

        self.begin_activity(&last.text);
        let answer = self.delegate(target, Script::Pipeline(steps)).await;
        self.end_activity();
        Some(Box::new(replay.with(answer?)))
    }

    /// Does all that may fail at the gateway, without an effect on the session. Each Bind must be followed by its one Execute.
    /// Also returns the last statement.
    async fn prepare_pipeline(
        &mut self,
        messages: &[Message],
    ) -> Option<(Replay, Vec<Step>, Arc<Statement>)> {
        let (mut replay, mut steps, mut last) = (Replay::default(), Vec::<Step>::new(), None);
        let (mut portals, mut bound) = (Vec::<&str>::new(), None::<&str>);

        // What the messages so far have prepared or closed.
        let mut named = Vec::<(&str, Option<Arc<Statement>>)>::new();
        let find =
            |session: &Session, named: &[(&str, Option<Arc<Statement>>)], name: &str| match named
                .iter()
                .rfind(|own| own.0 == name)
            {
                Some((_, statement)) => statement.clone(),
                None => session.statement(name).ok(),
            };

        for message in messages {
            match message {
                Message::Parse { name, sql, types }
                    if name.is_empty() || find(self, &named, name).is_none() =>
                {
                    let statement = self.prepared(name, sql, types).await.ok()?;
                    replay.parsed.push_back(statement.clone());
                    named.push((name, Some(statement)));
                }
                Message::DescribeStatement(name) => {
                    let statement = find(self, &named, name)?;
                    replay.described.push_back(self.describe(&statement).ok()?);
                }
                Message::CloseStatement(name) => named.push((name, None)),
                Message::Bind { portal, statement, params } if bound.is_none() => {
                    if !portal.is_empty()
                        && (portals.contains(&portal.as_str())
                            || self.shared.portals.contains(portal))
                    {
                        return None;
                    }
                    let statement = find(self, &named, statement)?;
                    steps.push(self.prepare_step(&mut replay, portal, &statement, params)?);
                    portals.push(portal);
                    (bound, last) = (Some(portal.as_str()), Some(statement));
                }
                Message::DescribePortal(portal) if bound == Some(portal.as_str()) => {}
                Message::Execute { portal, max_rows }
                    if bound == Some(portal.as_str()) && (*max_rows == 0 || self.is_idle()) =>
                {
                    steps.last_mut()?.max_rows = *max_rows;
                    bound = None;
                }
                Message::ClosePortal(_) if bound.is_none() => {}
                _ => return None,
            }
        }
        bound.is_none().then_some((replay, steps, last?))
    }

    fn prepare_step(
        &mut self,
        replay: &mut Replay,
        portal: &str,
        statement: &Arc<Statement>,
        bind: &BindParams,
    ) -> Option<Step> {
        // Its constants were read under the settings of that time.
        if statement.parsed_under != Some(self.shared.guc.lock().derived().types_key) {
            return None;
        }
        let (types, fields) = self.shape_of(statement).ok()?;
        check_result_formats(&bind.result_formats, fields.as_deref()).ok()?;

        let step = Step {
            sql: Blob(
                if statement.is_sampled { &statement.text } else { &statement.sql }
                    .as_bytes()
                    .clone(),
            ),
            declared: statement.declared.clone(),
            signature: signature(&types, fields.as_deref()),
            formats: bind.param_formats.clone(),
            params: bind.params.iter().map(|value| value.clone().map(Blob)).collect(),
            max_rows: 0,
        };
        replay.portals.push_back(PortalDescription {
            fields: fields.clone(),
            formats: bind.result_formats[..].into(),
        });

        if !self.is_idle() {
            let mut kept =
                self.new_portal((portal, ""), statement.clone(), (types, fields), bind).ok()?;
            kept.progress = Progress::Done;
            replay.kept = Some((portal.to_owned(), kept));
        }
        Some(step)
    }

    /// Sends the output of the next Execute, or all that is left. The transaction's error comes where its output ends.
    pub(super) fn replay(
        &mut self,
        replay: &mut Replay,
        is_execute: bool,
        sink: &mut dyn RowSink,
    ) -> SqlResult<()> {
        self.send_reports(sink);
        let (portal, mut values) = (replay.portals.pop_front(), Vec::new());
        if let Some((name, kept)) = replay.kept.take().filter(|_| replay.error.is_none()) {
            self.shared.portals.put(&name, kept);
        }

        for event in replay.events.by_ref() {
            let is_end = matches!(event, Event::Complete(_) | Event::Suspended);
            match event {
                Event::Rows(Some(columns)) => {
                    let fields: Arc<[Field]> =
                        columns.into_iter().map(Column::into_field).collect();
                    // The row types of tables are defined when they are first used.
                    for field in fields.iter().filter(|field| field.ty.oid >= FIRST_USER_OID) {
                        self.view().define_rows(field.ty.oid);
                    }
                    sink.begin_rows(&fields, &[], &self.output_settings(), true);
                }
                Event::Rows(None) => {
                    if let Some(PortalDescription { fields: Some(fields), formats }) = &portal {
                        sink.begin_rows(fields, formats, &self.output_settings(), false);
                    }
                }
                Event::Row(bytes) => {
                    let mut rest = &bytes[..];
                    values.clear();
                    while !rest.is_empty() {
                        values.push(types::tuple::take_value(&mut rest)?);
                    }
                    sink.row(&values)?;
                }
                Event::Notice(notice) => sink.notice(&notice.into_error()),
                Event::Complete(tag) => sink.complete(&tag),
                Event::Suspended => sink.suspended(),
            }
            if is_end && is_execute {
                return Ok(());
            }
        }

        if let Some(modes) = replay.failed_block.take() {
            *self.shared.modes.lock() = modes.modes();
            self.state = State::Failed(Failed::RolledBack);
            self.end_activity();
        }
        replay.error.take().map_or(Ok(()), |error| Err(error.into_error()))
    }
}
