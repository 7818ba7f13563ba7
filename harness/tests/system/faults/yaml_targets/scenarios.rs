//! Tests scenarios, and the fault `hold`.

use checker::{FaultWindow, History};
use serde_json::Value;

use super::{Workspace, assert_has, assert_refused, history, prepare, require, run, suite, yaml};

/// Returns a suite with one scenario, whose nodes first run `script`.
fn scenario(nodes: usize, script: &str, lasting: &str, steps: &str) -> Value {
    let mut suite = suite(
        nodes,
        script,
        &format!("scenario: {{ at: 0s, lasting: {lasting}, steps: [{steps}] }}"),
    );
    suite["phases"]["faults"] = lasting.into();
    suite
}

fn parsed(run: &Workspace) -> History {
    History::parse(history(run).as_bytes()).unwrap()
}

fn fault(run: &Workspace, kind: &str) -> FaultWindow {
    parsed(run).faults().into_iter().find(|it| it.kind == kind).unwrap()
}

#[test]
fn an_event_that_never_comes_makes_the_run_unknown_and_names_its_step() {
    require::target(&["python3"]);
    // The only matching line is older than the scenario.
    let steps = "await: { log: { pattern: booting } }, start: { kill: {} }";
    let run = prepare(&scenario(1, "echo booting", "1s", steps));
    assert_has(&run.schism("run suite.yaml", 2).out, "steps[0]");
    assert_eq!(parsed(&run).faults().len(), 1);
}

#[test]
fn a_slow_round_ends_in_overtime_and_its_wait_at_the_limit() {
    let steps = "await: { operations: { count: 10000, at-most: 500ms } }, start: { kill: {} }";
    let mut suite = scenario(1, "", "100ms", steps);
    suite["faults"][0]["scenario"]["overtime"] = "1m".into();
    let run = run(&suite, 0);
    assert!(fault(&run, "kill").took_effect);
    assert_has(&history(&run), "full wait for 10000 operations");
}

#[test]
fn mistakes_in_steps_are_refused_before_the_run() {
    for (step, message) in [
        ("stop: pause", "`pause` is not among the active faults: [kill]"),
        ("start: { pause: { nodes: laeder } }", "there is no node `laeder`"),
        ("start: { pause: { nodes: others } }", "needs more than 2 nodes"),
        ("start: { pause: { nodes: leader } }", "needs a target with"),
        ("start: { pause: {} }", "healed at once"),
        ("pause-clients: new-leader", "needs an earlier"),
        ("start: { pause: { every: 1s } }", "a step has no `every`"),
        ("start: { pause: { node: n1 } }", "unknown field `node`"),
        ("start: { file-corruption: { nodes: first } }", "must name its nodes"),
        ("start: { command: { action: compact } }", "cluster.target.actions"),
        ("await: { log: { pattern: '(' } }", "not a regular expression"),
    ] {
        assert_refused(
            &scenario(2, "", "1s", &format!("start: {{ kill: {{}} }}, {step}")),
            message,
        );
    }
    assert_refused(
        &suite(2, "", "scenario: { name: coup, at: 0s, lasting: 1s }"),
        "deposed-leader",
    );
}

#[test]
#[ignore = "slow tier"]
fn steps_follow_log_lines_file_operations_and_client_operations() {
    let script = "echo booting; sleep 1; echo x >>{{data}}/starts";
    let steps = "start: { kill: {} }, stop: kill, await: { log: { pattern: ^booting$ } },
        await: { file: { pattern: { files: starts } } }, start: { command: { action: any } }, await: recovery,
        await: { operations: { count: 3 } }, pause-clients: all, sleep: 200ms, start: { pause: { lasting: 1s } }";
    let mut suite = scenario(1, script, "20s", steps);
    suite["cluster"]["target"]["actions"] = yaml("{ greet: [echo, hello] }");
    let run = run(&suite, 0);
    let [kill, command, pause] = ["kill", "command", "pause"].map(|it| fault(&run, it));
    assert!(command.begin.unwrap() > kill.recalled.unwrap() + 1_000_000_000);
    assert_eq!(command.evidence["command"], "succeeded: hello");
    let history = parsed(&run);
    let begun = |from, to| {
        history.operations().iter().filter(|it| (from..to).contains(&Some(it.began))).count()
    };
    assert!(begun(kill.end, pause.asked) >= 3);
    assert_eq!(begun(pause.begin, pause.recalled), 0);
    assert!(begun(pause.end, Some(u64::MAX)) > 0, "clients were not resumed");
}

/// Sends numbered datagrams with their time to the other node, and logs the age of those that arrive.
const DATAGRAMS: &str = r#"
import itertools, socket, threading, time
s = socket.socket(type=socket.SOCK_DGRAM)
s.bind(("{{ip}}", 9000))
def send():
    for n in itertools.count():
        s.sendto(b"%d %f" % (n, time.time()), ("{% for m in members if m.node != node %}{{m.ip}}{% endfor %}", 9000))
        time.sleep(0.05)
threading.Thread(target=send).start()
while True:
    n, sent = s.recv(99).split()
    print("got %d %d\n" % (int(n), (time.time() - float(sent)) * 1000), end="", flush=True)
"#;

#[test]
#[ignore = "slow tier"]
fn held_packets_all_arrive_late_and_in_order() {
    let steps = "await: { log: { pattern: got, nodes: n1 } }, start: { hold: { nodes: n1, direction: inbound, lasting: 4s } }";
    let mut suite = scenario(2, "python3 {{home}}/datagrams.py &", "10s", steps);
    suite["cluster"]["target"]["files"]["datagrams.py"] = DATAGRAMS.into();
    let log = run(&suite, 0).read("runs/test/latest/nodes/n1/node.log");
    let pairs = log.lines().filter_map(|it| it.strip_prefix("got ")?.split_once(' '));
    let (numbers, ages): (Vec<u32>, Vec<u32>) =
        pairs.map(|(n, age)| (n.parse::<u32>().unwrap(), age.parse::<u32>().unwrap())).unzip();
    assert!(ages.iter().any(|ms| *ms > 2000), "{log}");
    // A packet may be duplicated or overtaken at the instant when its link changes over.
    let held: Vec<_> =
        numbers.iter().zip(&ages).filter(|(_, ms)| **ms > 1000).map(|(n, _)| *n).collect();
    assert!(
        held.len() > 10 && held.windows(2).filter(|it| it[0] + 1 != it[1]).count() <= 1,
        "{log}"
    );
}

#[test]
#[ignore = "slow tier"]
fn steps_find_the_old_and_the_new_leader() {
    require::target(&["etcd"]);
    let steps = "start: { pause: { nodes: leader } }, await: new-leader, stop: pause, start: { kill: { nodes: new-leader } }";
    let mut suite = scenario(3, "", "20s", steps);
    suite["cluster"]["target"] = "etcd".into();
    let run = run(&suite, 0);
    assert_ne!(fault(&run, "pause").nodes, fault(&run, "kill").nodes);
}

#[test]
fn a_working_action_does_not_excuse_a_misspelled_one() {
    let mut suite = suite(1, "", "command: { action: any, every: 50ms, lasting: 50ms }");
    suite["phases"]["faults"] = "2s".into();
    suite["cluster"]["target"]["actions"] =
        yaml("{ a: [echo, a], b: [echo, b], c: [echo, c], d: [./ehco] }");
    assert_has(&history(&run(&suite, 2)), "./ehco");
}

#[test]
#[ignore = "slow tier"]
fn leaders_are_the_nodes_that_the_target_names() {
    let steps = "start: { command: { nodes: leader, run: [sh, -c, 'echo n3 > leader'] } }, \
        await: new-leader, start: { pause: { nodes: new-leader, lasting: 100ms } }";
    let mut suite = scenario(3, "echo n2 > leader", "10s", steps);
    suite["cluster"]["target"]["leader"] = yaml("command: [grep, '{{node}}', leader]");
    let run = run(&suite, 0);
    assert_eq!(["command", "pause"].map(|kind| fault(&run, kind).nodes), [["n2"], ["n3"]]);
}
