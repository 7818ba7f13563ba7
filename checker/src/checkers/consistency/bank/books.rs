//! Parses the reads and transfers of one bank.

use hashbrown::HashSet;

use crate::algorithms::isolation::amount::Amount;
use crate::event::Function;
use crate::ledger::{Datum, Entry, Ledger, OfKey};

/// The acknowledged reads of a bank, and the accounts that its transfers name.
#[derive(Default)]
pub(super) struct Books {
    pub(super) reads: Vec<BalanceRead>,
    pub(super) transferred: HashSet<Datum>,
}

/// An acknowledged read.
pub(super) struct BalanceRead {
    /// The ledger's number of the read.
    pub(super) entry: u32,
    pub(super) accounts: usize,
    pub(super) total: Amount,
    pub(super) lowest: Amount,
}

impl Books {
    /// Parses the operations of one bank. *Errors* if one of them may change the total.
    pub(super) fn of(ledger: &Ledger, of: &OfKey) -> Result<Books, String> {
        let mut books = Books::default();
        for (number, entry) in of.entries.iter().map(|number| (*number, ledger.entry(*number))) {
            let (f, line) = (ledger.function(entry), entry.invoked + 1);
            match (f, transfer_accounts(ledger, entry)) {
                (Function::Read, _) if entry.is_ok() && !entry.argument.is_nil() => {
                    return Err(format!(
                        "the read of line {line} has an argument, so it may cover only some accounts"
                    ));
                }
                (Function::Read, _) if entry.is_ok() => {
                    books.reads.push(BalanceRead::of(ledger, number).ok_or_else(|| {
                        format!("the read of line {line} returned no balances that can be added up")
                    })?);
                }
                (Function::Read | Function::ReadReplica, _) => {}
                (Function::Transfer, Some(accounts)) => books.transferred.extend(accounts),
                _ if !entry.may_have_happened() => {}
                _ => {
                    return Err(format!(
                        "the {f} of line {line} may change the total: it is not a transfer with from, to and amount"
                    ));
                }
            }
        }
        Ok(books)
    }
}

impl BalanceRead {
    fn of(ledger: &Ledger, entry: u32) -> Option<BalanceRead> {
        let Datum::List(_) = ledger.entry(entry).reply else { return None };
        let balances = rows(ledger, entry).map(|(_, balance)| amount(ledger, balance));
        let balances: Vec<Amount> = balances.collect::<Option<_>>()?;
        let lowest = balances.iter().copied().min().unwrap_or_default();
        Some(BalanceRead { entry, accounts: balances.len(), total: Amount::sum(balances)?, lowest })
    }
}

/// Returns each account of a read with its balance. A list of balances names no accounts.
pub(super) fn rows(ledger: &Ledger, read: u32) -> impl Iterator<Item = (Option<Datum>, Datum)> {
    let rows = ledger.words().members(ledger.entry(read).reply).unwrap_or_default();
    rows.iter().map(|row| match ledger.words().members(*row) {
        Some(&[account, balance]) => (Some(account), balance),
        _ => (None, *row),
    })
}

/// Returns the amount that a balance adds to the total.
pub(super) fn amount(ledger: &Ledger, balance: Datum) -> Option<Amount> {
    match balance {
        Datum::Nil => Some(Amount::ZERO),
        Datum::Int(whole) => Some(whole.into()),
        Datum::Text(decimal) | Datum::Literal(decimal) => ledger.words().str(decimal).parse().ok(),
        _ => None,
    }
}

/// Returns the two accounts of a transfer, or `None` if it lacks one of them or the amount.
fn transfer_accounts(ledger: &Ledger, transfer: &Entry) -> Option<[Datum; 2]> {
    let words = ledger.words();
    let field = |wanted: &str| {
        words.members(transfer.argument)?.iter().find_map(|field| match *words.members(*field)? {
            [name, value] if words.str(name.spelling()?).trim_start_matches(':') == wanted => {
                Some(value)
            }
            _ => None,
        })
    };
    field("amount").and(Some([field("from")?, field("to")?]))
}
