//! Operations on a key with a single value, as pure functions of that value and the time.
//!
//! They follow the string commands of Redis. All times are milliseconds since 1970.

use bytes::Bytes;

/// An expiry time that has passed on every clock.
pub(crate) const LONG_AGO_MS: u64 = 1;

/// A value with its expiry time.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct Item {
    /// The value.
    pub value: Bytes,
    /// The last millisecond in which the value exists; `None` if it never expires.
    pub expires_ms: Option<u64>,
}

impl Item {
    /// Returns an item.
    pub fn new(value: Bytes, expires_ms: Option<u64>) -> Item {
        Item { value, expires_ms }
    }

    /// Whether the value has not expired yet.
    pub fn is_live(&self, now_ms: u64) -> bool {
        !has_expired(self.expires_ms, now_ms)
    }
}

pub(crate) fn has_expired(expires_ms: Option<u64>, now_ms: u64) -> bool {
    expires_ms.is_some_and(|expires_ms| expires_ms < now_ms)
}

/// The expiry time that a client asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Expiry {
    /// No expiry.
    Never,
    /// The key's current expiry time.
    Keep,
    /// This many milliseconds from now.
    After(i64),
    /// This time.
    At(i64),
}

impl From<Option<u64>> for Expiry {
    fn from(expires_ms: Option<u64>) -> Expiry {
        expires_ms.map_or(Expiry::Never, |ms| Expiry::At(ms.try_into().unwrap_or(i64::MAX)))
    }
}

impl Expiry {
    /// Returns the absolute time. A time in the past acts as a delete on nodes with slower clocks too.
    pub(crate) fn resolve(self, current: Option<u64>, now_ms: u64) -> Option<u64> {
        let at_ms = match self {
            Expiry::Never => return None,
            Expiry::Keep => return current,
            Expiry::After(ms) => now_ms.cast_signed().saturating_add(ms),
            Expiry::At(ms) => ms,
        };
        Some(u64::try_from(at_ms).ok().filter(|at_ms| *at_ms > now_ms).unwrap_or(LONG_AGO_MS))
    }
}

/// A condition on the current value.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Condition {
    /// Always holds.
    Always,
    /// `NX`: there is no value.
    Absent,
    /// `XX`: there is a value.
    Present,
    /// `IFEQ`: there is this value.
    Equals(Bytes),
    /// `IFNE`: there is another value, or none.
    Differs(Bytes),
}

impl Condition {
    fn holds(&self, item: Option<&Item>) -> bool {
        let value = item.map(|item| &item.value);
        match self {
            Condition::Always => true,
            Condition::Absent => value.is_none(),
            Condition::Present => value.is_some(),
            Condition::Equals(other) => value == Some(other),
            Condition::Differs(other) => value != Some(other),
        }
    }
}

/// A condition on the current expiry time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ExpiryCondition {
    /// `NX`: there is none.
    Unset,
    /// `XX`: there is one.
    Set,
    /// `GT`: the new one is later.
    Extends,
    /// `LT`: the new one is earlier.
    Shortens,
}

impl ExpiryCondition {
    fn holds(self, current: Option<u64>, new: Option<u64>) -> bool {
        let order = new.unwrap_or(u64::MAX).cmp(&current.unwrap_or(u64::MAX));
        match self {
            ExpiryCondition::Unset => current.is_none(),
            ExpiryCondition::Set => current.is_some(),
            ExpiryCondition::Extends => order.is_gt(),
            ExpiryCondition::Shortens => order.is_lt(),
        }
    }
}

/// An operation on one key.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Operation {
    /// Changes nothing.
    Read,
    /// Writes a value if the condition holds.
    Set(Bytes, Expiry, Condition),
    /// Deletes the value if the condition holds.
    Delete(Condition),
    /// Adds to a decimal integer, which is 0 if there is no value.
    Increment(i64),
    /// Changes the expiry time of a value if all conditions hold.
    Expire(Expiry, Vec<ExpiryCondition>),
}

/// The result of an [`Operation`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Applied {
    /// The value that the operation found.
    pub before: Option<Item>,
    /// Whether its conditions held, and it wrote.
    pub has_written: bool,
}

impl Operation {
    /// Removes `item` if it has expired, and then applies the operation to it.
    pub fn apply(&self, item: &mut Option<Item>, now_ms: u64) -> Applied {
        item.take_if(|item| !item.is_live(now_ms));
        let before = item.clone();
        Applied { has_written: self.write(item, now_ms).is_some(), before }
    }

    fn write(&self, item: &mut Option<Item>, now_ms: u64) -> Option<()> {
        let current = item.as_ref().and_then(|item| item.expires_ms);
        match self {
            Operation::Set(value, expiry, condition) if condition.holds(item.as_ref()) => {
                *item = Some(Item::new(value.clone(), expiry.resolve(current, now_ms)));
            }
            Operation::Delete(condition) if condition.holds(item.as_ref()) => drop(item.take()?),
            Operation::Increment(amount) => {
                let sum = sum(item.as_ref(), *amount).ok()?;
                *item = Some(Item::new(sum.to_string().into(), current));
            }
            Operation::Expire(expiry, conditions) => {
                let new = expiry.resolve(current, now_ms);
                let holds = conditions.iter().all(|condition| condition.holds(current, new));
                item.as_mut().filter(|_| holds && current.or(new).is_some())?.expires_ms = new;
            }
            Operation::Read | Operation::Set(..) | Operation::Delete(_) => return None,
        }
        Some(())
    }
}

/// The result of an increment, or the message with which Redis refuses it.
pub(crate) fn sum(item: Option<&Item>, amount: i64) -> Result<i64, &'static str> {
    let current = item.map_or(Some(0), |item| parse_integer(&item.value));
    let current = current.ok_or("value is not an integer or out of range")?;
    current.checked_add(amount).ok_or("increment or decrement would overflow")
}

/// Parses an integer without a plus sign or leading zeros.
pub(crate) fn parse_integer(text: &[u8]) -> Option<i64> {
    let is_canonical = matches!(text, [b'0'] | [b'1'..=b'9', ..] | [b'-', b'1'..=b'9', ..]);
    std::str::from_utf8(text).ok().filter(|_| is_canonical)?.parse().ok()
}
