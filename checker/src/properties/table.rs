//! The table of properties. [`Property`](super::Property) and `workloads::Property` are generated from it.
//!
//! A row has a variant, its [`Definition`](super::definition::Definition), and a closure that builds
//! its checker from a [`Context`](super::definition::Context). Isolation levels share one definition,
//! and take their names from [`Level`](crate::Level).

/// Passes the table to the macro `$view`. The first group has the properties of workloads on single
/// keys. Append to it, because its order is that of `workloads::Property`, which implements `Ord`.
#[doc(hidden)]
#[macro_export]
macro_rules! property_table {
    ($view:ident) => {
        $view! { [
            /// Every operation takes effect at one moment between its invocation and its completion.
            #[default]
            Linearizability: named("linearizability").alias("linearizable").certified()
                .ordered_by(Order::Linearization)
                .on(&["register", "cas-register", "set", "counter", "unique-ids", "custom"]),
                |cx| Box::new(cx.terms.linearizability(cx.keyspace));
            /// A read returns what was acknowledged before it began, or something newer.
            StaleReads: named("stale-reads").on(&["register", "mv-register", "set", "custom"]),
                |cx| Box::new(StaleReads::new(cx.keyspace).with_conflicts(cx.terms.conflicts));
            /// Every acknowledged write is still on the replicas at the end, unless a later write
            /// replaced it.
            LostWrites: named("lost-writes")
                .on(&["register", "mv-register", "set", "transactions"]),
                |cx| Box::new(LostWrites::new(cx.keyspace).with_replicas(cx.replicas)
                    .with_conflicts(cx.terms.conflicts));
            /// Deleted values do not come back.
            Resurrection: named("resurrection").on(&["register", "mv-register"]),
                |cx| Box::new(Resurrection::new(cx.keyspace).with_replicas(cx.replicas)
                    .with_conflicts(cx.terms.conflicts));
            /// Values that are returned together are concurrent.
            FalseSiblings: named("false-siblings").on(&["mv-register"]),
                |cx| Box::new(FalseSiblings::new(cx.keyspace));
            /// All replicas hold the same data at the end.
            Convergence: named("convergence")
                .on(&["register", "mv-register", "set", "cas-register"]),
                |cx| Box::new(Convergence::new(cx.keyspace).with_replicas(cx.replicas));
            /// During a partition, the side with a majority of a key's replicas answers, and no other.
            MajorityAvailability: named("majority-availability").deadline()
                .on(&["register", "mv-register", "set"]),
                |cx| Box::new(Availability::majority(cx.keyspace).with_replicas(cx.replicas));
            /// During a partition, every side answers.
            TotalAvailability: named("total-availability").deadline()
                .on(&["register", "mv-register", "set", "cas-register", "custom"]),
                |cx| Box::new(Availability::total(cx.keyspace));
            /// Operations are answered again after the last fault has healed.
            Liveness: named("liveness").deadline().certified(),
                |cx| Box::new(Liveness::new(cx.keyspace, PROGRESS_WITHIN));
            /// Clients are never without an answer for longer than two seconds.
            Uninterrupted: named("uninterrupted").deadline(),
                |cx| Box::new(Uninterrupted::new(cx.keyspace, OUTAGE_MAX));
            /// Each key has one order of its operations that agrees with the order of every process.
            Sequential: named("sequential").certified().ordered_by(Order::Process)
                .on(&["register", "custom"]),
                |cx| Box::new(Sequential::new(cx.keyspace).of_each_key().within(cx.budget));
            /// A process that sees a write also sees every write that causally precedes it.
            Causal: named("causal").certified().ordered_by(Order::Process)
                .on(&["register", "custom"]),
                |cx| Box::new(Causal::new(cx.keyspace).within(cx.budget));
            /// The session guarantees: read your writes, monotonic reads, monotonic writes, writes
            /// follow reads.
            Sessions: named("sessions").certified().ordered_by(Order::Process)
                .on(&["register", "custom"]),
                |cx| Box::new(Sessions::new(cx.keyspace).within(cx.budget));
            /// Elements that were added to a set stay in it: Jepsen's `set-full`.
            Set: named("set").certified().on(&["set", "custom"]),
                |cx| Box::new(SetFull::new(cx.keyspace));
            /// How far reads were behind: a measurement, not a verdict.
            Staleness: named("staleness").measurement().on(&["register", "custom"]),
                |cx| match cx.terms.quorum {
                    Some(quorum) => Box::new(Staleness::new(cx.keyspace).expecting(quorum)),
                    None => Box::new(Staleness::new(cx.keyspace)),
                };
            /// How many operations were answered under each fault: a measurement, not a verdict.
            Service: named("service").measurement(),
                |cx| Box::new(Service::new(cx.keyspace));
            /// Each record of a log has one offset, and polls return the records in order and without gaps.
            Log: named("log").on(&["log"]),
                |cx| Box::new(objects::log::Log { keyspace: cx.keyspace });
            /// Each read of a counter includes all earlier adds, and otherwise only whole adds that
            /// may have happened.
            Counter: named("counter").on(&["counter"]),
                |cx| Box::new(cx.per_key(objects::counter::check));
            /// A queue delivers every acknowledged value, and only values that were enqueued.
            AtLeastOnce: named("at-least-once").on(&["queue"]),
                |cx| Box::new(objects::queue::Drained(cx.per_key(objects::queue::check_at_least_once)));
            /// A queue delivers no value twice.
            AtMostOnce: named("at-most-once").on(&["queue"]),
                |cx| Box::new(cx.per_key(objects::queue::check_at_most_once));
            /// A queue first delivers its values in the order of their enqueues.
            Fifo: named("fifo").on(&["queue"]),
                |cx| Box::new(cx.per_key(objects::queue::check_fifo));
            /// No two owners hold unexpired leases on a lock at once.
            Leases: named("leases").on(&["lock"]),
                |cx| Box::new(cx.per_key(objects::lock::check_leases));
            /// The fencing tokens of a lock are unique and increase.
            Fencing: named("fencing").on(&["lock"]),
                |cx| Box::new(cx.per_key(objects::lock::check_fencing));
            /// No two clients rely on a lock at once, even if a lease has expired.
            MutualExclusion: named("mutual-exclusion").on(&["lock"]),
                |cx| Box::new(cx.per_key(objects::lock::check_mutual_exclusion));
            /// Watches deliver each change once and in order, and revisions never go back.
            Watch: named("watch").without_initial_values().on(&["watch"]),
                |cx| Box::new(objects::watch::Watches(cx.keyspace));
        ] [
            /// The final reads return every acknowledged update of a counter or a set.
            Eventual: named("eventual").on(&[]),
                |cx| Box::new(Eventual::new(cx.keyspace));
            /// Transfers leave the total of all accounts as it is, and overdraw none.
            Bank: named("bank").certified().on(&["bank"]),
                |cx| Box::new(cx.terms.bank(cx.keyspace));
            /// Transfers leave the total of all accounts as it is.
            ConstantSum: named("constant-sum").certified().on(&["bank"]),
                |cx| Box::new(cx.terms.bank(cx.keyspace).where_overdrafts_are(Overdrafts::Allowed));
        ] }
    };
}
