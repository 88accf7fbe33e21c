//! Explores the models.

mod effort;
mod explorations;

use std::process::ExitCode;
use std::time::Instant;

use clap::Parser;
use effort::Effort;
use explorations::MODELS;
use highwater_models::report::Report;

/// Explore the models of Highwater's core.
#[derive(Parser, Debug)]
struct Cli {
    /// Models to explore; all of them if none is named.
    models: Vec<String>,
    /// Begins no further model after so many seconds.
    #[arg(long)]
    seconds: Option<u64>,
    /// Prints the names of the models, one per line.
    #[arg(long)]
    list: bool,
    /// Prints each model's name, its number of walks (0 if it is exhausted) and its bounds, with tabs between them.
    #[arg(long)]
    describe: bool,
    /// Takes a few walks through each instead of exploring it.
    #[arg(long)]
    glance: bool,
    /// Threads.
    #[arg(long, default_value_t = 2)]
    threads: usize,
    /// Bring a known-wrong behaviour to life (not in a release build), and succeed if a model catches it.
    #[arg(long, value_name = "NAME")]
    mutant: Option<String>,
}

impl Cli {
    fn effort(&self) -> Effort {
        if self.glance {
            Effort::Glance
        } else if self.mutant.is_some() {
            Effort::Shortest(self.threads)
        } else {
            Effort::Full(self.threads)
        }
    }
}

fn main() -> ExitCode {
    let cli = Cli::parse();
    if cli.list {
        for (name, _) in MODELS {
            println!("{name}");
        }
        return ExitCode::SUCCESS;
    }
    if cli.describe {
        for (_, run) in MODELS {
            run(Effort::Describe);
        }
        return ExitCode::SUCCESS;
    }
    let unknown = cli
        .models
        .iter()
        .find(|name| !MODELS.iter().any(|(model, _)| model == name));
    if let Some(unknown) = unknown {
        eprintln!("models: there is no model '{unknown}'");
        return ExitCode::from(2);
    }
    if let Some(name) = &cli.mutant
        && let Err(why) = select(name)
    {
        eprintln!("models: {why}");
        return ExitCode::from(2);
    }
    let chosen: Vec<_> = MODELS
        .iter()
        .filter(|(name, _)| cli.models.is_empty() || cli.models.iter().any(|one| one == name))
        .collect();
    let started = Instant::now();
    let mut reports: Vec<Report> = Vec::new();
    for (_, run) in &chosen {
        if cli
            .seconds
            .is_some_and(|limit| started.elapsed().as_secs() >= limit)
        {
            break;
        }
        let report = run(cli.effort());
        print(&report);
        let caught = cli.mutant.is_some() && violation(&report).is_some();
        reports.push(report);
        if caught {
            break;
        }
    }
    let failed = reports
        .iter()
        .filter(|report| !report.broken.is_empty())
        .count();
    match &cli.mutant {
        None => {
            let states: usize = reports.iter().map(|report| report.states).sum();
            println!(
                "models: explored={} left_out={} failed={failed} states={states}",
                reports.len(),
                chosen.len() - reports.len()
            );
            ExitCode::from(u8::from(failed > 0))
        }
        Some(name) => match reports
            .iter()
            .find_map(|report| Some((report, violation(report)?)))
        {
            Some((report, (property, steps))) => {
                let (model, states, steps) = (report.model, report.states, steps.len());
                println!(
                    "mutant {name}: caught by model {model} ({property}) in {states} states, {steps} steps"
                );
                ExitCode::SUCCESS
            }
            None => {
                println!("mutant {name}: survived the models");
                ExitCode::FAILURE
            }
        },
    }
}

/// Returns a violated property and its steps. A missing example, or an exploration that does not end, has no steps and catches no mutant.
fn violation(report: &Report) -> Option<&(String, Vec<String>)> {
    report.broken.iter().find(|(_, steps)| !steps.is_empty())
}

fn print(report: &Report) {
    let Report {
        model,
        states,
        depth,
        seconds,
        broken,
    } = report;
    println!(
        "model {model}: states={states} depth={depth} seconds={seconds} broken={}",
        broken.len()
    );
    for (property, steps) in broken {
        println!("  {property}");
        for step in steps {
            println!("    {step}");
        }
    }
}

#[cfg(any(mutant, all(highwater_workspace, debug_assertions)))]
fn select(name: &str) -> Result<(), String> {
    highwater_core::mutant::select_named(name).ok_or_else(|| format!("there is no mutant '{name}'"))
}

#[cfg(not(any(mutant, all(highwater_workspace, debug_assertions))))]
fn select(_: &str) -> Result<(), String> {
    Err("this build has no mutants: use `ci/lane mutants`".to_owned())
}
