//! Tests the checker of transactions: named anomalies, agreement with an oracle, and large histories.

mod anomalies;
mod certificates;
#[path = "../../../benches/database.rs"]
mod database;
mod imperfect;
mod large;
mod oracle;
mod plume;
mod preloaded;
mod random;
mod rechecks;
mod repeated;
mod unrequested;
mod weak_levels;

use checker::{Checker, Event, Finding, History, Keyspace, Level, Options, Transactions};

fn level(name: &str) -> Level {
    name.parse().unwrap()
}

fn judge(history: &History, level: Level) -> Finding {
    Transactions::new(Keyspace::all(), level).check(history)
}

fn events(plan: database::Plan) -> Vec<Event> {
    let mut events = Vec::new();
    plan.generate(|event| events.push(event));
    events
}

/// Builds a history from transactions such as `ax1 ry12 wz3@7`: append 1 to x, read the list [1 2] from
/// y, write 3 to z as version 7. `gz3` reads the register z. A transaction may begin with `fail`, `info`
/// or `p0` for its process. All overlap, except that a `|` ends those before it.
fn history(transactions: &[&str]) -> History {
    let (mut lines, mut ends) = (Vec::new(), Vec::new());
    for (number, words) in transactions.iter().enumerate() {
        if *words == "|" {
            lines.append(&mut ends);
            continue;
        }
        let (mut process, mut kind, mut steps) = (number + 100, "ok", Vec::new());
        for word in words.split(' ') {
            match word {
                "fail" | "info" => kind = word,
                _ if word.starts_with('p') => process = word[1..].parse().unwrap(),
                _ => steps.push(step(word)),
            }
        }
        let line = |kind| {
            format!("{{:process {process} :type :{kind} :f :txn :value [{}]}}", steps.join(" "))
        };
        lines.push(line("invoke"));
        ends.push(line(kind));
    }
    lines.append(&mut ends);
    History::read(lines.join("\n").as_bytes(), &Options::default()).unwrap()
}

fn step(word: &str) -> String {
    let (key, value) = (&word[1..2], word[2..].replace('@', " "));
    match &word[..1] {
        "a" => format!("[:append :{key} {value}]"),
        "w" => format!("[:w :{key} {}]", if value.is_empty() { "nil" } else { &value }),
        "g" => format!("[:r :{key} {}]", if value.is_empty() { "nil" } else { &value }),
        _ => format!("[:r :{key} [{}]]", value.replace("", " ")),
    }
}
