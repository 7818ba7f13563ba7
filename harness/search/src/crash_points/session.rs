//! Holds the history up to a simulated crash of one server (`node`), and the clients that continue it afterwards.
//!
//! After the restart, new operation generators are fed the history, so that their updates repeat no earlier value.
//! A *note* is an observation that the harness adds to the history. *Final reads* read the data back for the checkers.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;
use std::time::{Duration, Instant};

use anyhow::Result;
use checker::notes::{Phase, RunNote};
use checker::{Event, Function, History, Kind, Process};
use plan::Plan;
use run::clients::Clients;
use run::clients::worker::{apply_completion, invoke_event};
use run::clients::workers::new_generator;
use workloads::{
    BrokenClient, Client, Completion, Connector, Generator, Invocation, OperationKind, Workload,
};

/// Process IDs from this one on belong to operations that no generator made, such as setup and final reads.
const FIRST_EXTRA_PROCESS: u32 = 1 << 30;
/// Marks a completed operation, as its error text, so that checkers get it as indeterminate. Generators see its result.
const UNCHECKED_MARKER: &str =
    "not checked, because a restart may read what a kill has left unsynced";

pub(super) struct WorkloadClient {
    pub(super) workload: Arc<dyn Workload>,
    connector: Arc<dyn Connector>,
    generator: Box<dyn Generator>,
    client: Option<Box<dyn Client>>,
}

pub(super) struct ClientSession {
    pub(super) node: String,
    pub(super) workloads: Vec<WorkloadClient>,
    pub(super) clients: Clients, // Settings such as the server's address. The connections are in `workloads`.
    pub(super) events: Vec<Event>,
    /// How many client events this session has added. File operations record it, to place a crash in the history.
    pub(super) added_events: Arc<AtomicU64>,
    /// The index in `events` at which the final reads begin. `None` outside that phase.
    final_reads_start: Option<usize>,
    /// The notes of the final reads, each with the number of client events before it.
    final_notes: Vec<(usize, Event)>,
    /// All other notes, each with the number of client events before it.
    notes: Vec<(usize, Event)>,
    /// The timeout of new connections and their operations.
    pub(super) timeout: Duration,
    plan: Arc<Plan>,
    last_event_at: Instant,
}

impl ClientSession {
    pub(super) fn new(plan: Arc<Plan>, clients: Clients) -> ClientSession {
        let new_client = |(index, workload): (usize, &Arc<dyn Workload>)| WorkloadClient {
            workload: Arc::clone(workload),
            connector: clients.connector(&**workload),
            generator: new_generator(&plan, index, &**workload),
            client: None,
        };
        ClientSession {
            node: plan.suite.node_names().remove(0),
            workloads: clients.workloads.iter().enumerate().map(new_client).collect(),
            events: Vec::new(),
            added_events: Arc::default(),
            final_reads_start: None,
            final_notes: Vec::new(),
            notes: Vec::new(),
            timeout: clients.timeout,
            clients,
            plan,
            last_event_at: Instant::now(),
        }
    }

    /// Resets the session to the history `events`. Operations that were in flight become indeterminate.
    pub(super) fn resume(&mut self, events: &[Event]) {
        for (index, client) in self.workloads.iter_mut().enumerate() {
            client.generator = new_generator(&self.plan, index, &*client.workload);
        }
        let mut in_flight: Vec<&Event> = Vec::new();
        for event in events {
            in_flight.retain(|earlier| earlier.process != event.process);
            if event.kind == Kind::Invoke {
                in_flight.push(event);
                // Advance the generator of the *worker* (logical client) past this operation.
                self.worker_of(event).and_then(|worker| self.generate(worker));
            }
            self.inform_generator(event);
        }
        (self.events, self.last_event_at) = (events.to_vec(), Instant::now());
        for event in in_flight {
            let error = Some("the node crashed".to_owned());
            self.add(Event { kind: Kind::Info, error, ..event.clone() });
        }
        self.leave_final_reads();
        self.notes.clear();
    }

    /// Begins the phase of final reads. Earlier final reads then count as ordinary reads.
    pub(super) fn enter_final_reads(&mut self) {
        self.leave_final_reads();
        self.final_reads_start = Some(self.events.len());
        self.add_final_note(Phase { name: Phase::FINAL_READS.to_owned() }.to_event(/* time */ 0));
    }

    pub(super) fn leave_final_reads(&mut self) {
        self.final_reads_start = None;
        self.final_notes.clear();
    }

    pub(super) fn add_final_note(&mut self, note: Event) {
        self.final_notes.push((self.events.len(), Event { time: self.now(), ..note }));
    }

    /// Returns the current history time in nanoseconds: that of the last client event, plus the time elapsed since.
    pub(super) fn now(&self) -> u64 {
        self.events.last().map_or(0, |event| event.time)
            + self.last_event_at.elapsed().as_nanos() as u64
    }

    pub(super) fn record_note(&mut self, note: &impl RunNote) {
        self.add_note(note.to_event(/* time */ 0));
    }

    /// Adds a note after the client events so far. It does not count in `added_events`.
    pub(super) fn add_note(&mut self, event: Event) {
        self.notes.push((self.events.len(), event));
    }

    /// Returns the worker (logical client) that generated `event`: its process ID modulo the number of workers.
    fn worker_of(&self, event: &Event) -> Option<usize> {
        match event.process {
            Process::Client(process @ ..FIRST_EXTRA_PROCESS) => {
                Some(process as usize % self.plan.clients.len())
            }
            _ => None,
        }
    }

    /// Returns the next operation of `worker`. The caller must send it, because `resume` replays only what was sent.
    pub(super) fn generate(&mut self, worker: usize) -> Option<Invocation> {
        self.workloads[self.plan.clients[worker].workload].generator.next(worker as u32)
    }

    fn inform_generator(&mut self, event: &Event) {
        if let Some(worker) = self.worker_of(event) {
            self.workloads[self.plan.clients[worker].workload].generator.observe(event);
        }
    }

    fn add(&mut self, mut event: Event) {
        (event.time, self.last_event_at) = (self.now(), Instant::now());
        self.inform_generator(&event);
        self.events.push(event);
        self.added_events.fetch_add(1, SeqCst);
    }

    /// Hides from checkers the results of all operations from index `first` on, except acknowledged updates.
    pub(super) fn mark_reads_unchecked(&mut self, first: usize) {
        for [request, reply] in self.events[first..].as_chunks_mut::<2>().0 {
            let key = request.key.as_deref().unwrap_or_default();
            let is_update = |load: &WorkloadClient| {
                key.split(':').next() == Some(load.workload.describe().keyspace)
                    && load.workload.classify(&request.f, key, &request.value)
                        == Some(OperationKind::Update)
            };
            let is_acknowledged = reply.kind == Kind::Ok
                && OperationKind::Update.is_confirmed_by(&request.f, &reply.value);
            if !is_acknowledged || !self.workloads.iter().any(is_update) {
                reply.error = Some(UNCHECKED_MARKER.to_owned());
            }
        }
    }

    pub(super) fn disconnect(&mut self) {
        self.workloads.iter_mut().for_each(|it| it.client = None);
    }

    /// Sends and records an operation of the workload with index `load`. Pass `worker` if a generator made it.
    pub(super) async fn send(
        &mut self,
        load: usize,
        invocation: &Invocation,
        worker: Option<usize>,
    ) -> Result<Completion> {
        let count = self.events.len() + 1;
        let process = worker.map_or(FIRST_EXTRA_PROCESS as usize + count, |it| {
            count * self.plan.clients.len() + it
        });
        let mut event = invoke_event(process as u32, &self.node, invocation);
        self.add(event.clone());
        let WorkloadClient { client, connector, .. } = &mut self.workloads[load];
        let connected = match client.take() {
            Some(client) => Ok(client),
            None => connector.connect(self.clients.nodes[&self.node], self.timeout).await,
        };
        let completion = match connected {
            Ok(mut connected) => {
                let completion = connected.invoke(invocation).await;
                connected.fatal_error().cloned().map_or(Ok(()), Err)?;
                *client = (connected.is_usable() && matches!(completion, Completion::Ok(..)))
                    .then_some(connected);
                completion
            }
            Err(error) => BrokenClient::from_connect_error(&error)
                .cloned()
                .map_or(Ok(Completion::Fail(error.to_string())), Err)?,
        };
        apply_completion(&mut event, completion.clone());
        self.add(event);
        Ok(completion)
    }

    /// Returns the events and notes as the history of a normal run, which checkers accept.
    pub(super) fn history(&self) -> Result<History> {
        let mut events = vec![Phase { name: Phase::FAULTS.to_owned() }.to_event(/* time */ 0)];
        for index in 0..=self.events.len() {
            let next = self.events.get(index);
            let time = events.last().map_or(0, |it| it.time);
            let notes = self.notes.iter().filter(|(position, _)| *position == index);
            events.extend(notes.map(|(_, note)| Event { time, ..note.clone() }));
            let final_notes = self.final_notes.iter().filter(|(position, _)| *position == index);
            events.extend(final_notes.map(|(_, note)| note.clone()));
            // Checkers treat every replica read as a final read, so drop the earlier ones.
            let is_final = self.final_reads_start.is_some_and(|first| index >= first);
            events.extend(next.filter(|it| is_final || it.f != Function::ReadReplica).map(|it| {
                if it.error.as_deref() != Some(UNCHECKED_MARKER) {
                    return it.clone();
                }
                let value = self.events[index.saturating_sub(1)].value.clone();
                Event { kind: Kind::Info, value, ..it.clone() }
            }));
        }
        Ok(History::from_events(events)?)
    }
}
