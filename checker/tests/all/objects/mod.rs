//! Tests the checkers of logs, queues, counters, leased locks and watches.
//!
//! Each data type has a simulated [`System`] with defects that can be planted, and a brute-force
//! oracle for each property, which shares no code with the checker.

mod cases;
mod counter;
mod etcd;
mod etcd_model;
mod kafka;
mod lock;
mod log;
mod orders;
mod queue;
mod selection;
mod simulation;
mod watch;

use checker::{CheckSettings, Finding, Property, Verdict};

pub(crate) use self::cases::history;
use self::simulation::{Op, System, World, parse, simulate, to_edn};

/// A property, with what a system may and may not do under it.
struct Spec<S: System> {
    property: Property,
    /// Behaviours of the simulator that the property allows. Each history has some of them.
    allowed: &'static [&'static str],
    defects: &'static [&'static str],
    /// Whether a small history has the property.
    oracle: fn(&[Op<S::Call>]) -> bool,
}

impl<S: System> Spec<S> {
    fn test(&self) {
        self.checker_agrees_with_the_oracle();
        self.correct_systems_are_not_accused();
        self.each_defect_is_found();
    }

    fn check(&self, ops: &[Op<S::Call>]) -> Finding {
        self.property.checker(&CheckSettings::default()).check(&parse(&to_edn::<S>(ops)))
    }

    fn checker_agrees_with_the_oracle(&self) {
        let mut verdicts = Vec::new();
        for seed in test_size::sample(0..10_000) {
            let mut world = World::new(seed, self.allowed);
            world.trouble_rate = world.pick(&[0.02, 0.1, 0.2]);
            world.defect = world.chance(0.6).then(|| world.pick(self.defects));
            let length = 4 + world.index(7);
            let mut ops = simulate::<S>(&mut world, length);
            for _ in 0..world.index(3) {
                let garbled = world.index(ops.len());
                S::garble(&mut ops[garbled].call, &mut world);
            }
            let finding = self.check(&ops);
            let is_accepted = finding.verdict() != Verdict::Invalid;
            assert_eq!(
                is_accepted,
                (self.oracle)(&ops),
                "{}",
                Self::describe(seed, &ops, &finding)
            );
            verdicts.push(finding.verdict());
        }
        for wanted in [Verdict::Valid, Verdict::Invalid] {
            let count = verdicts.iter().filter(|verdict| **verdict == wanted).count();
            assert!(count >= test_size::scaled(600), "only {count} histories are {wanted}");
        }
    }

    fn correct_systems_are_not_accused(&self) {
        let mut valid = 0;
        for seed in test_size::sample(0..1000) {
            let ops = simulate::<S>(&mut World::new(seed, self.allowed), 100);
            let finding = self.check(&ops);
            assert_ne!(
                finding.verdict(),
                Verdict::Invalid,
                "{}",
                Self::describe(seed, &ops, &finding)
            );
            valid += usize::from(finding.verdict() == Verdict::Valid);
        }
        assert!(valid >= test_size::scaled(900), "only {valid} correct histories are valid");
    }

    fn each_defect_is_found(&self) {
        for &defect in self.defects {
            let is_found = |seed| {
                let mut world = World::new(seed, self.allowed);
                (world.defect, world.trouble_rate) = (Some(defect), 0.08);
                self.check(&simulate::<S>(&mut world, 100)).verdict() == Verdict::Invalid
            };
            assert!((0..20).any(is_found), "{} misses a system that {defect}", self.property);
        }
    }

    fn describe(seed: u64, ops: &[Op<S::Call>], finding: &Finding) -> String {
        let reasons: Vec<_> = finding.anomalies.iter().map(|anomaly| &anomaly.because).collect();
        format!("seed {seed}: {} {reasons:#?}\n{}", finding.summary, to_edn::<S>(ops))
    }
}
