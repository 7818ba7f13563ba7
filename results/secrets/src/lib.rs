//! Recognizes secrets, masks them, and replaces them with references.
//!
//! ```text
//! environment, env files, Compose secrets, -detect-> known values -mask->  logs and reports
//! suites, arguments                                               -refer-> plans
//!                                                                 -find->  files that must not be altered
//! ```
//!
//! The known values belong to the process, as its environment does, so that no output can lack them.

mod detect;
mod env_file;
mod given;
mod literal;
mod needle;
mod reference;
mod registry;
mod stream;

pub use detect::{has_private_key, is_secret_file, is_secret_variable, mentions_secret};
pub use given::{
    add_arguments, add_document, add_malformed_yaml, add_yaml_file, for_child, take_inherited,
};
pub use reference::{
    Reference, insert_references, references, resolve_references, with_references,
};
pub use registry::{
    add_env_file, add_public_name, add_secret, add_secret_file, add_service_variable, find,
    interpolate, mask,
};
pub use stream::{Masked, find_in_file, mask_file};
