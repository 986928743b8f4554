//! Limits the rate of wrong passwords.
//!
//! Each failure is a debt that time pays off, and with a minute's worth of debt no more passwords are checked. It is
//! charged to the role at the client's address, and a tenth of it to the address as a whole. So neither an application
//! with an old password locks out other roles behind the same router, nor one address another.

use super::peer::Peer;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr};
use std::time::{Duration, Instant};

const MINUTE: Duration = Duration::from_secs(60);
/// An address may fail as often as so many roles.
const ROLES_PER_ADDRESS: u32 = 10;
/// Most debts that are remembered.
const DEBTORS_MAX: usize = 16_384;

/// An address, or a role at it.
type Debtor = (Peer, Option<String>);

pub(super) struct Throttle {
    /// What one failure adds to the debt of a role; zero without a limit.
    cost: Duration,
    /// When each debt will be paid off.
    debts: Mutex<HashMap<Debtor, Instant>>,
}

impl Throttle {
    pub(super) fn new(failures_per_minute: u32) -> Throttle {
        let cost = MINUTE.checked_div(failures_per_minute).unwrap_or_default();
        Throttle { cost, debts: Mutex::default() }
    }

    /// True if one more failure is within the limits.
    pub(super) fn allows(&self, peer: impl Into<Peer>, user: &str, now: Instant) -> bool {
        let charges = self.charges(peer.into(), user);
        let debts = self.debts.lock();
        charges.iter().all(|(debtor, cost)| {
            debts.get(debtor).is_none_or(|paid| *paid + *cost <= now + MINUTE)
        })
    }

    /// Counts a wrong password.
    pub(super) fn count(&self, peer: impl Into<Peer>, user: &str, now: Instant) {
        let charges = self.charges(peer.into(), user);
        let mut debts = self.debts.lock();
        if debts.len() + charges.len() > DEBTORS_MAX {
            forgive_smaller_half(&mut debts);
        }
        for (debtor, cost) in charges {
            let paid = debts.entry(debtor).or_insert(now);
            *paid = now.max(*paid) + cost;
        }
    }

    fn charges(&self, peer: Peer, user: &str) -> [(Debtor, Duration); 2] {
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

/// Makes room. Those who are locked out have the largest debts, and stay.
fn forgive_smaller_half(debts: &mut HashMap<Debtor, Instant>) {
    let mut ends: Vec<Instant> = debts.values().copied().collect();
    let median = *ends.select_nth_unstable(debts.len() / 2).1;
    debts.retain(|_, paid| *paid > median);
}

#[cfg(test)]
mod tests {
    use super::*;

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
            throttle.count(address(peer), &user(count), now);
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
            throttle.count(IpAddr::V4(n.into()), "ann", now);
            assert!(throttle.debts.lock().len() <= DEBTORS_MAX);
        }
        assert!(!throttle.allows(address("10.0.0.1"), "ann", now));
        assert!(throttle.allows(address("10.0.0.2"), "ann", now));
    }
}
