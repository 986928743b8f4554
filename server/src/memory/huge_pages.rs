//! Turns transparent huge pages off while the process has little room.
//!
//! `khugepaged` makes a huge page around any page in use, and so refills what the allocator has given back: by default
//! up to 100 MB a minute. The allocator does not know of those pages, and never purges them.

pub(super) struct HugePages {
    is_disabled_by_operator: bool,
    is_disabled: bool,
}

impl HugePages {
    pub(super) fn of_process() -> HugePages {
        let is_disabled = is_disabled();
        HugePages { is_disabled_by_operator: is_disabled, is_disabled }
    }

    /// `rest`: the resident bytes that no account holds. Large values need huge pages most, so they do not count.
    pub(super) fn adjust(&mut self, rest: usize, budget: usize) {
        let is_disabled = self.is_disabled_by_operator || rest > budget / 2;
        if std::mem::replace(&mut self.is_disabled, is_disabled) != is_disabled {
            set_disabled(is_disabled);
        }
    }
}

fn is_disabled() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    super::system::number_of(&status, "THP_enabled:") == Some(0)
}

#[cfg(target_os = "linux")]
fn set_disabled(is_disabled: bool) {
    // It fails only where the kernel lacks them.
    let _ = rustix::thread::disable_transparent_huge_pages(is_disabled);
}

#[cfg(not(target_os = "linux"))]
fn set_disabled(_: bool) {}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn they_are_off_above_half_of_the_budget_or_by_the_operator() {
        let (before, mut pages) = (is_disabled(), HugePages::of_process());
        pages.adjust(51, 100);
        assert!(is_disabled());

        HugePages::of_process().adjust(0, 100);
        assert!(is_disabled());

        pages.adjust(50, 100);
        assert_eq!(is_disabled(), before);
    }
}
