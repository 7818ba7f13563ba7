//! Tests the operations that a suite declares, and checker commands.

use checker::{Budget, History, Verdict};
use rand::SeedableRng as _;
use serde_json::json;
use workloads::{ChaCha8Rng, Completion, Invocation};

use crate::multiplexing::{LONG, connect};
use crate::registry::parse;

fn custom(operations: &str) -> String {
    format!("custom: {{ keys: 1, check-command: [x], operations: [{operations}] }}")
}

fn draw(yaml: &str, count: usize) -> Vec<Invocation> {
    let mut generator = parse(yaml).unwrap().build().generator(ChaCha8Rng::seed_from_u64(1));
    (0..count).map(|_| generator.next(0).unwrap()).collect()
}

/// Returns a history of one operation after the other: name, argument, outcome and result.
pub(crate) fn history(key: &str, operations: &[[&str; 4]]) -> History {
    let events = operations.iter().flat_map(|&[f, argument, outcome, result]| {
        [(f, "invoke", argument), (f, outcome, result)]
    });
    let line = |(time, (f, kind, value))| {
        format!(
            r#"{{"time":{time},"process":0,"type":"{kind}","f":"{f}","key":"{key}","value":{value}}}"#
        )
    };
    History::parse(events.enumerate().map(line).collect::<Vec<_>>().join("\n").as_bytes()).unwrap()
}

#[test]
fn a_drawn_operation_is_restored_from_its_parsed_history() {
    let yaml = custom(
        "{ name: never, weight: 0, final: true }, { name: put, value: [$unique, { $$set: { $between: [3, 3] } }, \
         { $one-of: [{}, [[a, 1]], { b: [2, 1] }] }] }",
    );
    let workload = parse(&yaml).unwrap().build();
    for (number, drawn) in (1..).zip(draw(&yaml, 20)) {
        let text = json!(drawn.value).to_string();
        assert!(text.starts_with(&format!(r#"[{number},{{"$set":3}},"#)), "{text}");
        let parsed = history("k", &[["put", &text, "ok", "1"]]).operations()[0].clone();
        let parsed = Invocation { f: parsed.f, key: drawn.key.clone(), value: parsed.argument };
        assert_eq!(workload.restore(parsed), drawn);
    }
}

#[test]
fn mistakes_in_operations_are_rejected() {
    for (operations, error) in [
        ("", "weight above 0"),
        ("{ name: a }, { name: b, weight: 0 }", "or `final: true`"),
        ("{ name: init }", "a name other than"),
        ("{ name: read }, { name: get }", "`get` as a second `read`"),
        ("{ name: a, value: $uniq }", "placeholders"),
        ("{ name: a, value: { $between: [2, 1] } }", "placeholders"),
        ("{ name: a, value: { $one-of: [] } }", "placeholders"),
        ("{ name: a, value: { price: 1.5 } }", "64-bit integers"),
        ("{ name: a, value: 1, final: true }", "final operation"),
    ] {
        assert!(parse(&custom(operations)).unwrap_err().contains(error), "{operations}");
    }
    assert!(parse("custom: { operations: [{ name: a }] }").unwrap_err().contains("check-command"));
}

#[tokio::test]
async fn a_result_is_recorded_exactly_or_breaks_the_client() {
    let yaml = custom("{ name: top-ten, value: { of: x } }");
    for (result, is_exact) in [("[3,1]", true), (r#"{"a":[null]}"#, true), (r#"{"a":0.1}"#, false)]
    {
        let script = format!(
            r#"expect init; reply 0 init_ok
            expect '"type":"top-ten","value":{{"of":"x"}}'; reply 1 top-ten_ok '"value":{result}'"#
        );
        let mut client = connect(&yaml, &script, LONG).await;
        let completion = client.invoke(&draw(&yaml, 1)[0]).await;
        assert_eq!(
            completion == Completion::Ok(serde_json::from_str(result).unwrap(), None),
            is_exact
        );
        assert_eq!(client.fatal_error().is_none(), is_exact);
    }
}

#[test]
fn a_built_in_model_checks_custom_operations_if_each_kind_succeeded() {
    let yaml =
        "custom: { operations: [{ name: enqueue }], checkers: [linearizable], model: fifo-queue }";
    let checkers = parse(yaml).unwrap().build().checkers(1, &Budget::default());
    for (outcome, result, expected) in [
        ("ok", "1", Verdict::Valid),
        ("ok", "2", Verdict::Invalid),
        ("fail", "null", Verdict::Unknown),
    ] {
        let operations = [
            ["enqueue", "1", "ok", "1"],
            ["enqueue", "2", "ok", "2"],
            ["dequeue", "null", outcome, result],
        ];
        let findings = checker::check_all(&history("custom:0", &operations), &checkers);
        assert_eq!(Verdict::worst(findings.iter().map(checker::Finding::verdict)), expected);
    }
}

#[test]
fn only_a_clean_report_of_a_command_is_valid() {
    let (history, file) =
        (history("custom:0", &[["a", "1", "ok", "1"]; 2]), tempfile::NamedTempFile::new().unwrap());
    let run = |output: &str, then: &str| {
        let seconds = if then.contains("sleep") { 1 } else { 600 };
        let spec = json!({"custom": {
            "operations": [{"name": "a"}], "check-seconds": seconds,
            "check-command": ["sh", "-c", format!("echo '{output}'; {then}")],
        }});
        parse(&spec.to_string())
            .unwrap()
            .build()
            .describe()
            .checker_command
            .unwrap()
            .run(&history, file.path())
    };
    let valid = r#"{"verdict":"valid"}"#;
    assert_eq!(run(valid, "test $SCHISM_KEYSPACE = custom").verdict(), Verdict::Valid);
    for (output, then, reason) in [
        (valid, "echo oops >&2; exit 1", "1: oops"),
        (valid, "kill -9 $$", "SIGKILL"),
        (valid, "exec sleep 60", "no verdict within"),
        (valid, "echo more", "not one JSON object"),
        (valid, "head -c 17000000 /dev/zero >&2", "16 MiB"),
        ("", "", "not one JSON object"),
        (r#"{"verdict":"valid","anomalies":[{"name":"x"}]}"#, "", "reports anomalies"),
    ] {
        let finding = run(output, then);
        assert!(
            finding.verdict() == Verdict::Unknown && finding.summary.contains(reason),
            "{finding:?}"
        );
    }
    let finding = run(r#"{"verdict":"invalid","anomalies":[{"name":"x","lines":[2]}]}"#, "exit 1");
    assert_eq!(finding.verdict(), Verdict::Invalid);
    assert_eq!(finding.anomalies[0].witness, history.operations()[..1]);
}

#[test]
fn a_built_in_checker_does_not_guess_what_a_result_means() {
    let yaml = "custom: { keyspace: k, checkers: [linearizability], operations: [{ name: cas }] }";
    let checkers = parse(yaml).unwrap().checkers(1, &Budget::default());
    for (operation, expected) in [
        (["cas", "[1,2]", "ok", "true"], Verdict::Valid),
        (["cas", "[3,2]", "ok", "false"], Verdict::Valid),
        (["cas", "[1,2]", "ok", "false"], Verdict::Invalid),
        (["cas", "[3,2]", "ok", "0"], Verdict::Unknown),
        (["write", "2", "ok", "false"], Verdict::Unknown),
    ] {
        let history = history("k:0", &[["write", "1", "ok", "1"], operation]);
        assert_eq!(checkers[1].check(&history).verdict(), expected, "{operation:?}");
    }
}
