//! Faults that other crates define.
//!
//! Suites and plans keep the options of such a fault as plain data, so replay and shrink need
//! nothing from it. Each injection parses them into a new value of the fault's type.

mod options;

use std::any::TypeId;
use std::net::SocketAddr;

use anyhow::{Context as _, anyhow};
use itertools::Itertools as _;
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use self::options::Options;
use super::prelude::*;
use super::registry::{self, Registered};
use crate::cluster::Cluster;

/// A fault of your own. Suites can name it after [`register`].
///
/// The struct's fields are the fault's options; mark state with `#[serde(skip)]`. Schism handles the
/// keys `every`, `at`, `after-operations`, `lasting`, `nodes` and `at-once`, and plans no kill or
/// pause of the chosen nodes meanwhile.
///
/// One of the two methods must return [`Evidence::effect`], or the run is `Unknown`. An error, or a
/// call that exceeds `timeouts.startup`, is a harness failure and ends the run without a verdict.
/// So if the server does not answer, return [`Evidence::default`]. Other faults wait during a call.
///
/// ```
/// use harness::api::{CustomFault, Evidence, Injection};
/// use tokio::net::TcpStream;
///
/// #[derive(serde::Deserialize)]
/// struct IdleClients {
///     connections: usize,
///     #[serde(skip)]
///     open: Vec<TcpStream>,
/// }
///
/// impl CustomFault for IdleClients {
///     const NAME: &str = "idle-clients";
///     const DESCRIPTION: &str = "Opens connections to a node, and sends nothing.";
///
///     async fn inject(&mut self, injection: Injection<'_>) -> anyhow::Result<Evidence> {
///         for address in injection.addresses().repeat(self.connections) {
///             self.open.extend(TcpStream::connect(address).await.ok());
///         }
///         Ok(match self.open.len() {
///             0 => Evidence::default(),
///             count => Evidence::effect("connections", count),
///         })
///     }
///
///     async fn heal(&mut self, _: Injection<'_>) -> anyhow::Result<Evidence> {
///         self.open.clear();
///         Ok(Evidence::default())
///     }
/// }
///
/// harness::api::register_fault::<IdleClients>();
/// let suite = harness::api::Suite::parse("idle.yaml", "
///     suite: idle
///     cluster: { nodes: 3, target: etcd }
///     workloads: [{ workload: { register: {} }, clients: 3 }]
///     phases: { warm-up: 1s, faults: 10s, recovery: 1s, quiesce: 10s }
///     faults:
///       - idle-clients: { connections: 100, nodes: leader, every: 2s, lasting: 1s }
/// ")?;
/// assert_eq!(suite.faults[0].kind(), "idle-clients");
/// # anyhow::Ok(())
/// ```
pub trait CustomFault: DeserializeOwned + Send + 'static {
    /// The name in suites and reports: lowercase letters, digits and `-`.
    const NAME: &str;
    /// The text for `schism faults` and the schema.
    const DESCRIPTION: &str;
    /// What the target must support.
    const REQUIRES: &[Capability] = &[];
    /// Whether the fault calls [`partition`](crate::cluster::Links::partition), which needs a packet filter.
    const CUTS_LINKS: bool = false;

    /// Begins the fault. If none of the chosen nodes is running, neither method is called.
    fn inject(&mut self, injection: Injection<'_>)
    -> impl Future<Output = Result<Evidence>> + Send;

    /// Ends the fault, also after an error of `inject`. Schism then restores the links that the
    /// fault has cut or impaired, and waits until its nodes answer.
    fn heal(&mut self, injection: Injection<'_>) -> impl Future<Output = Result<Evidence>> + Send;
}

/// One occurrence of a [`CustomFault`] in a run.
#[non_exhaustive]
pub struct Injection<'a> {
    /// The number of the fault in the plan, for [`partition`](crate::cluster::Links::partition) and [`impair`](crate::cluster::Links::impair).
    pub fault: u64,
    /// The chosen nodes that were running when the fault began.
    pub nodes: &'a [String],
    /// The cluster under test.
    pub cluster: &'a mut Cluster,
}

impl Injection<'_> {
    /// Returns the client address of each chosen node.
    pub fn addresses(&self) -> Vec<SocketAddr> {
        let all = self.cluster.addresses();
        self.nodes.iter().map(|node| all[node]).collect()
    }
}

/// Adds a [`CustomFault`] to this process. Call it at the start of `main`, because schism starts
/// the same program again for each run of a batch. Registering a type twice has no effect.
///
/// *Panics* if the name is malformed, or belongs to another fault.
pub fn register<T: CustomFault>() {
    let (name, type_id) = (T::NAME, TypeId::of::<T>());
    let is_plain = name.chars().all(|it| matches!(it, 'a'..='z' | '0'..='9' | '-'));
    assert!(
        is_plain && name.starts_with(char::is_alphabetic),
        "the fault name `{name}` must be a lowercase letter, followed by letters, digits and `-`"
    );
    let registered = registry::get_or_insert(Registered {
        name,
        requires: T::REQUIRES,
        manual: Manual { kind: name, what: T::DESCRIPTION, ..Custom::MANUAL },
        tags: if T::CUTS_LINKS { &[Tag::HoldsNodes, Tag::CutsLinks] } else { Custom::TAGS },
        custom: Some(Custom {
            type_id,
            parse: |keys, at| Ok(Box::new(options::parse::<T>(keys, at)?)),
        }),
        ..Registered::of::<Custom>()
    });
    let owner = registered.custom.as_ref().map(|custom| custom.type_id);
    assert!(owner == Some(type_id), "another fault is already named `{name}`");
}

fault_options! {
    @open
    /// The keys of a custom fault in a suite.
    pub struct CustomSpec {
        #[serde(skip)]
        pub(super) name: &'static str,
        #[serde(flatten)]
        options: Options,
    }
}

/// A custom fault in a plan.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CustomAct {
    #[serde(skip)]
    pub(super) name: &'static str,
    nodes: Vec<String>,
    #[serde(flatten)]
    options: Options,
}

affects!(CustomAct.nodes);

/// The type of a registered [`CustomFault`].
pub(super) struct Custom {
    type_id: TypeId,
    parse: fn(&Options, &[Step]) -> Parsed,
}

type Parsed = Result<Box<dyn ErasedFault>, ValidationError>;

fn parse(name: &str, options: &Options, at: &[Step]) -> Parsed {
    let custom = registry::named(name).and_then(|fault| fault.custom.as_ref());
    (custom.expect("the parser accepts only registered names").parse)(options, at)
}

impl Fault for Custom {
    type Options = CustomSpec;
    type Act = CustomAct;

    const MANUAL: Manual = Manual { kind: "", what: "", evidence: "", example: "" };
    const TAGS: &[Tag] = &[Tag::HoldsNodes];

    fn validate(spec: &CustomSpec, _: &Suite, at: &[Step]) -> Result<(), ValidationError> {
        parse(spec.name, &spec.options, at)?;
        Ok(())
    }

    fn draw(spec: &CustomSpec, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<TimedAct> {
        let (name, options) = (spec.name, spec.options.clone());
        spec.process()
            .draw_group(scene, rng, |nodes| Act::Custom(CustomAct { name, nodes, options }))
    }

    fn validate_act(act: &CustomAct, _: &Suite, at: &[Step]) -> Result<(), ValidationError> {
        parse(act.name, &act.options, at).map(drop)
    }

    fn describe(act: &CustomAct) -> String {
        let options = act.options.iter().map(|(key, value)| format!("{key}={value}"));
        act.nodes.iter().cloned().chain(options).join(" ")
    }

    fn action(act: CustomAct) -> impl Executable {
        CustomAction { act, fault: None }
    }
}

#[derive(Clone, Copy)]
enum Method {
    Inject,
    Heal,
}

/// A [`CustomFault`] as a trait object.
#[async_trait]
trait ErasedFault: Send {
    async fn call(&mut self, method: Method, injection: Injection<'_>) -> Result<Evidence>;
}

#[async_trait]
impl<T: CustomFault> ErasedFault for T {
    async fn call(&mut self, method: Method, injection: Injection<'_>) -> Result<Evidence> {
        let limit = injection.cluster.timeouts.startup();
        let (verb, result) = match method {
            Method::Inject => ("inject", timeout(limit, self.inject(injection)).await),
            Method::Heal => ("heal", timeout(limit, self.heal(injection)).await),
        };
        let result = result.context("it took longer than `timeouts.startup`").flatten();
        result.with_context(|| format!("failed to {verb} the fault `{}`", T::NAME))
    }
}

struct CustomAction {
    act: CustomAct,
    /// `None` unless the fault was injected.
    fault: Option<Box<dyn ErasedFault>>,
}

#[async_trait]
impl FaultAction for CustomAction {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        let CustomAct { name, nodes, options } = &mut self.act;
        nodes.retain(|node| cx.cluster.is_running(node));
        if nodes.is_empty() {
            cx.evidence.note("nodes", NOT_RUNNING);
            return Ok(());
        }
        let fault = parse(name, options, &[(*name).into()]).map_err(|it| anyhow!("{it}"))?;
        let injection = Injection { fault: cx.fault, nodes, cluster: cx.cluster };
        cx.evidence.merge(self.fault.insert(fault).call(Method::Inject, injection).await?);
        Ok(())
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        let Some(mut fault) = self.fault.take() else { return Ok(Healed::Over) };
        let mut nodes = self.act.nodes.clone();
        let injection = Injection { fault: cx.fault, nodes: &nodes, cluster: cx.cluster };
        let result = fault.call(Method::Heal, injection).await;
        cx.cluster.links().heal(cx.fault)?;
        cx.evidence.merge(result?);
        nodes.retain(|node| cx.cluster.is_running(node));
        Ok(if nodes.is_empty() { Healed::Over } else { Healed::Started(nodes) })
    }
}
