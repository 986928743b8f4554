use super::*;
use std::sync::atomic::AtomicBool;

/// Computes until told to stop; never pauses longer than the time slices demand.
async fn compute(stop: &'static AtomicBool) {
    while !stop.load(Ordering::Relaxed) {
        base::yield_if_due(is_over).await;
    }
}

#[test]
fn long_work_leaves_the_only_thread_to_others() {
    static STOP: AtomicBool = AtomicBool::new(false);
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .expect("threads");
    runtime.block_on(async {
        let busy: Vec<_> = (0..3).map(|_| tokio::spawn(in_time_slices(compute(&STOP)))).collect();
        // Each needs the only thread for a moment, and a timer that is looked at.
        for _ in 0..20 {
            let pause = tokio::spawn(tokio::time::sleep(Duration::from_millis(1)));
            pause.await.expect("a pause");
        }
        STOP.store(true, Ordering::Relaxed);
        for task in busy {
            task.await.expect("the end of the work");
        }
    });
    assert!(!is_over(), "outside of turns there is no end");
}

#[test]
fn long_work_that_waits_is_short_again() {
    let mut slices = TimeSlices::new();
    slices.note(SHORT_WORK_MAX);
    assert!(slices.is_long());
    slices.note(LONG_SLICE);
    assert!(slices.is_long(), "it goes on");
    slices.note(SHORT_SLICE / 10);
    assert!(!slices.is_long());

    let mut slices = TimeSlices::long();
    slices.note(SHORT_SLICE / 10);
    assert!(slices.is_long(), "whatever its turns look like");
}

#[test]
fn threads_of_their_own_are_limited() {
    // Other tests may hold some at the same time, so the number is not exact.
    let taken: Vec<OwnThread> = std::iter::from_fn(OwnThread::take).collect();
    assert!(taken.len() <= OWN_THREADS_MAX, "{}", taken.len());

    let refused = (0..OWN_THREADS_MAX).filter(|_| OwnThread::take().is_none()).count();
    assert!(refused > 0, "a refusal gives nothing back");
    drop(taken);
    assert!(OWN_THREADS.load(Ordering::Relaxed) <= OWN_THREADS_MAX);
}

#[test]
fn work_goes_on_although_the_way_back_to_it_outlasts_a_time_slice() {
    let (start, mut answers) = (Instant::now(), Vec::new());
    let mut work = std::pin::pin!(std::future::poll_fn(|_| {
        answers.push([50, 100, 150].map(|slices| is_over_at(start + slices * LONG_SLICE)));
        Poll::<()>::Pending
    }));

    let mut slices = TimeSlices { queues: false, ..TimeSlices::new() };
    for _ in 0..2 {
        let mut cx = Context::from_waker(std::task::Waker::noop());
        assert!(slices.poll(work.as_mut(), &mut cx, start).is_pending());
    }
    assert_eq!(answers, [[true, true, true], [false, false, true]]);
}

#[test]
fn sockets_are_served_while_the_thread_that_has_polled_them_is_blocked() {
    use std::io::Write;
    use std::os::unix::net::UnixStream;
    use tokio::io::AsyncReadExt;

    let mut builder = tokio::runtime::Builder::new_multi_thread();
    builder.worker_threads(2).event_interval(EVENT_INTERVAL).enable_all();
    let runtime = builder.build().expect("threads");
    keep_watch(runtime.handle().clone(), runtime.handle().clone()).expect("a thread");

    // Runs a call in a time slice, once a byte arrives at the returned socket.
    let on_byte = |call: Box<dyn FnOnce() + Send>| {
        let (near, far) = UnixStream::pair().expect("sockets");
        far.set_nonblocking(true).expect("a socket");
        runtime.spawn(async move {
            let mut far = tokio::net::UnixStream::from_std(far).expect("a socket");
            far.read_u8().await.expect("a byte");
            in_time_slices(async { call() }).await;
        });
        near
    };
    let [(block, is_blocked), (release, is_released), (end, has_ended)] =
        [(); 3].map(|()| std::sync::mpsc::channel::<bool>());
    let mut second = on_byte(Box::new(move || _ = release.send(true)));
    let mut first = on_byte(Box::new(move || {
        _ = block.send(true);
        _ = end.send(is_released.recv_timeout(Duration::from_secs(20)).is_ok());
    }));

    // Both threads fall asleep first.
    std::thread::sleep(10 * watchdog::LOOK_EVERY);
    first.write_all(b"x").expect("a write");
    assert_eq!(is_blocked.recv(), Ok(true));
    second.write_all(b"x").expect("a write");
    assert_eq!(has_ended.recv(), Ok(true));
}
