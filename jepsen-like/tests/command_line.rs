//! The commands as a user runs them, as far as they need no broker.

use std::path::{Path, PathBuf};
use std::process::Command;

const VALID: &str = r#"{"start":{"format":1,"workload":"queue","partitions":1,"recovery":9,"about":{"client":"<script>"}}}
{"op":{"process":0,"f":"send","outcome":"ok","start":0,"end":1,"writes":[[0,0,0,1]]}}
{"fault":{"kind":"<script>","detail":"</title><script>","start":1,"end":2}}
{"healed":2}
{"op":{"process":1,"f":"send","outcome":"ok","start":3,"end":4,"writes":[[0,1,0,2]]}}
{"op":{"process":2,"f":"final-read","outcome":"ok","start":5,"end":6,"reads":[[0,0,0,1],[0,1,0,2]],"error":"<script>"}}
{"end":7}
"#;

fn saved(name: &str, history: &str) -> PathBuf {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR"))
        .join("jepsen")
        .join(name);
    std::fs::create_dir_all(&directory).unwrap();
    std::fs::write(directory.join("history.jsonl"), history).unwrap();
    directory
}

/// Returns the exit code, stdout and stderr.
fn jepsen(arguments: &str, directory: &Path) -> (i32, String, String) {
    let done = Command::new(env!("CARGO_BIN_EXE_highwater-jepsen"))
        .args(arguments.split(' '))
        .arg(directory)
        .output()
        .unwrap();
    (
        done.status.code().unwrap(),
        String::from_utf8(done.stdout).unwrap(),
        String::from_utf8(done.stderr).unwrap(),
    )
}

#[test]
fn the_exit_code_is_the_verdict() {
    assert_eq!(jepsen("check", &saved("valid", VALID)).0, 0);
    let (code, stdout, _) = jepsen(
        "check --output json",
        &saved("lost", &VALID.replace("[0,0,0,1],", "")),
    );
    let findings: serde_json::Value = serde_json::from_str(&stdout).unwrap();
    assert_eq!((code, findings["verdict"].as_str()), (1, Some("invalid")));
    assert_eq!(
        findings["anomalies"]["lost-write"]["examples"][0]["lines"],
        serde_json::json!([2, 6])
    );
}

#[test]
fn a_bad_history_gives_exit_code_2_and_the_line() {
    let cases = [
        (String::new(), 1),
        (VALID.replace("\"format\":1", "\"format\":2"), 1),
        (VALID.replacen("\"send\"", "\"sned\"", 1), 2),
        (VALID.replacen("\"writes\"", "\"write\"", 1), 2),
        (VALID.replace("\"start\":3", "\"start\":30"), 5),
        (VALID.replace("[[0,1,0,2]]", "[[5,1,0,2]]"), 5),
        (VALID[..VALID.len() - 30].into(), 6),
        (VALID.replace("{\"end\":7}\n", ""), 7),
        (VALID.repeat(2), 8),
    ];
    for (history, line) in cases {
        let (code, _, stderr) = jepsen("check", &saved("bad", &history));
        assert_eq!(code, 2, "{history}");
        assert!(
            stderr.contains(&format!("history.jsonl: line {line}: ")),
            "{stderr}"
        );
    }
}

#[test]
fn the_report_shows_the_proof_and_keeps_text_as_text() {
    let directory = saved("report", &VALID.replace("[0,0,0,1],", ""));
    assert_eq!(jepsen("report", &directory).0, 1);
    let html = std::fs::read_to_string(directory.join("report.html")).unwrap();
    assert!(html.contains("lost-write") && html.contains("wrote p0@0=1"));
    assert!(html.contains("&lt;script&gt;") && !html.contains("<script"));
}

#[test]
fn a_run_that_cannot_work_says_why_before_it_starts() {
    let cases = [
        ("--faults flood", "possible values: kill"),
        ("--time 60", "such as 90s"),
        ("--nodes 2", "1, 3 or 5"),
        ("--set flush", "KEY=VALUE"),
        ("--set log.dirs=elsewhere", "the harness sets this key"),
        ("--set advertised.listeners=a", "the harness sets this key"),
        ("--set log.dirs\t=elsewhere", "KEY=VALUE"),
        ("--client-command mine", "needs --client command"),
        (
            "--faults kill,pause,delay,corrupt --time 10s",
            "--time is too short for all faults",
        ),
        ("--faults replace", "needs --rounds"),
        ("--faults kill --lasting 0 1", "from 0.001 to 3600"),
        ("--target kafka", "--classpath"),
        ("--target command --command broker", "{config}"),
        (
            "--bootstrap localhost:1 --faults kill",
            "cannot be used with",
        ),
        ("--nodes 1 --faults partition", "at least 3 nodes"),
        (
            "--binary ./no-such-broker",
            "needs the program `./no-such-broker`",
        ),
    ];
    let directory = saved("occupied", VALID);
    for (arguments, message) in cases {
        let (code, _, stderr) = jepsen(&format!("run {arguments} --out"), &directory);
        assert_eq!(code, 2);
        assert!(stderr.contains(message), "{arguments}: {stderr}");
    }
}

#[test]
fn a_directory_that_a_broker_would_split_is_rejected() {
    let directory = saved("kill,pause", VALID);
    let (code, _, stderr) = jepsen("run --binary ./no-such-broker --out", &directory);
    assert_eq!(code, 2);
    assert!(
        stderr.contains("--out must not contain a comma"),
        "{stderr}"
    );
}

#[test]
fn a_kind_of_fault_that_never_took_effect_gives_no_verdict() {
    let fault = |detail| {
        format!(r#"{{"fault":{{"kind":"corrupt","detail":"{detail}","start":1,"end":2}}}}"#)
    };
    let code = |faults: &[String]| {
        let history = VALID.replace("{\"healed", &format!("{}\n{{\"healed", faults.join("\n")));
        jepsen("check", &saved("no-effect", &history)).0
    };
    assert_eq!(code(&[fault("node 1, no effect: no segment")]), 2);
    assert_eq!(
        code(&[fault("node 1, no effect: no segment"), fault("byte 7")]),
        0
    );
}

#[test]
fn a_failed_recovery_after_one_fault_is_an_anomaly() {
    let check = |recovery: &str| {
        let history = VALID.replace(
            "\"end\":2}",
            &format!("\"end\":2,\"recovery\":{recovery}}}"),
        );
        jepsen("check", &saved("recovery", &history))
    };
    assert_eq!(check(r#"{"took":5}"#).0, 0);
    let (code, stdout, _) = check(r#"{"failed":"the ISR is incomplete"}"#);
    assert_eq!(code, 1);
    assert!(stdout.contains("no-recovery") && stdout.contains("the ISR is incomplete"));
}
