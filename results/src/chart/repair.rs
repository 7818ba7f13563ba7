//! The overview's panel of the bundled store's mechanisms: a lane for each, with the number of its events over time.

use std::collections::BTreeMap;

use itertools::Itertools as _;

use super::frame::{HEIGHT, Panel, Run, Strip, tooltip};
use super::svg::Rect;
use crate::events::{Mechanism, StoreEvent};
use crate::run::series::bucket_width;
use crate::text::quantity::{count, counted};

/// Keeps a single event visible beside a burst.
const BAR_HEIGHT_MIN: f64 = 14.0;

/// Returns `None` if there are no events.
pub(super) fn panel(events: &[StoreEvent], run: Run<'_>) -> Option<Panel> {
    let total = counted(events.iter().map(StoreEvent::count).sum(), "event");
    let mut note = match events.iter().map(|it| it.omitted).sum() {
        0 => format!("{total} in the store"),
        omitted => format!("{total} in the store, {} of them only counted", count(omitted)),
    };
    note.push_str(". Each lane has its own scale.");
    if events.iter().any(|it| it.mechanism == Mechanism::HintHandedOff) {
        note.push_str(" One hint can be handed off to several replicas.");
    }
    (!events.is_empty()).then(|| Panel {
        class: "mechanisms",
        title: "Repair".to_owned(),
        note,
        legend: Vec::new(),
        strips: Mechanism::ALL.iter().filter_map(|it| lane(*it, events, run)).collect(),
    })
}

/// Events before and after the history count in its first and last bucket.
fn lane(mechanism: Mechanism, events: &[StoreEvent], run: Run<'_>) -> Option<Strip> {
    let width = bucket_width(run.last);
    let mut buckets = BTreeMap::<u64, BTreeMap<&str, u64>>::new();
    for event in events.iter().filter(|it| it.mechanism == mechanism) {
        let begin = event.time.max(0).cast_unsigned().min(run.last) / width * width;
        *buckets.entry(begin).or_default().entry(&event.node).or_default() += event.count();
    }
    let totals: Vec<u64> = buckets.values().map(|by_node| by_node.values().sum()).collect();
    let highest = *totals.iter().max()? as f64;
    let class = format!("repair {}", mechanism.name());
    let mut svg = run.plot(title(mechanism), &[]);
    for ((begin, by_node), total) in buckets.into_iter().zip(&totals) {
        let period = (begin, begin + width);
        let height = (*total as f64 / highest * HEIGHT).max(BAR_HEIGHT_MIN);
        let nodes = by_node.iter().map(|(node, number)| format!("{number} by {node}")).join(", ");
        let bar = Rect { y: HEIGHT - height, height, ..run.column(period) };
        svg.rect(&class, bar, Some(&tooltip(period, &nodes)));
    }
    let name = format!("{}: {}", title(mechanism), count(totals.iter().sum()));
    Some(Strip { name, plot: svg.finish(), ..Strip::default() })
}

fn title(mechanism: Mechanism) -> &'static str {
    match mechanism {
        Mechanism::Suspected => "peers suspected",
        Mechanism::MarkedDown => "marked down",
        Mechanism::MarkedUp => "marked up",
        Mechanism::HintStored => "hints stored",
        Mechanism::HintHandedOff => "hint handoffs",
        Mechanism::ReadRepair => "read repairs",
        Mechanism::MerkleRepair => "Merkle repairs",
        Mechanism::Sibling => "new siblings",
        Mechanism::CorruptionFound => "losses to corruption",
        Mechanism::CorruptionRepaired => "losses repaired",
    }
}
