//! The meaning of each built-in anomaly, in one sentence without its formal terms.

/// Returns `None` if no built-in checker reports an anomaly with this display name.
pub(crate) fn meaning(name: &str) -> Option<&'static str> {
    if let Some((first, _)) = name.split_once(" + ") {
        return meaning(first)
            .and(Some("No order of the writes agrees with what each client wrote and read."));
    }
    let find = |name: &str| MEANINGS.iter().find(|(names, _)| names.contains(&name));
    // The name of a cycle can go on with an order and a shape: `G2-item-realtime (write skew)`.
    let class = name.split(" (").next()?.trim_end_matches("-process").trim_end_matches("-realtime");
    find(name).or_else(|| find(class)).map(|(_, sentence)| *sentence)
}

#[rustfmt::skip]
const MEANINGS: &[(&[&str], &str)] = &[
    // Runs
    (&["node crash"], "A node stopped unexpectedly."),
    (&["failed assertion"], "An assertion of the test did not hold."),
    (&["failed test command"], "A test program ended with an error."),
    (&["failed recovery"], "Recovery from a crash failed."),
    (&["corrupt value"], "A node returned data that no client can have written."),
    (&["answer without a majority"], "A node answered although it could not reach a majority of the key's replicas."),
    (&["availability violation"], "During a partition, too few requests succeeded on a side that had to answer."),
    (&["convergence timeout"], "The cluster did not converge in time after the faults had ended."),
    (&["no progress after healing"], "Requests kept failing after the last fault had ended."),
    (&["post-recovery outage"], "The cluster kept refusing an operation after the faults had ended."),
    (&["no leader elected"], "A connected majority did not elect a leader in time."),
    (&["two leaders"], "Several nodes kept claiming to lead although they reached each other."),
    (&["outage"], "No request succeeded for longer than is allowed."),
    // Registers, sets and replicas
    (&["stale read"], "A read returned a state that was out of date when the read began."),
    (&["new-old inversion"], "A read returned an older state than one that had already been observed."),
    (&["lost update"], "An update took effect, but another operation acted as if it had not."),
    (&["lost acknowledged write"], "A write was acknowledged, but its effect was missing at the end."),
    (&["lost element"], "An element had been stored, but was missing later."),
    (&["aborted read", "G1a (aborted read)"], "A client saw the value of a write that was reported as failed."),
    (&["read from the future"], "A client saw a value before its write had begun."),
    (&["read of a value never written", "value never written", "garbage read"], "A client saw a value that no operation wrote."),
    (&["cas of a value never written"], "A compare-and-set matched a value that no operation wrote."),
    (&["cycle"], "Compare-and-sets matched each other's results, so none can have been first."),
    (&["incomparable reads", "incompatible order"], "Two reads returned states of which neither can have grown from the other."),
    (&["duplicated append", "duplicated element", "duplicate elements"], "A read returned an element more often than is allowed."),
    (&["reordered adds"], "A read contained the later of two adds, but not the earlier one."),
    (&["reordered appends"], "A read contradicts the order in which values were appended."),
    (&["not linearizable"], "No order of these operations explains their results and agrees with real time."),
    (&["divergent replicas"], "The replicas of a key still differed at the end."),
    (&["false sibling"], "A value was returned beside the value that had replaced it."),
    (&["resurrection"], "A deleted value came back."),
    (&["duplicate id"], "Two requests for a unique ID got the same one."),
    (&["reordered pipeline"], "Reads saw states that a pipeline's commands cannot produce in their order."),
    (&["wrong pipelined reply"], "A reply in a pipeline contradicts the commands before it."),
    // Causal order and sessions
    (&["ThinAirRead"], "A read returned a value that no write can have stored."),
    (&["CyclicCO"], "An operation depends on its own result."),
    (&["CyclicCF", "cyclic version order"], "No single order of the writes agrees with what clients saw."),
    (&["WriteCOInitRead"], "A read returned the initial value, although it causally follows a write of its key."),
    (&["WriteCORead"], "A read returned a value, although it causally follows a write that replaced it."),
    (&["no sequential order"], "No order of these operations explains their results and keeps each client's own order."),
    (&["read your writes"], "A client read a state older than its own write."),
    (&["monotonic reads"], "A client read a state older than one that it had read before."),
    (&["monotonic writes"], "A client's later write became visible without, or before, its earlier one."),
    (&["writes follow reads"], "A write became visible without, or before, a write that its client had read."),
    // Counters, queues, locks and logs
    (&["counter above its adds"], "A counter was higher than its adds allow."),
    (&["counter below its adds"], "A counter was lower than its adds allow."),
    (&["impossible sum"], "A counter had a value that no possible combination of its adds gives."),
    (&["double dequeue"], "A value was delivered more often than it was enqueued."),
    (&["reordered dequeue"], "A value overtook one that had been enqueued before it."),
    (&["lock held twice"], "A lock was granted while a client still relied on an earlier grant."),
    (&["overlapping leases"], "A lock was granted before another owner's lease had ended."),
    (&["release of an unheld lock"], "A client released a lock that it did not hold."),
    (&["duplicate fencing token"], "Two grants of a lock got the same fencing token."),
    (&["nonmonotonic fencing token"], "A later holder of a lock got a lower fencing token."),
    (&["lost record"], "A record was in the log, but polls that should have returned it did not."),
    (&["skipped record"], "A poll left out a record that another poll returned."),
    (&["duplicate record"], "One record appeared at two offsets."),
    (&["conflicting offsets"], "Two records got the same offset."),
    (&["nonmonotonic poll"], "A consumer moved backwards in the log."),
    (&["reordered sends"], "A record got a lower offset than one that existed before it was sent."),
    (&["precommitted read"], "A transaction polled its own record before it committed."),
    // Watches and revisions
    (&["missed event"], "A change was missing where it had to be reported."),
    (&["early progress notification"], "A watch reported progress past a change that it had not delivered."),
    (&["event before the start"], "A watch delivered a change from before its start revision."),
    (&["event of another key"], "A watch delivered a change of a key that it did not watch."),
    (&["nonmonotonic watch"], "A watch repeated a revision, or went back to an earlier one."),
    (&["nonmonotonic revision"], "A request got a revision that is too low for one that was already known."),
    (&["conflicting revisions"], "Responses disagree about which change belongs to which revision."),
    (&["split revision"], "The events of one revision arrived in separate responses."),
    (&["unexplained revision"], "The store reached a revision that no request can have created."),
    (&["delete missed a value"], "A delete did not find a value that existed."),
    (&["delete of an absent value"], "A delete removed a value that did not exist."),
    (&["revoked lease"], "A lease still had an effect after it was revoked."),
    (&["wrong compaction"], "A response contradicts how far the store was compacted."),
    (&["wrong future revision"], "The store was wrong about whether a revision existed yet."),
    (&["wrong count"], "A response counted the wrong number of keys."),
    (&["wrong create flag"], "An event was wrong about whether it created its key."),
    (&["wrong previous value"], "An event reported the wrong previous value of its key."),
    (&["wrong guard result"], "A transaction took the branch that its guard did not select."),
    (&["wrong read", "wrong list", "wrong historical read"], "A read did not return what the store held at its revision."),
    // Transactions and banks
    (&["G0"], "The writes of these transactions took effect in an impossible order."),
    (&["G1c"], "A transaction saw a write of a transaction that must have come after it."),
    (&["G-single"], "A transaction missed a write of a transaction that must have come before it."),
    (&["G-nonadjacent", "G2-item", "G2"], "Several transactions each missed a write of another, so that none can have run first."),
    (&["G1b (intermediate read)"], "A transaction saw a state that another transaction had only half written."),
    (&["dirty update"], "A committed write built on the write of an aborted transaction."),
    (&["future read"], "A transaction read a value that it wrote only later."),
    (&["internal read"], "A read contradicts the earlier steps of its own transaction."),
    (&["non-repeatable read"], "A transaction read a key twice, and saw different writes of others."),
    (&["phantom"], "A row appeared or vanished between two selects of one transaction."),
    (&["no version order"], "Every possible order of the writes contradicts what transactions read."),
    (&["wrong total"], "The balances in a read did not add up to the bank's total."),
    (&["negative balance"], "A read showed an account with a negative balance."),
    (&["nil balance"], "A read showed an account without a balance."),
    (&["duplicate account"], "A read listed an account twice."),
    (&["unexpected account"], "A read listed an account that should not exist."),
];
