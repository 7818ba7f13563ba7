//! An exact amount of money, with up to 18 decimal places.

use std::fmt::{self, Display, Formatter};
use std::str::FromStr;

use serde::{Deserialize, Serialize};

const PLACES: usize = 18;
const ONE: i128 = 10_i128.pow(PLACES as u32);

/// A balance or a total of a bank. Serialized as a string, which JSON does not round.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Amount(i128);

impl Amount {
    pub(crate) const ZERO: Amount = Amount(0);

    /// Returns the sum, or `None` if it overflows.
    pub(crate) fn sum(amounts: impl IntoIterator<Item = Amount>) -> Option<Amount> {
        amounts.into_iter().try_fold(0, |sum, it| it.0.checked_add(sum)).map(Amount)
    }

    /// Whether the difference is at least 0.001. A smaller one may be a rounding error of a store that
    /// computes with floating-point numbers.
    pub(crate) fn is_far_from(self, other: Amount) -> bool {
        self.0.abs_diff(other.0) >= ONE as u128 / 1000
    }

    /// Whether the amount is negative by more than a rounding error.
    pub(crate) fn is_overdrawn(self) -> bool {
        self < Amount::ZERO && self.is_far_from(Amount::ZERO)
    }
}

impl From<i64> for Amount {
    fn from(whole: i64) -> Amount {
        Amount(i128::from(whole) * ONE)
    }
}

impl FromStr for Amount {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Amount, Self::Err> {
        let units = crate::histories::number::canonical(text).and_then(|text| {
            let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
            (fraction.len() <= PLACES)
                .then(|| format!("{whole}{fraction:0<PLACES$}").parse().ok())?
        });
        units
            .map(Amount)
            .ok_or("expected a number with at most 20 digits before the point and 18 after it")
    }
}

impl Display for Amount {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(
            &crate::histories::number::canonical(&format!("{}e-{PLACES}", self.0))
                .ok_or(fmt::Error)?,
        )
    }
}

impl From<Amount> for String {
    fn from(amount: Amount) -> String {
        amount.to_string()
    }
}

impl TryFrom<String> for Amount {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Amount, Self::Error> {
        text.parse()
    }
}
