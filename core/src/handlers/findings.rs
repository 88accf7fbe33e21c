//! DescribeFindings and DiscardFindings, which are Highwater's own. `highwater cluster health`, `quarantine` and `accept-loss` use them.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::ToString;
use alloc::vec::Vec;

use crate::effect::Effect;
use crate::error::ErrorCode;
use crate::finding::{Cause, Finding, Kind};
use crate::health::{self, Findings, LATER_METADATA, ROLLED_BACK, copies, transactions};
use crate::protocol::{Asked, Response};
use crate::security::Operation::Alter;
use crate::turn::Turn;
use crate::wire::Str;
use crate::wire::generated::describe_findings_response::{BrokerDefault, BrokerFinding};
use crate::wire::generated::{
    DescribeFindingsResponse, DiscardFindingsRequest, DiscardFindingsResponse,
};

/// The limit for the findings of each kind, and for the copies.
const MAX_FINDINGS: usize = 10_000;

/// The limit for each list about transactions. The health check looks each entry up.
const MAX_COMMITS: usize = 2_000;

pub(crate) fn describe_findings(
    turn: &Turn<'_>,
    (replicas, groups, coordinators): health::Services<'_>,
    asked: &Asked,
) -> Response {
    let (image, evidence, access) = (&**turn.image, &*turn.evidence, turn.access(&asked.client));
    let (all, tiering) = (Findings::new(turn, replicas), replicas.tiering());
    let (mut findings, mut is_truncated) = (Vec::new(), evidence.copies.len() > MAX_FINDINGS);
    // `copies` says more of the quarantined directories.
    for &kind in Kind::ALL.iter().filter(|kind| **kind != Kind::Quarantined) {
        let found = all.of(kind);
        is_truncated |= found.len() > MAX_FINDINGS;
        findings.extend(found.into_iter().take(MAX_FINDINGS).map(row));
    }
    let defaults = health::defaults(image, turn.config).into_iter();
    Response::DescribeFindings(DescribeFindingsResponse {
        is_starting: !evidence.has_listed_directory,
        is_truncated,
        findings,
        copies: (evidence.copies.iter().take(MAX_FINDINGS))
            .map(|copy| copies::describe(image, evidence, copy))
            .collect(),
        later_metadata: match access.allows_cluster(Alter) {
            true => evidence.later_metadata_report.clone(),
            false => Vec::new(),
        },
        store_id: tiering
            .store_id(image)
            .map(|id| id.to_string().into())
            .unwrap_or_default(),
        is_original: tiering.history_order() == Some("original"),
        defaults: defaults
            .map(|(key, value)| BrokerDefault {
                key: key.into(),
                value: value.into(),
            })
            .collect(),
        last_commits: transactions::last_commits(coordinators)
            .take(MAX_COMMITS)
            .collect(),
        commit_markers: transactions::commit_markers(coordinators)
            .take(MAX_COMMITS)
            .collect(),
        pending_offsets: transactions::pending_offsets(groups, &access)
            .take(MAX_COMMITS)
            .collect(),
        ..DescribeFindingsResponse::default()
    })
}

fn row(finding: Finding) -> BrokerFinding {
    let offsets = finding.offsets.unwrap_or(-1..-1);
    BrokerFinding {
        kind: finding.kind.name().into(),
        subject: finding.subject,
        cause: finding.cause.map_or("", Cause::name).into(),
        first_offset: offsets.start,
        end_offset: offsets.end,
    }
}

/// Accepts only names that the driver has listed, so a request cannot name any other path.
pub(crate) fn discard_findings(turn: &mut Turn<'_>, request: &DiscardFindingsRequest) -> Response {
    let evidence = &*turn.evidence;
    let losses =
        (evidence.losses.iter()).map(|loss| format!("{}{ROLLED_BACK}", loss.subject).into());
    let copies = (evidence.copies.iter()).filter(|copy| copy.cause != Some(Cause::OperatorCopy));
    let mut known = BTreeSet::<Str>::from_iter(losses.chain(copies.map(|copy| copy.name.clone())));
    known.extend(
        evidence
            .has_own_later_metadata()
            .then(|| LATER_METADATA.into()),
    );
    let mut response = DiscardFindingsResponse::default();
    if let Some(position) = request.names.iter().position(|name| !known.contains(name)) {
        let why = format!(
            "name {} of the request is no report or quarantined directory of broker {}",
            position + 1,
            turn.me()
        );
        (response.error_code, response.error_message) =
            (ErrorCode::InvalidRequest.code(), Some(why.into()));
    } else {
        let names = request.names.iter().filter_map(|name| known.take(name));
        turn.push(Effect::Discard(names.collect()));
    }
    Response::DiscardFindings(response)
}
