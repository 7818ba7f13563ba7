//! Admin commands and benchmarks against a node that requires TLS and a password.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::process::Stdio;

use super::nodes::Nodes;
use crate::workspace::{Workspace, assert_has, expect, project};

#[test]
fn commands_connect_by_host_name_with_tls_and_a_password() {
    let here = Workspace::new();
    for file in ["a-ca.pem", "b-ca.pem", "a-n1.pem", "key.pem"] {
        fs::copy(project("store/testdata/tls").join(file), here.path(file)).unwrap();
    }
    here.write("password", "open sesame\n");
    assert_has(&here.schism("store hash-password", 254).err, "1 to 1024 bytes");
    let mut hash = here.command("store hash-password --iterations 10");
    let hash = expect(hash.stdin(File::open(here.path("password")).unwrap()), 0).out;
    let config = format!(
        "cluster: test\nnode: n1\ndata: data\nsync: never
members: [{{ node: n1, client: localhost:0, peer: localhost:0 }}]
tls: {{ clients: {{ certificate: a-n1.pem, key: key.pem }} }}
auth: {{ users: {{ root: {{ passwords: [{}], rights: [admin] }} }} }}",
        hash.trim()
    );
    here.write("node.yaml", &config);
    let mut node = here.command("node --config node.yaml");
    let mut node = node.env("SCHISM_LOG", "debug").stderr(Stdio::piped()).spawn().unwrap();
    let mut log = BufReader::new(node.stderr.take().unwrap()).lines().map(Result::unwrap);
    let address = log.find_map(|it| it.split_once("clients=")?.1.split(' ').next()?.parse().ok());
    let nodes = Nodes { processes: vec![node], address: address.unwrap() };
    let at = format!("localhost:{}", nodes.address.port());

    let access = "--tls-ca a-ca.pem --user root --password-file password";
    let run = |line: String| here.schism(&format!("{line} {access}"), 0).out;
    here.write("lines", r#"{"key":"k","value":"v"}"#);
    run(format!("store import {at} lines"));
    assert_has(&run(format!("store export {at}")), r#""key":"k""#);
    assert_has(&run(format!("store keyspace list {at}")), "default:");
    let load =
        "--keyspace own --rates 100 --records 2 --connections 2 --warm-up 0s --duration 300ms";
    let mut bench =
        here.command(&format!("bench --address {at} {load} --tls-ca a-ca.pem --user root"));
    // A busy machine may complete too few operations for a verdict.
    let output = bench.env("SCHISM_PASSWORD", "open sesame").output().unwrap();
    assert!(matches!(output.status.code(), Some(0 | 2)), "{output:?}");
    // The benchmark has logged in and written its records.
    assert_has(&run(format!("store export {at}")), r#""key":"own:"#);
    expect(here.program("grep").args(["-r", "sesame", "runs"]), 1);

    for (arguments, error) in [
        (at.clone(), "requires TLS"),
        (format!("{at} --tls-ca a-ca.pem"), "NOAUTH"),
        (format!("{at} --tls-ca b-ca.pem"), "UnknownIssuer"),
        (format!("{at} --tls-ca a-ca.pem --password-file password"), "WRONGPASS"),
        (format!("{} {access}", nodes.address), "not valid for name"),
    ] {
        assert_has(&here.schism(&format!("store members {arguments}"), 255).err, error);
    }
    drop(nodes);
    assert_eq!(log.find(|line| line.contains("sesame")), None);
}
