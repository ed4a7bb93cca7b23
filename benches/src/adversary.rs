//! Generated expositions. One resembles that of cAdvisor. The others are adversarial: each lacks a
//! regularity that makes a filter fast.

use std::fmt::Write;

use crate::random::Random;
use crate::workload::{SEED_RULES, Workload};

/// The number of series in each generated exposition.
const SERIES: u64 = 30_000;

const VERBS: [&str; 6] = ["GET", "LIST", "WATCH", "POST", "PUT", "DELETE"];
const CODES: [&str; 5] = ["200", "201", "404", "409", "500"];

/// The families of cAdvisor: a part of their names, their number, and one more label with values.
const CADVISOR: [(&str, usize, &str, &[&str]); 7] = [
    ("cpu_load", 4, "", &[""]),
    ("fs_reads", 7, "device", &["/dev/vda"]),
    ("memory_failures", 2, "failure_type", &["pgfault", "pgmajfault"]),
    ("memory_usage", 14, "", &[""]),
    ("network_receive", 8, "interface", &["eth0", "ip6tnl0", "tunl0"]),
    ("pressure_cpu_waiting", 13, "", &[""]),
    ("spec_memory_limit", 10, "", &[""]),
];

impl Workload {
    /// An exposition in which every series has its own name, so a filter cannot reuse its decision about a name.
    #[must_use]
    pub fn distinct_names() -> Self {
        let mut random = Random::new(1);
        let payload = generate(|text, number| {
            let prefix = random.pick(&["apiserver", "etcd_debugging", "etcd_mvcc", "workqueue"]);
            let id = random.next();
            writeln!(text, "# HELP {prefix}_{id:016x}_total Requests.")?;
            writeln!(text, "# TYPE {prefix}_{id:016x}_total counter")?;
            let (verb, code) = (random.pick(&VERBS), random.pick(&CODES));
            writeln!(text, "{prefix}_{id:016x}_total{{verb=\"{verb}\",code=\"{code}\"}} {number}")
        });
        Self { name: "every name distinct, adversarial", rules: SEED_RULES.to_owned(), payload }
    }

    /// An exposition with many escapes in every value, and a rule that reads such a value.
    #[must_use]
    pub fn escapes() -> Self {
        let mut random = Random::new(2);
        let payload = generate(|text, number| {
            text.push_str("files_opened_total{");
            for label in ["user", "path", "command", "reason"] {
                let (a, b) = (random.below(10_000), random.below(10_000));
                let folder = random.pick(&["tmp", "etc", "home"]);
                write!(
                    text,
                    "{label}=\"\\\"C:\\\\{folder}\\\\{a}\\\\\\\\\\\"\\n\\\\{b}\\\"\\n\","
                )?;
            }
            writeln!(text, "}} {number}")
        });
        let rule = "- {action: drop, source_labels: [path], regex: '\"C:\\\\tmp\\\\.*'}\n";
        Self {
            name: "escapes everywhere, adversarial",
            rules: format!("{SEED_RULES}{rule}"),
            payload,
        }
    }

    /// An exposition with quoted names, as OpenTelemetry writes them. No name is a plain identifier, and the metric
    /// name is inside the braces.
    #[must_use]
    pub fn quoted_names() -> Self {
        let mut random = Random::new(3);
        let payload = generate(|text, number| {
            let metric =
                random.pick(&["http.server.duration", "rpc.client.größe", "k8s.pod.cpu.time"]);
            write!(text, "{{\"{metric}\",\"k8s.pod.name\"=\"web-{:08x}\",", random.below(1 << 32))?;
            let (verb, code) = (random.pick(&VERBS), random.pick(&CODES));
            writeln!(text, "\"http.verb\"=\"{verb}\",\"http.status.code\"=\"{code}\"}} {number}")
        });
        let rules = "\
            - {action: drop, source_labels: [__name__], regex: 'rpc\\..*'}\n\
            - {action: drop, source_labels: [http.verb, http.status.code], regex: '(GET|LIST);2..'}\n";
        Self {
            name: "UTF-8 names in quotes, adversarial",
            rules: format!("{SEED_RULES}{rules}"),
            payload,
        }
    }

    /// An exposition with 30 labels in each series. Their values differ from line to line, and a rule reads the last
    /// label.
    #[must_use]
    pub fn many_labels() -> Self {
        let mut random = Random::new(4);
        let payload = generate(|text, number| {
            text.push_str("container_network_receive_bytes_total{");
            for label in 0..29 {
                write!(text, "label_{label:02}=\"{:012x}\",", random.next() >> 16)?;
            }
            writeln!(text, "zone=\"{}\"}} {number}", random.pick(&["a", "b", "c"]))
        });
        let rule = "- {action: drop, source_labels: [zone], regex: 'a|b'}\n";
        Self {
            name: "30 labels a line, adversarial",
            rules: format!("{SEED_RULES}{rule}"),
            payload,
        }
    }

    /// The cAdvisor of a node with 18 pods: 4,408 series that share 58 ids, with many empty labels.
    /// The proportions are those of a recorded kubelet 1.35.
    #[must_use]
    pub fn cadvisor() -> Self {
        let mut random = Random::new(6);
        let cgroups = cgroups(&mut random);
        let mut text = String::new();
        for (kind, families, label, values) in CADVISOR {
            for family in 0..families {
                let name = format!("container_{kind}_{family}_total");
                text.extend(["# HELP ", &name, " Usage.\n# TYPE ", &name, " counter\n"]);
                for cgroup in &cgroups {
                    text.extend(values.iter().map(|value| {
                        let mut labels = cgroup.clone();
                        if !label.is_empty() {
                            labels.push(format!("{label}=\"{value}\""));
                        }
                        labels.sort();
                        let value = random.pick(&["0", "0", "0", "0", "479232", "2.5731072e+07"]);
                        let time = 1_700_000_000_000 + random.below(10_000);
                        format!("{name}{{{}}} {value} {time}\n", labels.join(","))
                    }));
                }
            }
        }
        let rules = include_str!("../rules/cadvisor.yaml").to_owned();
        Self { name: "text to kept text, generated cAdvisor", rules, payload: text.into_bytes() }
    }

    /// Counters with the long labels of cAdvisor, but with a new id in every line.
    #[must_use]
    pub fn containers() -> Self {
        let mut random = Random::new(5);
        let payload = generate(|text, number| {
            let family = number / 500;
            if number % 500 == 0 {
                writeln!(text, "# TYPE container_{family}_total counter")?;
            }
            let pod = number % 500;
            let id = format!("{:016x}", random.next()).repeat(4);
            let path = format!(
                "/kubepods.slice/kubepods-burstable.slice/pod{pod}.slice/cri-containerd-{id}.scope"
            );
            write!(text, "container_{family}_total{{container=\"app\",id=\"{path}\",")?;
            write!(text, "image=\"example.com/team/app:1.{pod}\",name=\"{id}\",")?;
            writeln!(text, "namespace=\"shop\",pod=\"app-{pod}\"}} {number}.25 1700000000000")
        });
        let rules = "- {action: drop, source_labels: [__name__], regex: 'container_.*[147]_total'}\n\
                     - {action: drop, source_labels: [id, pod], regex: '.+;'}\n";
        Self { name: "a new id in every line, long labels", rules: rules.to_owned(), payload }
    }

    /// The same exposition with 200 rules. Half of them read only the metric name, and half read other labels.
    #[must_use]
    pub fn with_200_rules(self) -> Self {
        let rules = name_rules(100) + &label_rules(100);
        Self { name: "200 rules, adversarial, kube-apiserver", rules, ..self }
    }
}

/// Returns the labels of four cgroups outside pods, and of 18 pods with a sandbox and a container.
fn cgroups(random: &mut Random) -> Vec<Vec<String>> {
    let labels = |values: [&str; 6]| {
        let names = ["container", "id", "image", "name", "namespace", "pod"];
        names.iter().zip(values).map(|(name, value)| format!("{name}=\"{value}\"")).collect()
    };
    let outside = ["/", "/kubepods", "/kubepods/burstable", "/system.slice/kubelet.service"];
    let mut cgroups = Vec::from(outside.map(|id| labels(["", id, "", "", "", ""])));
    let mut containers = Vec::new();
    for number in 0..18 {
        let app = random.pick(&["etcd", "coredns", "metrics-server", "kube-controller-manager"]);
        let namespace = random.pick(&["kube-system", "shop"]);
        let pod = format!("{app}-{:08x}-{number}", random.below(1 << 32));
        let path = format!("/kubepods/burstable/pod{:016x}{:016x}", random.next(), random.next());
        cgroups.push(labels(["", &path, "", "", namespace, &pod]));
        for (container, image, list) in [
            ("", "registry.k8s.io/pause:3.10.1".to_owned(), &mut cgroups),
            (app, format!("example.com/team/{app}:v1.{number}.0"), &mut containers),
        ] {
            let name = format!("{:016x}", random.next()).repeat(4);
            list.push(labels([
                container,
                &format!("{path}/{name}"),
                &image,
                &name,
                namespace,
                &pod,
            ]));
        }
    }
    cgroups.append(&mut containers);
    cgroups
}

/// Returns rules that read only the metric name.
#[must_use]
pub fn name_rules(count: usize) -> String {
    lines(count, |rules, number| {
        let families = "(requests|errors|latency_seconds_(bucket|sum|count))";
        let kind = ["apiserver", "etcd", "workqueue", "rest_client"][number % 4];
        writeln!(
            rules,
            "- {{action: drop, source_labels: [__name__], regex: '{kind}_legacy_{number}_{families}'}}"
        )
    })
}

/// Returns rules that read labels of every series, whatever its name.
#[must_use]
pub fn label_rules(count: usize) -> String {
    lines(count, |rules, number| {
        let sources = ["resource, verb", "group, version", "resource, scope"][number % 3];
        writeln!(
            rules,
            "- {{action: drop, source_labels: [{sources}], regex: 'crd{number}s?;(GET|LIST|v1|v2|cluster)'}}"
        )
    })
}

fn generate(mut line: impl FnMut(&mut String, u64) -> std::fmt::Result) -> Vec<u8> {
    let mut text = String::new();
    for number in 0..SERIES {
        line(&mut text, number).expect("a string takes everything");
    }
    text.into_bytes()
}

fn lines(count: usize, line: impl Fn(&mut String, usize) -> std::fmt::Result) -> String {
    let mut text = String::new();
    for number in 0..count {
        line(&mut text, number).expect("a string takes everything");
    }
    text
}
