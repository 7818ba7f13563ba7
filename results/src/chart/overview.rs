//! The picture of a whole run: faults, availability, latency and repair on one time axis.

use askama::Template;
use checker::History;

use super::frame::{Bar, Panel, Run, Tick, tooltip};
use super::scale::{Linear, label};
use super::{availability, faults, latency, repair};
use crate::counterexample::anomalies::Found;
use crate::events::{RunEvents, Window, moments};
use crate::faults::windows::Phase;
use crate::run::series::Series;
use crate::run::summary::Summary;
use crate::text::wording;

/// As many as fit on a phone.
const TICKS: usize = 8;

#[derive(Template)]
#[template(path = "overview.html")]
pub(crate) struct Overview<'a> {
    run: Run<'a>,
    phases: Vec<Bar>,
    panels: Vec<Panel>,
    ticks: Vec<Tick>,
    /// Where each counterexample ends, with its number on the page.
    anomalies: Vec<(usize, Tick)>,
    /// The width of the workloads' buckets, if there is a workload.
    bucket: Option<String>,
}

impl<'a> Overview<'a> {
    pub(crate) fn new(
        run: Run<'a>,
        summary: &Summary,
        history: &History,
        events: &RunEvents<'_>,
        anomalies: &[Found<'_>],
    ) -> Overview<'a> {
        let spans = events.spans(Window { from: 0, to: run.last.cast_signed() });
        let mut panels = vec![faults::panel(&summary.run.nodes, &spans, run)];
        let mut bucket = None;
        // Pooled panels would hide how keyspaces differ.
        for (name, workload) in &summary.workloads {
            let series = Series::of(history, name);
            let unsent = workload.load.map_or(0, |load| load.shed);
            panels.push(availability::panel(name, unsent, &series, run));
            panels.extend(latency::panel(name, &series, run));
            bucket = Some(series.width_in_words());
        }
        panels.extend(repair::panel(events.store_events(), run));
        let axis = Linear::new((0.0, run.last as f64 / 1e9), (0.0, 100.0));
        let tick = |second| Tick { percent: axis.at(second), label: label(second) };
        let marker = |(found, number): (&Found<'_>, usize)| {
            let percent = run.percent(moments(found.anomaly).pop()?.cast_unsigned());
            Some((number, Tick { percent, label: wording::anomaly(found.anomaly) }))
        };
        Overview {
            run,
            phases: run.phases.iter().map(phase_bar).collect(),
            panels,
            ticks: axis.ticks(TICKS).into_iter().map(tick).collect(),
            anomalies: anomalies.iter().zip(1..).filter_map(marker).collect(),
            bucket,
        }
    }

    /// Returns the CSS that places a bar on the axis.
    fn place(&self, bar: &Bar) -> String {
        let left = self.run.percent(bar.begin);
        format!("left:{left:.2}%;width:{:.2}%", self.run.percent(bar.end) - left)
    }
}

fn phase_bar(phase: &Phase) -> Bar {
    Bar {
        begin: phase.begin,
        end: phase.end,
        class: "phase".to_owned(),
        label: phase.name.clone(),
        tooltip: tooltip((phase.begin, phase.end), &phase.name),
    }
}
