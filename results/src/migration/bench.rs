//! Reads formats 1 and 2 of `bench.json` and `gate.json`, which state a verdict for each check instead of gaps.

use checker::migration::{Fields, objects};
use checker::{Reason, migrate_on_read};
use serde_json::{Value, json};

use crate::bench::{Bench, Gate};
use crate::run::load;

migrate_on_read!(Bench, |fields| {
    if is_former(fields) {
        migrate_verdict(fields);
        objects(fields.get_mut("steps")).for_each(migrate_step);
    }
});

migrate_on_read!(Gate, |fields| {
    if is_former(fields) {
        migrate_verdict(fields);
        for metric in objects(fields.get_mut("metrics")) {
            let is_within = metric.remove("verdict").as_ref().and_then(is_met);
            metric.insert("within".to_owned(), json!(is_within));
        }
    }
});

fn is_former(fields: &Fields) -> bool {
    fields.get("format").and_then(Value::as_u64).is_some_and(|it| it < 3)
}

fn is_met(verdict: &Value) -> Option<bool> {
    matches!(verdict.as_str(), Some("valid" | "invalid")).then(|| verdict == "valid")
}

/// Turns the unknown checks into gaps, and keeps the recorded verdict.
fn migrate_verdict(fields: &mut Fields) {
    let (mut checks, mut undecided) = (Vec::new(), Vec::new());
    for check in objects(fields.get_mut("checks")) {
        let summary = check.get("summary").and_then(Value::as_str).unwrap_or_default();
        match check.get("verdict").and_then(is_met) {
            Some(is_met) => checks.push(json!({ "met": is_met, "summary": summary })),
            None => undecided.push(Reason::Unnamed.because(summary.trim_end_matches('.'))),
        }
    }
    let recorded = fields.get("verdict").and_then(is_met);
    if recorded.is_none() && undecided.is_empty() {
        undecided.push(Reason::Interrupted.because("the benchmark did not reach its end"));
    }
    fields.insert("violated".to_owned(), json!(recorded == Some(false)));
    fields.insert("undecided".to_owned(), json!(undecided));
    fields.insert("checks".to_owned(), json!(checks));
}

/// Estimates the generator's delays from the operations that it sent late.
fn migrate_step(step: &mut Fields) {
    let [late, due] =
        ["late", "due"].map(|key| step.get(key).and_then(Value::as_u64).unwrap_or_default());
    if load::is_notable(late, due) {
        step.insert("undelayed_us".to_owned(), json!(step.get("service_us")));
    }
    step.insert("generator_delayed".to_owned(), json!(late as f64 / due.max(1) as f64));
    step.insert("scheduled_share".to_owned(), json!(1.0));
}
