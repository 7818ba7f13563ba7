//! Gives each number one spelling, so that values can be compared as texts.
//!
//! `2.50`, `25e-1`, `2.5M` and `5/2` all become `2.5`. The conversion is exact.

/// The most zeros that are written out in place of an exponent.
const PADDING_MAX: i64 = 40;

/// Returns the canonical spelling of a number of JSON or EDN, or `None` if `text` is no number.
/// Ratios and hexadecimal numbers beyond 128 bits, and exponents beyond 32, keep their spelling.
pub(crate) fn canonical(text: &str) -> Option<String> {
    let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
    let unsigned = unsigned.strip_suffix(['N', 'M']).unwrap_or(unsigned);
    let magnitude = if let Some(hex) = unsigned.strip_prefix("0x") {
        are_digits(hex, 16).then(|| u128::from_str_radix(hex, 16).ok().map(|it| it.to_string()))?
    } else if let Some((over, under)) = unsigned.split_once('/') {
        (are_digits(over, 10) && are_digits(under, 10)).then(|| ratio(over, under))?
    } else {
        let begins_with_digit = unsigned.starts_with(|first: char| first.is_ascii_digit());
        (begins_with_digit && unsigned.parse::<f64>().is_ok()).then(|| decimal(unsigned))?
    };
    let magnitude = magnitude.unwrap_or_else(|| unsigned.to_owned());
    Some(if text.starts_with('-') && magnitude != "0" {
        format!("-{magnitude}")
    } else {
        magnitude
    })
}

/// Whether an `f64` may fail to tell this decimal number from another.
pub(crate) fn may_round(number: &str) -> bool {
    number.len() > f64::DIGITS as usize || number.contains(['e', 'E'])
}

fn are_digits(text: &str, radix: u32) -> bool {
    !text.is_empty() && text.chars().all(|digit| digit.is_digit(radix))
}

fn decimal(text: &str) -> Option<String> {
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let all = [whole, fraction].concat();
    let digits = all.trim_matches('0');
    let length = |text: &str| i64::try_from(text.len()).ok();
    // The number is `digits` times ten to the power of `exponent`.
    let exponent = i64::from(exponent.parse::<i32>().ok()?) + length(whole)?
        - length(all.trim_end_matches('0'))?;
    let point = length(digits)? + exponent;
    Some(if digits.is_empty() {
        "0".to_owned()
    } else if exponent > PADDING_MAX || point < -PADDING_MAX {
        format!("{digits}e{exponent}")
    } else if exponent >= 0 {
        digits.to_owned() + &"0".repeat(exponent as usize)
    } else if point > 0 {
        format!("{}.{}", &digits[..point as usize], &digits[point as usize..])
    } else {
        format!("0.{}{digits}", "0".repeat(-point as usize))
    })
}

/// Returns a ratio as a decimal if that is finite, and otherwise in lowest terms.
fn ratio(over: &str, under: &str) -> Option<String> {
    let (over, under): (u128, u128) = (over.parse().ok()?, under.parse().ok()?);
    let (mut divisor, mut rest) = (under, over.checked_rem(under)?);
    while rest != 0 {
        (divisor, rest) = (rest, divisor % rest);
    }
    let (over, under) = (over / divisor, under / divisor);
    let finite = || {
        let places = (0..=u128::MAX.ilog10()).find(|it| 10_u128.pow(*it).is_multiple_of(under))?;
        decimal(&format!("{}e-{places}", over.checked_mul(10_u128.pow(places) / under)?))
    };
    finite().or_else(|| Some(format!("{over}/{under}")))
}
