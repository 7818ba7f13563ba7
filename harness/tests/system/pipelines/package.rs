//! A package of this build, and a web server on loopback from which pipelines download it.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::PathBuf;

use crate::workspace::{SCHISM, Workspace, expect, project};

/// The programs that make and download a package.
pub(super) const NEEDED: &[&str] = &["curl", "strip"];

pub(super) struct Package {
    workspace: Workspace,
    /// The path of the archive.
    pub(super) archive: String,
}

impl Package {
    /// Packs the binary of this build, stripped as that of a release is.
    pub(super) fn of_this_build() -> Package {
        let workspace = Workspace::new();
        expect(workspace.program("strip").args([SCHISM, "-o", "schism"]), 0);
        let archive =
            ci::package::pack(&project(""), &workspace.path("schism"), &workspace.path(""));
        Package { workspace, archive: archive.unwrap().display().to_string() }
    }

    /// Returns the directory with the binary, the archive and its checksum.
    pub(super) fn directory(&self) -> PathBuf {
        self.workspace.path("")
    }

    /// Serves the archive. Returns its URL, with a query that a shell must not interpret.
    pub(super) fn serve(&self) -> String {
        let (_, name) = self.archive.rsplit_once('/').unwrap();
        format!("{}/{name}?a=1&b=2", serve(self.directory()))
    }
}

/// Serves the files below `root` until the test ends. Returns the URL of `root`.
pub(super) fn serve(root: PathBuf) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map(Result::unwrap);
            let request: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            let path = request[0].split([' ', '?']).nth(1).unwrap().trim_start_matches('/');
            let file = Some(path)
                .filter(|it| !it.contains(".."))
                .and_then(|it| fs::read(root.join(it)).ok());
            let (status, body) = file.map_or(("404 Not Found", Vec::new()), |it| ("200 OK", it));
            write!(stream, "HTTP/1.1 {status}\r\nContent-Length: {}\r\n\r\n", body.len()).unwrap();
            stream.write_all(&body).unwrap();
        }
    });
    url
}
