//! The targets (databases under test) and faults that a suite (a test definition) can name. The program supplies the
//! built-in entries through [`BuiltIns`], and library users add theirs at run time. The registry is a global, because
//! the suite parser looks names up and serde cannot pass it any context.

use std::sync::{Arc, LazyLock, PoisonError, RwLock, RwLockReadGuard};

use itertools::Itertools as _;
use workloads::Protocol;

use super::fault::FaultKind;
use super::suite::{PlantedBug, ValidationError, ValidationResult};
use super::targets::{BuiltInTarget, Description, Target, TargetSpec};

/// Builds a target from a YAML description. The second argument is the built-in target that its key `like` extends.
pub type BuildTarget =
    fn(&Description, Option<&BuiltInTarget>) -> ValidationResult<Arc<dyn Target>>;

/// Everything that suites can name.
pub struct Registry {
    /// The targets that are written in Rust. The first is the default.
    pub targets: Vec<Arc<dyn Target>>,
    /// The built-in targets that are written in YAML, such as etcd. The code calls them *ready-made*.
    pub ready_made: &'static [BuiltInTarget],
    /// Builds the targets that YAML or a Compose file describes.
    pub build_target: BuildTarget,
    /// The built-in faults. Their order affects which suite `schism explore` generates from a seed.
    pub faults: &'static [FaultKind],
    /// The deliberate bugs that a suite can switch on, to test that the checkers find them.
    pub bugs: Vec<PlantedBug>,
    /// The faults that users of the library have added.
    pub custom_faults: Vec<&'static FaultKind>,
}

/// Returns the initial [`Registry`]. A program submits exactly one with `inventory::submit!`.
pub struct BuiltIns(pub fn() -> Registry);

inventory::collect!(BuiltIns);

static REGISTRY: LazyLock<RwLock<Registry>> = LazyLock::new(|| {
    let first = inventory::iter::<BuiltIns>.into_iter().next();
    let BuiltIns(build) = first.expect("the crate `harness` is linked, and submits its built-ins");
    RwLock::new(build())
});

fn read_registry() -> RwLockReadGuard<'static, Registry> {
    REGISTRY.read().unwrap_or_else(PoisonError::into_inner)
}

fn name_of(target: &dyn Target) -> String {
    target.describe(/* node names */ &["n1".to_owned()]).name
}

/// Adds a target that is written in Rust. Some ready-made targets use a subprocess or the S3 protocol as their client.
/// The new target may take the name of such a target, and then replaces it.
///
/// *Panics* if any other target has its name, or if the target has no port.
pub fn add_target(target: Arc<dyn Target>) {
    let info = target.describe(&["n1".to_owned()]);
    let name = &info.name;
    let may_replace = find_ready_made(name).is_some_and(|base| {
        matches!(base.description().client, Some(Protocol::Command(_) | Protocol::S3))
    });
    assert!(may_replace || !target_names().contains(name), "there is a target `{name}` already");
    assert!(!info.ports.is_empty(), "the target `{name}` must have a port for clients");
    REGISTRY.write().unwrap_or_else(PoisonError::into_inner).targets.push(target);
}

fn rust_targets() -> Vec<Arc<dyn Target>> {
    read_registry().targets.clone()
}

fn rust_target(name: &str) -> Option<Arc<dyn Target>> {
    rust_targets().into_iter().find(|target| name_of(&**target) == name)
}

/// Returns the built-in targets that are written in YAML.
pub fn ready_made_targets() -> &'static [BuiltInTarget] {
    read_registry().ready_made
}

/// Returns the YAML target of this name, unless a Rust target has replaced it.
pub fn find_ready_made(name: &str) -> Option<&'static BuiltInTarget> {
    ready_made_targets().iter().find(|target| target.name == name && rust_target(name).is_none())
}

/// Returns the names of all targets.
pub fn target_names() -> Vec<String> {
    let in_rust = rust_targets().into_iter().map(|target| name_of(&*target));
    in_rust
        .chain(ready_made_targets().iter().map(|target| target.name.to_owned()))
        .unique()
        .collect()
}

/// Returns the target that a suite's `cluster.target` selects, or the default target if the key is absent.
pub fn resolve_target(spec: Option<&TargetSpec>) -> ValidationResult<Arc<dyn Target>> {
    let Some(spec) = spec else { return Ok(rust_targets().swap_remove(0)) };
    let (description, build_target) = (spec.description(), read_registry().build_target);
    let Some(name) = description.like.as_ref().filter(|_| description.compose.is_none()) else {
        return build_target(&description, /* base */ None);
    };
    if let Some(base) = find_ready_made(name) {
        return build_target(&description, Some(base));
    }
    let Some(target) = rust_target(name) else {
        let message =
            format!("there is no target `{name}`; there are {}", target_names().join(", "));
        let is_named = matches!(spec, TargetSpec::Named(_));
        let key = if is_named { "cluster.target" } else { "cluster.target.like" };
        return Err(ValidationError::new(key, message));
    };
    // A suite may set only these four keys for a Rust target. To detect others, compare with a copy that lacks them.
    let Description { program, build, actions, fail_on_log, .. } = description.clone();
    if description
        != (Description { program, build, fail_on_log, actions, ..Description::like(name) })
    {
        let message = format!(
            "{name} is not defined in YAML, so only its `program`, `build`, `actions` and `fail-on-log` can be set"
        );
        return Err(ValidationError::new("cluster.target", message));
    }
    Ok(target)
}

/// Adds a fault. Adding it again has no effect.
///
/// *Panics* if another fault has its name.
pub fn add_fault(kind: FaultKind) {
    let (name, type_id) = (kind.info.name, kind.type_id);
    let mut registry = REGISTRY.write().unwrap_or_else(PoisonError::into_inner);
    let mut known = registry.faults.iter().chain(registry.custom_faults.iter().copied());
    match known.find(|kind| kind.info.name == name) {
        Some(owner) => assert!(owner.type_id == type_id, "another fault is already named `{name}`"),
        None => registry.custom_faults.push(Box::leak(Box::new(kind))),
    }
}

/// Returns the faults that the program submitted, without custom ones.
pub fn built_in_faults() -> &'static [FaultKind] {
    read_registry().faults
}

/// Returns the built-in faults, then the custom ones.
pub fn faults() -> impl Iterator<Item = &'static FaultKind> {
    let custom = read_registry().custom_faults.clone();
    built_in_faults().iter().chain(custom)
}

/// Returns the built-in or custom fault with this name.
pub fn find_fault(name: &str) -> Option<&'static FaultKind> {
    faults().find(|kind| kind.info.name == name)
}

/// Returns the bugs that suites can plant.
pub fn bugs() -> Vec<PlantedBug> {
    read_registry().bugs.clone()
}
