//! Renders a witness as a standalone SVG file: the diagram of the report, with its style sheet embedded.

use checker::{Anomaly, FaultWindow};

use crate::chart::{Run, Shape, cycle_diagram, interval_diagram};
use crate::counterexample::cycle::Cycle;
use crate::counterexample::witness::Layout;

const STYLE: &str = include_str!("../../templates/report.css");
const CYCLE_STYLE: &str = include_str!("../../templates/transactions.css");

/// Gives a cycle the size, the background and the font that it has in a report.
const CYCLE_FRAME: &str = "svg { max-width: 820px; min-width: 0; padding: 20px; background: var(--card); \
     font-family: system-ui, sans-serif; }\n";

/// Renders the witness of `anomaly` as an SVG file: its cycle if it has one, or else its operations in real time,
/// with the faults of the run in the background. Without a cycle it returns `None` if there is no witness, or none of
/// its operations has ended.
pub fn counterexample_svg(anomaly: &Anomaly, faults: &[FaultWindow]) -> Option<String> {
    if let Some(cycle) = Cycle::of(anomaly) {
        let style = [STYLE, CYCLE_STYLE, CYCLE_FRAME].concat();
        return standalone(&cycle_diagram(&cycle, Shape::Ring), &style);
    }
    let last = anomaly.witness.iter().filter_map(|operation| operation.ended).max()?;
    let drawn = interval_diagram(&Layout::of(anomaly), Run { last, faults, phases: &[] });
    standalone(&drawn, STYLE)
}

/// Adds the namespace and a style sheet to a diagram.
fn standalone(drawn: &str, style: &str) -> Option<String> {
    let (head, body) = drawn.split_once('>')?;
    let head = head.replacen("<svg", "<svg xmlns=\"http://www.w3.org/2000/svg\"", 1);
    Some(format!("{head}><style>{style}</style>{body}\n"))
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
        let anomaly = Anomaly::named(name, key, vec![read], because);
        let picture = counterexample_svg(&anomaly, &[]).expect("the anomaly has a witness");
        assert!(picture.starts_with("<svg xmlns="), "{picture}");
        assert!(picture.contains("<style>") && picture.trim_end().ends_with("</svg>"));
        assert!(picture.contains("&lt;&amp;&gt;") && !picture.contains("<&>"), "{picture}");
        let nothing = Anomaly { witness: Vec::new(), ..anomaly };
        assert_eq!(counterexample_svg(&nothing, &[]), None);
    }
}
