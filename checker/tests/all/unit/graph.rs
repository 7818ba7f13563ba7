//! Tests `src/algorithms/orders/graph.rs`.

use checker::test_support::Graph;

#[test]
fn nodes_that_reach_each_other_are_one_component() {
    let graph = Graph::of(6, &[(0, 1), (1, 2), (2, 0), (2, 3), (3, 4), (4, 3)]);
    let component = graph.components();
    assert_eq!(component[0], component[1]);
    assert_eq!(component[1], component[2]);
    assert_eq!(component[3], component[4]);
    assert_ne!(component[0], component[3]);
    assert_ne!(component[5], component[3]);
}

#[test]
fn the_shortest_cycle_of_each_component_is_shown() {
    let edges = [(0, 1), (1, 2), (2, 3), (3, 0), (2, 1), (4, 5), (5, 4)];
    assert_eq!(Graph::of(6, &edges).cycles(|_| true, |_| true), [vec![1, 2], vec![4, 5]]);
}

#[test]
fn a_cycle_through_one_node_that_counts_is_none() {
    let graph = Graph::of(3, &[(0, 1), (1, 0), (1, 2), (2, 1)]);
    assert!(graph.cycles(|node| node == 0, |_| true).is_empty());
    assert_eq!(graph.cycles(|node| node != 1, |_| true), [vec![0, 1, 2, 1]]);
}

#[test]
fn a_long_path_overflows_no_stack() {
    let edges: Vec<(u32, u32)> = (0..1_000_000).map(|node| (node, node + 1)).collect();
    let component = Graph::of(1_000_001, &edges).components();
    assert_ne!(component[0], component[1_000_000]);
}
