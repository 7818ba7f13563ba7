//! Lets other crates define faults, through the trait [`CustomFault`].
//!
//! Suites and plans keep the options of such a fault as plain data. Replaying or minimizing a plan therefore needs no
//! extra code from the fault's author. Each injection parses the options into a new value of the fault's type.

mod options;

use std::marker::PhantomData;
use std::net::SocketAddr;

use anyhow::Context as _;
use cluster::Cluster;
use itertools::Itertools as _;
use plan::registry;
use run::nemesis::fault::kind;
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use self::options::Options;
use super::prelude::*;

/// A fault of your own. Suites can name it after [`register`].
///
/// The struct's fields are the fault's options in a suite; mark other fields with `#[serde(skip)]`. Schism itself
/// handles the keys `every`, `at`, `after-operations`, `lasting`, `nodes` and `at-once`. It plans no kill or pause of
/// the chosen nodes while the fault is active.
///
/// `inject` or `heal` must return [`Evidence::effect`] as proof of an effect, or the verdict is `Unknown`. If either
/// fails or exceeds `timeouts.startup`, the run ends without a verdict. So if the server does not answer, return
/// [`Evidence::default`] instead of an error. No other fault begins or ends while one of these methods runs.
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
    /// Whether the fault calls [`partition`](cluster::Links::partition), which needs a packet filter.
    const CUTS_LINKS: bool = false;

    /// Begins the fault. If none of the chosen nodes is running, schism calls neither this nor `heal`.
    fn inject(&mut self, injection: Injection<'_>)
    -> impl Future<Output = Result<Evidence>> + Send;

    /// Ends the fault, also after an error of `inject`. Schism then restores the links that the
    /// fault has partitioned or impaired, and waits until its nodes answer.
    fn heal(&mut self, injection: Injection<'_>) -> impl Future<Output = Result<Evidence>> + Send;
}

/// One occurrence of a [`CustomFault`] in a run.
#[non_exhaustive]
pub struct Injection<'a> {
    /// The fault's id. Pass it to [`partition`](cluster::Links::partition) and [`impair`](cluster::Links::impair).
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
    let name = T::NAME;
    let is_plain = name.chars().all(|c| matches!(c, 'a'..='z' | '0'..='9' | '-'));
    assert!(
        is_plain && name.starts_with(char::is_alphabetic),
        "the fault name `{name}` must be a lowercase letter, followed by letters, digits and `-`"
    );
    registry::add_fault(kind::<Custom<T>>());
}

// `@open` accepts unknown keys, which are the custom fault's own options.
fault_options! {
    @open
    /// The keys of a custom fault in a suite.
    pub struct CustomSpec {
        #[serde(flatten)]
        options: Options,
    }
}

/// One planned injection (an *act*) of a custom fault: its nodes and its unparsed options.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct CustomAct {
    nodes: Vec<String>,
    #[serde(flatten)]
    options: Options,
}

impl_affected!(CustomAct.nodes);

/// Adapts a [`CustomFault`] to the internal trait [`Fault`].
struct Custom<T>(PhantomData<T>);

impl<T: CustomFault> Fault for Custom<T> {
    type Options = CustomSpec;
    type Act = CustomAct;
    type Nemesis = CustomNemesis<T>;

    const INFO: FaultInfo = FaultInfo {
        name: T::NAME,
        about: T::DESCRIPTION,
        requires: T::REQUIRES,
        tags: if T::CUTS_LINKS {
            &[FaultTag::ReservesNodes, FaultTag::CutsLinks]
        } else {
            &[FaultTag::ReservesNodes]
        },
        ..FaultInfo::DEFAULT
    };

    fn validate(spec: &CustomSpec, _: &Suite, path: &[PathSegment]) -> ValidationResult {
        options::parse::<T>(&spec.options, path).map(drop)
    }

    fn draw(spec: &CustomSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        spec.common()
            .draw_group_act(cx, rng, |nodes| CustomAct { nodes, options: spec.options.clone() })
    }

    fn validate_act(act: &CustomAct, _: &Suite, path: &[PathSegment]) -> ValidationResult {
        options::parse::<T>(&act.options, path).map(drop)
    }

    fn describe_act(act: &CustomAct) -> ActInfo {
        let options = act.options.iter().map(|(key, value)| format!("{key}={value}"));
        ActInfo::new(act, act.nodes.iter().cloned().chain(options).join(" "))
    }

    fn nemesis(act: CustomAct) -> CustomNemesis<T> {
        CustomNemesis { act, fault: None }
    }
}

struct CustomNemesis<T> {
    act: CustomAct,
    /// `None` unless the fault was injected.
    fault: Option<T>,
}

impl<T: CustomFault> CustomNemesis<T> {
    /// Awaits a `call` of the user's method `verb` for at most `limit`.
    async fn with_timeout(
        verb: &str,
        limit: Duration,
        call: impl Future<Output = Result<Evidence>>,
    ) -> Result<Evidence> {
        let result =
            timeout(limit, call).await.context("it took longer than `timeouts.startup`").flatten();
        result.with_context(|| format!("failed to {verb} the fault `{}`", T::NAME))
    }
}

#[async_trait]
impl<T: CustomFault> Nemesis for CustomNemesis<T> {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        let CustomAct { nodes, options } = &mut self.act;
        nodes.retain(|node| cx.cluster.is_running(node));
        if nodes.is_empty() {
            cx.evidence.note("nodes", NOT_RUNNING);
            return Ok(());
        }
        let fault = options::parse(options, &[T::NAME.into()]).map_err(anyhow::Error::msg)?;
        let limit = cx.cluster.timeouts.startup();
        let injection = Injection { fault: cx.fault, nodes, cluster: cx.cluster };
        let call = self.fault.insert(fault).inject(injection);
        cx.evidence.merge(Self::with_timeout("inject", limit, call).await?);
        Ok(())
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        let Some(mut fault) = self.fault.take() else { return Ok(Healed::Done) };
        let mut nodes = self.act.nodes.clone();
        let limit = cx.cluster.timeouts.startup();
        let injection = Injection { fault: cx.fault, nodes: &nodes, cluster: cx.cluster };
        let result = Self::with_timeout("heal", limit, fault.heal(injection)).await;
        cx.cluster.links().heal(cx.fault)?;
        cx.evidence.merge(result?);
        nodes.retain(|node| cx.cluster.is_running(node));
        Ok(if nodes.is_empty() { Healed::Done } else { Healed::Started(nodes) })
    }
}
