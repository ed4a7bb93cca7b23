//! The configuration file of `hcpctl serve`. It refuses unknown keys, so a lost key is an error.

use std::time::Duration;

use hcp::core::jiff::civil::time;
use hcp::etcd::backup::Schedule;
use hcp::etcd::backup::StoreConfig;
use hcp::etcd::kube::Access;
use hcp::runtime::Config;

#[test]
fn every_released_key_keeps_its_meaning() {
    let config = Config::read("tests/data/released/config-f3950aca.yaml").unwrap();
    assert_eq!(config.listen.to_string(), "0.0.0.0:9000");
    assert_eq!(config.directory, Some("/var/lib/hcp".into()));

    let etcd = &config.etcd;
    assert_eq!((etcd.watch, etcd.full_probes, etcd.keep_volumes), (false, true, Some(true)));
    assert_eq!(etcd.interval.as_secs(), 45);
    assert_eq!(etcd.access, Access::PortForward);
    assert_eq!(etcd.parallel_replacements, 4);

    let mut store = StoreConfig::new("s3://backups");
    store.endpoint = Some("https://s3.example.com".into());
    store.region = Some("eu-central-1".into());
    store.kms_key = Some("alias/backups".into());
    store.compression = true;
    store.recipients =
        vec!["age1y9nwp56g0wsny8q5ma2mh47gk7xr7dlkxsdf0wqt5jmynr22hddsp00zdw".into()];
    store.recipients_file = Some("/keys/public".into());
    store.identity_file = Some("/keys/private".into());
    store.plain_snapshots = true;
    store.saved_keys = vec!["key-1".into()];
    store.scratch_directory = Some("/scratch".into());
    assert_eq!(config.store, Some(store));

    let repair = &config.repairs[0];
    assert_eq!(repair.selector.to_string(), "tier=gold,zone in (a)");
    let times = [repair.interval, repair.restart_after, repair.hung_after, repair.replace_after];
    assert_eq!(times.map(|time| time.unwrap().as_secs()), [6, 20, 120, 3600]);
    assert_eq!(repair.max_replacements, Some(3));
    let maintenance = repair.maintenance.as_ref().unwrap();
    assert_eq!((maintenance.min_free_percent, maintenance.min_free_bytes), (30, 1000));

    let backup = &config.backups[0];
    assert_eq!(backup.selector.to_string(), "tier=silver");
    assert_eq!(backup.schedule, Schedule::every(Duration::from_secs(6 * 3600)));
    let kept = &backup.retention;
    assert_eq!([kept.last, kept.hourly, kept.daily, kept.weekly, kept.monthly], [1, 2, 3, 5, 8]);
    assert!(backup.whole);
    assert_eq!(config.backups[1].schedule, Schedule::daily(time(3, 0, 0, 0)));

    assert_eq!(config.node_pools[0].selector.to_string(), "tier=bronze");
}

#[test]
fn the_keys_of_0_1_1_keep_their_meaning() {
    let config = Config::read("tests/data/released/config-5856c1d0.yaml").unwrap();
    assert!(config.try_addresses);
    let mut store = StoreConfig::new("s3://backups");
    store.signing_key_file = Some("/keys/signing".into());
    store.trusted_keys_file = Some("/keys/trusted".into());
    assert_eq!(config.store, Some(store));
    assert_eq!(config.repairs[0].first_start_within, Some(Duration::from_secs(420)));
    assert_eq!(config.backups[0].continuous, Some(Duration::from_secs(36 * 3600)));
    assert_eq!(config.backups[0].drill, Some(Schedule::daily(time(4, 0, 0, 0))));

    let proxy = config.metrics_proxy.unwrap();
    assert_eq!(proxy.listen.to_string(), "0.0.0.0:9443");
    assert_eq!(proxy.selector.to_string(), "tier=gold");
    assert_eq!(
        [Some(proxy.token_file), proxy.certificate_file, proxy.key_file],
        ["/keys/token", "/keys/tls.crt", "/keys/tls.key"].map(|file| Some(file.into()))
    );
    assert_eq!((&*proxy.operator_namespace, proxy.interval.as_secs()), ("operators", 50));
    assert!(proxy.prometheus2 && proxy.port_forward);
}

#[test]
fn the_keys_of_0_1_2_keep_their_meaning() {
    let config = Config::read("tests/data/released/config-ab1d8fa4.yaml").unwrap();
    assert!(config.store.unwrap().require_encryption);
    assert_eq!((config.inside.check, config.inside.interval.as_secs()), (false, 1200));
    let standby = config.standby.unwrap();
    assert_eq!(standby.schedule, Schedule::every(Duration::from_secs(6 * 3600)));
    assert_eq!(standby.except, ["clusters/old"]);
    assert_eq!(standby.max_data_loss, Some(Duration::from_secs(7200)));
    assert_eq!(config.repairs[0].advance_within, Some(Duration::from_secs(540)));
    assert_eq!(config.backups[0].whole_after_changes, Some(Duration::from_secs(900)));
    assert_eq!(config.backups[0].continuous_period, Some(Duration::from_secs(7)));
}

#[test]
fn the_keys_of_0_1_5_keep_their_meaning() {
    let config = Config::read("tests/data/released/config-624f9e7d.yaml").unwrap();
    assert_eq!(config.requests_per_second, 250);
    let metrics = config.metrics.unwrap();
    assert_eq!(metrics.listen.to_string(), "0.0.0.0:9001");
    assert_eq!(
        [metrics.token_file, metrics.certificate_file, metrics.key_file],
        ["/keys/metrics-token", "/keys/metrics.crt", "/keys/metrics.key"]
            .map(|file| Some(file.into()))
    );
    assert!(!config.metrics_proxy.unwrap().compression);
}
