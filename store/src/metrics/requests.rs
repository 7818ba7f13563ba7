//! Metrics of client requests: their latency by keyspace, and the errors returned.
//!
//! A request concerns one key: an `MGET` of three keys is three reads. Its latency is measured from
//! its start in the coordinator to its reply. Failed requests count too, because their clients
//! waited for the timeout.

use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use super::{Histogram, Metric, Section, Spread};
use crate::cluster::topology::DEFAULT_KEYSPACE;

/// The first words of errors, as the crate documentation explains them. The last one counts all
/// errors that begin with another word.
const WORDS: [&str; 13] = [
    "ERR",
    "EXECABORT",
    "NOAUTH",
    "NOPERM",
    "NOPROTO",
    "NOTREPLICA",
    "OVERLOADED",
    "TOOBIG",
    "UNAVAILABLE",
    "UNCERTAIN",
    "UNREPAIRED",
    "WRONGPASS",
    "other",
];

/// The type of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Request {
    /// Reads the value of a key, or checks whether it exists.
    Read,
    /// Writes a value, or deletes a key with `KV.DEL`, which is a write to the coordinator.
    Write,
    /// Reads a key and deletes it if it exists: `DEL`.
    Delete,
}

impl Request {
    const ALL: [(Request, &str); 3] =
        [(Request::Read, "read"), (Request::Write, "write"), (Request::Delete, "delete")];
}

/// Metrics of client requests.
#[derive(Debug)]
pub struct Requests {
    /// Latencies by keyspace. For a handful of keyspaces, searching a
    /// list takes a quarter of the instructions of a map lookup.
    keyspaces: Chain,
    default: Latencies,
    /// The number of errors for each of [`WORDS`].
    errors: [AtomicU64; WORDS.len()],
}

/// A list that grows while others read it without a lock.
#[derive(Debug, Default)]
struct Chain(OnceLock<Box<(String, Latencies, Chain)>>);

impl Chain {
    fn iter(&self) -> impl Iterator<Item = (&String, &Latencies)> {
        std::iter::successors(self.0.get(), |link| link.2.0.get()).map(|link| (&link.0, &link.1))
    }

    fn add(&self, name: &str) {
        let new = || Box::new((name.to_owned(), Latencies::default(), Chain::default()));
        let (first, _, rest) = &**self.0.get_or_init(new);
        if first != name {
            rest.add(name);
        }
    }
}

/// The latencies of one keyspace, in the order of [`Request::ALL`].
type Latencies = [Histogram; 3];

impl Requests {
    /// Empty metrics for these keyspaces and the default one.
    pub fn new<'a>(keyspaces: impl IntoIterator<Item = &'a String>) -> Requests {
        let (default, errors) = Default::default();
        let requests = Requests { keyspaces: Chain::default(), default, errors };
        requests.add_keyspaces(keyspaces);
        requests
    }

    /// Adds metrics for those keyspaces that have none.
    pub(crate) fn add_keyspaces<'a>(&self, keyspaces: impl IntoIterator<Item = &'a String>) {
        keyspaces.into_iter().for_each(|name| self.keyspaces.add(name));
    }

    /// The histogram for this type of request to `key`.
    pub fn latency(&self, request: Request, key: &[u8]) -> &Histogram {
        let is_prefix =
            |name: &str| key.get(name.len()) == Some(&b':') && key.starts_with(name.as_bytes());
        let known = self.keyspaces.iter().find(|(name, _)| is_prefix(name));
        &known.map_or(&self.default, |(_, latencies)| latencies)[request as usize]
    }

    /// Counts an error that was returned to a client.
    pub fn count_error(&self, error: &str) {
        let word = error.split(' ').next().unwrap_or_default();
        let at = WORDS.iter().position(|known| *known == word).unwrap_or(WORDS.len() - 1);
        self.errors[at].fetch_add(1, Relaxed);
    }

    /// The current metrics.
    pub fn metrics(&self) -> [Metric; 2] {
        [self.latencies(), self.error_counts()]
    }

    fn latencies(&self) -> Metric {
        let metric = Metric::histogram(
            "schism_request_duration",
            "Coordinator latency of single-key requests, including failures, by keyspace and \
             kind. Excludes reading the request and sending the reply.",
        );
        let named = self.keyspaces.iter().map(|(name, latencies)| (name.as_str(), latencies));
        let all = named.chain([(DEFAULT_KEYSPACE, &self.default)]);
        let each = all.flat_map(|(keyspace, latencies)| {
            Request::ALL.map(|(request, word)| (keyspace, word, latencies[request as usize].read()))
        });
        let each: Vec<_> = each.collect();
        let buckets = cumulative(each.iter().map(|(_, _, spread)| spread));
        let metric = metric.shown_as(Section::Requeststats, "latency_histogram_usec", |_| buckets);
        each.into_iter().fold(metric, |metric, (keyspace, word, spread)| {
            let calls = format!("calls={},usec={}", spread.count(), spread.sum.as_micros());
            let labels = vec![("keyspace", keyspace.to_owned()), ("request", word.to_owned())];
            let name = format!("requeststat_{keyspace}_{word}");
            let metric = metric.spreads_for(labels, spread);
            metric.shown_as(Section::Requeststats, name, |_| calls)
        })
    }

    fn error_counts(&self) -> Metric {
        let metric = Metric::counter(
            "schism_errors",
            "Errors returned to clients, by error code. Only UNCERTAIN requests may have been \
             written.",
        );
        WORDS.iter().zip(&self.errors).fold(metric, |metric, (word, count)| {
            let count = count.load(Relaxed);
            let metric = metric.reads_for(vec![("word", (*word).to_owned())], count);
            let name = format!("errorstat_{word}");
            metric.shown_as(Section::Errorstats, name, |_| format!("count={count}"))
        })
    }
}

/// The number of requests that took at most 50 us, 100 us, …, over all `spreads`: `50=3,100=8,…,inf=9`.
fn cumulative<'a>(spreads: impl Iterator<Item = &'a Spread>) -> String {
    let mut counts = BTreeMap::<u64, u64>::new();
    for (bound, count) in spreads.flat_map(|spread| &spread.buckets) {
        // The conversion of infinity saturates.
        *counts.entry((bound * 1e6).round() as u64).or_default() += count;
    }
    let mut sum = 0;
    let buckets = counts.into_iter().map(|(bound, count)| {
        sum += count;
        let bound = if bound == u64::MAX { "inf".to_owned() } else { bound.to_string() };
        format!("{bound}={sum}")
    });
    buckets.collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::metrics::{Number, Readings};

    #[test]
    fn a_request_is_counted_for_the_keyspace_of_its_key_alone() {
        let requests = Requests::new(&["a".to_owned(), "ab".to_owned()]);
        requests.latency(Request::Write, b"a:1").record(Duration::from_micros(7));
        requests.latency(Request::Delete, b"ab:").record(Duration::from_micros(60));
        for key in ["b:1", "a", "aa:1", ":a:1", ""] {
            requests.latency(Request::Read, key.as_bytes()).record(Duration::from_micros(2));
        }
        let [latencies, _] = requests.metrics();
        let texts: Vec<String> =
            latencies.fields.iter().map(|it| format!("{}:{}", it.name, it.text)).collect();
        let none = "calls=0,usec=0";
        let above = "100=7,250=7,500=7,1000=7,2500=7,5000=7,10000=7,25000=7,50000=7,100000=7,\
                     250000=7,500000=7,1000000=7,2500000=7,5000000=7,10000000=7,";
        assert_eq!(
            texts,
            [
                format!("latency_histogram_usec:50=6,{above}inf=7"),
                format!("requeststat_a_read:{none}"),
                "requeststat_a_write:calls=1,usec=7".into(),
                format!("requeststat_a_delete:{none}"),
                format!("requeststat_ab_read:{none}"),
                format!("requeststat_ab_write:{none}"),
                "requeststat_ab_delete:calls=1,usec=60".into(),
                "requeststat_default_read:calls=5,usec=10".into(),
                format!("requeststat_default_write:{none}"),
                format!("requeststat_default_delete:{none}"),
            ]
        );
    }

    #[test]
    fn no_error_can_make_a_word_of_its_own() {
        let requests = Requests::new([]);
        for error in ["UNCERTAIN write", "UNCERTAIN", "x{y=\"1\"} z", "", "UNCERTAINLY"] {
            requests.count_error(error);
        }
        let [_, errors] = requests.metrics();
        let Readings::Counter(counts) = &errors.readings else { panic!("{errors:?}") };
        let told: Vec<_> = counts
            .iter()
            .filter(|(_, count)| *count != Number::Whole(0))
            .map(|(labels, count)| (labels[0].1.as_str(), *count))
            .collect();
        assert_eq!(told, [("UNCERTAIN", Number::Whole(2)), ("other", Number::Whole(3))]);
    }
}
