//! Renders a witness as a standalone SVG file: the diagram of the report, with its style sheet embedded.

use checker::{Anomaly, FaultWindow};

use crate::chart::{Run, interval_diagram};
use crate::witness::Layout;

const STYLE: &str = include_str!("../templates/report.css");

/// Renders the witness of `anomaly` as an SVG file, with the faults of the run in the background. Returns `None` if
/// there is no witness, or none of its operations has ended.
pub fn witness_svg(anomaly: &Anomaly, faults: &[FaultWindow]) -> Option<String> {
    let last = anomaly.witness.iter().filter_map(|operation| operation.ended).max()?;
    let drawn = interval_diagram(&Layout::of(anomaly), Run { last, faults, phases: &[] });
    let (head, body) = drawn.split_once('>')?;
    let head = head.replacen("<svg", "<svg xmlns=\"http://www.w3.org/2000/svg\"", 1);
    Some(format!("{head}><style>{STYLE}</style>{body}\n"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use checker::{Function, Operation, Outcome, Value};

    #[test]
    fn a_picture_stands_by_itself() {
        let read = Operation {
            process: 1,
            f: Function::Read,
            key: None,
            argument: Value::Nil,
            outcome: Outcome::Ok(Value::Text("<&>".to_owned())),
            invoked: 0,
            completed: Some(1),
            began: 5,
            ended: Some(9),
            node: None,
            version: None,
            error: None,
            untimed: false,
            waited: 0,
        };
        let (name, key, because) = (String::new(), None, String::new());
        let anomaly = Anomaly { name, key, witness: vec![read], because, cycle: Vec::new() };
        let picture = witness_svg(&anomaly, &[]).expect("the anomaly has a witness");
        assert!(picture.starts_with("<svg xmlns="), "{picture}");
        assert!(picture.contains("<style>") && picture.trim_end().ends_with("</svg>"));
        assert!(picture.contains("&lt;&amp;&gt;") && !picture.contains("<&>"), "{picture}");
        let nothing = Anomaly { witness: Vec::new(), ..anomaly };
        assert_eq!(witness_svg(&nothing, &[]), None);
    }
}
