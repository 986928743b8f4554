//! Sends the notices of a statement while it runs.

use crate::common::sink::RowSink;
use crate::state::session_state::SessionState;
use base::BoxFuture;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The notices of a statement that ends within this time go with its result.
const DELAY: Duration = Duration::from_millis(20);

/// Most notices that are sent after each delay.
const AT_ONCE: usize = 1_000;

/// Runs work that does not use the sink.
pub(crate) fn sending_notices<T>(
    shared: &SessionState,
    sink: &mut dyn RowSink,
    mut work: Pin<&mut impl Future<Output = T>>,
) -> impl Future<Output = T> {
    let mut due: Option<BoxFuture<'static, ()>> = None;
    poll_fn(move |cx| {
        let polled = work.as_mut().poll(cx);

        // The script of an extension has its own `client_min_messages`, which is not for earlier notices.
        while polled.is_pending()
            && shared.notices.lock().len() > shared.notices_sent.load(Ordering::Relaxed)
            && shared.running_script().is_none()
        {
            if due
                .get_or_insert_with(|| shared.engine.clock().sleep(DELAY))
                .as_mut()
                .poll(cx)
                .is_pending()
            {
                break;
            }

            due = None;
            send(shared, sink);
        }
        polled
    })
}

fn send(shared: &SessionState, sink: &mut dyn RowSink) {
    let sent = shared.notices_sent.load(Ordering::Relaxed);
    let mut unsent: Vec<_> =
        shared.notices.lock().iter().skip(sent).take(AT_ONCE).cloned().collect();
    let count = unsent.len();
    unsent.retain(|notice| shared.guc.lock().derived().wants(notice.severity));
    if sink.notices_ahead(&unsent) {
        shared.notices_sent.fetch_add(count, Ordering::Relaxed);
    }
}

/// Gives the sink all notices so far, of a statement that cannot run again.
pub(crate) fn send_all(shared: &SessionState, sink: &mut dyn RowSink) {
    let notices = std::mem::take(&mut *shared.notices.lock());
    for notice in notices.iter().skip(shared.notices_sent.swap(0, Ordering::Relaxed)) {
        if shared.guc.lock().derived().wants(notice.severity) {
            sink.notice(notice);
        }
    }
}
