//! Tests the checker and the client of the workload `http`.

use std::time::Duration;

use checker::{Budget, Finding, Function, History, Value, Verdict};
use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use workloads::{Completion, HttpOptions, Invocation, Workload, WorkloadOptions};

/// Checks a history with two events a second. `[db` and `]` are a fault, and `200/500*3` is six requests.
fn check(script: &str) -> Finding {
    let mut events = Vec::new();
    let mut fault = json!(null);
    for (number, step) in script.split(' ').enumerate() {
        if let Some(node) = step.strip_prefix('[') {
            fault =
                json!({ "fault": number, "kind": "kill", "nodes": [node], "description": node });
        }
        if step.starts_with(['[', ']']) {
            let f = if step == "]" { "end" } else { "begin" };
            events.extend(
                ["invoke", "info"]
                    .map(|it| json!({ "process": "nemesis", "type": it, "f": f, "value": fault })),
            );
            continue;
        }
        let (results, count) = step.split_once('*').unwrap_or((step, "1"));
        for result in (0..count.parse::<u32>().unwrap()).flat_map(|_| results.split('/')) {
            let mut event = json!({ "process": 0, "type": "invoke", "f": "request", "key": "http:/", "node": "web" });
            events.push(event.clone());
            let has_failed = ["429", "500"].contains(&result);
            event["type"] = json!(if has_failed { "fail" } else { "ok" });
            event[if has_failed { "error" } else { "value" }] =
                json!(result.replace('>', ", ").replace("429", "429 Too Many Requests"));
            events.push(event);
        }
    }
    for (index, event) in events.iter_mut().enumerate() {
        event["time"] = json!(index * 500_000_000);
    }
    let lines: Vec<String> = events.iter().map(ToString::to_string).collect();
    let history = History::parse(lines.join("\n").as_bytes()).unwrap();
    HttpOptions::default().checkers(1, &Budget::default())[0].check(&history)
}

#[test]
fn an_application_must_serve_as_well_as_before_after_each_fault() {
    for (afterwards, verdict) in [
        ("500*55 200*10", Verdict::Valid),
        ("200*70 500 200*10", Verdict::Valid),
        ("500*65", Verdict::Invalid),
        ("500*65 [web 500 ] 200*10", Verdict::Invalid),
        ("200/500*35", Verdict::Invalid),
        ("404*65", Verdict::Invalid),
        ("302>200*65", Verdict::Invalid),
        ("200*10 500*65", Verdict::Invalid),
        ("500*20 [web 500 ] 200*10", Verdict::Unknown),
        ("200*10 500*5", Verdict::Unknown),
        ("429*65", Verdict::Unknown),
    ] {
        let finding = check(&format!("200*10 [db 500 ] {afterwards}"));
        assert_eq!(finding.verdict(), verdict, "{afterwards}: {}", finding.summary);
    }
}

#[test]
fn the_verdict_says_what_the_requests_did_not_reach() {
    for (script, verdict, summary) in [
        ("500*20 [db 500 ] 500*65", Verdict::Unknown, "did not serve / 10 times"),
        ("200*10 [db 200 ] 200*10", Verdict::Unknown, "no fault affected any request"),
        ("200*10 [db 200 ] 200*10 [web 500 ] 200*10", Verdict::Valid, "no request depended on db"),
        ("404*10 [web 500 ] 404*10", Verdict::Valid, "/ only ever answered 404"),
    ] {
        let finding = check(script);
        assert_eq!(finding.verdict(), verdict, "{script}");
        assert!(finding.summary.contains(summary), "{script}: {}", finding.summary);
    }
}

async fn serve(listener: TcpListener) {
    loop {
        let mut lines = BufReader::new(listener.accept().await.unwrap().0).lines();
        let request = lines.next_line().await.unwrap().unwrap();
        while lines.next_line().await.unwrap().is_some_and(|it| !it.is_empty()) {}
        let (head, body) = match request.split(' ').nth(1).unwrap() {
            "/" => ("302 Found\r\nLocation: http://localhost/shop/", ""),
            "/shop/" => ("303 See Other\r\nLocation: cart?id=1", ""),
            "/shop/cart?id=1" => ("200 OK", "shop"),
            "/old" => ("301 Moved\r\nLocation: /broken", ""),
            "/away" => ("302 Found\r\nLocation: http://login.invalid/", "shop"),
            "/sorry" => ("200 OK", "sorry"),
            _ => ("502 Bad Gateway", ""),
        };
        let response = format!("HTTP/1.1 {head}\r\nContent-Length: {}\r\n\r\n{body}", body.len());
        lines.into_inner().write_all(response.as_bytes()).await.unwrap();
    }
}

#[tokio::test]
async fn the_client_follows_redirects_only_within_the_application() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(serve(listener));
    let options: HttpOptions = serde_json::from_value(json!({ "contains": "shop" })).unwrap();
    let connector = options.own_operations().unwrap().connector(&[]).unwrap();
    let mut client = connector.connect(address, Duration::from_mins(1)).await.unwrap();
    let ok = |statuses: &str| Completion::Ok(Value::Text(statuses.to_owned()), None);
    for (path, expected) in [
        ("/", ok("302, 303, 200")),
        ("/away", ok("302")),
        ("/old", Completion::Fail("502 Bad Gateway".into())),
        ("/sorry", Completion::Fail("200 OK, without the text of `contains`".into())),
    ] {
        let request = Invocation {
            f: Function::named("request"),
            key: format!("http:{path}"),
            value: Value::Nil,
        };
        assert_eq!(client.invoke(&request).await, expected, "{path}");
    }
}

#[tokio::test]
async fn a_redirect_is_resolved_as_rfc_3986_says() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let options: HttpOptions = serde_json::from_value(json!({})).unwrap();
    let connector = options.own_operations().unwrap().connector(&[]).unwrap();
    let mut client = connector.connect(address, Duration::from_mins(1)).await.unwrap();
    let answer = async |head: &str| {
        let mut lines = BufReader::new(listener.accept().await.unwrap().0).lines();
        let request = lines.next_line().await.unwrap().unwrap();
        while lines.next_line().await.unwrap().is_some_and(|it| !it.is_empty()) {}
        let response = format!("HTTP/1.1 {head}\r\nContent-Length: 0\r\n\r\n");
        lines.into_inner().write_all(response.as_bytes()).await.unwrap();
        request
    };
    let request = Invocation {
        f: Function::named("request"),
        key: "http:/a/shop/home?x[]=1".to_owned(),
        value: Value::Nil,
    };
    for (location, path) in [
        ("../orders", "/a/orders"),
        ("../../../orders", "/orders"),
        ("./", "/a/shop/"),
        ("..", "/a/"),
        ("/b/./c/../orders", "/b/orders"),
        ("?q", "/a/shop/home?q"),
        ("#top", "/a/shop/home?x%5B%5D=1"),
        ("cart?next=../b#top", "/a/shop/cart?next=../b"),
        ("//localhost:8080/b/../orders", "/orders"),
        ("HTTP://LOCALHOST?q", "/?q"),
        ("/café 100%/a%20b", "/caf%C3%A9%20100%25/a%20b"),
    ] {
        let server = async {
            answer(&format!("302 Found\r\nLocation: {location}")).await;
            tokio::time::timeout(Duration::from_mins(1), answer("200 OK")).await.expect(location)
        };
        let (_, followed) = tokio::join!(client.invoke(&request), server);
        assert_eq!(followed, format!("GET {path} HTTP/1.1"), "{location}");
    }
}

#[test]
fn options_that_give_no_request_are_refused() {
    for options in [
        json!({ "paths": [] }),
        json!({ "paths": ["cart"] }),
        json!({ "paths": ["/a b"] }),
        json!({ "host": "a\nb" }),
    ] {
        let parsed: HttpOptions = serde_json::from_value(options).unwrap();
        assert!(parsed.validate().is_err(), "{parsed:?}");
    }
}
