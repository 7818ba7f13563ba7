//! Lists this node's keys for a [scan](crate::replication::scan).

use super::walk::Walk;
use super::{Replica, ReplicaError};
use crate::cluster::placement::Placement;
use crate::glob;
use crate::operation::has_expired;
use crate::peer::message::{Answer, ScanGap, ScanPage, ScanRequest, ScannedKey};
use crate::replication::merkle::Bucket;
use crate::replication::version::Encoded;

/// A page ends with the bucket that brings a keyspace to this many bytes, because requests wait for it.
const PAGE_BYTES: usize = 512 << 10;

impl Replica {
    pub(crate) fn answer_scan(&self, request: &ScanRequest) -> Answer {
        self.scan(request).map_or_else(|error| Answer::refused(error.to_string()), Answer::Scan)
    }

    fn scan(&self, request: &ScanRequest) -> Result<ScanPage, ReplicaError> {
        let (first, mut last) = (Bucket(request.first_bucket as u16), Bucket(u16::MAX));
        let placement = self.placement.now();
        // Must come first: the node may finish catching up after it has listed the keys.
        let early_gaps = (!self.is_complete()).then(|| self.gaps(&placement, first, last));
        let (lost_ranges, loss_count) = self.lost_ranges();
        let mut keys = Vec::new();
        for keyspace in &request.keyspaces {
            last = self.scan_buckets(request, keyspace, (first, last), &mut keys)?;
        }
        keys.retain(|it| Bucket::of(&it.key) <= last);
        if self.lost_ranges().1 != loss_count {
            return Err(ReplicaError::Lost);
        }
        let mut gaps = early_gaps.unwrap_or_else(|| self.gaps(&placement, first, last));
        let unrepairable = &lost_ranges & &self.remaining_losses().unrepairable;
        for (ranges, error) in
            [(unrepairable, ReplicaError::Unrepairable), (lost_ranges, ReplicaError::Lost)]
        {
            gaps.extend(self.bucket_runs(&ranges).into_iter().map(|run| ScanGap {
                keyspace: run.keyspace.to_string(),
                first: run.buckets.start().start().0,
                last: run.buckets.end().end().0,
                error: error.to_string(),
            }));
        }
        Ok(ScanPage { last_bucket: last.0.into(), keys, gaps })
    }

    /// Appends the keys of whole buckets, and returns the last of those buckets.
    fn scan_buckets(
        &self,
        request: &ScanRequest,
        keyspace: &str,
        (first, mut last): (Bucket, Bucket),
        keys: &mut Vec<ScannedKey>,
    ) -> Result<Bucket, ReplicaError> {
        let mut walk = Walk::over(&*self.shared.engine, keyspace, &(first..=last), None);
        let (mut count, mut bytes) = (0, 0);
        while let Some(records) = walk.next()? {
            for (key, record) in records {
                let bucket = Bucket::of(&key);
                if bucket > last {
                    return Ok(last);
                }
                (count, bytes) = (count + 1, bytes + key.len() + record.len());
                if count >= request.count || bytes >= PAGE_BYTES {
                    last = bucket;
                }
                if glob::matches(&request.pattern, &key) {
                    let record = Encoded::read(record)?;
                    let is_live =
                        record.has_value() && !has_expired(record.expires_ms(), request.now_ms);
                    // A read would delete an expired value under consensus, and a scan must not.
                    let exists = record.is_readable(|| 0).then_some(is_live);
                    keys.push(ScannedKey { key, digest: record.digest(), exists });
                }
            }
            if walk.skipped >= request.count as usize {
                last = walk.position().map_or(last, |bucket| bucket.min(last));
            }
            walk.end_with(last);
        }
        Ok(last)
    }

    fn gaps(&self, placement: &Placement, first: Bucket, last: Bucket) -> Vec<ScanGap> {
        let mut gaps = Vec::new();
        for (first, last) in placement.arcs(first.start(), last.end()) {
            for home in
                placement.homes_at(last).filter(|it| !it.is_mine || self.answers(it).is_err())
            {
                gaps.push(ScanGap {
                    keyspace: home.keyspace.to_string(),
                    first: first.0,
                    last: last.0,
                    error: String::new(),
                });
            }
        }
        gaps
    }
}
