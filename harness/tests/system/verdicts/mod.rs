//! Tests that runs of external servers, subprocess clients and test templates get the right verdict.

mod agreement;
mod calibration;
mod elections;
mod evidence;
mod final_reads;
mod leaderless;
mod load;
pub(crate) mod own_checkers;
mod recovery;
mod servers;
mod templates;

/// Returns a shell command that reports an assertion as the Go SDK does, which truncates its file.
fn assertion(kind: &str, message: &str, condition: bool) -> String {
    let event = serde_json::json!({"antithesis_assert": {
        "assert_type": kind, "message": message, "condition": condition, "hit": true, "must_hit": true,
    }});
    format!("echo '{event}' >\"$ANTITHESIS_SDK_LOCAL_OUTPUT\"")
}
