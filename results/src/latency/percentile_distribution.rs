//! Writes `latency.hgrm`: the distribution of all latencies of a run, in the text format of HdrHistogram that its plotter
//! and others draw.
//!
//! ```text
//!        Value     Percentile TotalCount 1/(1-Percentile)
//!
//!        0.213 0.500000000000       5012           2.00
//! #[Mean    =        0.251, StdDeviation   =        0.117]
//! ```
//!
//! Values are in milliseconds. Towards the maximum the lines come closer: five for each halving of the distance to 100 %.
//!
//! Source: `outputPercentileDistribution` of HdrHistogram (Gil Tene).

use std::fmt::Write as _;

use crate::latency::percentiles::Latencies;
use crate::latency::unmeasured::Unmeasured;

const LINES_A_HALVING: u32 = 5;
const NANOSECONDS_A_MILLISECOND: f64 = 1e6;
const IN_MEMORY: &str = "writing to a string cannot fail";

/// Reads such a text. Each sample gets the value of the next line, and lines that are no figures are skipped.
pub(crate) fn parse_percentile_distribution(text: &str) -> Latencies {
    let mut latencies = Latencies::default();
    for line in text.lines() {
        let fields: Vec<&str> = line.split_whitespace().collect();
        if let [value, _, total, ..] = fields[..]
            && let (Ok(milliseconds @ 0.0..1e9), Ok(total)) =
                (value.parse::<f64>(), total.parse::<u32>())
        {
            let nanoseconds = (milliseconds * NANOSECONDS_A_MILLISECOND) as u64;
            latencies.record_many(nanoseconds, u64::from(total).saturating_sub(latencies.count()));
        }
    }
    latencies
}

/// Formats the distribution of some latencies. Comments at the end count the `unmeasured` operations.
pub(crate) fn percentile_distribution(
    Latencies(histogram): &Latencies,
    unmeasured: Unmeasured,
) -> String {
    let mut text = "       Value     Percentile TotalCount 1/(1-Percentile)\n\n".to_owned();
    let mut count = 0;
    for step in histogram.iter_quantiles(LINES_A_HALVING) {
        count += step.count_since_last_iteration();
        let value = milliseconds(step.value_iterated_to() as f64);
        let quantile = step.quantile_iterated_to();
        write!(text, "{value:12.3} {quantile:.12} {count:10}").expect(IN_MEMORY);
        // The last line is the maximum, for which the last column would be infinite.
        if quantile < 1.0 {
            write!(text, " {:14.2}", 1.0 / (1.0 - quantile)).expect(IN_MEMORY);
        }
        text.push('\n');
    }
    let [mean, deviation, max] =
        [histogram.mean(), histogram.stdev(), histogram.max() as f64].map(milliseconds);
    let total = histogram.len();
    // Three digits take 2048 steps; each further bucket covers twice the range.
    let sub_buckets = 2048;
    let buckets = histogram.high().ilog2().saturating_sub(10) + 1;
    writeln!(text, "#[Mean    = {mean:12.3}, StdDeviation   = {deviation:12.3}]").expect(IN_MEMORY);
    writeln!(text, "#[Max     = {max:12.3}, Total count    = {total:12}]").expect(IN_MEMORY);
    writeln!(text, "#[Buckets = {buckets:12}, SubBuckets     = {sub_buckets:12}]")
        .expect(IN_MEMORY);
    for comment in unmeasured.comments() {
        writeln!(text, "#{comment}").expect(IN_MEMORY);
    }
    text
}

fn milliseconds(nanoseconds: f64) -> f64 {
    nanoseconds / NANOSECONDS_A_MILLISECOND
}
