//! The options for TLS and passwords of commands that connect to a store, and `schism store hash-password`.

use std::fs::File;
use std::io::{self, BufRead, BufReader, IsTerminal, Read};
use std::num::NonZeroU32;
use std::os::unix::ffi::OsStringExt;
use std::path::PathBuf;

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use clap::error::ContextKind;
use resp::{Address, ConnectOptions, Endpoint};
use store::config::PasswordHash;

use crate::host::host;
use crate::{Failure, bail_usage};

/// The environment variable with the password. There is no such option, because other users can read arguments.
pub const PASSWORD_VARIABLE: &str = "SCHISM_PASSWORD";
/// Well below the size limit of a request before the login.
const PASSWORD_BYTES_MAX: usize = 1024;

#[derive(Debug, Default, PartialEq, Args)]
#[expect(missing_docs, reason = "clap would show a doc comment in the help of commands")]
pub struct AccessArguments {
    /// Connect with TLS, and trust the CAs in this PEM file
    #[arg(long, value_name = "FILE")]
    tls_ca: Option<PathBuf>,
    /// Log in as this user instead of `default`
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// File whose first line is the password; if omitted, the variable SCHISM_PASSWORD is used
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
}

impl AccessArguments {
    /// Returns the files that the options name.
    pub fn files(&self) -> impl Iterator<Item = &PathBuf> {
        self.tls_ca.iter().chain(&self.password_file)
    }

    /// Reads the CAs and the password.
    pub fn options(&self) -> Result<ConnectOptions> {
        let mut options = ConnectOptions::default();
        if let Some(ca) = &self.tls_ca {
            options = options.with_tls(ca)?;
        }
        let password = match &self.password_file {
            Some(path) => {
                let failed = || format!("failed to read a password from {}", path.display());
                read_password(&mut File::open(path).with_context(failed)?).with_context(failed)?
            }
            None => std::env::var_os(PASSWORD_VARIABLE).unwrap_or_default().into_vec(),
        };
        match self.user.as_deref() {
            user if !password.is_empty() => {
                Ok(options.with_login(user.unwrap_or("default"), &password))
            }
            Some(_) => bail!("--user needs --password-file or {PASSWORD_VARIABLE}"),
            None => Ok(options),
        }
    }
}

#[derive(Debug, Args)]
pub(crate) struct ServerArguments {
    /// Client address of any live member, as HOST:PORT
    #[arg(value_name = "ADDRESS")]
    address: Address,
    #[command(flatten)]
    pub(crate) access: AccessArguments,
}

impl ServerArguments {
    pub(crate) fn endpoint(&self) -> Result<Endpoint> {
        Ok(self.access.options()?.endpoint(self.address.clone()))
    }
}

/// Whether `error` would quote an address such as `redis://user:password@host`.
pub fn has_credentials(error: &clap::Error) -> bool {
    let has = |kind, part| error.get(kind).is_some_and(|it| it.to_string().contains(part));
    has(ContextKind::InvalidArg, "ADDRESS") && has(ContextKind::InvalidValue, "@")
}

/// Arguments of `schism store hash-password`
#[derive(Debug, Args)]
pub(crate) struct HashArguments {
    /// Iterations of PBKDF2; more of them slow down guessing, and the first login after a node starts
    #[arg(long, value_name = "COUNT", default_value = "600000")]
    iterations: NonZeroU32,
}

/// Prints the hash of the first line of standard input.
pub(crate) fn hash_password(arguments: &HashArguments) -> Result<u8, Failure> {
    if io::stdin().is_terminal() {
        bail_usage!(
            "a terminal would show the password: redirect standard input from a file or pipe"
        );
    }
    let password = read_password(&mut io::stdin()).map_err(Failure::usage)?;
    let hash = PasswordHash::new(&password, arguments.iterations).map_err(Failure::harness)?;
    host().print(&hash.to_string())?;
    Ok(0)
}

fn read_password(input: &mut dyn Read) -> Result<Vec<u8>> {
    let mut line = Vec::new();
    BufReader::new(decoding::decode(input).take(2 * PASSWORD_BYTES_MAX as u64))
        .read_until(b'\n', &mut line)?;
    line.pop_if(|byte| *byte == b'\n');
    line.pop_if(|byte| *byte == b'\r');
    let is_valid = (1..=PASSWORD_BYTES_MAX).contains(&line.len());
    ensure!(is_valid, "a password must have 1 to {PASSWORD_BYTES_MAX} bytes");
    Ok(line)
}
