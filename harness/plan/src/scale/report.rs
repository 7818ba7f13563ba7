//! Parses the load metrics in a reply to `INFO` from a node of schism's own store. The autoscaler decides by them.

use std::collections::BTreeMap;
use std::time::Duration;

/// The load metrics of one cluster member.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LoadReport {
    /// The latencies of its requests since its start.
    pub(super) latencies: Histogram,
    /// The size of its SSTables and memtable.
    pub(super) disk_bytes: u64,
    /// Whether it must still fetch keys from other members, or hand keys over to them.
    pub(super) is_rebalancing: bool,
    /// The members that it has marked down.
    pub(super) down: Vec<String>,
    /// The largest replication factor of all keyspaces.
    pub(super) largest_n: usize,
}

impl LoadReport {
    /// Parses the reply to `INFO`. An error names the field that is missing or unreadable.
    pub fn parse(info: &str) -> Result<LoadReport, String> {
        let fields: BTreeMap<&str, &str> =
            info.lines().filter_map(|line| line.split_once(':')).collect();
        let text = |name: &str| {
            let text = fields.get(name).copied().map(str::trim);
            text.ok_or_else(|| format!("INFO has no field {name}: all members need this release"))
        };
        let number = |name: &str| -> Result<u64, String> {
            let text = text(name)?;
            text.parse().map_err(|_| format!("{name} is not a number: {text}"))
        };
        let down = text("nodes_down_list")?.split(',').filter(|name| !name.is_empty());
        Ok(LoadReport {
            latencies: Histogram::parse(text("latency_histogram_usec")?)?,
            disk_bytes: number("engine_table_bytes")? + number("engine_memtable_bytes")?,
            is_rebalancing: number("catching_up")? > 0 || number("misplaced_records")? > 0,
            down: down.map(str::to_owned).collect(),
            largest_n: number("largest_n")? as usize,
        })
    }
}

/// A cumulative latency histogram: each pair is a bound in microseconds, and how many requests took at most that long.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Histogram(Vec<(f64, u64)>);

impl Histogram {
    /// Parses `50=3,100=8,…,inf=9`.
    fn parse(text: &str) -> Result<Histogram, String> {
        let buckets = text.split(',').map(|bucket| {
            let (bound, count) = bucket.split_once('=')?;
            Some((bound.parse().ok()?, count.parse().ok()?))
        });
        let buckets = buckets.collect::<Option<_>>().map(Histogram);
        buckets.ok_or_else(|| format!("latency_histogram_usec is not a histogram: {text}"))
    }

    /// Returns the histogram of only the requests since `before`, or `None` if a restart has reset the counters.
    pub(super) fn since(&self, before: &Histogram) -> Option<Histogram> {
        if self.0.len() != before.0.len() {
            return None;
        }
        let pairs = self.0.iter().zip(&before.0);
        let buckets =
            pairs.map(|((bound, now), (_, then))| Some((*bound, now.checked_sub(*then)?)));
        buckets.collect::<Option<_>>().map(Histogram)
    }

    /// Adds the counts of another member's histogram, which has the same buckets.
    pub(super) fn add(&mut self, other: &Histogram) {
        if self.0.is_empty() {
            self.0.clone_from(&other.0);
            return;
        }
        self.0.iter_mut().zip(&other.0).for_each(|((_, count), (_, more))| *count += more);
    }

    pub(super) fn count(&self) -> u64 {
        self.0.last().map_or(0, |(_, count)| *count)
    }

    /// Estimates a latency quantile by linear interpolation within its bucket, like Prometheus's `histogram_quantile`.
    pub(super) fn quantile(&self, fraction: f64) -> Option<Duration> {
        let rank = fraction * self.count() as f64;
        let bucket = self.0.iter().position(|(_, count)| *count > 0 && *count as f64 >= rank)?;
        let (low, count_below) = if bucket == 0 { (0.0, 0) } else { self.0[bucket - 1] };
        let (high, count) = self.0[bucket];
        let share = (rank - count_below as f64) / (count - count_below) as f64;
        // The last bucket has no upper bound.
        let micros = if high.is_finite() { low + (high - low) * share } else { low };
        Some(Duration::from_secs_f64(micros / 1e6))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn histogram(text: &str) -> Histogram {
        Histogram::parse(text).expect("a histogram")
    }

    #[test]
    fn a_quantile_lies_within_the_bucket_of_its_rank() {
        let millis = |text: &str, fraction| {
            let quantile = histogram(text).quantile(fraction);
            quantile.map(|time| (time.as_secs_f64() * 1e3 * 100.0).round() / 100.0)
        };
        let latencies = "1000=50,2000=90,5000=100,inf=100";
        assert_eq!(millis(latencies, 0.99), Some(4.7));
        assert_eq!(millis(latencies, 0.9), Some(2.0));
        assert_eq!(millis(latencies, 0.25), Some(0.5));
        assert_eq!(millis("1000=0,inf=3", 0.99), Some(1.0), "longer than any bound");
        assert_eq!(millis("1000=0,inf=0", 0.99), None);
    }

    #[test]
    fn since_returns_none_after_a_counter_reset() {
        let (before, after) = (histogram("50=2,inf=9"), histogram("50=5,inf=13"));
        assert_eq!(after.since(&before), Some(histogram("50=3,inf=4")));
        assert_eq!(before.since(&after), None);
    }

    #[test]
    fn errors_name_the_missing_field() {
        let info = "latency_histogram_usec:50=0,inf=0\r\nengine_table_bytes:1\r\nengine_memtable_bytes:1\r\n\
                    catching_up:0\r\nmisplaced_records:2\r\nnodes_down_list:n2,n4\r\nlargest_n:3\r\n";
        let report = LoadReport::parse(info).expect("a report");
        assert!(report.is_rebalancing && report.down == ["n2", "n4"] && report.disk_bytes == 2);
        for line in info.lines() {
            let name = line.split(':').next().expect("a name");
            let why = LoadReport::parse(&info.replace(line, "")).expect_err("a field is missing");
            assert!(why.contains(&format!("no field {name}")), "{why}");
        }
        let why = LoadReport::parse(&info.replace("50=0", "50")).expect_err("no histogram");
        assert!(why.contains("is not a histogram"), "{why}");
    }
}
