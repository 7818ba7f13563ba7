//! Formats transactions, and the operations of a bank, as words that a report may wrap.
//!
//! ```text
//! r(3)=[1 2] append(4, 7) → ok      transfer 5 from 0 to 1 → info      read → 0=45 1=55 (total 100)
//! ```
//!
//! A value of another shape is not recognized here, and reports show it as the history has it.

mod bank;
mod step;

use checker::{Function, Operation, Outcome, Value};

use crate::text::printable::one_line;
use crate::text::quantity;

/// Largest number of steps or accounts that a row of a table shows.
const IN_A_ROW: usize = 12;

/// Largest number of characters of a key, or of a value that is no list.
const LONGEST_SCALAR: usize = 24;

/// A step of a transaction, an account of a bank, or the number of those that are left out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Part {
    /// The text, which should stay on one line.
    pub(crate) text: String,
    /// Whether the anomaly is about this part, so that a cut keeps it.
    pub(crate) is_relevant: bool,
}

/// Returns the steps of a transaction, or `None` if `operation` is none. Of more than `most` steps, those on `keys`
/// are kept first.
pub(crate) fn steps(operation: &Operation, keys: &[&str], most: usize) -> Option<Vec<Part>> {
    let steps = step::all(operation)?;
    let part = |step: &step::Step<'_>| Part {
        text: step.to_string(),
        is_relevant: keys.iter().any(|key| step.is_on(key)),
    };
    Some(cut(steps.iter().map(part).collect(), most))
}

/// Formats a transaction, a transfer or a read of a bank, with its outcome. Lines may break between the words, not
/// within them. `keys` are those that the anomaly is about. Returns `None` for any other operation.
pub(crate) fn words(operation: &Operation, keys: &[&str]) -> Option<Vec<String>> {
    let texts = |parts: Vec<Part>| parts.into_iter().map(|part| part.text);
    if let Some((accounts, total)) = bank::accounts(operation) {
        let accounts = texts(cut(accounts, IN_A_ROW));
        let total = format!("(total {total})");
        return Some(["read →".to_owned()].into_iter().chain(accounts).chain([total]).collect());
    }
    let mut words = match steps(operation, keys, IN_A_ROW) {
        Some(steps) => texts(steps).collect(),
        None => bank::transfer(operation)?,
    };
    words.push(format!("→ {}", outcome(operation)));
    Some(words)
}

/// Whether `operation` is a read, or a transaction whose steps are all reads.
pub(crate) fn is_read_only(operation: &Operation) -> bool {
    match operation.f {
        Function::Read => true,
        Function::Txn => {
            step::all(operation).is_some_and(|all| all.iter().all(step::Step::is_read))
        }
        _ => false,
    }
}

/// Returns how the operation ended: `ok`, `fail` or `info`.
pub(crate) fn outcome(operation: &Operation) -> &'static str {
    match operation.outcome {
        Outcome::Ok(_) => "ok",
        Outcome::Fail => "fail",
        Outcome::Info => "info",
    }
}

/// Keeps `most` of `parts` in their order: the relevant ones, then the earliest. Each gap becomes a count.
fn cut(parts: Vec<Part>, most: usize) -> Vec<Part> {
    // A count in the place of a single part would save nothing.
    if parts.len() <= most + 1 {
        return parts;
    }
    let mut kept: Vec<usize> = (0..parts.len()).collect();
    kept.sort_by_key(|at| !parts[*at].is_relevant);
    kept.truncate(most);
    kept.sort_unstable();
    let (mut shown, mut next) = (Vec::new(), 0);
    for at in kept.into_iter().chain([parts.len()]) {
        match &parts[next..at] {
            [] => {}
            [only] => shown.push(only.clone()),
            gap => {
                let text = format!("… {} more …", quantity::count(gap.len() as u64));
                shown.push(Part { text, is_relevant: false });
            }
        }
        shown.extend(parts.get(at).cloned());
        next = at + 1;
    }
    shown
}

/// Returns a text without the colon that begins a keyword of EDN, or `None` if `value` is no text.
fn keyword(value: &Value) -> Option<&str> {
    match value {
        Value::Text(text) | Value::Literal(text) => Some(text.strip_prefix(':').unwrap_or(text)),
        _ => None,
    }
}

/// Formats a key or an account in full: a text without quotes or colon.
fn bare(value: &Value) -> String {
    keyword(value).map_or_else(|| value.to_string(), str::to_owned)
}

/// Formats a key or an account, shortened if it is long.
fn name(value: &Value) -> String {
    one_line(&bare(value), LONGEST_SCALAR)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value as Json, json};

    use super::*;

    fn operation(f: &str, argument: &Json, outcome: &Json) -> Operation {
        let fields = json!({
            "process": 0, "f": f, "argument": argument, "outcome": outcome, "invoked": 0, "began": 0
        });
        serde_json::from_value(fields).unwrap()
    }

    fn ok(f: &str, value: &Json) -> String {
        crate::text::wording::operation(&operation(f, value, &json!({"ok": value})))
    }

    #[test]
    fn steps_show_what_they_read_and_wrote() {
        let steps = json!([["r", 3, [2, 1]], [":append", ":x", 7], ["r", 4, null], ["r", 5, []]]);
        assert_eq!(ok("txn", &steps), "r(3)=[2 1] append(x, 7) r(4)=nil r(5)=[] → ok");
        let versions = json!([["r", "x", ["a", 1], 16], ["w", "x", 2, 17], ["w", "y", 3, null]]);
        assert_eq!(ok("txn", &versions), r#"r(x)=["a" 1]@16 w(x, 2)@17 w(y, 3) → ok"#);
        assert_eq!(ok("read", &json!([["r", 1, 1], ["r", 2, null]])), "r(1)=1 r(2)=nil → ok");
        assert_eq!(ok("write", &json!([["w", 1, 1]])), "w(1, 1) → ok");
    }

    #[test]
    fn a_read_without_a_reply_shows_no_value() {
        let steps = json!([["r", 3, null], ["w", 3, 1]]);
        let text = |outcome| words(&operation("txn", &steps, &outcome), &[]).unwrap().join(" ");
        assert_eq!(text(json!("info")), "r(3) w(3, 1) → info");
        assert_eq!(text(json!("fail")), "r(3) w(3, 1) → fail");
        assert_eq!(text(json!({"ok": null})), "r(3) w(3, 1) → ok");
    }

    #[test]
    fn a_long_list_keeps_its_end() {
        let list: Vec<i64> = (1..=100).collect();
        assert_eq!(ok("txn", &json!([["r", 1, list]])), "r(1)=[… 95 96 97 98 99 100] → ok");
    }

    #[test]
    fn a_long_transaction_keeps_the_steps_on_the_keys_of_the_anomaly() {
        let all: Vec<_> = (0..30).map(|key| json!(["w", key, 1])).collect();
        let long = operation("txn", &json!(all), &json!("info"));
        let shown = steps(&long, &["20", "list:22"], 3).unwrap();
        let texts: Vec<_> = shown.iter().map(|part| part.text.as_str()).collect();
        assert_eq!(
            texts,
            ["w(0, 1)", "… 19 more …", "w(20, 1)", "w(21, 1)", "w(22, 1)", "… 7 more …"]
        );
    }

    #[test]
    fn a_bank_shows_transfers_balances_and_their_total() {
        let transfer = json!([[":amount", 5], ["to", 1], [":from", 2]]);
        assert_eq!(ok("transfer", &transfer), "transfer 5 from 2 to 1 → ok");
        let read = |reply: Json| {
            words(&operation("read", &Json::Null, &json!({"ok": reply})), &[]).unwrap().join(" ")
        };
        assert_eq!(read(json!([[7, -5], [":a", 9], [8, null]])), "read → 7=-5 a=9 8=nil (total 4)");
        let many: Vec<_> = (0..40).map(|at| [at, if at == 39 { -1 } else { i64::MAX }]).collect();
        let total = 39 * i128::from(i64::MAX) - 1;
        assert!(read(json!(many)).ends_with(&format!("… 28 more … 39=-1 (total {total})")));
    }

    #[test]
    fn other_shapes_are_shown_as_the_history_has_them() {
        assert_eq!(ok("txn", &json!([["cas", 1, 2]])), r#"txn [["cas" 1 2]] → ok"#);
        assert_eq!(ok("transfer", &json!([["to", 1]])), r#"transfer [["to" 1]] → ok"#);
        assert_eq!(ok("enqueue", &json!([["w", 1, 2]])), r#"enqueue [["w" 1 2]] → ok"#);
    }

    #[test]
    fn a_transaction_is_a_read_if_it_writes_nothing() {
        let is_read = |steps| is_read_only(&operation("txn", &steps, &json!("info")));
        assert!(is_read(json!([["r", 1, null], [":r", 2, null]])));
        assert!(!is_read(json!([["r", 1, null], ["append", 2, 1]])));
    }

    #[test]
    fn keywords_name_steps_and_keys() {
        let log = b"0 :invoke :txn [[:w :x 2.5]]\n0 :ok :txn [[:w :x 2.5]]\n";
        let history = checker::History::read(&log[..], &checker::Options::default()).unwrap();
        assert_eq!(words(&history.operations()[0], &[]).unwrap().join(" "), "w(x, 2.5) → ok");
    }
}
