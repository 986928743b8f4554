//! Hosts, and what has one: email addresses and URLs.

use super::{Kind, Next, TokenMatch, Tokens, paths};

/// What a host has had so far, as far as it decides what may come.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    /// `-` or `_`.
    Hyphen,
    /// A label with digits.
    Label,
    /// `.`
    Dot,
    /// One letter behind a dot.
    Letter,
    /// Letters behind a dot: the host may end here.
    Domain,
}

impl Tokens<'_> {
    /// A host, or an email address, whose first label ended with a dot.
    pub(super) fn domain(&self, at: usize) -> Option<TokenMatch> {
        self.address(at, Step::Dot)
    }

    /// The same in the middle of a label.
    pub(super) fn host(&self, at: usize) -> Option<TokenMatch> {
        self.address(at, Step::Label)
    }

    /// The same behind a hyphen.
    pub(super) fn host_part(&self, at: usize) -> Option<TokenMatch> {
        self.address(at, Step::Hyphen)
    }

    fn address(&self, mut at: usize, mut step: Step) -> Option<TokenMatch> {
        // The end of the longest host so far.
        let mut end = None;
        loop {
            let byte = self.byte(at);
            let is_joint = matches!(byte, Some(b'-' | b'_' | b'.' | b'@'));
            if step == Step::Domain && is_joint {
                end = Some(at);
            }
            step = match (step, byte) {
                (Step::Dot, Some(b'a'..=b'z' | b'A'..=b'Z')) => Step::Letter,
                // Two letters behind a dot may be the end of a host: `.de`.
                (Step::Letter | Step::Domain, Some(b'a'..=b'z' | b'A'..=b'Z')) => Step::Domain,
                (_, Some(b'0'..=b'9' | b'a'..=b'z' | b'A'..=b'Z')) => Step::Label,
                (Step::Label | Step::Letter | Step::Domain, Some(b'-' | b'_')) => Step::Hyphen,
                (Step::Label | Step::Letter | Step::Domain, Some(b'.')) => Step::Dot,
                (Step::Label | Step::Letter | Step::Domain, Some(b'@')) => {
                    // If no host follows the `@`, the one in front of it counts.
                    let email = self.email(at + 1);
                    return email.or_else(|| end.map(|end| self.host_until(end)));
                }
                (Step::Domain, Some(b':')) => {
                    let port = self.skip(at + 1, |byte| byte.is_ascii_digit());
                    return Some(self.host_until(if port > at + 1 { port } else { at }));
                }
                (Step::Domain, _) => return Some(self.host_until(at)),
                _ => return end.map(|end| self.host_until(end)),
            };
            at += 1;
        }
    }

    /// A host that ends here, or the URL that it begins.
    fn host_until(&self, end: usize) -> TokenMatch {
        if end < self.text.len() && self.wants_host.take() {
            return TokenMatch { kind: Kind::Host, end, next: Next::UrlPath };
        }
        if self.byte(end) == Some(b'/') && self.is_at(end + 1, paths::is_in_url) {
            let end = self.skip(end + 1, paths::is_in_url);
            return TokenMatch { kind: Kind::Url, end, next: Next::UrlParts };
        }
        TokenMatch::new(Kind::Host, end)
    }

    /// An email address, of which the host follows.
    pub(super) fn email(&self, at: usize) -> Option<TokenMatch> {
        // The host behind an `@` cannot begin another address.
        if self.wants_host.take() {
            return None;
        }
        let mut rest = Tokens::new(self.text.get(at..)?, self.letters);
        rest.wants_host.set(true);
        let host = rest.next().filter(|token| token.kind == Kind::Host)?;
        Some(TokenMatch::new(Kind::Email, at + host.text.len()))
    }

    /// `://` behind a word.
    pub(super) fn protocol(&self, at: usize) -> Option<TokenMatch> {
        let has_slashes = self.text.as_bytes()[at..].starts_with(b"//");
        has_slashes.then(|| TokenMatch::new(Kind::Protocol, at + 2))
    }
}
