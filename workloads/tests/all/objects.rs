//! Tests the client protocol for counters, ids, queues, locks, logs and multi-value registers.

use checker::{Function, Value};
use workloads::Invocation;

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
