//! Tests the replay of etcd's reports against a simulated server, and against an oracle that tries
//! every order of the requests.

mod cases;
mod server;

use checker::{CheckSettings, Finding, Verdict};

use self::server::{Call, DEFECTS, Etcd};
use super::orders::{final_states, only_if};
use super::simulation::{Edn, Op, System, World, parse, simulate};

const ALLOWED: &[&str] = &["repeats values"];

fn line(input: &str, output: &str, call: u64, end: u64) -> String {
    format!("{{\"Input\":{input},\"Output\":{output},\"Call\":{call},\"Return\":{end}}}\n")
}

fn report(ops: &[Op<Call>]) -> String {
    // The simulated lease outlives its revocations, like one whose ID is granted repeatedly.
    let grant =
        line(r#"{"Type":"leaseGrant","LeaseGrant":{"LeaseID":1}}"#, r#"{"Revision":1}"#, 1, 2);
    ops.iter().fold(grant.repeat(2), |report, op| {
        let Edn { argument, result, .. } = Etcd::format(op);
        report + &line(&argument, &result, op.invoked_ms, op.completed_ms)
    })
}

fn check_model(report: &str) -> Finding {
    let history = parse(report);
    let checkers = checker::for_history(&history, &CheckSettings::default());
    checkers.iter().find(|checker| checker.name() == "etcd-model").unwrap().check(&history)
}

#[test]
fn the_replay_agrees_with_the_oracle() {
    let step = |mut server: Etcd, op: &Op<Call>| {
        let output = server.execute(&op.call.input, "");
        only_if(!op.is_ok() || output == op.call.output, server)
    };
    for seed in test_size::sample(0..10_000) {
        let mut world = World::new(seed, ALLOWED);
        world.trouble_rate = world.pick(&[0.05, 0.2, 0.3]);
        world.defect = world.chance(0.6).then(|| world.pick(DEFECTS));
        let mut ops = simulate::<Etcd>(&mut world, 6);
        if world.chance(0.5) {
            let garbled = world.index(ops.len());
            Etcd::garble(&mut ops[garbled].call, &mut world);
        }
        let is_legal = !final_states(&ops, &step).is_empty();
        let expected = if is_legal { Verdict::Valid } else { Verdict::Invalid };
        let finding = check_model(&report(&ops));
        assert_eq!(finding.verdict(), expected, "seed {seed}: {finding:#?}\n{}", report(&ops));
    }
}

#[test]
fn a_correct_server_is_valid_with_and_without_watches() {
    for seed in test_size::sample(0..600) {
        let mut world = World::new(seed, ALLOWED);
        world.trouble_rate = world.pick(&[0.02, 0.1]);
        let ops = simulate::<Etcd>(&mut world, 100);
        let prefix = world.pick(&[None, Some(""), Some("a")]);
        let watch = prefix.map(|prefix| ops[100].call.server.watch(prefix).to_string());
        let report = report(&ops) + &watch.unwrap_or_default();
        let history = parse(&report);
        for finding in
            checker::check_all(&history, &checker::for_history(&history, &CheckSettings::default()))
        {
            assert_eq!(finding.verdict(), Verdict::Valid, "seed {seed}: {finding:#?}\n{report}");
        }
    }
}

#[test]
fn each_defect_is_found_without_watches() {
    for &defect in DEFECTS {
        let is_found = |seed| {
            let mut world = World::new(seed, ALLOWED);
            world.defect = Some(defect);
            check_model(&report(&simulate::<Etcd>(&mut world, 100))).verdict() == Verdict::Invalid
        };
        assert!((0..3).any(is_found), "a server that {defect} is not found");
    }
}
