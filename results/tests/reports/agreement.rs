//! Tests that all outputs of one result agree, whatever its violations, gaps and waivers.

use std::fs;
use std::path::Path;

use checker::{Anomaly, Finding, Reason, Verdict, Waiver};
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use results::batch::{Run, Status};
use results::{Style, brief_verdict_text, verdict_text};

use crate::sample;
use crate::whole_runs::rendered;

const GAPS: &[Reason] = &[Reason::SeveralLeaders, Reason::LowLoad, Reason::NoLocalReads];

fn finding() -> impl Strategy<Value = Finding> {
    let checker = select(&["linearizability", "activity", "faults", "crashes"][..]);
    (checker, prop::bool::weighted(0.15), subsequence(GAPS, 0..2)).prop_map(
        |(checker, is_violated, gaps)| {
            let anomaly =
                is_violated.then(|| Anomaly::named("loss", None, Vec::new(), "So it is.".into()));
            let finding = Finding::new(checker, "so").with_anomalies(Vec::from_iter(anomaly));
            finding.with_undecided(gaps.iter().map(|it| it.because("so")))
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn all_outputs_have_the_same_verdict_and_every_waiver(
        mut findings in prop::collection::vec(finding(), 1..4),
        waived in subsequence(GAPS, 0..=3),
    ) {
        let gaps: Vec<Reason> = findings.iter().flat_map(Finding::reasons).collect();
        let open: Vec<_> = gaps.iter().filter(|it| !waived.contains(it)).collect();
        let (verdict, word) = match (findings.iter().any(|it| !it.anomalies.is_empty()), open.is_empty()) {
            (true, _) => (Verdict::Invalid, "Invalid"),
            (false, false) => (Verdict::Unknown, "Unknown"),
            (false, true) => (Verdict::Valid, "Valid"),
        };
        let waivers: Vec<Waiver> = waived.iter().map(|it| format!("{it}=excuse{}", *it as u8).parse().unwrap()).collect();
        for finding in &mut findings {
            finding.waive(&waivers);
        }

        let run = sample::Run { info: sample::info("test", 1), history: checker::History::default(), findings };
        let (directory, summary) = rendered("agreement", &run);
        let [html, markdown, junit] =
            [directory.report_html(), directory.report_md(), directory.junit()].map(|it| fs::read_to_string(it).unwrap());
        let [full, brief] =
            [verdict_text, brief_verdict_text].map(|it| it(&summary, &run.findings, Path::new("r"), Style::PLAIN));
        let mut case = Run::new("test", 1, summary.verdict.into(), "");
        case.explain(&summary, &run.findings);
        let batch = case.failure_text(true) + &case.scope.text(Style::PLAIN);

        prop_assert_eq!((summary.verdict, case.status), (verdict, Status::from(verdict)));
        prop_assert_eq!(&results::load_findings(&directory).unwrap(), &run.findings);
        prop_assert!(html.contains(&format!("<h1>{word}<")), "{word} in the page");
        prop_assert!(markdown.starts_with(&format!("## test: {word}\n")), "{markdown}");
        prop_assert!(full.starts_with(word) && brief.starts_with(word), "{full}{brief}");
        prop_assert_eq!(junit.contains("<failure"), verdict == Verdict::Invalid);
        prop_assert_eq!(!junit.contains("<failure") && !junit.contains("<error"), verdict == Verdict::Valid);
        for output in [html, markdown, junit, full, brief, batch].map(|it| it.replace('\\', "")) {
            for gap in gaps.iter().filter(|it| waived.contains(it)) {
                prop_assert!(output.contains(&format!("excuse{}", *gap as u8)), "no waiver of {gap} in {output}");
            }
            for gap in open.iter().filter(|_| verdict == Verdict::Unknown) {
                prop_assert!(output.contains(&format!("gap: {gap},")), "no waiver to paste for {gap} in {output}");
            }
        }
    }
}
