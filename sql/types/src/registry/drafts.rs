//! Drafts: definitions of types that a transaction has changed and not committed.
//!
//! The transaction must see its changes at once, and other sessions must not see them. But a type is found by its
//! OID alone, in code that knows no session. So the thread knows whose work it does:
//!
//! ```text
//! drafts.apply(|| … type_by_oid(oid) …)     the draft of the type if there is one, else the committed definition
//! ```
//!
//! A connection applies the drafts of its session each time it polls a statement. A fragment applies those that
//! came with it. Input and output of `tid` find the session's aliases in the same way.

use super::cache::{self, TypePin};
use super::defined::{Definition, Known};
use crate::oid::Oid;
use crate::tid::TidAliases;
use std::cell::RefCell;
use std::collections::HashMap;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

thread_local! {
    /// The drafts of the work that this thread does now.
    static APPLIED: RefCell<Option<Drafts>> = const { RefCell::new(None) };
}

/// Gives the draft of a type, by its OID or that of its array type. Drafts do not apply while it runs.
type Source = Arc<dyn Fn(Oid) -> Option<Definition> + Send + Sync>;

/// The drafts of one session or fragment. Clones share them.
#[derive(Clone, Default)]
pub struct Drafts(Arc<Inner>);

#[derive(Default)]
struct Inner {
    /// Most transactions change no type. Their lookups take no lock here.
    has_source: AtomicBool,
    state: Mutex<State>,
    tid_aliases: TidAliases,
    /// The committed types that have come with a fragment.
    _pins: Vec<TypePin>,
}

#[derive(Default)]
struct State {
    source: Option<Source>,
    /// What the source has answered so far.
    answers: HashMap<Oid, Option<Arc<Known>>>,
}

impl Drafts {
    /// Drafts of exactly these types.
    pub(super) fn of(definitions: Vec<Definition>, pins: Vec<TypePin>) -> Drafts {
        let drafts = Drafts(Arc::new(Inner { _pins: pins, ..Inner::default() }));
        if !definitions.is_empty() {
            drafts.set(move |oid| definitions.iter().find(|draft| draft.is_for(oid)).cloned());
        }
        drafts
    }

    /// Replaces all drafts. `source` is asked once for each type that is used.
    pub fn set(&self, source: impl Fn(Oid) -> Option<Definition> + Send + Sync + 'static) {
        *self.state() = State { source: Some(Arc::new(source)), answers: HashMap::new() };
        self.0.has_source.store(true, Ordering::Release);
    }

    /// Removes all drafts.
    pub fn clear(&self) {
        self.0.has_source.store(false, Ordering::Release);
        *self.state() = State::default();
    }

    /// False if there are none.
    pub fn is_used(&self) -> bool {
        self.0.has_source.load(Ordering::Acquire)
    }

    /// Runs `work` with the drafts in the place of the committed definitions.
    pub fn apply<T>(&self, work: impl FnOnce() -> T) -> T {
        let _outer = Outer(APPLIED.replace(Some(self.clone())));
        work()
    }

    /// The same for each poll of a future. It is borrowed, so that its state is not stored twice.
    pub fn scope<F: Future + ?Sized>(
        &self,
        mut work: Pin<&mut F>,
    ) -> impl Future<Output = F::Output> {
        poll_fn(move |cx| self.apply(|| work.as_mut().poll(cx)))
    }

    /// Those of the work that this thread does now.
    pub(crate) fn applied() -> Option<Drafts> {
        APPLIED.with_borrow(Option::clone)
    }

    pub fn tid_aliases(&self) -> &TidAliases {
        &self.0.tid_aliases
    }

    fn find(&self, oid: Oid) -> Option<Arc<Known>> {
        if let Some(answer) = self.state().answers.get(&oid) {
            return answer.clone();
        }

        // No lock is held here: the rows of `pg_type` for a domain depend on its base type, which is looked up.
        let source = self.state().source.clone()?;
        let draft = without_drafts(|| source(oid)).filter(|draft| draft.is_for(oid));
        let answer = draft.map(cache::version);
        self.state().answers.insert(oid, answer.clone());
        answer
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Runs `work` with the committed definitions, for example to load a catalog.
pub fn without_drafts<T>(work: impl FnOnce() -> T) -> T {
    let _outer = Outer(APPLIED.take());
    work()
}

/// The draft of a type that applies now, by its OID or that of its array type.
pub(super) fn find(oid: Oid) -> Option<Arc<Known>> {
    let drafts = APPLIED.with_borrow(|drafts| drafts.as_ref().filter(|d| d.is_used()).cloned())?;
    drafts.find(oid)
}

/// Applies the drafts from before again when it is dropped, also after a panic.
struct Outer(Option<Drafts>);

impl Drop for Outer {
    fn drop(&mut self) {
        APPLIED.set(self.0.take());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{DefinitionKind, define, format_type, put_definitions, take_definitions};

    fn named(oid: Oid, name: &str, version: u64) -> Definition {
        Definition {
            oid,
            array_oid: oid + 1,
            version,
            name: name.into(),
            array_name: format!("_{name}"),
            sql_name: name.into(),
            kind: DefinitionKind::Enum(Vec::new()),
        }
    }

    #[test]
    fn only_the_work_of_their_owner_sees_drafts() {
        define(named(910_000, "old", 1));
        let drafts = Drafts::of(vec![named(910_000, "new", 2)], Vec::new());
        let names = || [910_000, 910_001].map(|oid| format_type(oid, -1));

        drafts.apply(|| {
            assert_eq!(names(), ["new", "new[]"]);
            assert_eq!(without_drafts(names), ["old", "old[]"]);
            assert_eq!(names(), ["new", "new[]"]);
        });
        assert_eq!(names(), ["old", "old[]"]);

        drafts.clear();
        assert_eq!(drafts.apply(names), ["old", "old[]"]);
    }

    #[test]
    fn a_draft_stays_a_draft_on_the_node_that_it_is_sent_to() {
        define(named(910_010, "old", 1));
        let mut sent = Vec::new();
        Drafts::of(vec![named(910_010, "new", 2)], Vec::new())
            .apply(|| put_definitions([910_010], &mut sent));

        let received = take_definitions(&mut &sent[..]).expect("decodes");
        assert_eq!(format_type(910_010, -1), "old");
        assert_eq!(received.apply(|| format_type(910_010, -1)), "new");
    }
}
