//! Tests whole runs: their verdicts, their measurements, and what they leave behind.

mod killed;
mod latency;
mod record_and_judge;
mod verdicts;
