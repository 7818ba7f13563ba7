//! Checks that every fault took effect, left evidence, and ended.
//!
//! A harness that injects nothing and reports *valid* is worse than none. So a fault that never
//! began, never ended, or left no evidence makes a run `Unknown`, and so does a change of members
//! that was not completed. It is never a violation by the store.
//!
//! Two cases are tolerated. A fault may be called off with a reason, if others of its kind took
//! effect: the run still tests what the suite is about. And a fault may end without effect if most
//! faults from the same suite entry had one: of a hundred short faults, some find their node
//! already down, or too little traffic to affect. Each step of a scenario counts as an entry. An
//! optional step needs an effect only once.

use std::collections::{BTreeMap, BTreeSet};

use crate::fault::FaultWindow;
use crate::finding::{Checker, Finding, Verdict};
use crate::histories::prose::count;
use crate::history::History;

/// Checks that the faults of the nemesis took effect.
#[derive(Clone, Debug, Default)]
pub struct Faults {
    least: usize,
    left_out: Vec<String>,
}

impl Faults {
    /// Requires that every fault that was begun took effect and ended.
    pub fn new() -> Faults {
        Faults::default()
    }

    /// Also requires at least this many faults.
    #[must_use]
    pub fn at_least(self, least: usize) -> Faults {
        Faults { least, ..self }
    }

    /// Names the faults of the suite for which the plan had no room.
    #[must_use]
    pub fn left_out(self, left_out: Vec<String>) -> Faults {
        Faults { left_out, ..self }
    }
}

impl Checker for Faults {
    fn name(&self) -> &'static str {
        "faults"
    }

    fn check(&self, history: &History) -> Finding {
        let faults = history.faults();
        let bitten: BTreeSet<&str> =
            faults.iter().filter(|fault| fault.bit).map(|fault| fault.kind.as_str()).collect();
        let excused = |fault: &&FaultWindow| {
            fault.called_off().is_some() && bitten.contains(fault.kind.as_str())
        };
        let (off, due): (Vec<&FaultWindow>, Vec<&FaultWindow>) = faults.iter().partition(excused);
        let (idle, due) = without_ineffective(due);
        let mut open: Vec<String> = due.iter().copied().filter_map(lack).collect();
        open.extend(
            self.left_out.iter().map(|it| format!("the fault schedule had no room for {it}")),
        );
        if faults.len() < self.least {
            let (found, least) = (faults.len(), self.least);
            open.push(format!("{found} injected, but at least {least} required"));
        }
        let sums = count(faults.len(), "fault");
        let (verdict, summary) = match open.as_slice() {
            [] if faults.is_empty() => (Verdict::Valid, "no faults were requested".to_owned()),
            [] if off.is_empty() && idle == 0 => {
                (Verdict::Valid, format!("{sums}: all took effect, left evidence and ended"))
            }
            [] => {
                let told = [(off.len(), "cancelled"), (idle, "found no target")];
                let rest = told.into_iter().filter(|(count, _)| *count > 0);
                let rest: Vec<String> =
                    rest.map(|(count, what)| format!(", {count} {what}")).collect();
                let bit = due.len();
                (
                    Verdict::Valid,
                    format!("{sums}: {bit} took effect, left evidence and ended{}", rest.concat()),
                )
            }
            _ => (Verdict::Unknown, format!("{sums}: {}", open.join("; "))),
        };
        Finding::new(self.name(), verdict, summary)
    }
}

/// Removes faults that ended without effect, if most faults of their entry had one. Returns how
/// many were removed, and the others.
fn without_ineffective(due: Vec<&FaultWindow>) -> (usize, Vec<&FaultWindow>) {
    let is_idle = |fault: &FaultWindow| fault.begin.is_some() && fault.end.is_some() && !fault.bit;
    let is_optional = |fault: &FaultWindow| fault.evidence.contains_key(FaultWindow::OPTIONAL);
    let alike = |fault: &FaultWindow| {
        let step = fault.evidence.get(FaultWindow::STEP).and_then(serde_json::Value::as_u64);
        // An entry may choose among several commands, and one that works must not excuse the others.
        let command = fault.description.split_once(": ").filter(|_| fault.kind == "command");
        (fault.kind.clone(), fault.entry, step, command.map(|it| it.1.to_owned()))
    };
    let mut counts = BTreeMap::<_, [usize; 2]>::new();
    for &fault in &due {
        counts.entry(alike(fault)).or_default()[usize::from(is_idle(fault))] += 1;
    }
    let is_excused = |fault: &FaultWindow| {
        let [rest, idle] = counts[&alike(fault)];
        is_idle(fault)
            && (idle < rest || is_optional(fault) && rest > 0)
            && fault.incomplete().is_none()
    };
    let (idle, due): (Vec<_>, Vec<_>) = due.into_iter().partition(|&fault| is_excused(fault));
    (idle.len(), due)
}

/// Returns what is missing for a fault to count as effective.
fn lack(fault: &FaultWindow) -> Option<String> {
    let lack = match (fault.begin, fault.end, fault.bit) {
        (None, _, _) => match fault.called_off() {
            Some(why) => format!("was cancelled, and none of its kind took effect: {why}"),
            None => "never took effect".to_owned(),
        },
        (Some(_), None, _) => "never ended".to_owned(),
        (Some(_), Some(_), has_effect) => match fault.incomplete() {
            Some(why) => format!("was not completed: {why}"),
            None if has_effect => return None,
            None => match fault.evidence.get(FaultWindow::REASON).and_then(|it| it.as_str()) {
                Some(why) => format!("was not completed: {why}"),
                None => "left no evidence that it took effect".to_owned(),
            },
        },
    };
    let about = match (crate::display_name::fault(&fault.kind), fault.description.as_str()) {
        (kind, "") => kind.to_owned(),
        (kind, description) => format!("{kind} {description}"),
    };
    Some(format!("fault {} ({about}) {lack}", fault.fault))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(fault: u64, kind: &str, f: &str, more: &str) -> String {
        let value = format!("{{\"fault\":{fault},\"kind\":\"wipe\"{more}}}");
        format!(
            "{{\"time\":{fault},\"process\":\"nemesis\",\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value}}}\n"
        )
    }

    fn struck(fault: u64, bit: bool) -> String {
        let more = format!(",\"bit\":{bit}");
        [("begin", ""), ("end", more.as_str())]
            .map(|(f, more)| event(fault, "info", f, more))
            .concat()
    }

    fn called_off(fault: u64) -> String {
        let why = ",\"evidence\":{\"called off\":\"n1 lags\"},\"bit\":false";
        event(fault, "invoke", "begin", "") + &event(fault, "info", "end", why)
    }

    fn judged(lines: &str) -> (Verdict, String) {
        let history = History::parse(lines.as_bytes()).unwrap();
        let finding = Faults::new().at_least(2).check(&history);
        (finding.verdict, finding.summary)
    }

    #[test]
    fn a_fault_called_off_is_excused_where_another_of_its_kind_has_bitten() {
        let (verdict, summary) = judged(&(struck(1, true) + &called_off(2)));
        assert_eq!(verdict, Verdict::Valid, "{summary}");
        assert_eq!(summary, "2 faults: 1 took effect, left evidence and ended, 1 cancelled");
    }

    #[test]
    fn a_change_that_was_not_completed_is_never_excused() {
        for bit in [false, true] {
            let end = format!(r#","evidence":{{"not complete":"n1 refuses"}},"bit":{bit}"#);
            let last = event(3, "info", "begin", "") + &event(3, "info", "end", &end);
            let (verdict, summary) = judged(&(struck(1, true) + &struck(2, true) + &last));
            assert_eq!(verdict, Verdict::Unknown, "{summary}");
            assert!(summary.ends_with("was not completed: n1 refuses"), "{summary}");
        }
    }

    #[test]
    fn a_kind_of_which_all_were_called_off_shows_nothing() {
        let (verdict, summary) = judged(&(called_off(1) + &called_off(2)));
        assert_eq!(verdict, Verdict::Unknown);
        assert!(summary.contains("none of its kind took effect: n1 lags"), "{summary}");
        assert_eq!(judged(&(struck(1, false) + &called_off(2))).0, Verdict::Unknown);
    }

    #[test]
    fn a_fault_may_find_nothing_to_strike_where_most_like_it_did_but_not_one_in_two() {
        let some = |struck_ones: u64| (2..=struck_ones + 1).map(|fault| struck(fault, true));
        let with = |count| judged(&(struck(1, false) + &some(count).collect::<String>()));
        let (verdict, summary) = with(2);
        assert_eq!(verdict, Verdict::Valid, "{summary}");
        let told = "3 faults: 2 took effect, left evidence and ended, 1 found no target";
        assert_eq!(summary, told);
        assert_eq!(with(1).0, Verdict::Unknown);
    }

    #[test]
    fn a_fault_for_which_there_was_no_room_is_missed() {
        let history = History::parse(struck(1, true).as_bytes()).unwrap();
        let finding = Faults::new().left_out(vec!["kill (faults[1])".into()]).check(&history);
        assert_eq!(finding.verdict, Verdict::Unknown);
        assert_eq!(finding.summary, "1 fault: the fault schedule had no room for kill (faults[1])");
    }

    #[test]
    fn a_fault_that_never_began_and_does_not_say_why_is_not_excused() {
        let silent = event(2, "invoke", "begin", "") + &event(2, "info", "end", "");
        assert_eq!(judged(&(struck(1, true) + &silent)).0, Verdict::Unknown);
    }
}
