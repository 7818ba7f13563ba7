//! `schism adapter check`: tests that an *adapter* (a client program that the user wrote) follows schism's JSON-lines
//! protocol. It reads and writes one key through the adapter, on a server that is already running.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Result, ensure};
use checker::{Function, Value};
use clap::{Args, Subcommand};
use cluster::tasks::block_on;
use store_cli::Failure;
use workloads::{BrokenClient, Client, Completion, Invocation, Protocol, WorkloadOptions as _};

use crate::output::print_text;

const EXAMPLES: &str = "\
The client is started once for each connection, and speaks JSON lines on its standard input and
output. docs/reference/client-protocol.md describes them, and `schism init` writes an example.

Example:
  schism adapter check --node 127.0.0.1:7000 -- python3 client.py

Exit codes: 0 the client follows the protocol, 1 it does not, 255 the server was not reached.";

/// Arguments of `schism adapter`
#[derive(Debug, Args)]
pub(crate) struct AdapterArguments {
    #[command(subcommand)]
    command: AdapterCommand,
}

#[derive(Debug, Subcommand)]
enum AdapterCommand {
    /// Test a client of your own against a running server
    Check(AdapterCheckArguments),
}

#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
struct AdapterCheckArguments {
    /// Address of a server that the client can use; the test writes keys that begin with `register:`
    #[arg(long, value_name = "IP:PORT")]
    node: SocketAddr,
    /// The client: a program with its arguments
    #[arg(required = true, last = true, value_name = "COMMAND")]
    command: Vec<String>,
}

const TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) fn adapter(arguments: &AdapterArguments) -> Result<u8, Failure> {
    let AdapterCommand::Check(arguments) = &arguments.command;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let failure_count = block_on(&runtime.map_err(Failure::harness)?, check(arguments))?;
    print_text(match failure_count {
        0 => "\nThe client follows the protocol.",
        _ => "\nThe client does not follow the protocol.",
    })?;
    Ok(u8::from(failure_count > 0))
}

/// Runs every test, prints its result, and returns how many have failed.
async fn check(arguments: &AdapterCheckArguments) -> Result<usize, Failure> {
    let mut failure_count = 0;
    let mut report = |test: &str, result: Result<()>| {
        failure_count += usize::from(result.is_err());
        print_text(&match result {
            Ok(()) => format!("ok      {test}"),
            Err(error) => format!("failed  {test}\n        {error:#}"),
        })
    };
    let key = format!("register:check-{}", std::process::id());
    let register = workloads::RegisterOptions::default().build();
    let protocol = Protocol::Command(arguments.command.clone());
    let connector = workloads::connector(&*register, &protocol, &[]);
    let connector = connector.expect("a subprocess client supports registers");
    let mut client = match connector.connect(arguments.node, TIMEOUT).await {
        Ok(client) => client,
        Err(error) if BrokenClient::from_connect_error(&error).is_some() => {
            report("starts, and answers `init`", Err(error.into()))?;
            return Ok(1);
        }
        Err(error) => {
            let error = format!("the client did not reach {}: {error}", arguments.node);
            return Err(Failure::harness(anyhow::anyhow!(error)));
        }
    };
    report("starts, and answers `init`", Ok(()))?;
    let read = Invocation { f: Function::Read, key: key.clone(), value: Value::Nil };
    let write = Invocation { f: Function::Write, key, value: Value::Int(7) };
    let unwritten = expect_reply(&mut *client, &read, &Value::Nil).await;
    report("reads null where nothing was written", unwritten)?;
    report("writes", expect_reply(&mut *client, &write, &write.value).await)?;
    let read_back = expect_reply(&mut *client, &read, &write.value).await;
    report("reads what it wrote, as a number", read_back)?;
    let second_read = async {
        let mut second_client = connector.connect(arguments.node, TIMEOUT).await?;
        expect_reply(&mut *second_client, &read, &write.value).await
    };
    report("reads it through a second client", second_read.await)?;
    let rejected = expect_rejection(&mut *client, &read).await;
    report("rejects an unsupported operation, and keeps running", rejected)?;
    Ok(failure_count)
}

async fn invoke(client: &mut dyn Client, request: &Invocation) -> Result<Completion> {
    let completion = client.invoke(request).await;
    client.fatal_error().cloned().map_or(Ok(completion), |broken| Err(broken.into()))
}

async fn expect_reply(client: &mut dyn Client, request: &Invocation, reply: &Value) -> Result<()> {
    match invoke(client, request).await? {
        Completion::Ok(value, _) => {
            ensure!(value == *reply, "the reply is {value}, where {reply} was expected");
            Ok(())
        }
        Completion::Fail(error) | Completion::Info(error) => anyhow::bail!("{error}"),
    }
}

async fn expect_rejection(client: &mut dyn Client, read: &Invocation) -> Result<()> {
    let unknown = Function::Other("no-such-operation".to_owned());
    let completion = invoke(client, &Invocation { f: unknown, ..read.clone() }).await?;
    ensure!(
        matches!(completion, Completion::Fail(_)),
        "the reply must be an error with code 10 (not supported), not {completion:?}"
    );
    let next = invoke(client, read).await?;
    ensure!(matches!(next, Completion::Ok(..)), "the next read ends with {next:?}");
    Ok(())
}
