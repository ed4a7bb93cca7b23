//! Several inputs, long lists, and the way back from a problem to its file.

use std::process::Command;

use super::*;

fn items(list: &str) -> Vec<Value> {
    list.parse::<Value>().unwrap()["items"].as_array().unwrap().clone()
}

/// Runs a command, with a `less` that prints the line at which it would open.
fn shell(script: &str) -> String {
    let script = format!(r#"less() {{ tail -n "$@" | head -n 1; }}; {script}"#);
    let output = Command::new("sh").args(["-ec", &script]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn the_next_step_opens_the_object_also_in_a_long_list() {
    let filler = (0..600)
        .map(|name| json!({ "kind": "Lease", "metadata": { "name": format!("{name:01000}") } }));
    let broken =
        items(&prod(|all| report(&mut all[1], "AllMachinesReady False InstanceStopped", 60)));
    let lines: Vec<_> = filler.chain(broken).map(|object| object.to_string()).collect();
    for text in [
        format!("apiVersion: v1\nitems:\n- {}\nkind: List\n", lines.join("\n- ")),
        format!("{{\"items\": [\n{}\n], \"kind\": \"List\"}}", lines.join(",\n")),
    ] {
        let mut rest = text.clone().into_bytes();
        batches::drain(&mut rest, |_, _| true);
        assert!(rest.len() < text.len() / 2);
        assert!(judged(&text.as_bytes()[..text.len() - 11]).is_err(), "a truncated list");
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("a b.yaml"), text).unwrap();
        shell(&format!(
            "cd {}; mkdir d; cp a* d; tar -czf d.tgz ./d; gzip a*",
            folder.path().display()
        ));
        for input in ["d", "d/a b.yaml", "d.tgz", "a b.yaml.gz"] {
            let mut fleet = DumpFiles::read(folder.path().join(input)).unwrap().judge();
            let command = fleet.clusters[0].problems.remove(0).command.unwrap();
            assert!(shell(&command).contains("InstanceStopped"), "{command}");
        }
    }
}

#[test]
fn the_reader_of_a_dump_is_not_told_to_take_a_dump() {
    let command = at_noon(&broken()).clusters[0].problems.remove(0).command.unwrap();
    assert!(command.ends_with("all.yaml | less +1"), "{command}");
}

#[test]
fn several_inputs_are_judged_together_and_none_is_left_out_in_silence() {
    let all = items(&prod(|_| ()));
    let folder = tempfile::tempdir().unwrap();
    std::fs::create_dir(folder.path().join("empty")).unwrap();
    for (name, text) in [
        ("cluster", list(&all[..1])),
        ("pools", list(&all[1..])),
        ("again", list(&all)),
        ("bad", "a: [b".into()),
    ] {
        std::fs::write(folder.path().join(name), text).unwrap();
    }
    for (third, expected) in [
        ("pools", Severity::Ok),
        ("again", Severity::Unknown),
        ("bad", Severity::Unknown),
        ("empty", Severity::Unknown),
    ] {
        let paths = ["cluster", "pools", third].map(|name| folder.path().join(name));
        let fleet = DumpFiles::read_all(paths, None).unwrap().judge();
        assert_eq!(fleet.severity(), expected, "{fleet}");
        assert!(fleet.problems.iter().all(|problem| problem.message.contains(third)), "{fleet}");
    }
}

#[test]
fn a_wrong_value_has_its_field_and_its_file() {
    let fleet = at_noon(&prod(|all| all[1]["spec"]["replicas"] = "3".into()));
    assert!(fleet.to_string().contains("at line 1 of all.yaml, field replicas"), "{fleet}");
}

#[test]
fn two_lists_of_the_pods_of_one_namespace_are_named() {
    let pods =
        |names: [&str; 2]| {
            list(&names.map(
                |name| json!({ "kind": "Pod", "metadata": { "namespace": "a", "name": name } }),
            ))
        };
    for (second, is_named) in [("old", false), ("new", true)] {
        let dump = archive(
            "",
            &[
                ("all.yaml", &prod(|_| ())),
                ("1.yaml", &pods(["etcd-0", "old"])),
                ("2.yaml", &pods(["etcd-0", second])),
            ],
        );
        assert_eq!(judged(&dump).unwrap().to_string().contains("2.yaml and another"), is_named);
    }
}
