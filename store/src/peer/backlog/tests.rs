//! A backlog in front of a server of known capacity, in simulated time.

use std::collections::VecDeque;

use super::*;

const DEADLINE: Duration = Duration::from_secs(1);

/// How the server takes its requests.
#[derive(Clone, Copy, Debug)]
enum Service {
    /// One after the other, as a link does.
    InTurn,
    /// All that wait at once, as a group commit does.
    Grouped,
}

/// What has become of the requests that were offered in one second.
#[derive(Clone, Copy, Debug, Default)]
struct Second {
    in_time: u32,
    refused: u32,
}

/// Offers `rates[second]` requests to a server that needs 1 ms for each, and stands still during `pause_ms`.
fn offer(service: Service, rates: &[u32], pause_ms: std::ops::Range<u64>) -> Vec<Second> {
    let start = Instant::now();
    let goal = delay_goal(DEADLINE);
    let mut backlog = Backlog::default();
    let mut seconds = vec![Second::default(); rates.len()];
    let mut waiting = VecDeque::<Ticket>::new();
    let mut served = Vec::<Ticket>::new();
    let mut work_ms = 0;
    let mut due = 0;
    for ms in 0..(rates.len() as u64 + 2) * 1000 {
        let now = start + Duration::from_millis(ms);
        if !pause_ms.contains(&ms) {
            work_ms -= work_ms.min(1);
            if work_ms == 0 {
                for ticket in served.drain(..) {
                    backlog.finish(ticket, goal, now);
                    let second = &mut seconds[(ticket.entered - start).as_secs() as usize];
                    second.in_time += u32::from(now - ticket.entered < DEADLINE);
                }
                work_ms = match service {
                    Service::InTurn => waiting.len().min(1),
                    Service::Grouped => waiting.len(),
                };
                served.extend(waiting.drain(..work_ms));
            }
        }
        due += rates.get(ms as usize / 1000).unwrap_or(&0);
        while due >= 1000 {
            due -= 1000;
            match backlog.fill(now) {
                Fill::Open => waiting.push_back(backlog.enter(100, goal, now)),
                _ => seconds[ms as usize / 1000].refused += 1,
            }
        }
    }
    seconds
}

#[test]
fn an_overloaded_server_keeps_most_of_its_capacity_and_recovers_within_a_second() {
    for service in [Service::InTurn, Service::Grouped] {
        for peak in [1100, 1500, 2000, 2500, 3000] {
            let seconds = offer(service, &[&[500; 2][..], &[peak; 10], &[500; 3]].concat(), 0..0);
            let during: u32 = seconds[2..12].iter().map(|it| it.in_time).sum();
            assert!(during >= 8000, "{service:?} at {peak}: {seconds:?}");
            let has_recovered = seconds[13..].iter().all(|it| it.in_time == 500);
            assert!(has_recovered, "{service:?} at {peak}: {seconds:?}");
        }
    }
}

#[test]
fn a_short_pause_of_the_server_refuses_nothing() {
    let seconds = offer(Service::InTurn, &[300; 4], 1000..1300);
    assert!(seconds.iter().all(|it| it.in_time == 300), "{seconds:?}");
}

#[test]
fn a_server_that_stands_still_gets_a_bounded_queue() {
    let seconds = offer(Service::InTurn, &[300; 4], 0..4000);
    assert!(seconds[1..].iter().all(|it| it.refused == 300), "{seconds:?}");
}

#[test]
fn a_few_clients_are_never_refused() {
    let seconds = offer(Service::InTurn, &[5; 6], 0..5000);
    assert!(seconds.iter().all(|it| it.refused == 0), "{seconds:?}");
}
