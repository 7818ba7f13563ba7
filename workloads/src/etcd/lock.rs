//! Requests to etcd's lease and lock services.
//!
//! A contender for the lock `NAME` is the key `NAME/LEASE`, and the oldest such key holds the lock. Its
//! creation revision is the fencing token. The lock service does not return that, so the client creates
//! the key itself, and the service adopts it.

use prost::Message;

use super::messages::{Answered, ResponseHeader};
use super::{CallError, EtcdClient};

/// The gRPC status for a lease that has expired.
const NOT_FOUND: u32 = 5;

#[derive(Clone, PartialEq, Message)]
struct GrantRequest {
    #[prost(int64, tag = "1")]
    seconds: i64,
    #[prost(int64, tag = "2")]
    lease: i64,
}

#[derive(Clone, PartialEq, Message)]
struct LeaseRequest {
    #[prost(int64, tag = "1")]
    lease: i64,
}

#[derive(Clone, PartialEq, Message)]
struct KeepAliveResponse {
    /// 0: the lease has expired.
    #[prost(int64, tag = "3")]
    seconds: i64,
}

#[derive(Clone, PartialEq, Message)]
struct LeasedPutRequest {
    #[prost(string, tag = "1")]
    key: String,
    #[prost(int64, tag = "3")]
    lease: i64,
}

#[derive(Clone, PartialEq, Message)]
struct PutResponse {
    #[prost(message, optional, tag = "1")]
    header: Option<ResponseHeader>,
}

#[derive(Clone, PartialEq, Message)]
struct LockRequest {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(int64, tag = "2")]
    lease: i64,
}

impl EtcdClient {
    /// Creates `lease`, waits for the lock, and returns its fencing token.
    pub(crate) async fn lock(
        &mut self,
        name: &str,
        lease: i64,
        seconds: i64,
    ) -> Result<i64, CallError> {
        let grant = GrantRequest { seconds, lease };
        let Answered {} = self.0.call("/etcdserverpb.Lease/LeaseGrant", &grant).await?;
        let put = LeasedPutRequest { key: format!("{name}/{lease:x}"), lease };
        let PutResponse { header } = self.0.call("/etcdserverpb.KV/Put", &put).await?;
        let lock = LockRequest { name: name.to_owned(), lease };
        let Answered {} = self.0.call("/v3lockpb.Lock/Lock", &lock).await?;
        header.map(|it| it.revision).ok_or_else(|| CallError::Garbled("no header".into()))
    }

    /// Restarts `lease`, and returns whether it still existed.
    pub(crate) async fn renew(&mut self, lease: i64) -> Result<bool, CallError> {
        let KeepAliveResponse { seconds } =
            self.0.call("/etcdserverpb.Lease/LeaseKeepAlive", &LeaseRequest { lease }).await?;
        Ok(seconds > 0)
    }

    /// Ends `lease`, which releases its lock, and returns whether it still existed.
    pub(crate) async fn revoke(&mut self, lease: i64) -> Result<bool, CallError> {
        match self.0.call("/etcdserverpb.Lease/LeaseRevoke", &LeaseRequest { lease }).await {
            Ok(Answered {}) => Ok(true),
            Err(CallError::Refused { code: NOT_FOUND, .. }) => Ok(false),
            Err(error) => Err(error),
        }
    }
}
