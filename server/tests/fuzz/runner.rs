//! Feeds a parser its kept inputs and then mutated ones, and judges each run.

use crate::allocator::with_peak;
use crate::input::{Input, kept};
use crate::mutator::Mutator;
use rustix::time::{ClockId, clock_gettime};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

const INPUTS_PER_SEED: usize = 5_000;
/// Half the stack of the server's threads: a parser may be called with no more left.
const STACK_BYTES: usize = 32 << 20;
/// The memory that a run may take, and so much more for each byte of its input.
const MEMORY_BYTES: usize = 64 << 20;
const MEMORY_PER_BYTE: usize = 4096;
/// Longer inputs do not become samples.
const SAMPLE_BYTES_MAX: usize = 2048;

thread_local! {
    /// During a run: the place and the message of its panic.
    static PANIC: RefCell<Option<(String, String)>> = const { RefCell::new(None) };
}

/// Gets a variant and bytes, and tells whether it accepts them. It panics if a property does not hold.
type Parser<'a> = &'a (dyn Fn(&str, &[u8]) -> bool + Sync);

pub(crate) fn fuzz(target: &str, samples: Vec<Input>, parser: Parser<'_>) {
    note_panics();

    // A stack overflow or a cap ends the process. The first line of this file then has the input.
    let path = format!("{}/fuzz-{target}", env!("CARGO_TARGET_TMPDIR"));
    let mut runner = Runner {
        parser,
        current: File::create(&path).expect(&path),
        millis_max: std::env::var("FUZZ_MS")
            .map_or(i64::MAX, |text| text.parse().expect("FUZZ_MS")),
        failures: BTreeMap::new(),
    };
    let (accepted, all) = std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().name(path.clone()).stack_size(STACK_BYTES);
        let thread = thread.spawn_scoped(scope, || runner.run_all(kept(target), samples));
        thread.expect("a thread").join().expect("the fuzzer works")
    });

    println!("{target}: {all} inputs, {accepted} accepted");
    let failures: Vec<String> = runner.failures.into_values().collect();
    assert!(failures.is_empty(), "lines for testdata/fuzz/{target}:\n{}", failures.join("\n"));
    assert!(accepted >= all / 100, "the inputs do not get far enough");
}

struct Runner<'a> {
    parser: Parser<'a>,
    current: File,
    /// Of processor time, for one input.
    millis_max: i64,
    /// The shortest report for each variant and cause.
    failures: BTreeMap<(String, String), String>,
}

impl Runner<'_> {
    /// Answers how many mutated inputs were accepted, and how many there were.
    fn run_all(&mut self, kept: Vec<Input>, samples: Vec<Input>) -> (usize, usize) {
        for input in &kept {
            self.run(input);
        }

        // Each variant gets the same share, however many samples it has.
        let mut variants: BTreeMap<String, Vec<Input>> = BTreeMap::new();
        for input in kept.into_iter().chain(samples) {
            variants.entry(input.variant.clone()).or_default().push(input);
        }

        let (mut accepted, mut all) = (0, 0);
        for seed in testkit::seeds(1..2) {
            let mut pools: Vec<Vec<Input>> = variants.values().cloned().collect();
            let mut mutator = Mutator::new(seed);
            for _ in 0..INPUTS_PER_SEED {
                let pool = &mut pools[mutator.below(variants.len())];
                let input = mutator.mutate(pool);
                all += 1;
                if self.run(&input) {
                    accepted += 1;
                    let bytes = Some(input.bytes()).filter(|bytes| bytes.len() <= SAMPLE_BYTES_MAX);
                    pool.extend(bytes.map(|bytes| Input::new(&input.variant, bytes)));
                }
            }
        }
        (accepted, all)
    }

    fn run(&mut self, input: &Input) -> bool {
        self.current.write_all_at(format!("{input}\n").as_bytes(), 0).expect("a writable file");
        let (bytes, begun) = (input.bytes(), processor_millis());

        PANIC.set(Some(Default::default()));
        let parse = AssertUnwindSafe(|| (self.parser)(&input.variant, &bytes));
        let (outcome, memory) = with_peak(|| panic::catch_unwind(parse));
        let (panic, millis) = (PANIC.take().unwrap_or_default(), processor_millis() - begun);

        let (cause, detail) = match outcome {
            Err(_) => panic,
            Ok(_) if memory > MEMORY_BYTES + MEMORY_PER_BYTE * bytes.len() => {
                ("memory".to_owned(), format!("{memory} bytes"))
            }
            // Slow inputs are all reported: nothing tells whether two have one cause.
            Ok(_) if millis > self.millis_max => {
                (format!("{millis} ms"), format!("{} bytes", bytes.len()))
            }
            Ok(is_accepted) => return is_accepted,
        };
        let report = format!("# {cause}: {:.200}\n{input}", detail.replace(char::is_control, " "));
        let known = self.failures.entry((input.variant.clone(), cause)).or_default();
        if known.is_empty() || report.len() < known.len() {
            // The process may not live to see the end.
            if known.is_empty() {
                println!("{report}");
            }
            *known = report;
        }
        false
    }
}

/// Panics of parsers are noted instead of printed.
fn note_panics() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let usual = panic::take_hook();
        panic::set_hook(Box::new(move |info| match PANIC.take() {
            Some(_) => {
                let place = info.location().map(ToString::to_string).unwrap_or_default();
                PANIC.set(Some((place, info.payload_as_str().unwrap_or_default().to_owned())));
            }
            None => usual(info),
        }));
    });
}

fn processor_millis() -> i64 {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    time.tv_sec * 1000 + time.tv_nsec / 1_000_000
}

/// The input as text, if a client can send it as such.
pub(crate) fn text(bytes: &[u8]) -> Option<&str> {
    str::from_utf8(bytes).ok().filter(|text| !text.contains('\0'))
}
