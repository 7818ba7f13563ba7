//! A bug may show in only some runs. This module tells the user how strongly several passing replays suggest a fix.

use std::fmt;
use std::str::FromStr;

/// The significance level: the accepted probability of a wrong conclusion.
const ALPHA: f64 = 0.05;

/// How often a bug showed before the fix: in `failures` out of `runs` runs. Users write it as `1/14`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct BugRate {
    failures: u32,
    runs: u32,
}

impl FromStr for BugRate {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<BugRate, &'static str> {
        let (failures, runs) = text.split_once('/').unwrap_or_default();
        match (failures.trim().parse(), runs.trim().parse()) {
            (Ok(failures @ 1..), Ok(runs)) if failures <= runs => Ok(BugRate { failures, runs }),
            _ => Err("expected the runs that showed the bug and all runs, such as 1/14"),
        }
    }
}

/// A number of valid runs in a row. `Display` explains how strongly they indicate a fix, assuming independent runs.
pub struct ConsecutivePasses {
    /// The number of valid runs.
    pub count: usize,
    /// How often the bug showed before, if the user knows.
    pub rate: Option<BugRate>,
}

impl fmt::Display for ConsecutivePasses {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = self.count;
        let passes = format!("{count} {}", checker::pluralize("valid run", count as u64));
        let Some(BugRate { failures, runs }) = self.rate else {
            // The bug rate at which `count` passes in a row have probability `ALPHA`: (1 - rate)^count = ALPHA.
            let bound = ((1.0 - ALPHA.powf(1.0 / count as f64)) * 100.0).ceil();
            return write!(
                f,
                "With {passes}, a bug that shows in under {bound} % of runs may remain (95 % confidence). \
                 If you know how often it showed, add --rate, as in --rate 1/14."
            );
        };
        let pass_rate = 1.0 - f64::from(failures) / f64::from(runs);
        let p_value = pass_rate.powf(count as f64);
        let chance =
            if p_value < 0.01 { "under 1".to_owned() } else { format!("{:.0}", p_value * 100.0) };
        write!(
            f,
            "A bug that shows in {failures} of {runs} runs gives {passes} by luck {chance} % of the time."
        )?;
        if p_value > ALPHA {
            write!(f, " It takes {} to bring that down to 5 %.", ALPHA.log(pass_rate).ceil())?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn five_passes_say_little_about_a_rare_bug() {
        let text =
            |count, rate: &str| ConsecutivePasses { count, rate: rate.parse().ok() }.to_string();
        assert!(
            text(5, "1/14")
                .ends_with("by luck 69 % of the time. It takes 41 to bring that down to 5 %.")
        );
        assert!(text(41, "1/14").ends_with("by luck 5 % of the time."));
        assert!(text(2, "3/3").ends_with("by luck under 1 % of the time."));
        assert!(text(5, "").contains("under 46 % of runs"));
        assert!(["0/3", "4/3", "1", "0.5"].iter().all(|it| it.parse::<BugRate>().is_err()));
    }
}
