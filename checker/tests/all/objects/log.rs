//! A log that is polled by offset, and an oracle that tries every order of its appends.

use checker::Property;

use super::Spec;
use super::orders::{final_states, only_if};
use super::simulation::{Edn, Op, System, World, vector};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Record {
    pub(super) offset: i64,
    pub(super) value: i64,
}

pub(super) fn format_records(records: &[Record]) -> String {
    vector(records.iter().map(|Record { offset, value }| format!("[{offset} {{:id {value}}}]")))
}

pub(super) fn from_offset(log: &[Record], offset: i64) -> &[Record] {
    &log[log.partition_point(|record| record.offset < offset)..]
}

#[derive(Clone)]
enum Call {
    Send(Record),
    Poll { offset: i64, records: Vec<Record> },
}

#[derive(Default)]
struct Log {
    records: Vec<Record>,
    end: i64,
}

impl System for Log {
    type Call = Call;

    fn request(&mut self, world: &mut World, _: usize) -> Call {
        if world.chance(0.55) {
            return Call::Send(Record { offset: 0, value: world.new_value() });
        }
        Call::Poll { offset: world.between(0, self.end + 1), records: Vec::new() }
    }

    fn apply(&mut self, world: &mut World, op: &mut Op<Call>) -> bool {
        match &mut op.call {
            Call::Send(record) => {
                for _ in 0..=usize::from(world.sometimes("appends twice")) {
                    self.end += if world.sometimes("reuses offsets") { 0 } else { 2 };
                    let is_early = self.end > 2 && world.sometimes("inserts into its past");
                    record.offset = if is_early { self.end - 3 } else { self.end };
                    self.records.extend((!world.sometimes("loses records")).then_some(*record));
                    self.records.sort_unstable();
                }
            }
            Call::Poll { offset, records } => {
                let most = if op.is_final { 4 } else { world.index(4) };
                let skipped = usize::from(world.sometimes("skips records"));
                records.extend(from_offset(&self.records, *offset).iter().skip(skipped).take(most));
            }
        }
        true
    }

    fn restart(&mut self, world: &mut World) {
        if world.always("loses its tail") {
            self.records.pop();
        }
    }

    fn final_request(so_far: &[Op<Call>]) -> Option<Call> {
        let offset = match so_far.last().map(|op| &op.call) {
            Some(Call::Poll { records, .. }) => records.last()?.offset + 1,
            _ => 0,
        };
        Some(Call::Poll { offset, records: Vec::new() })
    }

    fn garble(call: &mut Call, world: &mut World) {
        match call {
            Call::Send(record) => record.offset += world.between(-2, 2),
            Call::Poll { offset, .. } if world.chance(0.3) => *offset += world.between(-2, 2),
            Call::Poll { records, .. } => world.garble_list(records),
        }
    }

    fn format(op: &Op<Call>) -> Edn {
        match &op.call {
            Call::Send(Record { offset, value }) => {
                Edn::new("send", &format!("{{:id {value}}}"), offset)
            }
            Call::Poll { offset, records } => Edn::new("poll", offset, &format_records(records)),
        }
    }
}

fn is_append_only(ops: &[Op<Call>]) -> bool {
    let polled = ops.iter().filter(|op| op.is_ok()).flat_map(|op| match &op.call {
        Call::Poll { records, .. } => &records[..],
        Call::Send(_) => &[],
    });
    let append = |log: &[Record], record: Record| {
        only_if(from_offset(log, record.offset).is_empty(), [log, &[record]].concat())
    };
    let step = |log: Vec<Record>, op: &Op<Call>| match &op.call {
        Call::Send(record) if op.is_ok() => append(&log, *record),
        Call::Send(sent) => polled
            .clone()
            .filter(|it| it.value == sent.value)
            .flat_map(|it| append(&log, *it))
            .collect(),
        Call::Poll { offset, records } => {
            let gets_further = |later: &Op<Call>| {
                op.precedes(later)
                    && matches!(&later.call, Call::Poll { records, .. } if !from_offset(records, *offset).is_empty())
            };
            let is_last = op.is_final && records.is_empty() && !ops.iter().any(gets_further);
            let rest = from_offset(&log, *offset);
            only_if(
                op.is_ok() && if is_last { rest == records } else { rest.starts_with(records) },
                log,
            )
        }
    };
    !final_states(ops, &step).is_empty()
}

#[test]
fn log_matches_its_oracle_and_simulator() {
    let defects = &[
        "appends twice",
        "reuses offsets",
        "inserts into its past",
        "loses records",
        "skips records",
        "loses its tail",
    ];
    Spec::<Log> { property: Property::Log, allowed: &[], defects, oracle: is_append_only }.test();
}
