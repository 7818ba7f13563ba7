//! Tests `schism serve` over HTTP, on copies of a recorded run.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::os::unix::fs::symlink;
use std::process::{Child, Stdio};

use serde_json::{Value, json};

use super::Scratch;
use super::browser::look_at;

/// An invalid run of `stale-reads` with seed 3, as release 0.1.0 wrote it.
const RECORDED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/compat/f72168b/run");

/// A server of the directory `runs` in a scratch directory.
struct Server {
    scratch: Scratch,
    process: Child,
    port: u16,
}

impl Server {
    fn start() -> Server {
        let scratch = Scratch::new();
        fs::create_dir(scratch.path("runs")).unwrap();
        let mut process = scratch.command("serve --port 0").stdout(Stdio::piped()).spawn().unwrap();
        let line = BufReader::new(process.stdout.take().unwrap()).lines().next().unwrap().unwrap();
        let port = between(&line, "http://127.0.0.1:", "/")[0].parse().unwrap();
        Server { scratch, process, port }
    }

    /// Copies `files` of the recorded run to `runs/PATH`.
    fn copy(&self, path: &str, files: &[&str]) {
        let directory = self.scratch.path("runs").join(path);
        fs::create_dir_all(&directory).unwrap();
        for file in files {
            fs::copy(format!("{RECORDED}/{file}"), directory.join(file)).unwrap();
        }
    }

    fn add_recorded(&self, path: &str) {
        self.copy(path, &["plan.yaml", "history.jsonl", "findings.json", "summary.json"]);
    }

    /// Adds a valid run of the suite `calm`, which began after the recorded one.
    fn add_valid(&self, path: &str, seed: u64) {
        self.copy(path, &["plan.yaml", "summary.json"]);
        let file = |name: &str| format!("runs/{path}/{name}");
        let mut summary: Value =
            serde_json::from_str(&self.scratch.read(&file("summary.json"))).unwrap();
        summary["verdict"] = json!("valid");
        summary["run"]["suite"] = json!("calm");
        summary["run"]["seed"] = json!(seed);
        summary["run"]["started"] = json!("2100-01-01T00:00:00Z");
        self.scratch.write(&file("summary.json"), &summary.to_string());
        self.scratch.write(&file("findings.json"), "[]");
        let plan = self.scratch.read(&file("plan.yaml"));
        self.scratch.write(&file("plan.yaml"), &plan.replace(" r: 1", " r: 3"));
    }

    /// Sends the head of a request. Returns the status and the whole response.
    fn send(&self, head: &str) -> (u16, String) {
        let mut stream = TcpStream::connect(("127.0.0.1", self.port)).unwrap();
        write!(stream, "{head}\r\n\r\n").unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        (response[9..12].parse().unwrap(), response)
    }

    /// Asks for `url`, which must be answered with `status`. Returns the body.
    #[track_caller]
    fn get(&self, url: &str, status: u16) -> String {
        let (found, response) =
            self.send(&format!("GET {url} HTTP/1.0\r\nHost: localhost:{}", self.port));
        let (head, body) = response.split_once("\r\n\r\n").unwrap();
        assert_eq!(found, status, "{url}: {head}\n{:?}", between(body, "meaning\">", "<"));
        body.to_owned()
    }

    /// Returns the paths of the runs in the list for `query`, in order.
    fn listed(&self, query: &str) -> Vec<String> {
        between(&self.get(&format!("/?{query}"), 200), "aria-label=\"Compare ", "\"")
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Returns each text between `before` and the next `after`.
fn between(text: &str, before: &str, after: &str) -> Vec<String> {
    text.split(before).skip(1).map(|rest| rest.split(after).next().unwrap().to_owned()).collect()
}

#[test]
fn runs_at_any_depth_are_listed_once_and_can_be_filtered_and_sorted() {
    let server = Server::start();
    assert!(server.get("/", 200).contains("No runs yet."));
    server.add_recorded("explore/1/bugs/a");
    server.add_valid("calm/9", 9);
    server.add_valid("calm/10", 10);
    symlink("10", server.scratch.path("runs/calm/latest")).unwrap();
    server.scratch.write("runs/explore/1/report.html", "an exploration");
    server.scratch.write("runs/explore/1/summary.json", "{}");
    let [bug, nine, ten] = ["explore/1/bugs/a", "calm/9", "calm/10"];
    for (query, expected) in [
        ("", &[ten, nine, bug][..]),
        ("sort=seed", &[bug, nine, ten]),
        ("sort=seed&sort=-seed", &[ten, nine, bug]),
        ("sort=-verdict", &[bug, ten, nine]),
        ("sort=anomalies", &[bug, ten, nine]),
        ("suite=calm&verdict=&sort=seed", &[nine, ten]),
        ("verdict=invalid", &[bug]),
        ("anomaly=stale+read", &[bug]),
        ("text=PARTITION+explore%2F", &[bug]),
        ("suite=calm&verdict=invalid", &[]),
    ] {
        assert_eq!(server.listed(query), expected, "{query}");
    }
    let page = server.get("/", 200);
    assert!(page.contains("3 runs: 1 invalid, 2 valid."));
    assert!(page.contains(r#"href="/files/explore/1/report.html""#));
    assert!(server.get("/?sort=colour", 400).contains("there is no column `colour`"));
}

#[test]
fn unfinished_damaged_and_older_runs_are_listed_as_such_and_changes_are_seen() {
    let server = Server::start();
    server.copy("killed", &["plan.yaml", "history.jsonl"]);
    for path in ["cut", "later", "old", "without-findings"] {
        server.add_recorded(path);
    }
    server.scratch.write("runs/cut/summary.json", r#"{"run":"#);
    server.scratch.write("runs/later/summary.json", r#"{"format":9}"#);
    server.scratch.write("runs/without-findings/findings.json", "");
    for (path, state, note) in [
        ("killed", "unfinished", "still running, or it failed"),
        ("cut", "damaged", "summary.json is corrupted"),
        ("later", "damaged", "summary.json has an unknown format"),
        ("old", "invalid", "older format"),
        ("without-findings", "invalid", "findings.json is corrupted"),
    ] {
        let query = format!("suite=stale-reads&verdict={state}&text={}", note.replace(' ', "+"));
        assert!(server.listed(&query).contains(&path.to_owned()), "{path}");
        assert!(
            server.get(&format!("/files/{path}/timeline.html"), 200).contains("none is left out")
        );
    }
    server.scratch.schism("report runs/old", 1);
    server.add_recorded("cut");
    fs::remove_dir_all(server.scratch.path("runs/later")).unwrap();
    assert_eq!(server.listed("text=older"), ["cut", "without-findings"]);
    assert!(server.listed("verdict=damaged").is_empty());
}

#[test]
fn a_long_list_has_pages_across_which_runs_stay_chosen() {
    let server = Server::start();
    for seed in 1..=101 {
        server.add_valid(&seed.to_string(), seed);
    }
    assert_eq!(server.listed("sort=seed").len(), 100);
    assert_eq!(server.listed("sort=seed&page=2"), ["101"]);
    assert_eq!(server.listed("sort=seed&page=99"), ["101"]);
    let page = server.get("/?sort=seed&page=2&run=7", 200);
    assert!(page.contains(r#"name="run" value="7" checked"#) && page.contains("101 to 101 of 101"));
}

#[test]
fn the_difference_of_two_runs_has_promises_figures_and_keys_of_their_suites() {
    let server = Server::start();
    server.add_recorded("weak");
    server.add_valid("strong", 4);
    server.copy("killed", &["plan.yaml"]);
    let rows = |url| {
        let page = server.get(url, 200).replace(r#" class="left""#, "");
        between(&page, "<tr><td>", "</td></tr>").join("\n").replace("</td><td>", " | ")
    };
    let older_first = rows("/compare?run=strong&run=weak");
    for row in [
        "linearizability (register) | violated | not violated",
        "register ok | 100.0 % | 100.0 % | 1.00",
        "cluster.keyspaces.register.r | 1 | 3",
    ] {
        assert!(older_first.contains(row), "{row} in:\n{older_first}");
    }
    assert!(
        server.get("/compare?run=strong&run=weak", 200).contains("Violated in only one of these")
    );
    assert!(rows("/compare?before=strong&after=weak").contains("register.r | 3 | 1"));
    assert!(server.get("/compare?run=weak&run=killed", 200).contains("killed has no verdict"));
    assert!(server.get("/compare?run=weak", 400).contains("Choose two runs"));
    assert!(server.get("/compare?run=weak&run=gone", 400).contains("There is no run gone."));
}

#[test]
fn files_are_served_whole_but_nothing_outside_the_directory() {
    let server = Server::start();
    server.add_recorded("a b#ü");
    server.add_recorded("../outside");
    let link =
        |to: &str, at: &str| symlink(server.scratch.path(to), server.scratch.path(at)).unwrap();
    link("runs/a b#ü", "runs/latest");
    link("outside", "runs/out");
    server.copy("linked", &["plan.yaml"]);
    link("outside/history.jsonl", "runs/linked/history.jsonl");
    link("outside/summary.json", "runs/linked/summary.json");
    let long = "a line of a log\n".repeat(40_000);
    server.scratch.write("runs/latest/node.log", &long);
    assert!(server.get("/files/latest/node.log", 200) == long);
    assert_eq!(
        between(&server.get("/?verdict=invalid", 200), r#"class="name" href=""#, "\""),
        ["/files/a%20b%23%C3%BC/"]
    );
    assert!(server.get("/files/a%20b%23%C3%BC/", 200).contains(r#"href="plan.yaml""#));
    server.get("/files/latest", 303);
    assert_eq!(server.listed("verdict=unfinished"), ["linked"]);
    assert!(!server.get("/files/", 200).contains("out/"));
    let absolute = server.scratch.path("outside/plan.yaml").display().to_string();
    for path in [
        "../outside/plan.yaml",
        "%2e%2e%2foutside/plan.yaml",
        "../",
        &absolute,
        "out/plan.yaml",
        "out/timeline.html",
        "linked/history.jsonl",
        "linked/timeline.html",
        "latest/%00",
    ] {
        server.get(&format!("/files/{path}"), 404);
    }
    server.get("/compare?run=linked&run=../outside", 400);
}

#[test]
fn only_reading_requests_for_a_local_host_are_answered() {
    let server = Server::start();
    for (head, status) in [
        ("GET / HTTP/1.0\r\nHost: 127.0.0.1:9000", 200),
        ("HEAD / HTTP/1.0\r\nHost: LOCALHOST", 200),
        ("GET / HTTP/1.0\r\nHost: [::1]:9000", 200),
        ("GET / HTTP/1.0\r\nHost: example.test", 403),
        ("GET / HTTP/1.0\r\nHost: localhost.example.test", 403),
        ("GET / HTTP/1.0", 403),
        ("DELETE / HTTP/1.0\r\nHost: localhost", 405),
    ] {
        let (found, response) = server.send(head);
        assert_eq!(found, status, "{head}");
        assert!(response.contains("content-security-policy: default-src 'none'"), "{head}");
    }
}

#[test]
fn a_missing_directory_and_a_taken_port_are_named() {
    let server = Server::start();
    assert!(
        server.scratch.schism("serve nowhere", 254).contains("nowhere: there is no such directory")
    );
    let said = server.scratch.schism(&format!("serve --port {}", server.port), 254);
    assert!(said.contains(&format!("127.0.0.1:{} (choose another one", server.port)), "{said}");
}

#[test]
#[ignore = "slow tier"]
fn the_list_and_a_timeline_fit_a_laptop_and_a_phone() {
    let server = Server::start();
    server.add_recorded("stale-reads/20261122T130501Z-3");
    for url in ["/", "/files/stale-reads/20261122T130501Z-3/timeline.html?key=register:2"] {
        server.scratch.write("page.html", &server.get(url, 200));
        look_at(&server.scratch.path("page.html"), 0);
    }
}
