//! The sizes of the tables, and the random inputs of the transactions.

use crate::args::BenchArgs;
use rand::RngExt;

/// Districts of a warehouse.
pub(super) const DISTRICTS: i32 = 10;

/// A last name has three of these: clause 4.3.2.3.
pub(super) const SYLLABLES: [&str; 10] =
    ["BAR", "OUGHT", "ABLE", "PRI", "PRES", "ESE", "ANTI", "CALLY", "ATION", "EING"];

/// What clause 2.1.6 calls C. The load uses 0, so other names are frequent in the tables than in the requests.
const OFFSET: i32 = 101;

#[derive(Clone, Copy, Debug)]
pub(in crate::bench) struct Scale {
    pub warehouses: i32,
    pub(super) items: i32,
    /// In each district.
    pub(super) customers: i32,
}

impl Scale {
    pub(in crate::bench) fn of(args: &BenchArgs) -> Scale {
        let shrink = args.shrink.unwrap_or(1);
        let warehouses = args.warehouses.unwrap_or(1);
        Scale { warehouses, items: 100_000 / shrink, customers: 3_000 / shrink }
    }

    /// The number of last names. Each of them is in each district.
    pub(super) fn names(self) -> i32 {
        self.customers.min(1_000)
    }

    /// The connection with this number. Connections take the warehouses in turn.
    pub(in crate::bench) fn terminal(self, number: i32) -> Terminal {
        let district = number / self.warehouses % DISTRICTS + 1;
        Terminal { scale: self, warehouse: number % self.warehouses + 1, district }
    }
}

/// One connection's place.
#[derive(Clone, Copy, Debug)]
pub(in crate::bench) struct Terminal {
    pub(super) scale: Scale,
    pub(super) warehouse: i32,
    /// Whose stock it looks at.
    pub(super) district: i32,
}

/// How a customer introduces themselves.
pub(super) enum Customer {
    Id(i32),
    LastName(String),
}

impl Terminal {
    pub(super) fn item(self, random: &mut impl RngExt) -> i32 {
        skewed(random, 8_191, self.scale.items) + 1
    }

    pub(super) fn customer_id(self, random: &mut impl RngExt) -> i32 {
        skewed(random, 1_023, self.scale.customers) + 1
    }

    pub(super) fn customer(self, random: &mut impl RngExt) -> Customer {
        if random.random_ratio(40, 100) {
            return Customer::Id(self.customer_id(random));
        }
        let name = skewed(random, 255, self.scale.names()) as usize;
        Customer::LastName([name / 100, name / 10 % 10, name % 10].map(|at| SYLLABLES[at]).concat())
    }

    /// Another warehouse in so many of a hundred cases, if there is one; else the own one.
    pub(super) fn warehouse_or_other(self, percent: u32, random: &mut impl RngExt) -> i32 {
        let count = self.scale.warehouses;
        if count == 1 || !random.random_ratio(percent, 100) {
            return self.warehouse;
        }
        (self.warehouse + random.random_range(0..count - 1)) % count + 1
    }
}

pub(super) fn district(random: &mut impl RngExt) -> i32 {
    random.random_range(1..=DISTRICTS)
}

/// NURand of clause 2.1.6: a number below `count`, some far more often than others.
fn skewed(random: &mut impl RngExt, mask: i32, count: i32) -> i32 {
    ((random.random_range(0..=mask) | random.random_range(0..count)) + OFFSET) % count
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::SeedableRng;
    use std::collections::BTreeSet;

    #[test]
    fn a_remote_warehouse_is_any_but_the_own() {
        let mut random = rand::rngs::StdRng::seed_from_u64(1);
        let scale = Scale { warehouses: 3, items: 100, customers: 30 };
        for (number, others) in [(0, [2, 3]), (1, [1, 3]), (5, [1, 2])] {
            let terminal = scale.terminal(number);
            let drawn = (0..100).map(|_| terminal.warehouse_or_other(100, &mut random));
            assert_eq!(drawn.collect::<BTreeSet<_>>(), BTreeSet::from(others));
        }
    }
}
