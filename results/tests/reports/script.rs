//! Builds small sequential histories.

use checker::{History, Options};

/// Parses operations separated by `;`, each `KEY F ARGUMENT > RESULT` in EDN, and by a process of its own.
pub(crate) fn history(script: &str) -> History {
    let mut lines = Vec::new();
    for (process, operation) in script.split(';').enumerate() {
        let (call, result) = operation.split_once('>').unwrap();
        let [key, f, argument] = call.trim().splitn(3, ' ').collect::<Vec<_>>()[..] else {
            panic!("{call}")
        };
        let key = if key == "-" { String::new() } else { format!(":key {key:?}") };
        let completion = result.strip_prefix(" fail").map_or(("ok", result), |rest| ("fail", rest));
        for (kind, value) in [("invoke", argument), completion] {
            let time = lines.len() * 1_000_000;
            lines.push(format!(
                "{{:time {time} :process {process} :type :{kind} :f :{f} {key} :value {value}}}\n"
            ));
        }
    }
    History::read(lines.concat().as_bytes(), &Options::default()).unwrap()
}
