//! The definite errors of each external server: those that prove that a write had no effect.
//!
//! Each table serves single operations and transactions alike. An error belongs here only if the
//! server's source or specification rules the write out. A missing entry costs an `info` in the
//! history; a wrong entry reports a correct server for an aborted read.

use crate::etcd::CallError;
use crate::request_error::RequestError;

/// The leading words of definite errors of Redis.
///
/// `ERR` alone is not definite: it is the catch-all code, which a proxy or a compatible server may
/// also use for a timeout.
const REDIS: &[&str] = &[
    // `processCommand` in `src/server.c` rejects the command before it calls it.
    "BUSY",
    "ERR unknown command",
    "ERR wrong number of arguments",
    "LOADING",
    "MASTERDOWN",
    "MISCONF",
    "NOAUTH",
    "NOPERM",
    "NOREPLICAS",
    "OOM",
    "READONLY",
    // `clusterRedirectClient` in `src/cluster.c`, which `processCommand` calls in place of the command.
    "ASK",
    "CLUSTERDOWN",
    "CROSSSLOT",
    "MOVED",
    "TRYAGAIN",
    // `execCommand` and `execCommandAbort` in `src/multi.c` discard the queued commands.
    "EXECABORT",
    // `saddCommand` in `src/t_set.c` checks the type first.
    "WRONGTYPE",
];

/// The messages of definite errors of etcd. Status codes cannot decide, because definite and
/// indefinite errors share them.
///
/// Two errors look definite and are not. `database space exceeded` can follow a write that was
/// applied (`server/etcdserver/apply/quota.go`), and `raft: stopped` can follow a proposal that was
/// accepted (`node.go` of etcd-io/raft).
const ETCD: &[&str] = &[
    // `Txn` in `etcdserver/apply.go` checks the revisions of all ranges before it applies any request.
    "etcdserver: mvcc: required revision has been compacted",
    "etcdserver: mvcc: required revision is a future revision",
    // `processInternalRaftRequestOnce` in `server/etcdserver/v3_server.go`, before it proposes.
    "etcdserver: too many requests",
    "etcdserver: request is too large",
    // `interceptor.go` and `key.go` in `server/etcdserver/api/v3rpc`, before the request is handled.
    "etcdserver: not capable",
    "etcdserver: rpc not supported for learner",
    "etcdserver: too many operations in txn request",
    // `raft.go` of etcd-io/raft: the proposal was neither appended nor forwarded.
    "raft proposal dropped",
];

/// The SQLSTATE codes and classes of definite errors of PostgreSQL, from
/// `src/backend/utils/errcodes.txt`. Unlike severities and messages, they are not translated.
///
/// Code 40003 means "statement completion unknown". Connection errors, cancellations, exhausted
/// resources and internal errors do not say whether they came before the commit.
const POSTGRES: &[&str] = &[
    "25006", // read-only transaction
    "25P02", // transaction has failed already
    "40000", // rolled back
    "40001", // rolled back: serialization failure
    "40002", // rolled back: constraint violation
    "40P01", // rolled back: deadlock
    "42",    // syntax error or access rule violation
    "55P03", // lock not available
];

/// The status codes of definite errors of NATS.
///
/// No error in a reply of JetStream is definite, not even with code 400: the leader can report a full
/// store or account while it applies a message that the followers store (`processJetStreamMsg` in
/// `server/stream.go` of release 2.9.10).
const NATS: &[u16] = &[
    // "No responders": `processInboundClientMsg` in `server/client.go` found no subscriber or route.
    503,
];

/// The codes of definite errors of S3.
///
/// A status of 4xx is not enough: MinIO also derives `NoSuchBucket` and `AccessDenied` from the errors
/// of its drives, when others may have stored the object (`toObjectErr` in `cmd/object-api-errors.go`).
const S3: &[&str] = &[
    // HTTP forbids a server to perform a request whose `If-Match` is false.
    "PreconditionFailed",
    // The request was not authenticated.
    "AuthorizationHeaderMalformed",
    "InvalidAccessKeyId",
    "RequestTimeTooSkewed",
    "SignatureDoesNotMatch",
];

/// Whether an error of Redis is definite. *Requires* that it is no element of a reply to `EXEC`.
pub(super) fn in_redis(error: &RequestError) -> bool {
    let RequestError::Refused(text) = error else {
        return matches!(error, RequestError::Unsent(_));
    };
    let mut rests = REDIS.iter().filter_map(|words| text.strip_prefix(words));
    rests.any(|rest| rest.is_empty() || rest.starts_with(' '))
}

pub(super) fn in_etcd(error: &CallError) -> bool {
    match error {
        CallError::Unsent(_) => true,
        CallError::Refused { message, .. } => ETCD.contains(&message.as_str()),
        CallError::Lost(_) | CallError::Garbled(_) => false,
    }
}

pub(super) fn in_postgres(error: &tokio_postgres::Error) -> bool {
    error.code().is_some_and(|state| POSTGRES.iter().any(|it| state.code().starts_with(it)))
}

pub(super) fn in_nats(status: u16) -> bool {
    NATS.contains(&status)
}

pub(super) fn in_s3(code: &str) -> bool {
    S3.contains(&code)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_etcd_error_is_definite_only_before_the_proposal() {
        for (code, message, is_definite) in [
            (8, "etcdserver: too many requests", true),
            (2, "etcdserver: too many requests", true),
            (2, "raft proposal dropped", true),
            (8, "etcdserver: mvcc: database space exceeded", false),
            (2, "raft: stopped", false),
            (9, "an error of a later release", false),
            (14, "etcdserver: leader changed", false),
            (14, "etcdserver: request timed out", false),
            (4, "context deadline exceeded", false),
        ] {
            let error = CallError::Refused { code, message: message.into() };
            assert_eq!(in_etcd(&error), is_definite, "{error}");
        }
        assert!(in_etcd(&CallError::Unsent("connection refused".into())));
        assert!(!in_etcd(&CallError::Lost("reset".into())));
        assert!(!in_etcd(&CallError::Garbled("no status".into())));
    }
}
