//! Tests of forgotten tombstones, and of the floor that outlives them.

use std::pin::pin;

use futures_util::FutureExt;

use super::*;

/// The result of a change once everything that it queued is durable.
fn landed<T>(engine: &Slow, change: impl Future<Output = T>) -> T {
    let mut change = pin!(change);
    let told = change.as_mut().now_or_never();
    engine.sync();
    told.or_else(|| change.now_or_never()).expect("the change waits only for the engine")
}

/// A replica with a tombstone of the key, and its record.
fn deleted(engine: &Arc<Slow>) -> (Replica, Record) {
    let replica = open(engine);
    let (home, key) = (replica.placement.home(b"k"), key());
    let write = |context: &Context, text: Option<&'static str>| {
        landed(engine, replica.update(&home, &key, context, text.map(value))).unwrap()
    };
    let (_, seen) = write(&Context::default(), Some("old"));
    let (tombstone, _) = write(&seen, None);
    (replica, tombstone)
}

#[test]
fn a_write_beside_a_removal_in_flight_is_above_all_that_was_forgotten() {
    let engine = Arc::new(Slow::default());
    let (replica, tombstone) = deleted(&engine);
    let (home, key) = (replica.placement.home(b"k"), key());
    let listed = [(key.clone(), tombstone.digest())];
    let context = Context::default();
    let mut forgetting = pin!(replica.forget(home.tree, &listed));
    assert!(forgetting.as_mut().now_or_never().is_none(), "it is not durable yet");
    let update = replica.update(&home, &key, &context, Some(value("new")));
    let (written, _) = landed(&engine, update).unwrap();
    assert_eq!(forgetting.now_or_never().expect("durable").unwrap(), 1);
    // A replica that has not forgotten the tombstone yet must not take this write for a superseded
    // one.
    assert_eq!(written.clone().join(tombstone).values(), ["new"]);
    assert_eq!(replica.get(&home, &key).unwrap(), Some(written));
    assert_eq!((replica.tombstones(), replica.live_keys()), (0, 1));
}

#[test]
fn the_floor_outlives_a_restart_and_the_removal_it_came_with() {
    let engine = Arc::new(Slow::default());
    let (replica, tombstone) = deleted(&engine);
    let home = replica.placement.home(b"k");
    let listed = [(key(), tombstone.digest())];
    assert_eq!(landed(&engine, replica.forget(home.tree, &listed)).unwrap(), 1);
    assert_eq!((replica.get(&home, b"k").unwrap(), replica.floor()), (None, 2));
    assert_eq!(
        replica.trees().root(home.tree),
        Some(0),
        "the tree must not include the forgotten record"
    );
    assert_eq!(open(&engine).floor(), 2);
}

#[test]
fn what_is_held_instead_of_the_tombstone_stays() {
    let engine = Arc::new(Slow::default());
    let (replica, tombstone) = deleted(&engine);
    let (home, key) = (replica.placement.home(b"k"), key());
    let context = Context::default();
    let again = replica.update(&home, &key, &context, Some(value("new")));
    let (written, _) = landed(&engine, again).unwrap();
    for digest in [tombstone.digest(), written.digest()] {
        let forgotten = landed(&engine, replica.forget(home.tree, &[(key.clone(), digest)]));
        assert_eq!(forgotten.unwrap(), 0, "the key has another record by now");
    }
    assert_eq!((replica.get(&home, &key).unwrap(), replica.floor()), (Some(written), 0));
}

#[test]
fn a_tombstone_in_flight_is_not_listed_for_its_tree_may_not_tell_of_it() {
    let engine = Arc::new(Slow::default());
    let (replica, tombstone) = deleted(&engine);
    let (home, key) = (replica.placement.home(b"k"), key());
    let listed = |replica: &Replica| {
        let mut listing = pin!(replica.list_tombstones(home.tree, None));
        // The listing yields to other tasks now and then.
        let page = (0..9).find_map(|_| listing.as_mut().now_or_never());
        page.expect("the listing only yields").unwrap().keys
    };
    assert_eq!(listed(&replica), [(key.clone(), tombstone.digest())]);
    let context = Context::default();
    let mut update = pin!(replica.update(&home, &key, &context, None));
    assert!(update.as_mut().now_or_never().is_none());
    assert_eq!(listed(&replica), []);
}

#[test]
fn a_counter_that_no_honest_client_brought_about_is_kept_with_its_tombstone() {
    let engine = Arc::new(Slow::default());
    let replica = open(&engine);
    let home = replica.placement.home(b"k");
    let forged: Context = [(replica.actor(), 1 << 62)].into_iter().collect();
    let (tombstone, _) = landed(&engine, replica.update(&home, &key(), &forged, None)).unwrap();
    assert_eq!(replica.tombstones(), 0, "a tombstone that must stay does not count");
    let listed = [(key(), tombstone.digest())];
    assert_eq!(landed(&engine, replica.forget(home.tree, &listed)).unwrap(), 0);
    assert_eq!((replica.get(&home, b"k").unwrap(), replica.floor()), (Some(tombstone), 0));
}

#[tokio::test]
async fn the_tombstones_of_all_trees_are_found_in_one_scan() {
    let member = |i| format!("{{node: n{i}, client: '127.0.0.1:7{i}', peer: '127.0.0.1:8{i}'}}");
    let config = format!(
        "{{cluster: demo, node: n1, data: /nowhere, members: [{}], \
         default: {{policy: siblings, n: 3, r: 2, w: 2}}}}",
        [1, 2, 3, 4].map(member).join(", ")
    );
    let placement = Arc::new(Placement::new(&serde_yaml::from_str(&config).unwrap()).unwrap());
    let (engine, actor) = (Arc::new(Slow::default()), Actor::new(node("n1"), 1));
    let replica = Replica::open(engine.clone(), placement, actor, 1 << 20).unwrap();
    let keys = (0..).map(|number| Bytes::from(format!("k{number}")));
    for key in keys.filter(|key| replica.placement.home(key).is_mine).take(1800) {
        let (home, context) = (replica.placement.home(&key), Context::default());
        let delete = tokio::task::unconstrained(replica.update(&home, &key, &context, None));
        landed(&engine, delete).unwrap();
    }
    let trees = replica.placement.now().my_trees().map(|(id, _)| id).collect();
    engine.looked_at.store(0, Ordering::Relaxed);
    let found = replica.find_tombstones(&trees, None, 4, 0).await.unwrap();
    assert_eq!((trees.len(), engine.looked_at.load(Ordering::Relaxed)), (3, 1800));
    assert_eq!(found.pages.iter().map(|(_, keys)| keys.len()).sum::<usize>(), 1800);
    for (tree, keys) in found.pages {
        assert!(keys.len() <= Page::KEYS_MAX, "replicas refuse {} keys", keys.len());
        assert!(keys.iter().all(|(key, _)| replica.placement.home(key).tree == tree));
    }
}
