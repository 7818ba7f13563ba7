//! Suggests the sync that would have prevented a crash state, where that is plain.

use std::path::Path;

use sandbox::disk::recording::{LossKind, Operation};

use super::explanation::Crash;

impl Crash<'_> {
    pub(super) fn repair(&self) -> Option<String> {
        let operations = &self.point.recording.operations;
        let first_loss = self.losses.first()?;
        let lost = &operations[first_loss.operation];
        let sync = sync_of(lost);
        if first_loss.operation < self.point.recording.restart_index() {
            return Some(format!(
                "{sync} during recovery: a killed process may have left it unsynced"
            ));
        }
        let is_acknowledged = self.run.position(self.point.index) > lost.position;
        let overtaking = match (self.losses, self.survivor()) {
            ([_, torn], _)
                if first_loss.kind == LossKind::Whole && torn.kind != LossKind::Whole =>
            {
                Some(torn.operation)
            }
            ([_], Some(it))
                if operations[it].removes_name() && operations[it].position == lost.position =>
            {
                Some(it)
            }
            ([_], _)
                if first_loss.kind == LossKind::Hole
                    && lost.written().is_some()
                    && !is_acknowledged =>
            {
                return Some(format!(
                    "let recovery detect zeros in the unsynced end of `{}`, for example by a checksum, and discard that end",
                    lost.path().escape_debug()
                ));
            }
            // No sync makes a write atomic.
            ([_], survivor) if first_loss.kind == LossKind::Whole => {
                survivor.filter(|_| !is_acknowledged)
            }
            _ => return None,
        };
        let deadline = match overtaking {
            Some(index) => format!("#{index} {}", operations[index]),
            None if is_acknowledged => {
                "anything that depends on it is acknowledged or written".to_owned()
            }
            None => return None,
        };
        Some(format!("{sync} after #{} {lost}, before {deadline}", first_loss.operation))
    }
}

fn sync_of(operation: &Operation) -> String {
    if !operation.changes_names() {
        return format!("sync `{}`", operation.path().escape_debug());
    }
    let parent = Path::new(operation.new_path()).parent().and_then(Path::to_str);
    format!(
        "sync the directory `{}`",
        parent.filter(|it| !it.is_empty()).unwrap_or(".").escape_debug()
    )
}
