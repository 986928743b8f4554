//! Streams a slot: what PostgreSQL calls a WAL sender.

use super::transcoder::Transcoder;
use crate::state::errors;
use crate::state::listed_session::SessionInfo;
use crate::state::session_state::SessionState;
use base::{MonoTime, Timestamp};
use jobs::JobResult;
use replication::plugin::{Plugin, PluginOption};
use replication::slot::{self, HeldSlot, Holder};
use replication::stream::Frame;
use replication::{Decoded, Decoder, Lsn};
use std::sync::Arc;
use std::time::Duration;
use types::{SqlError, SqlResult, sqlstate};

/// Time between the draw of a window's end and its reading, after a window with changes and after one without. Most
/// commits below the draw have arrived by then, and are not made to choose a later timestamp.
const BUSY_PAUSE: Duration = Duration::from_millis(20);
const IDLE_PAUSE: Duration = Duration::from_millis(100);

/// A silent client is asked for a reply after this long.
const ASK_AFTER: Duration = Duration::from_secs(10);

/// The stream of one START_REPLICATION.
pub struct Sender {
    shared: Arc<SessionState>,
    slot: HeldSlot,
    decoder: Decoder,
    /// As in PostgreSQL, only `pgoutput` follows `client_encoding`.
    transcoder: Option<Transcoder>,
    upto: Timestamp,
    is_busy: bool,
    /// When the client has last spoken, or has taken a message; and when it was last asked to.
    heard: MonoTime,
    asked: MonoTime,
}

impl Sender {
    pub(crate) async fn start(
        shared: &Arc<SessionState>,
        info: &SessionInfo,
        (name, from): (&str, Lsn),
        options: &[(String, String)],
    ) -> SqlResult<Sender> {
        let holder = Holder {
            application: info.activity.lock().application_name.clone(),
            client: info.connection.map(|[client, _]| client.to_string()).unwrap_or_default(),
            started: info.started_millis,
            ..Holder::default()
        };
        let options = Vec::from_iter(options.iter().map(|(name, value)| PluginOption {
            name: name.clone(),
            value: Some(value.clone()).filter(|value| !value.is_empty()),
        }));
        let reading = super::Reading { from, options: &options, text_function: None };
        let (slot, decoder) =
            super::decode(shared, name, reading, holder).await.map_err(errors::from_job)?;

        let is_pgoutput = slot.plugin().is_ok_and(|plugin| plugin == Plugin::PgOutput);
        let charset = shared.guc.lock().derived().charset.filter(|_| is_pgoutput);
        let now = shared.engine.clock().now();
        Ok(Sender {
            shared: shared.clone(),
            slot,
            decoder,
            transcoder: charset.map(Transcoder::new),
            upto: Timestamp::ZERO,
            is_busy: true,
            heard: now,
            asked: now,
        })
    }

    /// The next messages, perhaps none. It takes a moment at most, unless ranges have no leader. The future must not
    /// be dropped.
    pub async fn next(&mut self) -> SqlResult<Vec<Frame>> {
        let mut frames = match self.step().await {
            Ok(frames) => frames,
            Err(error) if error.is_too_old() => return Err(slot::lost(self.slot.name())),
            Err(error) if error.is_transient() => {
                self.shared.engine.clock().sleep(IDLE_PAUSE).await;
                Vec::new()
            }
            Err(error) => return Err(errors::from_job(error)),
        };
        if let Some(transcoder) = &mut self.transcoder {
            for frame in &mut frames {
                if let Frame::Data { message, .. } = frame {
                    *message = transcoder.convert(message.clone())?;
                }
            }
        }

        let (now, end) = (self.shared.engine.clock().now(), self.decoder.position());
        if !frames.is_empty() {
            (self.is_busy, self.heard) = (true, now);
        }
        self.check_silence(now)?;
        let wants_reply = now.since(self.heard.max(self.asked)) > ASK_AFTER;
        if wants_reply {
            self.asked = now;
        }

        if wants_reply || self.decoder.is_idle() {
            frames.push(Frame::Keepalive { end, time: self.shared.now_micros(), wants_reply });
        }
        self.slot.holder.sent = end.0;
        Ok(frames)
    }

    async fn step(&mut self) -> JobResult<Vec<Frame>> {
        self.slot.renew_if_due().await?;
        if self.decoder.is_idle() && self.decoder.position() > Lsn(self.upto.0) {
            self.upto = self.shared.engine.client().now().await?;
            let pause = if std::mem::take(&mut self.is_busy) { BUSY_PAUSE } else { IDLE_PAUSE };
            self.shared.engine.clock().sleep(pause).await;
        }

        let (messages, time) = (self.decoder.step(self.upto).await?, self.shared.now_micros());
        self.slot.count(&self.decoder.take_statistics());
        self.slot.note_publications(self.decoder.met_publications());
        let frame = |decoded| match decoded {
            Decoded::Message { at, data, .. } => Some(Frame::Data { at, time, message: data }),
            Decoded::End(_) => None,
        };
        Ok(messages.into_iter().filter_map(frame).collect())
    }

    fn check_silence(&self, now: MonoTime) -> SqlResult<()> {
        let limit =
            self.shared.guc.lock().get("wal_sender_timeout").and_then(|millis| millis.parse().ok());
        match limit.filter(|millis| *millis > 0).map(Duration::from_millis) {
            Some(limit) if now.since(self.heard) > limit.max(2 * ASK_AFTER) => Err(SqlError::new(
                sqlstate::CONNECTION_FAILURE,
                "terminating walsender process due to replication timeout",
            )),
            _ => Ok(()),
        }
    }

    /// Takes a message of the client.
    pub fn hear(&mut self, frame: &Frame) {
        let clock = self.shared.engine.clock();
        self.heard = clock.now();
        if let Frame::Status { written, flushed, applied, .. } = *frame {
            // What was never sent cannot be confirmed.
            self.slot.confirm(flushed.min(self.decoder.position()));
            let holder = &mut self.slot.holder;
            (holder.written, holder.flushed, holder.applied) = (written.0, flushed.0, applied.0);
            holder.replied = clock.wall_millis();
        }
    }

    /// Keeps the slot while the client is slow to read.
    pub async fn keep_slot(&mut self) -> SqlResult<()> {
        self.check_silence(self.shared.engine.clock().now())?;
        self.slot.renew_if_due().await.or_else(|error| {
            if error.is_transient() { Ok(()) } else { Err(errors::from_job(error)) }
        })
    }

    /// Stores what the client has confirmed, and gives the slot up.
    pub async fn stop(self) {
        if let Err(error) = self.slot.release().await {
            tracing::info!(%error, "a replication slot was not released");
        }
    }
}
