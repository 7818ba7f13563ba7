//! Replays a crash state: the data files that `schism crash-points` saved after a simulated crash. The program under
//! test recovers from a copy of them, and its failure (the symptom) is compared with the saved symptom.

use batch::executor::Executor;
use checker::{Finding, Reason};
use crash::{SavedCause, SavedState, SubjectSpec, Symptom, SymptomKind};
use store_cli::Failure;

use crate::options::RecordedRun;
use crate::options::crash_sandbox::{classify_error, enter_sandbox};
use crate::options::reproduction::parse_saved_plan;
use crate::output::{print_error, print_text, style};

/// Error fragments that mean that a program or its script was not executable (exit code 126) or not found (127).
const START_FAILURE_MESSAGES: [&str; 6] = [
    "exit status: 126",
    "exit status: 127",
    "with code 126",
    "with code 127",
    "sh: 0: cannot open",
    "python3: can't open file",
];

/// Starts the program on a fresh copy of the state, up to `times` times, and stops at the first failure. A symptom of
/// the kind `Detected` is no failure: the program has correctly reported that its data is corrupted.
pub(crate) fn replay_crash_state(
    recorded: &RecordedRun,
    state: &SavedState,
    times: u16,
) -> Result<Finding, Failure> {
    let dir_guard = recorded.enter_working_dir()?; // Enters where the state was made, or its bundle, if possible.
    if dir_guard.is_none() {
        print_error("note: the state was moved, so its commands run in the current directory");
    }
    // The program under test is either a server that a saved plan describes, or plain shell commands.
    let plan = match &state.subject {
        SubjectSpec::Server(plan) => Some(parse_saved_plan(plan)?),
        SubjectSpec::Commands(..) => None,
    };
    enter_sandbox(plan.as_ref())?;
    let (jobs, time_limit, run_options) = (None, None, ""); // The default job count, no limit, no extra options.
    let executor = Executor::new(jobs, time_limit, run_options).map_err(Failure::harness)?;
    let original = SavedCause::read(&recorded.path); // The failure that `schism crash-points` saved with this state.
    for _ in 0..times {
        // `check` runs the program on a copy of the state, and returns `None` if it recovers.
        let Some(mut symptom) = state.check(&recorded.path, &executor).map_err(classify_error)?
        else {
            continue;
        };
        let result = style().wrap("Result  ", &symptom.summary);
        print_text(format!("{}\n{result}", symptom.detail).trim())?;
        if symptom.kind != SymptomKind::Detected {
            compare_with_saved(&mut symptom, &original)?;
            return Ok(original.finding(&Some(symptom)));
        }
    }
    Ok(original.finding(/* symptom */ &None)) // Without a symptom, the finding says that the program has recovered.
}

/// Prints the saved symptom if the new one differs. If the program cannot even be executed now, but could be then, the
/// replay proves nothing, so `symptom` is changed to undecided.
fn compare_with_saved(symptom: &mut Symptom, original: &SavedCause) -> Result<(), Failure> {
    if original.has_symptom(symptom) {
        return Ok(());
    }
    let saved = original.symptom().summary;
    if START_FAILURE_MESSAGES
        .iter()
        .any(|error| symptom.summary.contains(error) && !saved.contains(error))
    {
        symptom.kind = SymptomKind::Undecided(Reason::UnreliableCheck);
    }
    print_text(style().wrap("Before  ", &saved).trim_end())
}
