//! The figures of one load on one system, and their median over several rounds.

use hdrhistogram::Histogram;

/// The figures of one load on one system.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Figures {
    /// Operations a second.
    pub(crate) rate: f64,
    /// Median latency in microseconds.
    pub(crate) p50: f64,
    /// 99th percentile of the latency in microseconds.
    pub(crate) p99: f64,
    /// 99.9th percentile of the latency in microseconds, if it was measured.
    pub(crate) p999: Option<f64>,
    /// CPU time of the clients for each operation in microseconds, if it was measured.
    pub(crate) client_micros: Option<f64>,
}

impl Figures {
    /// Returns the figures for latencies in nanoseconds and a `rate` per second.
    pub(crate) fn of(latencies: &Histogram<u64>, rate: f64) -> Figures {
        let micros = |quantile| latencies.value_at_quantile(quantile) as f64 / 1e3;
        Figures {
            rate,
            p50: micros(0.5),
            p99: micros(0.99),
            p999: Some(micros(0.999)),
            client_micros: None,
        }
    }

    /// Returns the median of each figure separately, or `None` without any rounds.
    pub(crate) fn median(rounds: &[Figures]) -> Option<Figures> {
        let of =
            |figure: fn(&Figures) -> Option<f64>| results::median(rounds.iter().filter_map(figure));
        Some(Figures {
            rate: of(|figures| Some(figures.rate))?,
            p50: of(|figures| Some(figures.p50))?,
            p99: of(|figures| Some(figures.p99))?,
            p999: of(|figures| figures.p999),
            client_micros: of(|figures| figures.client_micros),
        })
    }
}

#[cfg(test)]
impl Figures {
    /// Returns example figures with this rate and matching latencies.
    pub(crate) fn example(rate: f64) -> Figures {
        let p50 = 1e6 / rate;
        Figures {
            rate,
            p50,
            p99: p50 * 2.0,
            p999: Some(p50 * 10.0),
            client_micros: Some(p50 / 4.0),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_figure_has_a_median_of_its_own() {
        let quick = Figures { rate: 9.0, p50: 2.0, p999: None, ..Figures::example(10.0) };
        let slow = Figures { rate: 1.0, p50: 1.0, p999: None, ..Figures::example(10.0) };
        let usual = Figures { rate: 5.0, p50: 7.0, p999: None, ..Figures::example(10.0) };
        let median = Figures::median(&[quick, slow, usual]).unwrap();
        assert_eq!((median.rate, median.p50, median.p999), (5.0, 2.0, None));
        assert_eq!(Figures::median(&[]), None);
    }

    #[test]
    fn a_histogram_is_told_in_microseconds() {
        let mut latencies = Histogram::new(3).unwrap();
        (1..=1000).for_each(|micros| latencies.record(micros * 1000).unwrap());
        let figures = Figures::of(&latencies, 500.0);
        assert!((figures.rate - 500.0).abs() < 1e-9);
        let near = |told: f64, micros: f64| (told / micros - 1.0).abs() < 0.002;
        assert!(near(figures.p50, 500.0) && near(figures.p99, 990.0), "{figures:?}");
        assert!(figures.p999.is_some_and(|told| near(told, 999.0)), "{figures:?}");
    }
}
