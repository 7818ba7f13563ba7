//! Tests `src/algorithms/orders/interleaving/writers.rs`.

use checker::test_support::last_until;

#[test]
fn the_last_is_found_from_wherever_the_search_begins() {
    let ranks: Vec<u32> = (0..100).map(|at| at * 3 + 2).collect();
    for limit in 0..310 {
        let plainly = ranks.iter().rposition(|rank| *rank <= limit);
        for near in [0, 1, 50, 98, 99] {
            assert_eq!(last_until(&ranks, limit, near), plainly, "{limit} from {near}");
        }
    }
}
