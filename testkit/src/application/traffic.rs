//! Observes the application's connections, and applies the armed faults to their messages.

use std::time::Duration;

use bytes::Bytes;
use highwater_core::ErrorCode;

use super::instance::point_of;
use super::{Application, Forward, Scope};
use crate::schedule::{Action, Point, PointKind, Side};
use crate::story::Actor;
use crate::traffic::{
    Conversation, Direction, Request, Response, describe, replace_ports, respond, stand_in,
};

const FENCED: [ErrorCode; 2] = [ErrorCode::ProducerFenced, ErrorCode::InvalidProducerEpoch];

impl Application {
    /// Takes the next bytes of one of an instance's connections, and returns what to forward in their place.
    pub fn relay(
        &mut self,
        instance: usize,
        conversation: &mut Conversation,
        direction: Direction,
        bytes: &[u8],
        now: Duration,
    ) -> Vec<Forward> {
        let frames = conversation.split(direction, bytes).into_iter();
        let relay = |frame| match direction {
            Direction::ToBroker => self.on_request(instance, conversation, frame, now),
            Direction::ToClient => self.on_response(instance, conversation, frame, now),
        };
        frames.map(relay).collect()
    }

    fn on_request(
        &mut self,
        index: usize,
        conversation: &mut Conversation,
        frame: Bytes,
        now: Duration,
    ) -> Forward {
        let mut forward = Forward {
            bytes: frame,
            is_held: false,
            description: None,
        };
        let Some(mut request) = conversation.request(&forward.bytes, &self.topics) else {
            return forward;
        };
        let point = point_of(&request);
        self.observe_request(index, &request, &point, now);
        forward.description = self.is_narrating.then(|| describe::request(&request));
        match self.fault_for(index, &point, &request) {
            Some((
                action @ (Action::RetriableError
                | Action::FatalError
                | Action::IsolatedError
                | Action::Outage
                | Action::LoseUnreplicated),
                topic,
            )) => {
                request.forged_response = respond(
                    &request,
                    error_for(action, &request).code(),
                    topic.as_deref(),
                );
                forward.bytes = if request.acks == Some(0) {
                    Bytes::new()
                } else {
                    stand_in(&request)
                };
            }
            Some((Action::KillAtEarlyCommit, _)) => {}
            Some(_) => forward.is_held = true,
            None => {
                forward.is_held = request.acks.is_some()
                    && self.instances[index]
                        .run
                        .as_ref()
                        .is_some_and(|run| run.is_stalled)
            }
        }
        conversation.expect(request);
        forward
    }

    /// Returns the fault that strikes a request or still lasts, and its topic.
    fn fault_for(
        &mut self,
        index: usize,
        point: &Point,
        request: &Request,
    ) -> Option<(Action, Option<String>)> {
        let is_early = self
            .story
            .commits_unsent(self.instances[index].group(), request);
        let struck = self.strike(index, point, Side::Before, |action, _| {
            applies_to(action, request) && (is_early || action != Action::KillAtEarlyCommit)
        });
        let mut topics = request.writes.iter().map(|batch| &batch.partition.0);
        match struck {
            Some((Action::Outage, topic)) => {
                self.instances[index].run.as_mut()?.outage =
                    topic.or_else(|| topics.clone().next().cloned());
            }
            Some((Action::StepOutage, _)) => {
                self.shared_outages
                    .insert(index, Scope::Topic(topics.clone().next()?.clone()));
            }
            Some(other) => return Some(other),
            None => {}
        }
        let own = self.instances[index].run.as_ref()?.outage.clone();
        let topic = topics.find(|topic| {
            applies_to(Action::Outage, request)
                && (own.as_ref() == Some(topic) || self.is_out(&Scope::Topic((*topic).clone())))
        })?;
        Some((Action::Outage, Some(topic.clone())))
    }

    fn on_response(
        &mut self,
        index: usize,
        conversation: &mut Conversation,
        frame: Bytes,
        now: Duration,
    ) -> Forward {
        let Some(request) = conversation.complete(&frame) else {
            return Forward {
                bytes: frame,
                is_held: false,
                description: None,
            };
        };
        let bytes = request
            .forged_response
            .clone()
            .or_else(|| replace_ports(&request, &frame, &self.ports[index]))
            .unwrap_or(frame);
        let response = conversation.response(&request, &bytes, &mut self.topics);
        self.observe_response(index, &request, &response, now);
        let mut is_held = false;
        // A fault after a request that failed would test nothing new.
        if response.errors.is_empty() && request.forged_response.is_none() {
            let point = point_of(&request);
            if point.kind != PointKind::Read {
                is_held = self
                    .strike(index, &point, Side::After, |_, _| true)
                    .is_some();
            }
            if !is_held && !response.reads.is_empty() {
                let count: usize = response.reads.iter().map(|batch| batch.records.len()).sum();
                let action = self.strike(
                    index,
                    &Point::new(PointKind::Read, request.api),
                    Side::After,
                    |_, timing| count >= timing.min_records,
                );
                is_held = matches!(action, Some((Action::LoseResponse, _)));
            }
        }
        Forward {
            bytes,
            is_held,
            description: self
                .is_narrating
                .then(|| describe::response(&request, &response)),
        }
    }

    fn observe_request(&mut self, index: usize, request: &Request, point: &Point, now: Duration) {
        self.instances[index].on_request(request, point, now);
        self.usage.on_request(index, request);
        let instance = &self.instances[index];
        self.lint.on_request(&instance.name, request);
        self.story.on_request(
            Actor {
                index,
                name: &instance.name,
                group: instance.group(),
            },
            request,
        );
        if let Some(member) = &request.member {
            self.protocols.insert(member.group.clone(), member.protocol);
        }
        if let Some(id) = request
            .transactional_id
            .as_ref()
            .filter(|_| request.api == "InitProducerId")
            && let Some(owner) = self
                .transactional_ids
                .insert(id.clone(), index)
                .filter(|owner| *owner != index)
            && let owner = &mut self.instances[owner]
            && let Some(run) = owner.run.as_mut().filter(|_| !owner.is_busy)
        {
            run.displaced_by = Some((index, id.clone()));
        }
    }

    fn observe_response(
        &mut self,
        index: usize,
        request: &Request,
        response: &Response,
        now: Duration,
    ) {
        self.instances[index].on_response(request, response, now);
        self.usage.on_response(response);
        let is_expected = |code: &&i16| **code == ErrorCode::MemberIdRequired.code();
        self.counts.errors += u64::from(response.errors.iter().any(|code| !is_expected(&code)));
        let is_fenced = FENCED
            .iter()
            .any(|error| response.errors.contains(&error.code()));
        if let Some((by, id)) = self.instances[index].run.as_mut().and_then(|run| {
            run.displaced_by
                .take_if(|(_, id)| is_fenced && request.transactional_id.as_ref() == Some(id))
        }) {
            self.lint
                .on_fenced(&self.instances[index].name, &self.instances[by].name, &id);
        }
        let instance = &self.instances[index];
        self.lint.on_response(&instance.name, request, response);
        let commits = self.story.on_response(
            Actor {
                index,
                name: &instance.name,
                group: instance.group(),
            },
            request,
            response,
        );
        if !self.is_narrating {
            self.story.notes.clear();
        }
        for (partition, offsets) in &commits {
            let group = request
                .group
                .clone()
                .unwrap_or_else(|| self.group_for(index, &partition.0).to_owned());
            for member in self
                .instances
                .iter_mut()
                .filter(|member| member.groups.contains(&group))
            {
                member
                    .uncommitted
                    .retain(|other, end| other != partition || *end > offsets.end);
            }
            let committed = self
                .committed
                .entry(group.clone())
                .or_default()
                .entry(partition.clone())
                .or_default();
            // A periodic commit of the same offsets is no progress.
            if std::mem::replace(committed, offsets.end) != offsets.end {
                self.instances[index].on_commit(now);
            }
        }
    }
}

fn applies_to(action: Action, request: &Request) -> bool {
    // A broker accepts any first sequence number from a producer that it does not know. If the first batch fails, later ones overtake
    // it whatever the application does (KAFKA-14359).
    let is_first_batch = request.transactional_id.is_none()
        && request.writes.iter().any(|batch| batch.sequence == Some(0));
    match action {
        Action::RetriableError => request.acks != Some(0) && !is_first_batch,
        Action::FatalError | Action::IsolatedError | Action::Outage | Action::StepOutage => {
            request.acks != Some(0)
        }
        _ => true,
    }
}

/// The fatal errors are not the record's fault, so an application must not skip the record as it would after INVALID_RECORD.
fn error_for(action: Action, request: &Request) -> ErrorCode {
    match (action, request.api) {
        (Action::RetriableError, "Produce") => ErrorCode::NotEnoughReplicas,
        (Action::RetriableError, _) => ErrorCode::CoordinatorLoadInProgress,
        (Action::FatalError, "Produce") => ErrorCode::TopicAuthorizationFailed,
        (Action::FatalError, _) => ErrorCode::GroupAuthorizationFailed,
        // A client would hide a retriable error from its application for minutes.
        (Action::IsolatedError | Action::Outage, "Produce") => ErrorCode::UnknownServerError,
        (Action::IsolatedError, "TxnOffsetCommit") => ErrorCode::IllegalGeneration,
        (Action::IsolatedError, _) => ErrorCode::RebalanceInProgress,
        _ => ErrorCode::None,
    }
}
