//! Finds the front service of a web application: the top of the dependency graph among those that may serve HTTP.

use super::product::{PRODUCTS, Product};
use super::service::{Service, reachable};

/// The usual ports of web servers, the surest first.
const WEB_PORTS: &[u16] = &[80, 8080, 8000, 3000, 5000, 8081, 8888, 4000, 4200, 5173];
/// The usual ports of TLS, mail, DNS, debuggers, brokers and other databases.
const OTHER_PORTS: &[u16] = &[
    22, 25, 53, 443, 587, 1025, 1433, 1883, 5005, 6033, 6432, 8443, 9042, 9092, 9093, 9229, 11211,
    26257, 26379, 29092, 50051,
];

/// An application that serves HTTP.
pub struct Application {
    /// The front service.
    pub service: String,
    /// Its containers.
    pub nodes: Vec<String>,
    /// The port inside them.
    pub port: u16,
    /// The root, and the path of its health check.
    pub paths: Vec<String>,
    /// The other nodes, each after those that it uses.
    pub back_ends: Vec<String>,
}

impl Application {
    pub(super) fn find(services: &[Service<'_>]) -> Option<Application> {
        let all: Vec<&Service<'_>> = services.iter().collect();
        let mut nodes = all.clone();
        nodes.retain(|it| it.container.kind.is_node());
        let mut candidates = nodes.clone();
        candidates.retain(|it| may_be_front(it, &nodes));
        let front = *candidates.iter().rev().max_by_key(|it| {
            let is_top = !candidates.iter().any(|other| other.depends_on(it));
            let has_web_port = it.ports.iter().any(|port| WEB_PORTS.contains(port));
            (it.is_published, is_top, it.is_proxy(), depth(it, &all), has_web_port, it.is_built)
        })?;
        nodes.retain(|it| it.name() != front.name());
        nodes.sort_by_cached_key(|it| depth(it, &all));
        let port = http_port(front)?;
        let mut paths = vec!["/".to_owned()];
        paths.extend(health_url(front).filter(|it| it.0 == port && it.1 != "/").map(|it| it.1));
        Some(Application {
            service: front.name().clone(),
            nodes: front.nodes(),
            port,
            paths,
            back_ends: nodes.iter().flat_map(|it| it.nodes()).collect(),
        })
    }
}

/// Counts the services that `service` needs, itself included: by `depends_on` alone, and also by its configuration.
fn depth<'a>(service: &Service<'a>, all: &[&Service<'a>]) -> [usize; 2] {
    let declared = reachable(service, all, &|one, other| one.depends_on(other));
    let configured =
        reachable(service, all, &|one, other| one.depends_on(other) || one.mentions(other));
    [declared.len(), configured.len()]
}

fn may_be_front(service: &Service<'_>, nodes: &[&Service<'_>]) -> bool {
    let Some(port) = http_port(service).filter(|_| Product::of(service).is_none()) else {
        return false;
    };
    if service.is_called("mailhog mailpit maildev mailcatcher sentinel kafka redpanda logstash")
        && !service.is_built
    {
        return false;
    }
    let others = || nodes.iter().filter(|it| it.name() != service.name());
    // A load balancer with only databases behind it forwards their protocol.
    let has_only_databases = others().any(|it| Product::of(it).is_some())
        && others().all(|it| Product::of(it).is_some() || it.is_proxy());
    if service.is_proxy()
        && has_only_databases
        && (port != 80 || service.is_called("haproxy"))
        && !service.is_built
    {
        return false;
    }
    if service.ports.iter().any(|it| is_database_port(*it)) && !WEB_PORTS.contains(&port) {
        return false;
    }
    // On an unusual port, numbered peers are more likely a cluster with its own protocol.
    let has_back_end = others().any(|it| service.depends_on(it) || service.mentions(it));
    WEB_PORTS.contains(&port)
        || !others().any(|it| it.is_numbered_like(service))
            && (has_back_end || health_url(service).is_some())
}

fn is_database_port(port: u16) -> bool {
    PRODUCTS.iter().any(|it| it.port == port && it.has_own_port())
}

fn http_port(service: &Service<'_>) -> Option<u16> {
    let usual = WEB_PORTS.iter().find(|it| service.ports.contains(it));
    let other =
        service.ports.iter().find(|it| !OTHER_PORTS.contains(it) && !is_database_port(**it));
    usual.or(other).copied().or_else(|| Some(health_url(service)?.0))
}

/// Returns the port and path that its health check requests from itself.
fn health_url(service: &Service<'_>) -> Option<(u16, String)> {
    let test = service.container.healthcheck.join(" ");
    let url = test.split_once("http://")?.1.split([' ', '"', '\'', ')', ';', '|', '\n']).next()?;
    let (authority, path) = url.split_once('/').unwrap_or((url, ""));
    let (host, port) = authority.split_once(':').unwrap_or((authority, "80"));
    let is_own = ["localhost", "127.0.0.1", "0.0.0.0", service.name().as_str()].contains(&host);
    // A query may hold a token.
    let path = path.split('?').next().filter(|it| is_own && !it.contains('$'))?;
    Some((port.parse().ok()?, format!("/{path}")))
}
