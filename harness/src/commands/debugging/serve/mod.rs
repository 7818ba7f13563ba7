//! `schism serve`: shows the runs below a directory in a browser on this machine.
//!
//! ```text
//! http    accepts connections on 127.0.0.1, and refuses requests whose `Host` header names another machine
//! pages   routes a request to the run list, the comparison of two runs, a timeline or a file
//! index   finds the runs, and `listed_run` reads the list entry of each
//! root    resolves requested paths, and refuses those that lead out of the served directory
//! ```
//!
//! The server only reads. Its pages are rendered by [`results::browse`].

mod difference;
mod http;
mod index;
mod listed_run;
mod pages;
mod reply;
mod root;

use std::net::Ipv4Addr;
use std::path::PathBuf;

use anyhow::Context;
use clap::Args;
use cluster::tasks::{block_on, spawn};
use run::progress::signals::{Interrupted, interrupted};
use store_cli::Failure;
use tokio::net::TcpListener;

use self::pages::Site;
use self::root::DocumentRoot;
use crate::output::{default_runs_dir, print_error, print_text};

const EXAMPLES: &str = "\
Examples:
  schism serve                          all runs below ./runs
  schism serve artifacts --port 0       on any free port
  ssh -L 8080:127.0.0.1:8080 HOST       reach it from another machine";

/// Arguments of `schism serve`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ServeArguments {
    /// Directory with runs, at any depth
    #[arg(value_name = "DIR", default_value_os_t = default_runs_dir())]
    directory: PathBuf,
    /// Port on 127.0.0.1; 0 chooses a free one
    #[arg(long, default_value_t = 8080)]
    port: u16,
}

pub(crate) fn serve(arguments: &ServeArguments) -> Result<u8, Failure> {
    let root = DocumentRoot::open(&arguments.directory).map_err(Failure::usage)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(Failure::harness)?;
    let result = block_on(&runtime, listen(Site::new(root), arguments));
    // Exit without waiting for tasks, because one may still be rendering the page of a long history.
    runtime.shutdown_background();
    result
}

async fn listen(site: Site, arguments: &ServeArguments) -> Result<u8, Failure> {
    let ServeArguments { directory, port } = arguments;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, *port)).await;
    let advice =
        || format!("failed to listen on 127.0.0.1:{port} (choose another one with --port)");
    let listener = listener.with_context(advice).map_err(Failure::usage)?;
    let address = listener.local_addr().map_err(Failure::harness)?;
    let directory = directory.display();
    print_text(&format!("The runs in {directory} are at http://{address}/ until Ctrl-C."))?;
    spawn(http::serve(listener, site, print_error));
    match interrupted().await {
        signal if signal.is::<Interrupted>() => Ok(0),
        error => Err(Failure::harness(error)),
    }
}
