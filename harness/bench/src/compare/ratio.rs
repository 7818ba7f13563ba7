//! Estimates the ratio of two series of measurements, with a confidence interval.
//!
//! The interval comes from a t-test on the logarithms, because noise is proportional to the value. If the runs of the
//! two *sides* (before and after) alternated, each pair ran under similar load, so the test is paired. Otherwise it is
//! Welch's test, which needs more runs. Source: Welch, "The Generalization of Student's Problem", 1947.

use statrs::distribution::{ContinuousCDF, StudentsT};

/// A relative difference below this is ignored: no user would notice it, and rounding alone can cause it.
const NEGLIGIBLE: f64 = 0.01;
/// A floor for the relative standard error, which would be zero if rounded values happened to be equal.
const STANDARD_ERROR_MIN: f64 = 0.002;
/// With fewer runs on a side, the interval is too wide to say anything.
pub const RUNS_PER_SIDE_MIN: usize = 3;

/// The value after divided by the value before, and the confidence interval of that ratio.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Ratio {
    /// The best estimate.
    pub value: f64,
    /// The lower end of the interval.
    pub low: f64,
    /// The upper end of the interval.
    pub high: f64,
}

/// The statistics of a sample of logarithms. `variance_of_mean` is the square of the standard error.
struct Moments {
    mean: f64,
    variance_of_mean: f64,
    count: f64,
}

impl Ratio {
    /// Returns the ratio of two sides that alternated. `None` with fewer than three pairs.
    ///
    /// *Requires* positive values, and as many on each side.
    pub fn from_paired(before: &[f64], after: &[f64], confidence: f64) -> Option<Ratio> {
        assert_eq!(before.len(), after.len(), "paired sides must have the same number of runs");
        let differences = before.iter().zip(after).map(|(before, after)| (after / before).ln());
        let Moments { mean, variance_of_mean, count } =
            Moments::from_samples(&differences.collect::<Vec<_>>())?;
        Some(Ratio::from_log_mean(mean, variance_of_mean.sqrt(), count - 1.0, confidence))
    }

    /// Returns the ratio of two sides that were measured independently. `None` with fewer than three runs on a side.
    ///
    /// *Requires* positive values.
    pub(crate) fn from_unpaired(before: &[f64], after: &[f64], confidence: f64) -> Option<Ratio> {
        let logarithms = |side: &[f64]| side.iter().map(|value| value.ln()).collect::<Vec<f64>>();
        let before = Moments::from_samples(&logarithms(before))?;
        let after = Moments::from_samples(&logarithms(after))?;
        let variance = before.variance_of_mean + after.variance_of_mean;
        let welch_term = |side: &Moments| side.variance_of_mean.powi(2) / (side.count - 1.0);
        let degrees = variance.powi(2) / (welch_term(&before) + welch_term(&after));
        // If neither side varies, the formula for the degrees of freedom gives 0 / 0, so fall back to 1.
        let degrees = if degrees.is_finite() { degrees } else { 1.0 };
        Some(Ratio::from_log_mean(after.mean - before.mean, variance.sqrt(), degrees, confidence))
    }

    /// Whether the whole interval is above 1, and the estimate exceeds 1 by more than `NEGLIGIBLE`.
    pub(crate) fn is_significant_rise(&self) -> bool {
        self.low > 1.0 && self.value > 1.0 + NEGLIGIBLE
    }

    /// Whether the whole interval is below 1, and the estimate is below 1 by more than `NEGLIGIBLE`.
    pub(crate) fn is_significant_drop(&self) -> bool {
        self.high < 1.0 && self.value < 1.0 - NEGLIGIBLE
    }

    fn from_log_mean(mean: f64, standard_error: f64, degrees: f64, confidence: f64) -> Ratio {
        let half_width = quantile(degrees, confidence) * standard_error.max(STANDARD_ERROR_MIN);
        Ratio { value: mean.exp(), low: (mean - half_width).exp(), high: (mean + half_width).exp() }
    }
}

/// Returns the half-width of a two-sided interval in standard errors, for `degrees` of freedom.
pub(super) fn quantile(degrees: f64, confidence: f64) -> f64 {
    let student = StudentsT::new(0.0, 1.0, degrees).expect("there is a degree of freedom");
    student.inverse_cdf(f64::midpoint(1.0, confidence))
}

impl Moments {
    fn from_samples(values: &[f64]) -> Option<Moments> {
        let count = values.len() as f64;
        if values.len() < RUNS_PER_SIDE_MIN {
            return None;
        }
        let mean = values.iter().sum::<f64>() / count;
        let squares: f64 = values.iter().map(|value| (value - mean).powi(2)).sum();
        Some(Moments { mean, variance_of_mean: squares / (count - 1.0) / count, count })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_interval_is_that_of_the_textbook() {
        // Logarithms of the ratios: 0.1, 0.2, 0.3. Their mean has the error 0.1 / √3, and t(0.975; 2) = 4.303.
        let after = [0.1_f64, 0.2, 0.3].map(f64::exp);
        let ratio = Ratio::from_paired(&[1.0; 3], &after, 0.95).unwrap();
        let half_width = 4.3027 * 0.1 / 3_f64.sqrt();
        assert!((ratio.value.ln() - 0.2).abs() < 1e-9);
        assert!((ratio.high.ln() - 0.2 - half_width).abs() < 1e-4, "{ratio:?}");
        assert!((ratio.low.ln() - 0.2 + half_width).abs() < 1e-4, "{ratio:?}");
        assert_eq!(Ratio::from_paired(&[1.0; 2], &[2.0; 2], 0.95), None);
        assert_eq!(Ratio::from_unpaired(&[1.0; 3], &[2.0; 2], 0.95), None);
    }

    #[test]
    fn equal_values_differ_only_by_more_than_a_rounding() {
        let same = Ratio::from_unpaired(&[100.0; 3], &[100.1; 3], 0.95).unwrap();
        assert!(!same.is_significant_rise() && !same.is_significant_drop(), "{same:?}");
        let twice = Ratio::from_unpaired(&[100.0; 3], &[200.0; 3], 0.95).unwrap();
        assert!(twice.is_significant_rise() && !twice.is_significant_drop(), "{twice:?}");
    }
}
