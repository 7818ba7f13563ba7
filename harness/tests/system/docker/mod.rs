//! Tests schism in containers, and on containers as hosts, with a real Docker engine.
//!
//! The options of `docker run` are read from `docs/guides/containers.md`, so the manual is what is tested.

mod compose;
mod engine;
mod hosts;
mod inside;
mod probe;
