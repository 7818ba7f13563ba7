//! Converts the amounts and reads of a counter to whole steps from its initial value.
//!
//! A step is the greatest common divisor of the amounts: 0.5 for adds of 5 and 0.5.

use std::collections::BTreeMap;

use super::sums::Bounds;
use crate::checkers::objects::Decided;
use crate::checkers::objects::values::unsupported;
use crate::event::Function;
use crate::gaps::reason::Reason;
use crate::histories::number::canonical;
use crate::ledger::{Datum, Entry, Ledger};

/// With fractions, a read may be off by this part of all amounts, as floating-point sums are.
const ROUNDING_DIVISOR: i128 = 1_000_000_000;
/// Keeps the sum of a history's 2³¹ operations, and differences of such sums, within 128 bits.
const UNITS_MAX: u128 = 1 << 94;

/// The adds that may have happened and the successful reads, in order of invocation.
pub(super) struct Counter<'h> {
    pub(super) adds: Vec<Add<'h>>,
    pub(super) reads: Vec<Read<'h>>,
    /// The decimal places of the unit in which `step` and `initial` are counted.
    places: usize,
    step: i128,
    initial: i128,
}

#[derive(Clone, Copy)]
pub(super) struct Add<'h> {
    pub(super) entry: &'h Entry,
    pub(super) amount: i128,
}

#[derive(Clone, Copy)]
pub(super) struct Read<'h> {
    pub(super) entry: &'h Entry,
    /// The sums that the result can mean. `low` exceeds `high` if it lies between two steps.
    pub(super) sum: Bounds,
    /// Nonzero for the result of an add. `sum` is then the value before that add.
    pub(super) own_amount: i128,
}

/// What the numbers mean that adds return.
#[derive(Clone, Copy)]
pub(super) struct Totals {
    /// Whether a total includes its own add, as with Redis's `INCRBY` and unlike fetch-and-add.
    pub(super) include_own_add: bool,
    /// Whether a number that equals the amount is a total too.
    pub(super) include_echoes: bool,
}

impl Totals {
    fn has_total(self, ledger: &Ledger, add: &Entry) -> bool {
        add.is_ok()
            && ledger.is_number(add.reply)
            && (self.include_echoes || add.reply != add.argument)
    }
}

impl<'h> Counter<'h> {
    /// With `totals`, an add that returns a number is also a read.
    pub(super) fn parse(
        ledger: &Ledger,
        entries: &[&'h Entry],
        totals: Option<Totals>,
    ) -> Decided<Counter<'h>> {
        let (mut adds, mut reads) = (Vec::new(), Vec::<&Entry>::new());
        for &entry in entries.iter().filter(|entry| entry.may_have_happened()) {
            match ledger.function(entry) {
                Function::Add if !entry.argument.is_nil() => {
                    adds.push(entry);
                    reads.extend(
                        totals.is_some_and(|it| it.has_total(ledger, entry)).then_some(entry),
                    );
                }
                Function::Read => reads.extend(entry.is_ok().then_some(entry)),
                Function::ReadReplica => {}
                _ => return Err(unsupported(ledger, entry)),
            }
        }
        let initial = ledger.initial(entries[0].key);
        let amounts = adds.iter().map(|add| add.argument).chain([initial]);
        let amount_places =
            amounts.map(|amount| fraction(ledger, amount).len()).fold(0, usize::max);
        let places = reads.iter().map(|read| fraction(ledger, read.reply).len());
        let places = places.fold(amount_places, usize::max).min(amount_places + 9);
        let number = |entry: &Entry, value| {
            units(ledger, value, places).ok_or_else(|| {
                unsupported(ledger, entry).followed_by("; expected a number of up to 28 digits")
            })
        };
        let initial = units(ledger, initial, places)
            .ok_or_else(|| Reason::InitialValue.because("the initial value is not a number"))?;
        let adds =
            adds.into_iter().map(|entry| Ok(Add { entry, amount: number(entry, entry.argument)? }));
        let mut adds = adds.collect::<Decided<Vec<_>>>()?;
        let step = adds.iter().fold(0, |step, add| gcd(step, add.amount.abs())).max(1);
        let error = if amount_places > 0 { rounding_error(&adds, initial) } else { 0 };
        for add in &mut adds {
            add.amount /= step;
        }
        let reads = reads.into_iter().map(|entry| {
            let is_add = *ledger.function(entry) == Function::Add;
            let own = if is_add { number(entry, entry.argument)? } else { 0 };
            let included = if totals.is_some_and(|it| it.include_own_add) { own } else { 0 };
            let sum = number(entry, entry.reply)? - initial - included;
            let (low, high) = (-(error - sum).div_euclid(step), (sum + error).div_euclid(step));
            Ok(Read { entry, sum: Bounds { low, high }, own_amount: own / step })
        });
        Ok(Counter { adds, reads: reads.collect::<Decided<_>>()?, places, step, initial })
    }

    /// Groups the reads between which the counter can move only in the direction of `sign`.
    pub(super) fn monotonic_groups(&self, sign: i128) -> Vec<Vec<Read<'h>>> {
        let opposite: Vec<_> = self.adds.iter().filter(|add| sign * add.amount < 0).collect();
        let mut acks: Vec<_> = opposite.iter().filter_map(|add| add.entry.returned()).collect();
        acks.sort_unstable();
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for read in &self.reads {
            let begun = opposite.partition_point(|add| !read.entry.precedes(add.entry));
            let finished = acks.partition_point(|ack| *ack < read.entry.invoked);
            if begun == finished {
                groups.entry(begun).or_default().push(*read);
            }
        }
        groups.into_values().collect()
    }

    /// Formats the value of the counter after this many steps.
    pub(super) fn show(&self, steps: i128) -> String {
        let number = format!("{}e-{}", self.initial + steps * self.step, self.places);
        canonical(&number).unwrap_or(number)
    }
}

/// Returns the error that a read may have. It is too small to hide an add.
fn rounding_error(adds: &[Add<'_>], initial: i128) -> i128 {
    let sizes = adds.iter().map(|add| add.amount.abs()).filter(|size| *size > 0);
    let total = initial.abs() + sizes.clone().sum::<i128>();
    (total / ROUNDING_DIVISOR + 1).min(sizes.min().unwrap_or(0) / 1000)
}

/// Returns the digits after the point.
fn fraction(ledger: &Ledger, number: Datum) -> &str {
    let Datum::Literal(text) = number else { return "" };
    ledger.words().str(text).split_once('.').map_or("", |(_, fraction)| fraction)
}

/// Returns `number` times ten to the power of `places`, without a fraction. Nil is zero.
fn units(ledger: &Ledger, number: Datum, places: usize) -> Option<i128> {
    let units = match number {
        Datum::Nil => 0,
        Datum::Int(whole) => i128::from(whole).checked_mul(10_i128.checked_pow(places as u32)?)?,
        Datum::Literal(text) => {
            let whole = ledger.words().str(text).split('.').next()?;
            format!("{whole}{:0<places$.places$}", fraction(ledger, number)).parse().ok()?
        }
        _ => return None,
    };
    (units.unsigned_abs() < UNITS_MAX).then_some(units)
}

fn gcd(one: i128, other: i128) -> i128 {
    if other == 0 { one } else { gcd(other, one % other) }
}
