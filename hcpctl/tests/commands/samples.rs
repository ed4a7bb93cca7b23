//! `serve` starts with each configuration of the manual and of `deploy/`.
//!
//! Files, ports and the bucket are replaced by local ones.

use std::fs;

use super::Site;
use crate::manual::pages;

const DEPLOYED: [&str; 2] = [
    include_str!("../../../deploy/base/config.yaml"),
    include_str!("../../../deploy/example/config.yaml"),
];
const KEYS: [&str; 8] =
    ["backups", "etcd", "listen", "metrics_proxy", "node_pools", "repairs", "standby", "store"];

pub(super) fn start(site: &Site<'_>) {
    write_keys(site);
    let blocks = pages().into_iter().flat_map(|page| page.blocks);
    let mut samples: Vec<_> =
        blocks.filter(|block| block.info == "yaml").map(|block| block.code).collect();
    samples.retain(|code| KEYS.contains(&code.split(':').next().unwrap()));
    assert!(samples.len() >= 5, "{samples:?}");
    for mut sample in samples.into_iter().chain(DEPLOYED.map(str::to_owned)) {
        // Such a sample shows only the rule.
        if sample.starts_with("backups:") {
            sample.push_str("store: {url: sample-store}");
        }
        if !sample.starts_with("listen:") {
            sample.insert_str(0, "listen: 127.0.0.1:0\n");
        }
        for (foreign, local) in [
            (r"0\.0\.0\.0:\d+", "127.0.0.1:0"),
            (r"s3://[\w-]+", "sample-store"),
            (r"(, )?region: [\w-]+", ""),
            (r"/etc/[\w-]+/|/var/lib/", "sample-"),
        ] {
            sample = regex::Regex::new(foreign).unwrap().replace_all(&sample, local).into_owned();
        }
        println!("{sample}");
        fs::write(site.env.dir().join("sample.yaml"), sample).unwrap();
        site.start("serve --config sample.yaml").until("status page: http://127.0.0.1:");
    }
}

fn write_keys(site: &Site<'_>) {
    let file = |name: &str| site.env.dir().join(format!("sample-{name}"));
    let serving = site.env.pki().server_cert("sample", "sample").unwrap();
    for (name, source) in [
        ("key.txt", "../hcp-runbooks/tests/data/released/bundle/test-identity.txt".into()),
        ("signing.key", "../hcp-etcd/tests/data/released/store-signed/test.key".into()),
        ("tls.crt", serving.cert),
        ("tls.key", serving.key),
    ] {
        fs::copy(source, file(name)).unwrap();
    }
    fs::write(file("recipients.txt"), crate::stores::public_key()).unwrap();
    fs::write(file("token"), "a-token-for-the-sample-configuration").unwrap();
}
