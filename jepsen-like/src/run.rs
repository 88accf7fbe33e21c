//! One run from start to end: requirements, cluster, topics, workload, faults and final reads.

use std::collections::BTreeMap;
use std::time::{Duration, Instant, SystemTime};

use crate::admin::Topics;
use crate::client::Launcher;
use crate::history::{FORMAT, Header, Line, Micros, Recorder};
use crate::options::{ClientKind, FaultKind, GroupProtocol, Options, Target, Workload, name};
use crate::system::cluster::{self, Node};
use crate::system::is_installed;
use crate::system::sandbox::{self, Sandbox};
use crate::workload::{self, Context};
use crate::{Result, admin, nemesis, say};

const COMPACTED: &[(&str, &str)] = &[
    ("cleanup.policy", "compact"),
    ("segment.ms", "2000"),
    ("min.cleanable.dirty.ratio", "0.01"),
    ("delete.retention.ms", "20000"),
];

/// Adds what keeps the faults from working, and the programs that they need, each with its user.
fn add_fault_requirements(
    options: &Options,
    unmet: &mut Vec<String>,
    programs: &mut Vec<(&str, String)>,
) {
    for &fault in &options.faults {
        let user = format!("the fault {}", name(&fault));
        if fault.needs_image() {
            programs.extend(["mkfs.ext4", "perl"].map(|program| (program, user.clone())));
            if !sandbox::is_root() || !std::path::Path::new("/dev/loop-control").exists() {
                unmet.push(format!("{user} needs root and loop devices"));
            }
        }
        if (matches!(
            fault,
            FaultKind::Partition
                | FaultKind::Corrupt
                | FaultKind::Membership
                | FaultKind::Reassign
                | FaultKind::Twin
        ) || fault.needs_rounds())
            && options.nodes == 1
        {
            unmet.push(format!("{user} needs at least 3 nodes"));
        }
        if fault.needs_rounds() && options.rounds.is_none() {
            unmet.push(format!("{user} needs --rounds"));
        }
        if fault == FaultKind::Replace && options.target == Target::Kafka {
            unmet.push(format!(
                "{user} needs a broker that starts on an empty log.dirs, which Kafka does not"
            ));
        }
        if fault == FaultKind::Membership && options.target == Target::Kafka {
            unmet.push(format!(
                "{user} needs a dynamic quorum, and the harness gives Kafka a static one"
            ));
        }
        if fault == FaultKind::Clock && cluster::libfaketime().is_none() {
            unmet.push(format!("{user} needs libfaketime"));
        }
        if matches!(
            fault,
            FaultKind::Partition | FaultKind::Loss | FaultKind::Firewall
        ) {
            programs.push(("nft", user));
        }
    }
    if !options.faults.is_empty()
        && options.rounds.is_none()
        && options.time < Duration::from_secs(10)
    {
        unmet.push("--faults needs a --time of at least 10s".into());
    }
    let unscheduled: Vec<_> = nemesis::unscheduled(options).map(name).collect();
    if !unscheduled.is_empty() {
        unmet.push(format!(
            "--time is too short for all faults: {} would not occur",
            unscheduled.join(", ")
        ));
    }
}

/// Returns everything that would keep this run from working.
fn unmet_requirements(options: &Options) -> Vec<String> {
    let mut unmet = Vec::new();
    let mut programs = Vec::new();
    if options.bootstrap.is_none() {
        programs.extend(
            ["unshare", "nsenter", "ip", "mount"]
                .map(|program| (program, "starting a cluster".into())),
        );
        match options.target {
            Target::Highwater => {
                programs.push((&options.binary, "--target highwater (see --binary)".into()))
            }
            Target::Kafka => programs.push(("java", "--target kafka".into())),
            Target::Command => {}
        }
    }
    match &options.command {
        Some(_) if options.target != Target::Command => {
            unmet.push("--command needs --target command".into())
        }
        Some(template) if !template.contains("{config}") => {
            unmet.push("--command needs the placeholder {config}".into())
        }
        _ => {}
    }
    if options.client_command.is_some() && options.client != ClientKind::Command {
        unmet.push("--client-command needs --client command".into());
    }
    // The checker expects every record to be delivered.
    if options
        .group_config
        .iter()
        .any(|(key, _)| key == "share.routing.patterns")
    {
        unmet.push("--group-config does not support share.routing.patterns".into());
    }
    // The path becomes part of `log.dirs`, in which a comma separates directories and a backslash escapes.
    let out = std::path::absolute(&options.out).unwrap_or_default();
    if options.bootstrap.is_none() && out.to_string_lossy().contains([',', '\\', '\n']) {
        unmet
            .push("the path of --out must not contain a comma, a backslash or a line break".into());
    }
    match options.client {
        ClientKind::Librdkafka => {
            programs.push((&options.python, "--client librdkafka (see --python)".into()))
        }
        ClientKind::Java => {
            programs.extend(["java", "javac"].map(|program| (program, "--client java".into())))
        }
        ClientKind::Command => {}
    }
    add_fault_requirements(options, &mut unmet, &mut programs);
    let missing = programs
        .into_iter()
        .filter(|(program, _)| !is_installed(program));
    unmet.extend(missing.map(|(program, user)| format!("{user} needs the program `{program}`")));
    unmet
}

/// Records a history in `options.out`.
pub(crate) fn run(options: &Options) -> Result<()> {
    if let Some(parent) = &options.parent_namespaces {
        let sandbox = Sandbox::enter(parent)?;
        return record(options, Some(&sandbox));
    }
    let unmet = unmet_requirements(options);
    if !unmet.is_empty() {
        Err(unmet.join("; "))?;
    }
    let out = &options.out;
    std::fs::create_dir_all(out)
        .map_err(|error| format!("cannot create {}: {error}", out.display()))?;
    if std::fs::read_dir(out)?.next().is_some() {
        Err(format!(
            "{} is not empty; choose another --out",
            out.display()
        ))?;
    }
    sandbox::catch_signals()?;
    if options.bootstrap.is_some() {
        return record(options, None);
    }
    let result = sandbox::launch();
    // Only the empty mount point is left, if the run got that far.
    let _ = std::fs::remove_dir(out.join("scratch"));
    result
}

/// Repeats an attempt on each address in turn until one succeeds. Fails at once if a broker exits.
fn retry<T>(
    what: &str,
    nodes: &mut [Node],
    addresses: &[String],
    attempt: impl Fn(&str) -> Result<T>,
) -> Result<T> {
    let deadline = Instant::now() + Duration::from_secs(if nodes.is_empty() { 15 } else { 180 });
    for address in addresses.iter().cycle() {
        match attempt(address) {
            Ok(value) => return Ok(value),
            Err(error) if Instant::now() > deadline => {
                Err(format!("cannot {what} at {address}: {error}"))?
            }
            Err(_) => sandbox::sleep(Duration::from_millis(200))?,
        }
        for node in &mut *nodes {
            if let Some(exit) = node.take_exit()? {
                Err(exit)?;
            }
        }
    }
    Err("there is no broker address")?
}

fn create_topics(nodes: &mut [Node], addresses: &[String], context: &Context) -> Result<()> {
    let expected = nodes.len().max(1);
    let brokers = retry(
        "reach the cluster",
        nodes,
        addresses,
        |address| match admin::metadata(address, Topics::None)?.brokers {
            brokers if brokers >= expected => Ok(brokers),
            brokers => Err(format!(
                "only {brokers} of {expected} brokers are registered"
            ))?,
        },
    )?;
    let configs = match context.options.workload {
        Workload::Compaction => COMPACTED,
        Workload::Share => &[("errors.deadletterqueue.group.enable", "true")],
        _ => &[],
    };
    let given = context.options.topic_config.iter();
    let given = given.map(|(key, value)| (key.as_str(), value.as_str()));
    let configs = Vec::from_iter(BTreeMap::from_iter(configs.iter().copied().chain(given)));
    for topic in (0..context.partitions())
        .step_by(context.options.partitions as usize)
        .map(|first| context.topic(first))
    {
        retry("create a topic", nodes, addresses, |address| {
            admin::create_topic(
                address,
                &topic,
                context.options.partitions,
                brokers.min(3),
                &configs,
            )
        })?;
        retry("find the topic's leaders", nodes, addresses, |address| {
            let found = admin::metadata(address, Topics::One(&topic))?;
            if found.degraded.is_some() || found.leaders.is_empty() {
                Err("a partition has no leader, or an incomplete ISR")?;
            }
            Ok(())
        })?;
    }
    // A power cut is to test the records, not the files that formatting a node has just written.
    nodes
        .iter()
        .filter_map(|node| node.disk.as_ref())
        .try_for_each(|disk| disk.sync())
}

/// Sets the group's configs, and waits until every broker has them, because a partition's leader applies them at the first fetch.
fn configure_group(nodes: &mut [Node], addresses: &[String], context: &Context) -> Result<()> {
    let dead_letter_topic = context.topic(context.options.partitions);
    let mut configs = BTreeMap::new();
    if context.options.workload == Workload::Share {
        configs.extend([
            ("share.auto.offset.reset", "earliest"),
            ("errors.deadletterqueue.topic.name", &dead_letter_topic),
            ("errors.deadletterqueue.copy.record.enable", "true"),
        ]);
    }
    let given = context.options.group_config.iter();
    configs.extend(given.map(|(key, value)| (key.as_str(), value.as_str())));
    let configs = Vec::from_iter(configs);
    let Some(&(key, value)) = configs.first() else {
        return Ok(());
    };
    retry("set the group's configs", nodes, addresses, |address| {
        admin::set_group_configs(address, &context.name, &configs)
    })?;
    for one in addresses.chunks(1) {
        retry(
            "read the group's configs",
            nodes,
            one,
            |address| match admin::group_config(address, &context.name, key)? {
                found if found == value => Ok(()),
                found => Err(format!("{key} is still {found}"))?,
            },
        )?;
    }
    Ok(())
}

fn pairs(settings: &[(String, String)]) -> String {
    let pairs = settings.iter().map(|(key, value)| format!("{key}={value}"));
    pairs.collect::<Vec<_>>().join(", ")
}

fn header(context: &Context) -> Header {
    let options = context.options;
    let target = match (&options.bootstrap, &options.command) {
        (Some(bootstrap), _) => bootstrap.clone(),
        (_, Some(command)) => format!("{command}, nodes: {}", options.nodes),
        _ => format!("{}, nodes: {}", name(&options.target), options.nodes),
    };
    let about = [
        ("target", target),
        ("client", context.launcher.version.clone()),
        (
            "faults",
            options
                .faults
                .iter()
                .map(name)
                .collect::<Vec<_>>()
                .join(", "),
        ),
        ("producer settings", options.set_producer.join(", ")),
        ("seed", options.seed.to_string()),
        ("settings", pairs(&options.set)),
        ("group configs", pairs(&options.group_config)),
        (
            "group protocol",
            match options.group_protocol {
                GroupProtocol::Classic => String::new(),
                other => name(&other),
            },
        ),
    ];
    let ordering = options
        .group_config
        .iter()
        .rfind(|(key, _)| key == "share.ordering");
    Header {
        format: FORMAT,
        workload: options.workload,
        partitions: context.partitions(),
        recovery: options.recovery.as_micros() as Micros,
        is_ordered_by_key: ordering.is_some_and(|(_, value)| value == "key"),
        about: about
            .into_iter()
            .filter(|item| !item.1.is_empty())
            .map(|(key, value)| (key.into(), value))
            .collect::<BTreeMap<_, _>>(),
    }
}

fn record(options: &Options, sandbox: Option<&Sandbox>) -> Result<()> {
    let out = options.out.canonicalize()?;
    let launcher = Launcher::prepare(options, &out)?;
    let mut nodes = Vec::new();
    if let Some(sandbox) = sandbox {
        say("starting the cluster");
        nodes = cluster::start(sandbox, options, &out)?;
    }
    let advertised = nodes
        .iter()
        .map(|node| node.advertised.as_str())
        .collect::<Vec<_>>()
        .join(",");
    let bootstrap = options.bootstrap.clone().unwrap_or(advertised);
    let addresses: Vec<_> = bootstrap.split(',').map(String::from).collect();
    // A running cluster may still have the topics of an earlier run.
    let name = match sandbox {
        Some(_) => "jepsen".to_owned(),
        None => format!(
            "jepsen-{}",
            SystemTime::now()
                .duration_since(SystemTime::UNIX_EPOCH)?
                .as_micros()
        ),
    };
    let context = Context::new(options, Recorder::create(&out)?, launcher, name, bootstrap);
    context.recorder.write(&Line::Start(header(&context)))?;
    create_topics(&mut nodes, &addresses, &context)?;
    configure_group(&mut nodes, &addresses, &context)?;
    nodes
        .iter()
        .try_for_each(|node| node.check_faults_reach_it(options))?;
    workload::run(&context, &mut nodes)?;
    if options.check_shutdown {
        for failure in cluster::stop(&mut nodes, options.recovery)? {
            context.recorder.write(&Line::Exit(failure))?;
        }
    }
    context.recorder.write(&Line::End(context.recorder.now()))
}
