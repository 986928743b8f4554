//! Parameters that the server's connection acts on, or whose values only it knows.

use super::Guc;

/// The parameters `tcp_keepalives_*` and `tcp_user_timeout`. 0 is the system's default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TcpSettings {
    /// Seconds of silence before the first keepalive.
    pub idle_s: u32,
    /// Seconds between two keepalives.
    pub interval_s: u32,
    /// Unanswered keepalives after which the connection ends.
    pub count: u32,
    /// Milliseconds for which sent data may stay unacknowledged.
    pub user_timeout_ms: u32,
}

impl TcpSettings {
    /// These values, and the system's in place of 0.
    pub fn or(self, system: TcpSettings) -> TcpSettings {
        let or = |own: u32, system: u32| if own == 0 { system } else { own };
        TcpSettings {
            idle_s: or(self.idle_s, system.idle_s),
            interval_s: or(self.interval_s, system.interval_s),
            count: or(self.count, system.count),
            user_timeout_ms: or(self.user_timeout_ms, system.user_timeout_ms),
        }
    }
}

impl Guc {
    pub(crate) fn tcp_settings(&self) -> TcpSettings {
        self.derived().tcp
    }

    pub(super) fn parse_tcp_settings(&self) -> TcpSettings {
        let number = |name| self.written(name).and_then(|text| text.parse().ok()).unwrap_or(0);
        TcpSettings {
            idle_s: number("tcp_keepalives_idle"),
            interval_s: number("tcp_keepalives_interval"),
            count: number("tcp_keepalives_count"),
            user_timeout_ms: number("tcp_user_timeout"),
        }
    }

    /// For these parameters PostgreSQL shows the value in effect, without a unit.
    pub(super) fn shown_tcp(&self, name: &str) -> Option<u32> {
        let in_effect = || self.tcp_settings().or(self.system_tcp);
        match name {
            "tcp_keepalives_idle" => Some(in_effect().idle_s),
            "tcp_keepalives_interval" => Some(in_effect().interval_s),
            "tcp_keepalives_count" => Some(in_effect().count),
            "tcp_user_timeout" => Some(in_effect().user_timeout_ms),
            _ => None,
        }
    }
}
