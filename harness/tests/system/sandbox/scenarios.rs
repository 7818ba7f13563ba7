//! Tests the sandbox, its network and its processes, through [`super::program`], which
//! runs inside.
//!
//! If the tests run as root, each of them also runs as an ordinary user, for whom the program is
//! copied to a readable place.

use super::probe::{DEADLINE, Probe, everyone};
use crate::{leftovers, require};

#[test]
fn the_harness_lives_in_namespaces_of_its_own_and_keeps_its_place_in_the_file_system() {
    for probe in everyone() {
        let seen = probe.observe("place");
        assert_eq!(seen["tier"], format!("namespaces ({})", probe.expected_privilege()));
        assert_eq!(seen["own_proc"], "true");
        assert_eq!(seen["pid"], "2", "init must be process 1, and the harness process 2");
        assert_eq!(seen["init"], "sandbox_probe");
        assert_eq!(seen["run"], probe.run());
        assert_eq!(seen["cwd"], probe.directory().to_str().unwrap());
    }
}

#[test]
fn files_made_inside_belong_to_the_user_outside() {
    use std::os::unix::fs::MetadataExt;
    for probe in everyone() {
        probe.observe("place");
        let made = std::fs::metadata(probe.directory().join("made-inside")).unwrap();
        assert_eq!(made.uid(), probe.uid());
    }
}

#[test]
fn a_one_way_cut_stops_one_direction_and_spares_the_other() {
    for probe in everyone() {
        let seen = probe.observe("one-way");
        assert_eq!(seen["n1_heard"], "against the arrow");
        assert_eq!(
            seen["n2_heard"], "after the heal",
            "the datagram in the direction of the cut must be lost"
        );
        assert_eq!(
            seen["refused"], "ConnectionRefused",
            "n1 must still reach n3, which has no server"
        );
        // A handshake needs both directions, so neither side can connect, and neither is refused.
        assert_eq!((&*seen["cut_tcp"], &*seen["cut_tcp_back"]), ("TimedOut", "TimedOut"));
        assert_eq!(seen["pairs_dropped"], "1");
        // Dropped are the datagram, the SYN of n1, and its reset in reply to the SYN of n2, each
        // once.
        assert_eq!(seen["dropped_n1_n2"], "3");
    }
}

#[test]
fn an_established_connection_stalls_in_a_cut_and_goes_on_after_it() {
    for probe in everyone() {
        let seen = probe.observe("stall");
        assert_eq!(
            seen["during_cut"], "WouldBlock",
            "neither data nor a reset may arrive during the cut"
        );
        assert_eq!(seen["after_heal"], "during");
    }
}

#[test]
fn the_first_packet_of_a_new_connection_gets_through_after_a_heal() {
    for probe in everyone() {
        let seen = probe.observe("stall");
        assert_eq!(seen["new_in_cut"], "TimedOut");
        // The attempt ends before the kernel would retransmit the SYN.
        assert_eq!(seen["new_after_heal"], "connected");
    }
}

#[test]
fn a_new_set_of_cuts_replaces_the_old_and_keeps_its_count() {
    for probe in everyone() {
        let seen = probe.observe("atomic");
        assert_eq!(seen["n3_heard"], "n1", "the pair that was cut before must be healed");
        assert_eq!(seen["dropped n1 n3"], "1");
        assert_eq!(seen["dropped n4 n2"], "1");
    }
}

#[test]
fn a_refused_set_of_cuts_leaves_the_old_one_in_force() {
    for probe in everyone() {
        let seen = probe.observe("atomic");
        assert_eq!(seen["unknown_node"], "failed to partition n9: no such node in this network");
        assert_eq!(
            seen["dropped n1 n2"], "2",
            "the old cut must drop a packet before the refusal and one after it"
        );
    }
}

#[test]
fn no_packet_is_lost_where_an_impairment_begins_or_ends() {
    for probe in everyone() {
        let seen = probe.observe("come-and-go");
        assert_ne!(seen["by_detour"], "0");
        // A packet may be lost if the machine stalls at the wrong time. If the steps were in the
        // wrong order, most packets would be lost.
        assert!(seen["lost"].parse::<u64>().unwrap() < 3, "{seen:?}");
    }
}

#[test]
fn a_late_link_is_late_in_its_own_direction_and_no_other() {
    for probe in everyone() {
        let seen = probe.observe("late");
        let number = |key: &str| seen[key].parse::<u64>().unwrap();
        assert!(number("there_us") >= 30_000, "{seen:?}");
        // The fastest of twenty packets, because a busy machine may delay some of them.
        assert!(number("back_us").max(number("beside_us")) < number("there_us"), "{seen:?}");
        assert_eq!((&*seen["carried_pairs"], &*seen["delivered"]), ("1", "20"));
        assert!(number("mean_delay_us") >= 30_000, "{seen:?}");
    }
}

#[test]
fn each_fault_of_a_link_shows_in_what_arrives_and_is_counted() {
    for probe in everyone() {
        let seen = probe.observe("faulty");
        let number = |key: &str| seen[key].parse::<u64>().unwrap();
        let share = 100..300;
        for fault in ["lost", "duplicated", "reordered", "corrupted"] {
            assert_eq!(seen[&format!("{fault}: packets")], "1000", "{seen:?}");
            let is_missing = ["lost", "corrupted"].contains(&fault);
            assert_eq!(number(&format!("{fault}: missing")) > 0, is_missing, "{seen:?}");
            assert_eq!(number(&format!("{fault}: twice")) > 0, fault == "duplicated", "{seen:?}");
        }
        assert!(share.contains(&number("lost: missing")), "{seen:?}");
        assert_eq!(seen["lost: missing"], seen["lost: sum lost"]);
        assert!(share.contains(&number("duplicated: twice")), "{seen:?}");
        assert_eq!(seen["duplicated: twice"], seen["duplicated: sum duplicated"]);
        assert!(share.contains(&number("corrupted: missing")), "{seen:?}");
        assert_eq!(seen["corrupted: missing"], seen["corrupted: sum corrupted"]);
        assert!(
            number("reordered: late") > 0 && number("reordered: sum overtaken") > 0,
            "{seen:?}"
        );
    }
}

#[test]
fn a_stream_arrives_whole_though_packets_of_it_were_broken() {
    for probe in everyone() {
        let seen = probe.observe("broken-stream");
        assert_eq!(seen["whole"], "true");
        assert_ne!(seen["corrupted"], "0");
    }
}

#[test]
fn a_transfer_takes_as_long_as_the_rate_of_its_link_demands() {
    for probe in everyone() {
        let seen = probe.observe("rate");
        assert_eq!(seen["bytes"], "500000");
        assert!(seen["took_ms"].parse::<u64>().unwrap() >= 500, "{seen:?}");
    }
}

#[test]
fn a_cut_on_top_of_an_impairment_cuts_and_healing_restores_the_kernels_path() {
    for probe in everyone() {
        let seen = probe.observe("cut-and-impaired");
        assert_eq!(
            seen["after_cut"], "after the cut",
            "delayed packets of a cut link must be discarded"
        );
        assert_eq!(
            seen["after_heal"], "after the heal",
            "a new packet must overtake a delayed one after healing"
        );
        assert_eq!(seen["then"], "under way when the link was healed");
        assert_eq!(
            seen["carried"], "3 came, 1 cut, 1 delivered",
            "a healed impairment counts no more packets"
        );
        assert_eq!((&*seen["dropped_by_detour"], &*seen["dropped"]), ("0", "1"));
        assert_eq!((&*seen["sockets_before"], &*seen["sockets_impaired"]), ("0", "true"));
        assert_eq!(
            seen["unknown"],
            "failed to impair the link from n1 to n9: no such link in this network"
        );
    }
}

#[test]
fn multicast_and_broadcast_share_the_fate_of_their_link() {
    for probe in everyone() {
        let seen = probe.observe("groups");
        for kind in ["multicast", "broadcast"] {
            let heard = |name: &str| &*seen[&format!("{kind} {name}")];
            assert_eq!(heard("n2"), "held, delayed, open port", "{seen:?}");
            assert_eq!(
                heard("n3"),
                "cut, held, delayed, cut on a host, blocked port, open port",
                "{seen:?}"
            );
            assert_eq!(heard("before release"), "WouldBlock", "{seen:?}");
            assert!(heard("delay_ms").parse::<u64>().unwrap() >= 30, "{seen:?}");
        }
    }
}

#[test]
fn each_direction_between_a_node_and_its_clients_can_be_delayed() {
    for probe in everyone() {
        let seen = probe.observe("late-clients");
        for way in ["requests", "replies"] {
            assert!(seen[&format!("{way}_us")].parse::<u64>().unwrap() >= 30_000, "{seen:?}");
            assert_eq!(seen[&format!("{way}_packets")], "3", "{seen:?}");
        }
        assert_eq!(seen["between_nodes"], "now", "the bridge must still know the port of n1");
    }
}

#[test]
fn the_harness_reaches_every_node_while_no_two_nodes_reach_each_other() {
    for probe in everyone() {
        let seen = probe.observe("clients");
        assert_eq!([&*seen["n1"], &*seen["n2"], &*seen["n3"]], ["hello"; 3]);
        assert_eq!(seen["between"], "TimedOut");
    }
}

#[test]
fn what_the_bridge_forwards_is_shown_to_no_hooks_but_its_own() {
    for probe in everyone() {
        assert_eq!(probe.observe("hooks")["on"], "");
    }
}

#[test]
fn a_second_network_of_a_run_knows_nothing_of_the_first() {
    for probe in everyone() {
        let seen = probe.observe("again");
        assert_eq!((&*seen["old_cut"], &*seen["dropped"]), ("connected", "0"));
    }
}

#[test]
fn as_many_nodes_as_there_may_be_can_all_be_apart() {
    for probe in everyone() {
        let seen = probe.observe("many");
        assert_eq!(seen["pairs_dropped"], "50", "each node must lose one packet to the next");
        assert_eq!(
            seen["one_more"],
            "failed to build the network: 51 nodes requested, at most 50 can be partitioned at once"
        );
    }
}

#[test]
fn every_fault_of_a_process_leaves_evidence() {
    for probe in everyone() {
        let seen = probe.observe("process");
        assert_eq!(seen["running"], "true");
        assert!(all_stopped(&seen["paused"]) && all_stopped(&seen["read_back"]), "{seen:?}");
        assert_eq!((&*seen["resumed"], &*seen["answers"]), ("false", "again"));
        assert_eq!(
            seen["killed"], "was killed by signal 9 (SIGKILL)",
            "a paused node must be killed too"
        );
        assert_eq!(seen["running_after"], "false");
        assert_eq!(seen["killed_again"], seen["killed"]);
        assert_eq!(seen["restarted"], "true");
    }
}

fn all_stopped(states: &str) -> bool {
    !states.is_empty() && states.chars().all(|state| state == 'T')
}

#[test]
fn a_freeze_shows_even_where_proc_bears_the_outer_ids() {
    require::user_namespaces();
    let mounts = std::fs::read_to_string("/proc/mounts").unwrap();
    if mounts.lines().any(|line| line.starts_with("proc ") && !line.starts_with("proc /proc")) {
        crate::runner::skip("a second mount of /proc, as in a chroot, cannot be hidden");
    }
    for probe in everyone() {
        let seen = probe.observe("masked");
        assert_eq!(
            seen["own_proc"], "false",
            "the kernel must refuse a new /proc where parts of the old one are hidden"
        );
        assert!(all_stopped(&seen["paused"]) && all_stopped(&seen["read_back"]), "{seen:?}");
        assert_eq!(seen["killed"], "was killed by signal 9 (SIGKILL)");
    }
}

#[test]
fn a_node_that_heeds_no_sigterm_is_killed_at_the_deadline() {
    for probe in everyone() {
        let seen = probe.observe("process");
        assert_eq!(
            seen["polite"], "was killed by signal 15 (SIGTERM)",
            "a paused node must get the chance to handle SIGTERM"
        );
        assert_eq!(seen["stubborn"], "was killed by signal 9 (SIGKILL)");
    }
}

#[test]
fn what_cannot_be_done_to_a_process_says_why() {
    for probe in everyone() {
        let seen = probe.observe("process");
        assert_eq!(
            seen["pause_dead"],
            "failed to pause node n1: it is not running, it was killed by signal 9 (SIGKILL)"
        );
        assert_eq!(
            seen["missing"],
            "failed to start node n1 (/nonexistent/program): No such file or directory (os error 2)"
        );
    }
}

#[test]
fn the_exit_code_of_the_harness_is_that_of_the_program() {
    for probe in everyone() {
        let ended = probe.command(&["exit", "7"]).output().unwrap();
        assert_eq!(ended.status.code(), Some(7));
    }
}

#[test]
fn a_harness_killed_by_a_signal_is_reported_and_ends_with_255() {
    for probe in everyone() {
        let ended = probe.command(&["suicide"]).output().unwrap();
        assert_eq!(ended.status.code(), Some(255));
        let said = String::from_utf8(ended.stderr).unwrap();
        assert_eq!(said, "schism: the harness was killed by SIGKILL\n");
    }
}

#[test]
fn an_interrupt_of_the_process_group_reaches_the_harness_once() {
    for probe in everyone() {
        let mut running = probe.start_in_group("signals");
        running.await_line("ready=true");
        // A second delivery could be merged with a pending first one, but not ten times in a row.
        for sent in 1..=10 {
            running.signal_group(nix::sys::signal::Signal::SIGINT);
            running.await_line(&format!("heard={sent}"));
        }
        // Sent only to the outer process, so it is passed on after any interrupt that this process
        // might pass on.
        running.signal(nix::sys::signal::Signal::SIGTERM);
        running.await_line("interrupts=10");
        assert_eq!(running.wait().code(), Some(0));
    }
}

#[test]
fn a_program_with_a_second_thread_is_told_why_it_cannot_enter() {
    let seen = Probe::of_this_user().observe("threads");
    assert!(
        seen["refused"].starts_with("failed to enter the sandbox: 2 threads are running"),
        "{seen:?}"
    );
}

#[test]
fn the_doctor_finds_here_what_these_tests_use_and_leaves_nothing() {
    for probe in everyone() {
        let before = leftovers::Machine::now();
        let seen = probe.observe("doctor");
        assert_eq!(
            seen["network mode"],
            format!("Ok(\"namespaces ({})\")", probe.expected_privilege())
        );
        assert_eq!(seen.len(), 9, "{seen:?}");
        for (part, outcome) in &seen {
            // Some systems let only root mount disks in user space.
            let works = part != "/dev/fuse" || probe.may_open("/dev/fuse");
            assert_eq!(outcome.starts_with("Ok("), works, "{part}: {outcome}");
        }
        leftovers::await_nothing_left(probe.run(), &before, DEADLINE).unwrap();
    }
}
