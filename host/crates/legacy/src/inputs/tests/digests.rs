use super::*;

const CHART: &str = "chart/Chart.yaml chart/templates/map.yaml";

fn of_chart(inputs: &Inputs) -> [u8; 32] {
    inputs
        .digest("helm_release", &value(&json!({"chart": "chart"})))
        .unwrap()
}

#[test]
fn a_resource_without_input_files_has_no_digest() {
    let home = Home::with("a key pravo.lock");
    for (type_name, config) in [
        (
            "helm_release",
            json!({"chart": "nginx", "repository": "https://charts.example"}),
        ),
        ("local_file", json!({"filename": "a"})),
        ("aws_s3_object", json!({"key": "a", "source": null})),
        ("aws_s3_object", json!({"source": "pravo.lock"})),
        (
            "it_thing",
            json!({"name": "a", "output_file": "a", "key_file": "key"}),
        ),
        ("it_thing", json!({"filename": "a", "content": "text"})),
    ] {
        assert_eq!(
            home.inputs("any/it").digest(type_name, &value(&config)),
            None,
            "{config}"
        );
    }
}

#[test]
fn clones_agree_whatever_git_and_pravo_have_left_there() {
    let (one, other) = (
        Home::with(CHART),
        Home::with(&format!(
            "{CHART} chart/.git/HEAD chart/.pravo/a chart/pravo.lock chart/pravo.state.lock"
        )),
    );
    other.write("chart/saved", "pravo plan 4\n");
    std::fs::create_dir(other.path("chart/empty")).unwrap();
    assert_eq!(
        of_chart(&one.inputs("any/it")),
        of_chart(&other.inputs("any/it"))
    );
}

#[test]
fn every_edit_is_noticed_within_one_run() {
    let home = Home::with(&format!("{CHART} shared"));
    home.link("chart/linked", "../shared");
    let inputs = home.inputs("any/it");
    let mut seen = BTreeSet::from([of_chart(&inputs)]);
    for (index, name) in [
        "chart/Chart.yaml",
        "chart/Chart.yaml",
        "chart/Chart.yaml",
        "chart/new",
        "shared",
    ]
    .into_iter()
    .enumerate()
    {
        home.write(name, &index.to_string());
        // Old enough to be cached, in one of the rounds.
        std::thread::sleep(std::time::Duration::from_millis(if index == 1 {
            50
        } else {
            0
        }));
        assert!(seen.insert(of_chart(&inputs)), "{name}");
    }
    std::fs::rename(home.path("chart/new"), home.path("chart/renamed")).unwrap();
    assert!(seen.insert(of_chart(&inputs)));
}

#[test]
fn an_output_within_the_input_does_not_count() {
    let home = Home::with("code/main.py");
    let digest = || {
        home.inputs("any/it")
            .digest(
                "archive_file",
                &value(&json!({"source_dir": "code", "output_path": "code/all.zip"})),
            )
            .unwrap()
    };
    let before = digest();
    home.write("code/all.zip", "");
    assert_eq!(digest(), before);
}

#[test]
fn pipes_devices_and_loops_are_passed_over() {
    let home = Home::with(CHART);
    let before = of_chart(&home.inputs("any/it"));
    assert!(
        std::process::Command::new("mkfifo")
            .arg(home.path("chart/pipe"))
            .status()
            .unwrap()
            .success()
    );
    [
        ("chart/zero", "/dev/zero"),
        ("chart/self", "self"),
        ("chart/templates/up", ".."),
    ]
    .iter()
    .for_each(|(name, target)| home.link(name, target));
    assert_eq!(of_chart(&home.inputs("any/it")), before);
    assert!(
        home.inputs("any/it")
            .digest("aws_s3_object", &value(&json!({"source": "chart/pipe"})))
            .is_some()
    );
}

#[test]
fn a_huge_file_counts_without_being_read() {
    let home = Home::with(CHART);
    let of_size = |size| {
        std::fs::File::create(home.path("chart/huge"))
            .unwrap()
            .set_len(size)
            .unwrap();
        of_chart(&home.inputs("any/it"))
    };
    assert_ne!(of_size(1 << 36), of_size(1 << 37));
}
