//! The names that one container can resolve, and the replies to its queries.

use std::net::Ipv4Addr;
use std::ops::Range;

use itertools::Itertools as _;
use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;
use simple_dns::rdata::{PTR, RData};
use simple_dns::{CLASS, Name, Packet, PacketFlag, QTYPE, RCODE, ResourceRecord, TYPE};

/// As in Docker.
const TTL_SECONDS: u32 = 600;
const HEADER_BYTES: usize = 12;
/// The counts in the header of a query without records.
const ONE_QUESTION: [u8; 8] = [0, 1, 0, 0, 0, 0, 0, 0];
const TXT_IN: [u8; 4] = [0, 16, 0, 1];

/// The containers that share a network with one container, including itself.
pub(crate) struct Zone(Vec<Host>);

struct Host {
    address: Ipv4Addr,
    names: Vec<String>,
}

impl Host {
    fn is_named(&self, name: &str) -> bool {
        self.names.iter().any(|it| it.eq_ignore_ascii_case(name))
    }

    fn reverse_name(&self) -> String {
        format!("{}.in-addr.arpa", self.address.octets().iter().rev().format("."))
    }
}

impl Zone {
    /// Parses lines in the format of `/etc/hosts`.
    pub(crate) fn parse(lines: &str) -> Zone {
        let host = |line: &str| {
            let mut words = line.split_whitespace();
            let address = words.next()?.parse().ok()?;
            Some(Host { address, names: words.map(str::to_owned).collect() })
        };
        Zone(lines.lines().filter_map(host).collect())
    }

    pub(crate) fn addresses(&self) -> Vec<Ipv4Addr> {
        self.0.iter().map(|it| it.address).collect()
    }

    pub(crate) fn names_of(&self, address: Ipv4Addr) -> &[String] {
        self.0.iter().find(|it| it.address == address).map_or(&[], |it| it.names.as_slice())
    }

    /// Whether several containers have this name.
    pub(crate) fn is_shared(&self, name: &str) -> bool {
        self.0.iter().filter(|it| it.is_named(name)).count() > 1
    }

    /// Returns the reply to `query` in at most `bytes_max` bytes, or `None` if that is malformed.
    ///
    /// Addresses are shuffled. In a fixed rotation, a client that makes two lookups for each request would always
    /// reach the same one of two replicas.
    pub(super) fn reply(
        &self,
        query: &[u8],
        bytes_max: usize,
        is_running: &dyn Fn(Ipv4Addr) -> bool,
        random: &mut ChaCha8Rng,
    ) -> Option<Vec<u8>> {
        let kind = type_and_class(query)?;
        let original = query.get(kind.clone())?;
        let mut known = query[..kind.end].to_vec();
        known[4..HEADER_BYTES].copy_from_slice(&ONE_QUESTION);
        // The parser refuses rare types and classes. They get the empty reply of a `TXT` query.
        if Packet::parse(&known).is_err() {
            known[kind.clone()].copy_from_slice(&TXT_IN);
        }
        let query = Packet::parse(&known).ok().filter(|it| !it.has_flags(PacketFlag::RESPONSE))?;
        let question = query.questions.first()?;
        let name = question.qname.to_string();
        let mut reply = Packet::new_reply(query.id());
        reply.set_flags(PacketFlag::RECURSION_DESIRED | PacketFlag::RECURSION_AVAILABLE);
        reply.questions.push(question.clone());
        *reply.rcode_mut() = RCODE::NameError;
        for host in &self.0 {
            let is_reverse = host.reverse_name().eq_ignore_ascii_case(&name);
            if !((is_reverse || host.is_named(&name)) && is_running(host.address)) {
                continue;
            }
            // After NXDOMAIN for IPv6, musl and nginx would discard the IPv4 addresses too.
            *reply.rcode_mut() = RCODE::NoError;
            let data = match (question.qtype, host.names.last()) {
                (QTYPE::TYPE(TYPE::A) | QTYPE::ANY, _) if !is_reverse => {
                    RData::A(host.address.into())
                }
                (QTYPE::TYPE(TYPE::PTR), Some(last)) if is_reverse => {
                    let own = host.names.iter().rfind(|it| !self.is_shared(it));
                    RData::PTR(PTR(Name::new_unchecked(own.unwrap_or(last))))
                }
                _ => continue,
            };
            let owner = question.qname.clone();
            reply.answers.push(ResourceRecord::new(owner, CLASS::IN, TTL_SECONDS, data));
        }
        reply.answers.shuffle(random);
        loop {
            let mut bytes = reply.build_bytes_vec_compressed().ok()?;
            if bytes.len() <= bytes_max {
                bytes.get_mut(kind)?.copy_from_slice(original);
                return Some(bytes);
            }
            reply.answers.pop()?;
            reply.set_flags(PacketFlag::TRUNCATION);
        }
    }
}

/// Returns where the first question has its type and class. Its name cannot be compressed, because none precedes it.
fn type_and_class(message: &[u8]) -> Option<Range<usize>> {
    let mut label = HEADER_BYTES;
    while *message.get(label)? != 0 {
        label += 1 + usize::from(message[label]);
    }
    Some(label + 1..label + 1 + TXT_IN.len())
}

#[cfg(test)]
mod tests {
    use simple_dns::Question;

    use super::*;
    use crate::seed::Seed;

    /// Describes the reply of a zone in which 10.0.0.4 is stopped.
    fn ask(lines: &str, name: &str, kind: TYPE) -> String {
        let mut query = Packet::new_query(7);
        let name = Name::new_unchecked(name);
        query.questions.push(Question::new(name, kind.into(), CLASS::IN.into(), false));
        let query = query.build_bytes_vec().unwrap();
        let is_running = |address: Ipv4Addr| address != Ipv4Addr::new(10, 0, 0, 4);
        let bytes = Zone::parse(lines).reply(&query, 512, &is_running, &mut Seed(1).stream("dns"));
        let bytes = bytes.unwrap();
        let reply = Packet::parse(&bytes).unwrap();
        if reply.has_flags(PacketFlag::TRUNCATION) {
            return format!("truncated to {}", reply.answers.len());
        }
        let answers = reply.answers.iter().map(|it| match &it.rdata {
            RData::A(it) => Ipv4Addr::from(it.address).to_string(),
            RData::PTR(it) => it.0.to_string(),
            other => panic!("{other:?}"),
        });
        format!("{:?} {}", reply.rcode(), answers.sorted().join(" "))
    }

    #[test]
    fn only_running_containers_have_records() {
        let zone = "10.0.0.2 my_api-1 api\n10.0.0.3 my_api-2 api\n10.0.0.4 my_api-3 api";
        for (name, kind, expected) in [
            ("API", TYPE::A, "NoError 10.0.0.2 10.0.0.3"),
            ("api", TYPE::AAAA, "NoError "),
            ("my_api-1", TYPE::A, "NoError 10.0.0.2"),
            ("my_api-3", TYPE::A, "NameError "),
            ("elsewhere.test", TYPE::A, "NameError "),
            ("3.0.0.10.in-addr.arpa", TYPE::PTR, "NoError my_api-2"),
        ] {
            assert_eq!(ask(zone, name, kind), expected, "{name}");
        }
    }

    #[test]
    fn a_query_of_any_type_gets_a_reply_with_its_own_question() {
        let zone = Zone::parse("10.0.0.2 db");
        let answer = |query: &[u8]| zone.reply(query, 512, &|_| true, &mut Seed(1).stream("dns"));
        for kind in [39_u16, 44, 52, 99, 256, 65_000] {
            for (name, code) in [(b"\x02db\0", 0), (b"\x02no\0", 3)] {
                let query =
                    [&[0, 7, 1, 0][..], &ONE_QUESTION, name, &kind.to_be_bytes(), &[0, 1]].concat();
                let reply = answer(&query).unwrap();
                assert_eq!((reply[3] & 0xF, &reply[4..]), (code, &query[4..]), "type {kind}");
                assert!((0..query.len()).all(|length| answer(&query[..length]).is_none()));
            }
        }
    }

    #[test]
    fn a_long_reply_is_truncated() {
        let zone = (1..=50).map(|it| format!("10.0.1.{it} api")).join("\n");
        assert_eq!(ask(&zone, "api", TYPE::A), "truncated to 30");
    }
}
