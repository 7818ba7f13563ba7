//! Tests the client protocol for counters, ids, queues, locks, logs and multi-value registers.

use checker::{Function, Value};
use rand::SeedableRng;
use serde_json::json;
use workloads::objects::QueueOptions;
use workloads::{ChaCha8Rng, Invocation, Workload};

use crate::multiplexing::{LONG, connect};

#[tokio::test]
async fn a_reply_is_a_result_an_error_or_the_clients_mistake() {
    for (workload, f, reply, expected) in [
        ("counter:", "read", r#"error '"code":20'"#, "Ok(Int(0)"),
        ("counter:", "read", r#"read_ok '"value":[1]'"#, "expected an integer"),
        ("unique-ids:", "generate", "generate_ok", "with no `value`"),
        ("queue:", "dequeue", r#"error '"code":0'"#, "Info(\"error 0"),
        ("queue:", "dequeue", "dequeue_ok", "with no `value`"),
        ("queue:", "enqueue", r#"enqueue_ok '"value":false'"#, "expected an error"),
        ("lock:", "acquire", r#"error '"code":22'"#, "Ok(Bool(false)"),
        ("lock:", "acquire", r#"acquire_ok '"value":null'"#, "expected an integer token"),
        ("log:", "poll", r#"error '"code":0'"#, "Fail"),
        ("log:", "poll", r#"poll_ok '"value":[1,2]'"#, "[offset, value] pairs"),
        ("log:", "send", r#"send_ok '"value":-1'"#, "offset, from 0"),
        ("mv-register:", "write", r#"error '"code":0'"#, "Fail"),
        (
            "mv-register:",
            "write",
            r#"read_ok '"value":[3,2],"context":"c"'; expect '"context":"c"'; reply 2 write_ok"#,
            "Ok(Set([2, 3])",
        ),
    ] {
        let script = format!("expect init; reply 0 init_ok; expect datatype; reply 1 {reply}");
        let invocation = Invocation { f: Function::named(f), key: "k:0".into(), value: Value::Nil };
        let completion = connect(workload, &script, LONG).await.invoke(&invocation).await;
        assert!(format!("{completion:?}").contains(expected), "{f}, {reply}: {completion:?}");
    }
}

#[test]
fn a_queue_with_enough_values_is_replaced_after_a_dequeue_timed_out() {
    let mut generator = QueueOptions::default().generator(ChaCha8Rng::seed_from_u64(1));
    let mut key = "queue:0";
    for (times, f, kind, expected) in [
        (100, "enqueue", "ok", "queue:0"),
        (9, "enqueue", "info", "queue:0"),
        (1, "dequeue", "info", "queue:1"),
        (9, "dequeue", "info", "queue:1"),
        (40, "enqueue", "ok", "queue:2"),
    ] {
        let event = json!({"time": 0, "process": 0, "type": kind, "f": f, "key": key});
        let event = serde_json::from_value(event).unwrap();
        (0..times).for_each(|_| generator.observe(&event));
        assert_eq!(generator.next(0).unwrap().key, expected);
        key = expected;
    }
}
