//! New nodes whose files lack `auth`, and secrets in errors and files.

use std::os::unix::fs::PermissionsExt;

use store::config::Auth;

use super::{assert_has, users};
use crate::cluster::changes::cluster_with;
use crate::cluster::fleet::{Fleet, assert_error};

fn auth(anonymous: &str) -> Option<Auth> {
    serde_yaml::from_str(&format!("{{ {}, anonymous: [{anonymous}] }}", users())).unwrap()
}

#[tokio::test]
#[ignore = "slow tier"]
async fn passwords_are_turned_on_node_by_node_and_no_new_node_opens_the_cluster() {
    const REFUSAL: &str = "Copy the section `auth`";
    let mut fleet = cluster_with("", 3, 2).await;
    fleet.restart(&[1, 2], |config| config.auth = auth("").filter(|_| config.node == "n1")).await;
    fleet.until_info(2, "nodes_connected", "1").await;

    fleet.stop(2).await;
    fleet.wipe(2);
    assert_has(&fleet.refusal(2).await, REFUSAL);
    // If it reaches no member at its start, it ends later.
    fleet.cut_off(2, true);
    fleet.begin(2).await;
    fleet.cut_off(2, false);
    assert_has(&fleet.end(2).await, REFUSAL);
    fleet.reconfigure_one(2, |config| config.auth = auth(""));
    fleet.begin(2).await;

    for open in [None, auth("read")] {
        fleet.reconfigure_one(3, |config| config.auth = open);
        assert_has(&fleet.refusal(3).await, REFUSAL);
    }
    fleet.reconfigure_one(3, |config| config.auth = auth(""));
    fleet.begin(3).await;
    assert_error(&fleet.ask(3, &["GET", "k"]).await, "NOAUTH");
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_machine_that_is_restored_from_before_the_passwords_does_not_open_the_cluster() {
    const REFUSAL: &str = "Copy the section `auth`";
    let mut fleet = cluster_with("", 2, 2).await;
    fleet.restart(&[1], |config| config.auth = auth("").filter(|_| config.node == "n1")).await;
    for name in ["LOCK", "SEAL"] {
        std::fs::remove_file(fleet.config(2).data.join(name)).unwrap();
    }
    assert_has(&fleet.refusal(2).await, REFUSAL);
    fleet.cut_off(2, true);
    fleet.begin(2).await;
    assert_error(&fleet.ask(2, &["KV.REPLICA", "k"]).await, "UNAVAILABLE");
    fleet.cut_off(2, false);
    assert_has(&fleet.end(2).await, REFUSAL);
    assert_has(
        &store::node::recover(fleet.config(2), true).await.unwrap_err().to_string(),
        REFUSAL,
    );
}

#[test]
fn no_error_shows_a_misplaced_password() {
    for auth in [
        "hunter2",
        "{ hunter2 }",
        "{ users: hunter2 }",
        "{ users: { default: hunter2 } }",
        "{ users: { default:hunter2 } }",
        "{ users: { default: 20202 } }",
        "{ users: { default: { hunter2 } } }",
        "{ users: { default: { rights: [hunter2] } } }",
        "{ users: { default: { passwords: hunter2 } } }",
    ] {
        let error =
            store::yaml::parse::<store::Config>(&format!("auth: {auth}")).unwrap_err().to_string();
        assert_has(&error, "auth");
        assert!(!error.contains("hunter2") && !error.contains("20202"), "{error}");
    }
}

#[tokio::test]
async fn only_their_owner_can_read_the_data_files() {
    let mut fleet = Fleet::start(1, "").await;
    fleet.stop(1).await;
    let files: Vec<_> = fleet.config(1).data.read_dir().unwrap().map(Result::unwrap).collect();
    assert!(files.len() >= 4, "{files:?}");
    for file in files {
        assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600, "{file:?}");
    }
}
