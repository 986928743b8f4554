//! Chooses among the servers of a directory. One that falls silent is not given up: the next is asked as well.

use super::SsoError;
use futures::StreamExt;
use futures::future::Either;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::{Instant, sleep_until, timeout};
use url::Url;

/// For so long logins begin with a server that has answered in place of another. Then the rule's order counts again.
const PREFERENCE: Duration = Duration::from_secs(300);

/// A verdict within this time has not waited for a second factor.
const PROMPT: Duration = Duration::from_secs(5);

pub(super) struct Failover {
    servers: Vec<Url>,
    /// The place of that server, and since when.
    preferred: Mutex<Option<(usize, Instant)>>,
    /// For those that have given verdicts: whether one has been slow.
    is_slow: Mutex<BTreeMap<usize, bool>>,
}

impl Failover {
    pub(super) fn new(servers: Vec<Url>) -> Failover {
        Failover { servers, preferred: Mutex::default(), is_slow: Mutex::default() }
    }

    pub(super) fn servers(&self) -> &[Url] {
        &self.servers
    }

    /// The first verdict of any server. `silence` completes when a server shows no sign of life.
    pub(super) async fn first_verdict<'a, T, A, S>(
        &'a self,
        ask: impl Fn(&'a Url) -> A,
        silence: impl Fn(&'a Url) -> S,
        deadline: Instant,
    ) -> Result<T, SsoError>
    where
        A: Future<Output = Result<T, SsoError>>,
        S: Future<Output = ()>,
    {
        let first = self.first();
        let others = (0..self.servers.len()).filter(|at| *at != first);
        let mut untried: Vec<usize> = others.rev().chain([first]).collect();
        let (mut asked, mut faults) = (FuturesUnordered::new(), BTreeMap::new());

        'next: loop {
            let newest = untried.pop();
            if let Some(at) = newest {
                let answer = ask(&self.servers[at]);
                asked.push(self.timed(at, answer));
                faults.insert(at, "timed out".to_owned());
            }

            // One that is alive may be waiting for a second factor, which the next would ask for again.
            let patience = self.patience(deadline.saturating_duration_since(Instant::now()) / 2);
            let watched = newest.filter(|_| !untried.is_empty()).map(|at| &self.servers[at]);
            let mut overdue = Box::pin(match watched {
                Some(server) => Either::Left(timeout(patience, silence(server))),
                None => Either::Right(std::future::pending()),
            });

            loop {
                let answer = tokio::select! {
                    answer = asked.next() => answer,
                    _ = overdue.as_mut() => continue 'next,
                    () = sleep_until(deadline) => None,
                };
                match answer {
                    Some((at, Err(SsoError::Unavailable(fault)))) => {
                        faults.insert(at, fault);
                        if newest == Some(at) {
                            continue 'next;
                        }
                    }
                    Some((at, verdict)) => {
                        if at != first {
                            *self.preferred.lock() = Some((at, Instant::now()));
                        }
                        return verdict;
                    }
                    None => return Err(self.outage(&faults)),
                }
            }
        }
    }

    async fn timed<T>(
        &self,
        at: usize,
        answer: impl Future<Output = Result<T, SsoError>>,
    ) -> (usize, Result<T, SsoError>) {
        let (begun, answer) = (Instant::now(), answer.await);
        if answer.is_ok() {
            *self.is_slow.lock().entry(at).or_default() |= begun.elapsed() > PROMPT;
        }
        (at, answer)
    }

    /// A directory that has only let people in promptly has no second factor, so its server is stuck.
    fn patience(&self, most: Duration) -> Duration {
        let is_slow = self.is_slow.lock();
        if is_slow.is_empty() || is_slow.values().any(|is_slow| *is_slow) {
            most
        } else {
            most.min(PROMPT)
        }
    }

    fn first(&self) -> usize {
        let preferred = *self.preferred.lock();
        preferred.filter(|(_, since)| since.elapsed() < PREFERENCE).map_or(0, |(at, _)| at)
    }

    fn outage(&self, faults: &BTreeMap<usize, String>) -> SsoError {
        let named = faults.iter().map(|(at, fault)| format!("{}: {fault}", self.servers[*at]));
        SsoError::Unavailable(named.collect::<Vec<_>>().join("; "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;
    use std::future::{pending, ready};

    /// The servers that a login asks, and its outcome. Each behaves as its name says.
    async fn log_in(failover: &Failover, limit: Duration) -> String {
        let asked = Mutex::new(Vec::new());
        let ask = |server: &Url| {
            let name = server.host_str().unwrap().to_owned();
            asked.lock().push(name.clone());
            match name.as_str() {
                "good" => ready(Ok(())).boxed(),
                "slow" => tokio::task::yield_now().map(Ok).boxed(),
                "strict" => ready(Err(SsoError::Denied("no".into()))).boxed(),
                "down" => ready(Err(SsoError::Unavailable("refused".into()))).boxed(),
                _ => pending().boxed(),
            }
        };
        let silence = |server: &Url| match server.host_str() {
            Some("silent") => ready(()).boxed(),
            _ => pending().boxed(),
        };

        let verdict = failover.first_verdict(ask, silence, Instant::now() + limit).await;
        format!("{}: {verdict:?}", asked.lock().join(" "))
    }

    #[tokio::test]
    async fn only_a_server_without_a_verdict_is_passed_over_and_only_once() {
        let servers = |names: &str| {
            let url = |name| Url::parse(&format!("ldap://{name}")).unwrap();
            Failover::new(names.split(' ').map(url).collect())
        };
        for (names, first, second) in [
            ("silent down good", "silent down good: Ok(())", "good: Ok(())"),
            ("slow good", "slow: Ok(())", "slow: Ok(())"),
            ("strict good", "strict: Err(Denied(\"no\"))", "strict: Err(Denied(\"no\"))"),
        ] {
            let failover = servers(names);
            assert_eq!(log_in(&failover, Duration::from_secs(600)).await, first);
            assert_eq!(log_in(&failover, Duration::from_secs(600)).await, second);
        }

        let (failover, long) = (servers("good"), Duration::from_secs(27));
        assert_eq!(failover.patience(long), long);
        log_in(&failover, long).await;
        assert_eq!(failover.patience(long), PROMPT);

        let outage = "stuck: Err(Unavailable(\"ldap://stuck: timed out\"))";
        assert_eq!(log_in(&servers("stuck"), Duration::ZERO).await, outage);
    }
}
