//! The string and expiry commands of Redis: each is an [`Operation`] and a format for its result.

use bytes::Bytes;
use resp::Reply;

use super::Refused;
use super::refused::shown;
use crate::operation::{
    Applied, Condition, Expiry, ExpiryCondition, Operation, parse_integer, sum,
};

const SECOND_MS: u64 = 1000;
/// A longer time to live could overflow when the current time is added.
const TIME_TO_LIVE_MS_MAX: i64 = i64::MAX - (1 << 42);

/// An operation on one key.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct KeyCommand {
    /// The key, including the prefix of its keyspace.
    pub key: Bytes,
    /// The operation.
    pub operation: Operation,
    /// The format of the reply.
    pub format: ReplyFormat,
}

impl KeyCommand {
    /// Whether the reply depends on the stored value, and not only on its existence.
    pub(crate) fn reveals_value(&self) -> bool {
        match &self.operation {
            _ if self.format == ReplyFormat::OldValue => true,
            Operation::Set(_, _, it) | Operation::Delete(it) => {
                matches!(it, Condition::Equals(_) | Condition::Differs(_))
            }
            Operation::Read | Operation::Increment(_) => true,
            Operation::Expire(..) => false,
        }
    }
}

/// The part of an operation's result that a command returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ReplyFormat {
    /// `OK` if it has written, or else nil.
    Status,
    /// 1 if it has written, or else 0.
    Count,
    /// The value before the operation.
    OldValue,
    /// The old value plus this amount.
    Sum(i64),
    /// The remaining time, in units of this many milliseconds.
    TimeLeft(u64),
    /// The expiry time, in units of this many milliseconds.
    ExpiryTime(u64),
    /// `string` or `none`.
    Type,
    /// The length of the value.
    Length,
}

impl ReplyFormat {
    pub(crate) fn reply(self, applied: Applied, now_ms: u64) -> Result<Reply, &'static str> {
        let Applied { before, has_written } = applied;
        let time = |since_ms: u64, unit_ms: u64| match before.as_ref().map(|it| it.expires_ms) {
            None => -2,
            Some(None) => -1,
            Some(Some(ms)) => {
                (ms.saturating_sub(since_ms).saturating_add(unit_ms / 2) / unit_ms).cast_signed()
            }
        };
        Ok(match self {
            ReplyFormat::Status if has_written => Reply::OK,
            ReplyFormat::Status => Reply::Nil,
            ReplyFormat::Count => Reply::Integer(has_written.into()),
            ReplyFormat::OldValue => before.map_or(Reply::Nil, |item| Reply::Bulk(item.value)),
            ReplyFormat::Sum(amount) => Reply::Integer(sum(before.as_ref(), amount)?),
            ReplyFormat::TimeLeft(unit_ms) => Reply::Integer(time(now_ms, unit_ms)),
            ReplyFormat::ExpiryTime(unit_ms) => Reply::Integer(time(0, unit_ms)),
            ReplyFormat::Type => Reply::Simple(before.map_or("none", |_| "string").into()),
            ReplyFormat::Length => {
                Reply::Integer(before.map_or(0, |item| item.value.len() as u64).cast_signed())
            }
        })
    }
}

/// Parses the command `name`. *Requires* the number of arguments that its table row allows.
pub(super) fn parse(name: &'static str, arguments: &[Bytes]) -> Result<KeyCommand, Refused> {
    use Condition::{Absent, Always, Equals, Present};
    use Operation::{Delete, Expire, Read, Set};
    use ReplyFormat::{Count, ExpiryTime, Length, OldValue, Status, TimeLeft, Type};

    let increment = |amount| (Operation::Increment(amount), ReplyFormat::Sum(amount));
    let (operation, format) = match (name, &arguments[1..]) {
        ("set", [value, options @ ..]) => set(value, options)?,
        ("setnx", [value]) => (Set(value.clone(), Expiry::Never, Absent), Count),
        ("getset", [value]) => (Set(value.clone(), Expiry::Never, Always), OldValue),
        ("setex", [time, value]) => {
            (Set(value.clone(), positive_expiry(name, b"EX", time)?, Always), Status)
        }
        ("psetex", [time, value]) => {
            (Set(value.clone(), positive_expiry(name, b"PX", time)?, Always), Status)
        }
        ("getdel", []) => (Delete(Present), OldValue),
        ("delex", []) => (Delete(Present), Count),
        ("delex", [option, value]) => (Delete(comparison(option, value)?), Count),
        ("delifeq", [value]) => (Delete(Equals(value.clone())), Count),
        ("incr", []) => increment(1),
        ("decr", []) => increment(-1),
        ("incrby", [amount]) => increment(integer(amount)?),
        ("decrby", [amount]) => {
            increment(integer(amount)?.checked_neg().ok_or(Refused::NotAnInteger)?)
        }
        ("expire", [time, options @ ..]) => expire(expiry(name, b"EX", time)?, options)?,
        ("pexpire", [time, options @ ..]) => expire(expiry(name, b"PX", time)?, options)?,
        ("expireat", [time, options @ ..]) => expire(expiry(name, b"EXAT", time)?, options)?,
        ("pexpireat", [time, options @ ..]) => expire(expiry(name, b"PXAT", time)?, options)?,
        ("persist", []) => expire(Expiry::Never, &[])?,
        ("getex", []) => (Read, OldValue),
        ("getex", [it]) if it.eq_ignore_ascii_case(b"PERSIST") => {
            (Expire(Expiry::Never, vec![]), OldValue)
        }
        ("getex", [unit, time]) => (Expire(positive_expiry(name, unit, time)?, vec![]), OldValue),
        ("ttl", []) => (Read, TimeLeft(SECOND_MS)),
        ("pttl", []) => (Read, TimeLeft(1)),
        ("expiretime", []) => (Read, ExpiryTime(SECOND_MS)),
        ("pexpiretime", []) => (Read, ExpiryTime(1)),
        ("type", []) => (Read, Type),
        ("strlen", []) => (Read, Length),
        _ => return Err(Refused::Syntax),
    };
    Ok(KeyCommand { key: arguments[0].clone(), operation, format })
}

fn set(value: &Bytes, options: &[Bytes]) -> Result<(Operation, ReplyFormat), Refused> {
    let (mut expiry, mut condition, mut format) = (None, None, ReplyFormat::Status);
    let mut options = options.iter();
    while let Some(option) = options.next() {
        let mut argument = || options.next().ok_or(Refused::Syntax);
        let is_repeated = match &option.to_ascii_uppercase()[..] {
            b"GET" => std::mem::replace(&mut format, ReplyFormat::OldValue) != ReplyFormat::Status,
            b"NX" => condition.replace(Condition::Absent).is_some(),
            b"XX" => condition.replace(Condition::Present).is_some(),
            b"KEEPTTL" => expiry.replace(Expiry::Keep).is_some(),
            [b'I', b'F', ..] => condition.replace(comparison(option, argument()?)?).is_some(),
            unit => expiry.replace(positive_expiry("set", unit, argument()?)?).is_some(),
        };
        if is_repeated {
            return Err(Refused::Syntax);
        }
    }
    let (expiry, condition) =
        (expiry.unwrap_or(Expiry::Never), condition.unwrap_or(Condition::Always));
    Ok((Operation::Set(value.clone(), expiry, condition), format))
}

fn comparison(option: &[u8], value: &Bytes) -> Result<Condition, Refused> {
    match &option.to_ascii_uppercase()[..] {
        b"IFEQ" => Ok(Condition::Equals(value.clone())),
        b"IFNE" => Ok(Condition::Differs(value.clone())),
        other => Err(Refused::UnsupportedOption(shown(other, 32))),
    }
}

fn expire(expiry: Expiry, options: &[Bytes]) -> Result<(Operation, ReplyFormat), Refused> {
    use ExpiryCondition::{Extends, Set, Shortens, Unset};

    let conditions = options.iter().map(|option| match &option.to_ascii_uppercase()[..] {
        b"NX" => Ok(Unset),
        b"XX" => Ok(Set),
        b"GT" => Ok(Extends),
        b"LT" => Ok(Shortens),
        other => Err(Refused::UnsupportedOption(shown(other, 32))),
    });
    let conditions = conditions.collect::<Result<Vec<_>, _>>()?;
    match conditions[..] {
        [] | [_] | [Set, Extends | Shortens] | [Extends | Shortens, Set] => {
            Ok((Operation::Expire(expiry, conditions), ReplyFormat::Count))
        }
        _ => Err(Refused::Syntax),
    }
}

fn expiry(command: &'static str, unit: &[u8], time: &[u8]) -> Result<Expiry, Refused> {
    let ms = |unit_ms: u64| {
        integer(time)?.checked_mul(unit_ms.cast_signed()).ok_or(Refused::ExpireTime(command))
    };
    let after = |ms| {
        (ms <= TIME_TO_LIVE_MS_MAX).then_some(Expiry::After(ms)).ok_or(Refused::ExpireTime(command))
    };
    match &unit.to_ascii_uppercase()[..] {
        b"EX" => ms(SECOND_MS).and_then(after),
        b"PX" => ms(1).and_then(after),
        b"EXAT" => ms(SECOND_MS).map(Expiry::At),
        b"PXAT" => ms(1).map(Expiry::At),
        _ => Err(Refused::Syntax),
    }
}

fn positive_expiry(command: &'static str, unit: &[u8], time: &[u8]) -> Result<Expiry, Refused> {
    match expiry(command, unit, time)? {
        Expiry::After(..=0) | Expiry::At(..=0) => Err(Refused::ExpireTime(command)),
        expiry => Ok(expiry),
    }
}

pub(super) fn integer(text: &[u8]) -> Result<i64, Refused> {
    parse_integer(text).ok_or(Refused::NotAnInteger)
}
