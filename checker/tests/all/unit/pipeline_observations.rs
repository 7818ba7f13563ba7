//! Tests `src/checkers/consistency/pipelines/observations.rs`.

use serde_json::json;

use checker::Verdict::{self, Invalid, Unknown, Valid};
use checker::{Checker, History, Pipelines};

/// `(` invokes the pipeline, `)` acknowledges it, and `!` ends it after an error. Each other word is an
/// observation of keys and their values, with `-` for nil.
fn verdict(script: &str) -> Verdict {
    let event = |f: &str, kind: &str, value: &str| {
        json!({ "time": 1, "process": f.len(), "key": "p:1", "type": kind, "f": f, "value": value })
            .to_string()
    };
    let lines = script.split(' ').map(|word| match word {
        "(" => event("pipeline", "invoke", "SET a 1; SET b 2; DEL a; MSET c 3 d 4"),
        ")" => event("pipeline", "ok", "OK; OK; 1; OK"),
        "!" => event("pipeline", "ok", "OK; OK"),
        _ => {
            let pairs = word
                .split(',')
                .map(|it| (format!("GET {}", &it[..1]), it[1..].replace('-', "nil")));
            let (reads, replies): (Vec<_>, Vec<_>) = pairs.unzip();
            event("observe", "invoke", &reads.join("; "))
                + "\n"
                + &event("observe", "ok", &replies.join("; "))
        }
    });
    let history = History::parse(lines.collect::<Vec<_>>().join("\n").as_bytes()).unwrap();
    Pipelines::new("p").check(&history).verdict()
}

#[test]
fn other_clients_must_see_the_commands_in_their_order() {
    for (expected, scripts) in [
        (
            Valid,
            &["a- ( a1,b2,a- ) a-,d4", "( a-,b- a1 )", "( c3,d- )", "( d4,c- )", "( a b2 )"][..],
        ),
        (
            Invalid,
            &["( c3,a1 )", "( c3 a1 )", "( a1,a-,b- )", "( c3 c- )", "( a9 )", "( ) d-", "b2 ( )"],
        ),
        (Unknown, &["( c3,a1 !", "( a )", "( ;1 )"]),
    ] {
        for script in scripts {
            assert_eq!(verdict(script), expected, "{script}");
        }
    }
}
