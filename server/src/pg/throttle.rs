//! Limits the rate of wrong passwords.
//!
//! Each failure is a debt that time pays off. It is charged to the role at the client's address, and a tenth of it to the
//! address as a whole. With a minute's worth of debt, passwords wait in line until there is room for one more failure.
//! So the right one still gets in, and no number of connections makes guessing faster.
//!
//! The line moves faster where the role has logged in before: there, wrong passwords mostly come from an application
//! with an old one, behind the same router or load balancer as the others. Those failures draw on a reserve that
//! refills at the ordinary rate, so in the long run a guesser there gets twice that rate.
//!
//! A check that takes long, such as a bind to a directory, leaves the line while the limits have room for its failure.

use super::auth::wrong_password;
use super::peer::Peer;
use super::refusal::Refusal;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};
use tokio::sync::OwnedMutexGuard;

const MINUTE: Duration = Duration::from_secs(60);
/// An address may fail as often as so many roles.
const ROLES_PER_ADDRESS: u32 = 10;
/// How much faster the line moves at an address from which the role has logged in.
const FAMILIAR_SPEEDUP: u32 = 30;
/// It does so until the failures of this time are used up.
const RESERVE: Duration = Duration::from_secs(3600);
/// A password that would wait longer is not checked.
const WAIT_MAX: Duration = Duration::from_secs(30);
/// Most debts that are remembered.
const DEBTORS_MAX: usize = 16_384;

/// An address, or a role at it.
type Debtor = (Peer, Option<String>);

/// What a failure costs the role at an address, and the address.
type Charges = [(Debtor, Duration); 2];

pub(super) struct Throttle {
    /// What one failure adds to the debt of a role; zero without a limit.
    cost: Duration,
    /// When each debt will be paid off.
    debts: Mutex<HashMap<Debtor, Instant>>,
    /// What the checks that have left the line would add.
    pending: Mutex<HashMap<Debtor, Duration>>,
    /// The roles that have logged in at an address, and when their reserves will be full again.
    reserves: Mutex<HashMap<Debtor, Instant>>,
    lines: Mutex<HashMap<Debtor, Weak<tokio::sync::Mutex<()>>>>,
}

/// The permission to check one password.
pub(super) struct Turn<'a> {
    throttle: &'a Throttle,
    charges: Charges,
    is_over_limit: bool,
    first_in_line: Option<OwnedMutexGuard<()>>,
    pending: Option<PendingCheck<'a>>,
}

/// Counts as a failure until it is dropped.
struct PendingCheck<'a>(&'a Throttle, Charges);

impl Drop for PendingCheck<'_> {
    fn drop(&mut self) {
        let mut pending = self.0.pending.lock();
        for (debtor, cost) in &self.1 {
            let left = pending.remove(debtor).unwrap_or_default().saturating_sub(*cost);
            pending.extend((!left.is_zero()).then(|| (debtor.clone(), left)));
        }
    }
}

impl Turn<'_> {
    /// Lets the next password be checked meanwhile, if both may fail.
    pub(super) fn leave_line(&mut self) {
        let throttle = self.throttle;
        for (debtor, cost) in self.charges.clone() {
            *throttle.pending.lock().entry(debtor).or_default() += cost;
        }
        let pending = PendingCheck(throttle, self.charges.clone());
        if throttle.delay(&self.charges, Instant::now()).is_zero() {
            (self.pending, self.first_in_line) = (Some(pending), None);
        }
    }

    pub(super) fn succeed(self) {
        let ([(role, _), _], now) = (self.charges, Instant::now());
        self.throttle.remember(role, now);
    }

    /// Counts a wrong password. Returns what the client is told.
    pub(super) fn fail(self, user: &str) -> Refusal {
        self.throttle.count(self.charges, Instant::now());
        if self.is_over_limit { Refusal::Rate } else { wrong_password(user) }
    }
}

impl Throttle {
    pub(super) fn new(failures_per_minute: u32) -> Throttle {
        let cost = MINUTE.checked_div(failures_per_minute).unwrap_or_default();
        Throttle {
            cost,
            debts: Mutex::default(),
            pending: Mutex::default(),
            reserves: Mutex::default(),
            lines: Mutex::default(),
        }
    }

    /// Waits until a password may be checked.
    pub(super) async fn turn(&self, peer: Peer, user: &str) -> Result<Turn<'_>, Refusal> {
        let (charges, deadline) = (self.charges(peer, user), Instant::now() + WAIT_MAX);
        let first_in_line = Some(self.queue(&charges[0].0).await?);

        let is_over_limit = !self.delay(&charges, Instant::now()).is_zero();
        let charges =
            if is_over_limit { self.discounted(charges, Instant::now()) } else { charges };

        // Other roles may add to the debt of the address meanwhile.
        loop {
            match self.delay(&charges, Instant::now()) {
                delay if delay.is_zero() => {
                    return Ok(Turn {
                        throttle: self,
                        charges,
                        is_over_limit,
                        first_in_line,
                        pending: None,
                    });
                }
                delay if Instant::now() + delay > deadline => return Err(Refusal::Rate),
                delay => tokio::time::sleep(delay).await,
            }
        }
    }

    /// Waits for the head of the line. Without failures it is only slow, and nobody is refused.
    async fn queue(&self, role: &Debtor) -> Result<OwnedMutexGuard<()>, Refusal> {
        let mut head = std::pin::pin!(self.line(role).lock_owned());
        loop {
            if let Ok(first) = tokio::time::timeout(WAIT_MAX, head.as_mut()).await {
                return Ok(first);
            }
            if self.debts.lock().get(role).is_some_and(|paid| *paid + WAIT_MAX > Instant::now()) {
                return Err(Refusal::Rate);
            }
        }
    }

    /// Notes a login. It refills nothing: the application's logins must not pay for another's guesses.
    fn remember(&self, role: Debtor, now: Instant) {
        let mut reserves = self.reserves.lock();
        if reserves.len() >= DEBTORS_MAX {
            drop_earlier_half(&mut reserves);
        }
        let full = reserves.entry(role).or_insert(now);
        *full = now.max(*full);
    }

    /// Lowers the charges if the role has a reserve left at the address.
    fn discounted(&self, mut charges: Charges, now: Instant) -> Charges {
        let full = self.reserves.lock().get(&charges[0].0).copied();
        if full.is_some_and(|full| full + self.cost <= now + RESERVE) {
            charges.iter_mut().for_each(|(_, cost)| *cost /= FAMILIAR_SPEEDUP);
        }
        charges
    }

    fn line(&self, role: &Debtor) -> Arc<tokio::sync::Mutex<()>> {
        let mut lines = self.lines.lock();
        lines.get(role).and_then(Weak::upgrade).unwrap_or_else(|| {
            let line = Arc::default();
            lines.retain(|_, other| other.strong_count() > 0);
            lines.insert(role.clone(), Arc::downgrade(&line));
            line
        })
    }

    /// The time until one more failure is within the limits.
    fn delay(&self, charges: &Charges, now: Instant) -> Duration {
        let (debts, pending) = (self.debts.lock(), self.pending.lock());
        let paid = |(debtor, cost): &(Debtor, Duration)| {
            let unpaid = pending.get(debtor).copied().unwrap_or_default() + *cost;
            debts.get(debtor).map_or(now, |paid| now.max(*paid)) + unpaid
        };
        let paid = charges.iter().map(paid).max();
        paid.map_or(Duration::ZERO, |paid| paid.saturating_duration_since(now + MINUTE))
    }

    fn count(&self, charges: Charges, now: Instant) {
        let (role, charged) = &charges[0];
        if let Some(full) = self.reserves.lock().get_mut(role) {
            *full = now.max(*full) + (self.cost - *charged);
        }

        let mut debts = self.debts.lock();
        if debts.len() + charges.len() > DEBTORS_MAX {
            drop_earlier_half(&mut debts);
        }
        for (debtor, cost) in charges {
            let paid = debts.entry(debtor).or_insert(now);
            *paid = now.max(*paid) + cost;
        }
    }

    fn charges(&self, peer: Peer, user: &str) -> Charges {
        // One IPv6 machine can choose among all addresses of its /64.
        let source = match peer {
            Peer::Host(IpAddr::V6(v6)) => {
                Peer::Host(Ipv6Addr::from_bits(v6.to_bits() >> 64 << 64).into())
            }
            _ => peer,
        };
        [
            ((source, Some(user.to_owned())), self.cost),
            ((source, None), self.cost / ROLES_PER_ADDRESS),
        ]
    }
}

/// Makes room. The largest debts and the latest successes stay.
fn drop_earlier_half(debts: &mut HashMap<Debtor, Instant>) {
    let mut ends: Vec<Instant> = debts.values().copied().collect();
    let median = *ends.select_nth_unstable(debts.len() / 2).1;
    debts.retain(|_, paid| *paid > median);
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;

    impl Throttle {
        fn allows(&self, peer: IpAddr, user: &str, now: Instant) -> bool {
            self.delay(&self.charges(peer.into(), user), now).is_zero()
        }
    }

    fn address(text: &str) -> IpAddr {
        text.parse().unwrap()
    }

    /// Fails until it is stopped, or a thousand times.
    fn failures(
        throttle: &Throttle,
        peer: &str,
        user: impl Fn(u32) -> String,
        now: Instant,
    ) -> u32 {
        let mut count = 0;
        while count < 1_000 && throttle.allows(address(peer), &user(count), now) {
            throttle.count(throttle.charges(address(peer).into(), &user(count)), now);
            count += 1;
        }
        count
    }

    #[test]
    fn a_role_at_an_address_is_limited_and_recovers() {
        let (throttle, now) = (Throttle::new(6), Instant::now());
        let ann = |_| "ann".to_owned();
        assert_eq!(failures(&throttle, "10.0.0.1", ann, now), 6);
        assert_eq!(failures(&throttle, "10.0.0.2", ann, now), 6);
        assert_eq!(failures(&throttle, "10.0.0.1", |_| "bob".into(), now), 6);
        assert_eq!(failures(&throttle, "10.0.0.1", ann, now + Duration::from_secs(25)), 2);
        assert_eq!(failures(&throttle, "10.0.0.1", ann, now + 60 * MINUTE), 6);
        assert_eq!(failures(&Throttle::new(0), "10.0.0.1", ann, now), 1_000);
    }

    #[tokio::test]
    async fn slow_checks_run_together_as_far_as_all_may_fail() {
        let (throttle, peer) = (Throttle::new(6), address("10.0.0.1"));
        let begin_all = || {
            let next = || throttle.turn(peer.into(), "ann").now_or_never()?.ok();
            let begun = std::iter::from_fn(next).map(|mut turn| {
                turn.leave_line();
                turn
            });
            begun.take(100).collect::<Vec<_>>()
        };

        // Neither a success nor a check without a verdict leaves a debt.
        assert_eq!(begin_all().len(), 6);
        assert_eq!(begin_all().into_iter().map(Turn::succeed).count(), 6);
        let mut turns = begin_all();
        assert_eq!(turns.len(), 6);

        turns.drain(2..).for_each(|turn| drop(turn.fail("ann")));
        assert!(!throttle.allows(peer, "ann", Instant::now()));
        drop(turns);
        assert!(throttle.pending.lock().is_empty());
        assert_eq!(failures(&throttle, "10.0.0.1", |_| "ann".into(), Instant::now()), 2);
    }

    #[test]
    fn beside_an_application_that_logs_in_guessing_is_twice_as_fast_in_the_long_run() {
        let (throttle, start) = (Throttle::new(20), Instant::now());
        let charges = throttle.charges(address("10.0.0.1").into(), "ann");
        let (mut now, mut guesses) = (start, 0);
        for (minutes, expected) in [(1, 600..=1_220), (600, 24_000..=25_220)] {
            while now < start + minutes * MINUTE {
                throttle.remember(charges[0].0.clone(), now);
                let charges = throttle.discounted(charges.clone(), now);
                now += throttle.delay(&charges, now);
                throttle.count(charges, now);
                guesses += 1;
            }
            assert!(expected.contains(&guesses), "{guesses} in {minutes} minutes");
        }
    }

    #[test]
    fn neither_other_names_nor_other_addresses_of_a_network_help() {
        let (throttle, now) = (Throttle::new(6), Instant::now());
        assert_eq!(failures(&throttle, "2001:db8::1", |n| n.to_string(), now), 60);
        assert!(!throttle.allows(address("2001:db8::2"), "ann", now));
        assert!(throttle.allows(address("2001:db8:0:1::1"), "ann", now));
    }

    #[test]
    fn many_addresses_take_bounded_memory_and_free_nobody() {
        let (throttle, now) = (Throttle::new(6), Instant::now());
        failures(&throttle, "10.0.0.1", |_| "ann".into(), now);
        for n in 0..3 * DEBTORS_MAX as u32 {
            throttle.count(throttle.charges(IpAddr::V4(n.into()).into(), "ann"), now);
            assert!(throttle.debts.lock().len() <= DEBTORS_MAX);
        }
        assert!(!throttle.allows(address("10.0.0.1"), "ann", now));
        assert!(throttle.allows(address("10.0.0.2"), "ann", now));
    }
}
