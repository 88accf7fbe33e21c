//! Many seeds, each on a thread of its own, and what is said about them.

use std::hash::{BuildHasher, RandomState};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, mpsc};
use std::time::{Duration, Instant};

use clap::{Parser, ValueEnum};

use crate::library::cluster::lock;
use crate::library::replay::isolate::Recording;
use crate::library::replay::{Failure, Investigation, Report, Script, output_directory, parallel};
use crate::library::trace::Trace;
use crate::plan::steps::{Selection, Step};
use crate::plan::{Feature, Workload};
use crate::search::Search;
use crate::seed;
use crate::totals::Totals;

/// The default number of runs for shrinking a short seed, and a full seed, which takes longer.
const SHRINK_RUNS: (u64, u64) = (400, 60);

/// A search ends after this many failures, because shrinking each takes minutes.
const MAX_FRESH_FAILURES: u64 = 20;

/// Records that must be acknowledged in a seed, on average.
const ACKED_PER_SEED: u64 = 30;

/// Seeds from which on the totals must show that every kind of fault has come about.
const ENOUGH_SEEDS: u64 = 20;

/// The rarest events occur in one seed of 200, so a shorter search could miss one by chance.
const ENOUGH_FRESH_SEEDS: u64 = 3_000;

/// A search of this length must reach every probe.
const LONG_SEARCH_SECONDS: u64 = 3_600;

/// A search aborts a seed after this CPU time. The limit of events does not bound that, because their cost differs between seeds.
const FRESH_CPU_LIMIT: Duration = Duration::from_secs(55);

/// A run fails if more of its seeds end at a limit, because a livelock looks the same.
const MAX_UNFINISHED_PERCENT: u64 = 1;

/// What to run.
#[derive(Parser, Clone, Debug)]
#[command(
    about = "Simulates whole nodes, clients and faults, from seeds",
    version
)]
pub struct Run {
    /// How many seeds.
    #[arg(long, default_value_t = 100)]
    seeds: u64,
    /// The first seed.
    #[arg(long, default_value_t = 1)]
    first: u64,
    /// Begins no further seed after so many seconds.
    #[arg(long)]
    seconds: Option<u64>,
    /// Runs seeds for this many minutes, however many that are.
    #[arg(long, conflicts_with_all = ["seeds", "seconds", "single"])]
    minutes: Option<u64>,
    /// Searches from a random seed. It mixes short seeds with a few full ones, runs one in fifty twice to check
    /// determinism, and saves every failure shrunk.
    #[arg(long, conflicts_with_all = ["first", "single"])]
    fresh: bool,
    /// Ends each seed that has `flush=sync` with a restore, unclean elections, `recover` or a lost object, amid other faults.
    #[arg(long, conflicts_with = "replay")]
    disaster: bool,
    /// Only this seed.
    #[arg(long, group = "single", conflicts_with_all = ["seeds", "first"])]
    seed: Option<u64>,
    /// Runs short seeds, which take the workloads in turn. A full seed draws its features.
    #[arg(long)]
    short: bool,
    /// Runs short seeds of this workload only.
    #[arg(long, conflicts_with = "short")]
    workload: Option<Workload>,
    /// Runs only the full seeds that draw all of these features, and switches their other features off.
    #[arg(long, value_delimiter = ',', conflicts_with_all = ["short", "workload", "replay"])]
    features: Vec<Feature>,
    /// Runs the script that a failure saved.
    #[arg(long, value_name = "FILE", group = "single", conflicts_with_all = ["seeds", "first", "short", "workload"])]
    replay: Option<PathBuf>,
    /// With `--seed` or `--replay`: writes a line for every event.
    #[arg(long, value_name = "FILE", requires = "single")]
    trace: Option<PathBuf>,
    /// With `--seed` or `--replay`: writes the timeline as HTML, even if the run passes.
    #[arg(long, value_name = "FILE", requires = "single")]
    timeline: Option<PathBuf>,
    /// Shrinks the first failing seed with at most this many runs. The default is 400 for a short seed and 60 for a full one. With
    /// `--seed`, `--replay` or `--mutant`, a failure is shrunk only if this option is given.
    #[arg(long, value_name = "RUNS", num_args = 0..=1)]
    shrink: Option<Option<u64>>,
    /// Seeds at a time; the number of cores if it is not given.
    #[arg(long)]
    jobs: Option<usize>,
    /// Enables these mutants, separated by commas, and runs until a seed fails; `list` names them all. A release build has
    /// no mutants.
    #[arg(long, value_name = "NAME")]
    mutant: Option<String>,
    /// How the result is printed.
    #[arg(long, value_parser = ["text", "json"], default_value = "text")]
    output: String,
}

impl Run {
    fn select(&self, seed: u64) -> Selection {
        Selection {
            workload: (self.workload).or_else(|| self.short.then(|| Workload::of_seed(seed))),
            forces_disaster: self.disaster,
            ..Selection::plain(seed)
        }
    }

    /// Returns true if the seeds draw from all features.
    fn is_unrestricted(&self) -> bool {
        self.workload.is_none() && self.features.is_empty()
    }

    /// Returns `None` for a seed that `--features` skips.
    fn script_of(&self, selection: Selection) -> Option<Script<Step>> {
        let mut script = selection.draw_script();
        script.steps.retain(|step| !matches!(step, Step::Feature(feature) if !self.features.is_empty() && !self.features.contains(feature)));
        self.features
            .iter()
            .all(|feature| script.steps.contains(&Step::Feature(*feature)))
            .then_some(script)
    }

    /// Returns the command that replays a script that was drawn from its seed.
    fn replay_command(&self, script: &Script<Step>) -> String {
        let workload = script.workload().ok().flatten();
        let features = self
            .features
            .iter()
            .filter_map(ValueEnum::to_possible_value);
        let options = (workload
            .map(|name| format!(" --workload {name}"))
            .into_iter())
        .chain(features.map(|name| format!(" --features {}", name.get_name())))
        .chain(self.disaster.then(|| " --disaster".to_owned()));
        format!(
            "ci/lane sim{} --seed {}",
            String::from_iter(options),
            script.seed
        )
    }

    fn is_single(&self) -> bool {
        self.seed.is_some() || self.replay.is_some()
    }

    /// Shrinks a failure, saves it, and writes its timeline.
    fn investigate(&self, script: Script<Step>, failure: Failure) -> Report {
        let is_default_on = !self.is_single() && self.mutant.is_none();
        let default = if matches!(script.workload(), Ok(Some(_))) {
            SHRINK_RUNS.0
        } else {
            SHRINK_RUNS.1
        };
        let runs = self.shrink.or_else(|| is_default_on.then_some(None));
        let (option, prefix) = self
            .mutant
            .as_ref()
            .map(|name| (format!(" --mutant {name}"), format!("{name}-")))
            .unwrap_or_default();
        // A run that is not shrunk must not replace the files of one that was.
        let suffix = if runs.is_some() { "-shrunk" } else { "" };
        let investigation = Investigation {
            shrink_runs: runs.map_or(0, |runs| runs.unwrap_or(default)),
            path: output_directory().join(format!(
                "{prefix}{}-seed-{}{suffix}",
                script.test, script.seed
            )),
            replay_command: &|path| format!("ci/lane sim --replay {path}{option}"),
        };
        investigation.report(script, failure, seed::run)
    }
}

/// What became of one seed.
type Ended = (Script<Step>, Totals, Option<Failure>);

/// Runs the seeds that the command line selects.
pub fn run(run: &Run) -> ExitCode {
    let run = &mut run.clone();
    if let Some(minutes) = run.minutes {
        (run.seeds, run.seconds) = (u64::MAX, Some(minutes.saturating_mul(60)));
    }
    if run.fresh {
        // Small enough for any reader of JSON.
        run.first = RandomState::new().hash_one(()) >> 16;
        eprintln!("sim: the first seed is {}", run.first);
    }
    let result = match &run.mutant {
        Some(name) => mutant(run, name),
        None => check(run),
    };
    result.unwrap_or_else(|error| {
        eprintln!("sim: {error}");
        ExitCode::from(2)
    })
}

fn check(run: &Run) -> Result<ExitCode, String> {
    let (mut done, mut failed, mut totals, mut failures) = (0, 0, Totals::default(), Vec::new());
    let started = Instant::now();
    let mut printed = started;
    all(run, |(script, happened, failure)| {
        totals.add(&happened);
        done += 1;
        if happened.coverage.unfinished > 0 {
            eprintln!(
                "sim: seed {} reached the limit of events or CPU time, and had no final checks: {}",
                script.seed,
                run.replay_command(&script)
            );
        }
        if let Some(failure) = failure {
            failed += 1;
            eprintln!(
                "sim: seed {} failed: {}: {}",
                script.seed, failure.property, failure.what
            );
            if run.replay.is_none() {
                eprintln!("sim: replay it with: {}", run.replay_command(&script));
            }
            failures.push((script, failure));
        }
        if printed.elapsed() > Duration::from_secs(10) && !run.is_single() {
            printed = Instant::now();
            eprintln!(
                "sim: {done} seeds, {failed} failed, {:.0?}",
                started.elapsed()
            );
        }
        !run.fresh || failed < MAX_FRESH_FAILURES
    })?;
    if !run.is_single() {
        eprintln!("{}", totals.coverage);
    }
    failures.sort_by_key(|(script, _)| script.seed);
    if !run.fresh {
        failures.truncate(1);
    }
    for (script, failure) in failures {
        eprintln!("{}", run.investigate(script, failure));
    }
    println!("{}", line(run, done, failed, &totals));
    let is_conclusive = match run.is_single() {
        true => totals.coverage.unfinished == 0,
        false => has_happened(run, done, &totals),
    };
    let has_passed = failed == 0 && is_conclusive;
    Ok(if has_passed {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

/// Keeps the failure with the lowest seed, because seeds finish in any order.
fn keep_first(first: &mut Option<(Script<Step>, Failure)>, script: Script<Step>, failure: Failure) {
    if first
        .as_ref()
        .is_none_or(|(kept, _)| script.seed < kept.seed)
    {
        *first = Some((script, failure));
    }
}

/// Whether enough has happened for the seeds to mean anything.
fn has_happened(run: &Run, seeds: u64, totals: &Totals) -> bool {
    let mut enough = true;
    let is_quiet = matches!(run.workload, Some(Workload::Expiry | Workload::Slow));
    if totals.acked < ACKED_PER_SEED * seeds && !is_quiet {
        eprintln!("sim: fewer than {ACKED_PER_SEED} records a seed were acknowledged");
        enough = false;
    }
    let unfinished = totals.coverage.unfinished;
    if 100 * unfinished > seeds * MAX_UNFINISHED_PERCENT {
        eprintln!("sim: {unfinished} of {seeds} seeds reached the limit of events or CPU time");
        enough = false;
    }
    if !run.is_unrestricted() {
        // One workload cannot cover every event and every counter.
        return enough;
    }
    // The shares in a few seeds say little.
    if seeds >= crate::coverage::ENOUGH_SEEDS && !run.disaster {
        for what in totals.coverage.exclusions.too_blind() {
            eprintln!("sim: {what}");
            enough = false;
        }
    }
    if run.seconds >= Some(LONG_SEARCH_SECONDS) && run.seeds == u64::MAX {
        for probe in totals.coverage.unreached_probes() {
            eprintln!("sim: never reached: the probe {probe:?}");
            enough = false;
        }
    }
    let enough_seeds = if run.fresh {
        ENOUGH_FRESH_SEEDS
    } else {
        crate::coverage::ENOUGH_SEEDS
    };
    for gap in totals
        .coverage
        .gaps(seeds, enough_seeds, !run.short && !run.fresh)
    {
        eprintln!("sim: never seen: {gap}");
        enough = false;
    }
    for (name, _) in totals.named().iter().filter(|&&(_, count)| count == 0) {
        let is_drawn = !name.starts_with("disaster")
            || run.disaster
            || run.fresh && seeds >= crate::coverage::ENOUGH_SEEDS;
        if seeds >= ENOUGH_SEEDS && is_drawn {
            eprintln!("sim: {name} is 0, so that behaviour was not tested");
            enough = false;
        }
    }
    enough
}

fn line(run: &Run, seeds: u64, failed: u64, totals: &Totals) -> String {
    let mut counts = vec![("seeds", seeds), ("failed", failed)];
    counts.extend(totals.named());
    counts.push(("unfinished", totals.coverage.unfinished));
    if run.output == "json" {
        let fields: Vec<String> = counts.iter().map(|(k, v)| format!("\"{k}\":{v}")).collect();
        return format!("{{{}}}", fields.join(","));
    }
    let fields: Vec<String> = counts.iter().map(|(k, v)| format!("{k}={v}")).collect();
    format!("sim: {}", fields.join(" "))
}

/// Runs the selected seeds, several at a time, and passes each to `take`. Once `take` returns false, no further seed starts.
fn all(run: &Run, mut take: impl FnMut(Ended) -> bool) -> Result<(), String> {
    if run.is_single() {
        take(single(run)?);
        return Ok(());
    }
    let (next, enough) = (AtomicU64::new(0), AtomicBool::new(false));
    let started = Instant::now();
    let (report, ended) = mpsc::channel();
    let search = &Mutex::new(Search::new(run.first));
    std::thread::scope(|scope| {
        for _ in 0..run.jobs.unwrap_or_else(parallel::cores).max(1) {
            let (report, next, enough) = (report.clone(), &next, &enough);
            scope.spawn(move || {
                while !enough.load(Ordering::Relaxed)
                    && let index = next.fetch_add(1, Ordering::Relaxed)
                    && index < run.seeds
                {
                    let mut selection = run.select(run.first.wrapping_add(index));
                    if run.fresh && run.is_unrestricted() && !run.short {
                        selection.workload = lock(search).next();
                    }
                    let Some(script) = run.script_of(selection) else {
                        continue;
                    };
                    let began = Instant::now();
                    let cpu_limit = run.fresh.then_some(FRESH_CPU_LIMIT);
                    let mut outcome = seed::run_within(&script, Recording::default(), cpu_limit);
                    lock(search).on_ended(selection.workload, began.elapsed());
                    let has_passed =
                        outcome.failure.is_none() && outcome.value.coverage.unfinished == 0;
                    if run.fresh && index.is_multiple_of(50) && has_passed {
                        outcome.failure = rerun(&script, &outcome.value);
                    }
                    report
                        .send((script, outcome.value, outcome.failure))
                        .expect("the receiver outlives the scope");
                }
            });
        }
        drop(report);
        for one in ended {
            if !take(one)
                || run
                    .seconds
                    .is_some_and(|limit| started.elapsed().as_secs() >= limit)
            {
                enough.store(true, Ordering::Relaxed);
            }
        }
    });
    Ok(())
}

/// Runs a passing seed again, with a timeline, which must change neither a counter nor the virtual time.
fn rerun(script: &Script<Step>, first: &Totals) -> Option<Failure> {
    let second = seed::run(
        script,
        Recording {
            timeline: true,
            trace: None,
        },
    );
    (second.failure.is_some() || second.value.named() != first.named()).then(|| Failure {
        property: "deterministic".to_owned(),
        what: format!(
            "one run gave {:?}, and the next {:?}",
            first.named(),
            second.value.named()
        ),
    })
}

/// Runs `--seed` or `--replay`, and writes the requested recordings.
fn single(run: &Run) -> Result<Ended, String> {
    let script = match (&run.replay, run.seed.unwrap_or_default()) {
        (Some(path), _) => Script::load(path)?,
        (None, seed) => run
            .script_of(run.select(seed))
            .ok_or("this seed does not draw all of these features")?,
    };
    script.workload()?;
    let trace = run.trace.as_deref().map(Trace::create).transpose();
    let trace = trace.map_err(|error| format!("cannot write the trace: {error}"))?;
    let outcome = seed::run(
        &script,
        Recording {
            timeline: run.timeline.is_some(),
            trace,
        },
    );
    if let (Some(path), Some(timeline)) = (&run.timeline, outcome.timeline) {
        let written = std::fs::write(path, timeline.to_html(&script.title(), "virtual time"));
        written.map_err(|error| format!("cannot write the timeline: {error}"))?;
    }
    Ok((script, outcome.value, outcome.failure))
}

#[cfg(not(any(mutant, all(highwater_workspace, debug_assertions))))]
fn mutant(_: &Run, _: &str) -> Result<ExitCode, String> {
    Err("this build has no mutants: use `ci/lane mutants`".to_owned())
}

/// Enables a mutant, and looks for the first seed that catches it.
#[cfg(any(mutant, all(highwater_workspace, debug_assertions)))]
fn mutant(run: &Run, name: &str) -> Result<ExitCode, String> {
    use highwater_core::mutant::{names, select_named};
    if name == "list" {
        for mutant in names() {
            println!("{mutant}");
        }
        return Ok(ExitCode::SUCCESS);
    }
    select_named(name)
        .ok_or_else(|| format!("there is no mutant {name}; --mutant list names them"))?;
    let (mut caught, mut done) = (None, 0);
    all(run, |(script, _, failure)| {
        done += 1;
        if let Some(failure) = failure {
            keep_first(&mut caught, script, failure);
        }
        caught.is_none()
    })?;
    let Some((script, failure)) = caught else {
        println!("mutant {name}: survived {done} seeds");
        return Ok(ExitCode::FAILURE);
    };
    eprintln!("sim: seed {}: {}", script.seed, failure.what);
    if run.fresh {
        eprintln!(
            "sim: replay it with: {} --mutant {name}",
            run.replay_command(&script)
        );
    }
    let tried = if run.is_single() || run.fresh {
        done
    } else {
        script.seed.wrapping_sub(run.first) + 1
    };
    println!(
        "mutant {name}: caught by {} in {tried} seeds",
        failure.property
    );
    if run.shrink.is_some() {
        eprintln!("{}", run.investigate(script, failure));
    }
    Ok(ExitCode::SUCCESS)
}
