//! Opens a report in headless Chromium, at the widths of a laptop and of a phone, light and dark.

use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use super::Scratch;
use crate::require;

/// Chromium reads local files only, and looks up no host.
const FLAGS: &str = "--headless --disable-gpu --disable-quic --no-first-run --disable-background-networking \
    --disable-component-update --disable-sync --allow-file-access-from-files --enable-logging=stderr --dump-dom";
const NO_HOSTS: &str = "--host-resolver-rules=MAP * ~NOTFOUND";

/// Asserts that the page logs nothing, fits its window, follows the colour scheme, and has at least so many plots, all
/// with data. Call it last, because it skips the test if there is no browser.
pub(crate) fn look_at(page: &Path, plots: u64) {
    require::programs(&["chromium"]);
    for is_dark in [false, true] {
        let frames = inspect(page, is_dark);
        for (frame, width) in frames.iter().zip([1280, 390]) {
            let expected = json!({
                "width": width, "overflow": 0, "dark": is_dark, "emptyPlots": [], "deadLinks": [], "foreign": 0,
                "plots": frame["plots"].as_u64().unwrap().max(plots),
            });
            assert_eq!(*frame, expected, "{}", page.display());
        }
    }
}

/// Returns what `inspect.html` finds at each width.
fn inspect(page: &Path, is_dark: bool) -> [Value; 2] {
    let scratch = Scratch::new();
    std::fs::copy(page, scratch.path("report.html")).unwrap();
    scratch.write("inspect.html", include_str!("inspect.html"));
    let output = Command::new("chromium")
        .args(FLAGS.split_whitespace().chain([NO_HOSTS]))
        .args(nix::unistd::geteuid().is_root().then_some("--no-sandbox"))
        .arg(format!("--blink-settings=preferredColorScheme={}", u8::from(!is_dark)))
        .arg(format!("--user-data-dir={}", scratch.path("profile").display()))
        .arg(scratch.path("inspect.html"))
        .env("HOME", scratch.path(""))
        .output()
        .unwrap();
    let log = String::from_utf8_lossy(&output.stderr);
    // The findings come through the console, which shows that messages of the page would be seen, too.
    let console: Vec<&str> = log.lines().filter(|line| line.contains(":CONSOLE")).collect();
    let [findings] = console[..] else { panic!("one message must be on the console:\n{log}") };
    serde_json::from_str(findings.split("FOUND").nth(1).expect(findings)).unwrap()
}
