//! StreamsGroupHeartbeat: a member joins with its topology, reports what it owns, or leaves.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::edit::Edit;
use super::group::{Assignment, Basis, Held, Member, StreamsGroup, Tasks};
use super::layout::Layout;
use super::records::{Change, tasks};
use super::response::{Step, streams_heartbeat_refused};
use super::settings::GroupSettings;
use super::topology::Topology;
use crate::coordinator::modern::{Members, STATIC_LEAVE_EPOCH, check_group_exists};
use crate::coordinator::{Context, Effects, Groups};
use crate::error::{ErrorCode, Reject};
use crate::image::Image;
use crate::mutant;
use crate::protocol::{Asked, Response};
use crate::time::Wall;
use crate::wire::Str;
use crate::wire::generated::create_topics_request::CreatableTopic;
use crate::wire::generated::streams_group_heartbeat_request::{TaskIds, TaskOffset};
use crate::wire::generated::{StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse};

/// A heartbeat whose fields have been validated.
pub(crate) struct StreamsHeartbeat<'a> {
    pub(crate) context: Context<'a>,
    pub(crate) asked: &'a Asked,
    pub(crate) request: &'a StreamsGroupHeartbeatRequest,
    /// The request's member id, without a reference to the request's buffer.
    pub(crate) member: Str,
    /// The request's topology. Only a join has one.
    pub(crate) topology: Option<Arc<Topology>>,
    /// Whether the client may create a topic.
    pub(crate) may_create: &'a dyn Fn(&str) -> bool,
}

impl Groups {
    /// Handles a heartbeat, and returns the internal topics that the caller must have created.
    pub(crate) fn streams_heartbeat(
        &mut self,
        heartbeat: &StreamsHeartbeat<'_>,
        fx: &mut Effects,
    ) -> Vec<CreatableTopic> {
        let (response, topics) = match self.decide_streams_heartbeat(heartbeat, fx) {
            Ok((response, topics)) => (Response::StreamsGroupHeartbeat(response), topics),
            Err(reject) => (streams_heartbeat_refused(reject), Vec::new()),
        };
        // Even a heartbeat that writes nothing waits, because it can report an assignment that is not committed yet.
        let queue = &mut fx.committed;
        mutant!(StreamsHeartbeatBeforeCommit => queue = &mut fx.now);
        queue.push((heartbeat.asked.id, response));
        topics
    }

    fn decide_streams_heartbeat(
        &mut self,
        heartbeat: &StreamsHeartbeat<'_>,
        fx: &mut Effects,
    ) -> Result<(StreamsGroupHeartbeatResponse, Vec<CreatableTopic>), Reject> {
        let (context, request) = (heartbeat.context, heartbeat.request);
        let name = &request.group_id;
        let is_known = self.streams_groups.contains_key(name);
        check_group_exists(is_known, request.member_epoch)?;
        if !is_known && request.member_epoch != 0 {
            return Err(self.no_streams_group(name));
        }
        if request.member_epoch < 0 {
            let response = Edit::run(self, name, fx, |edit| heartbeat.leave(edit))?;
            return Ok((response, Vec::new()));
        }
        let settings = context.config.streams_groups.of_group(context.image, name);
        let update = |edit: &mut Edit<'_>| heartbeat.update(edit, settings);
        let step = if is_known {
            Edit::run(self, name, fx, update)?
        } else {
            self.create_streams_group(name, fx, update)?
        };
        let Some(group) = self.streams_groups.get_mut(name) else {
            return Err(self.no_streams_group(name));
        };
        group.arm_session(settings, &heartbeat.member, fx);
        heartbeat.note_shutdown(group);
        Ok(heartbeat.respond(group, &step, fx))
    }
}

impl StreamsHeartbeat<'_> {
    fn update(&self, edit: &mut Edit<'_>, settings: GroupSettings) -> Result<Step, Reject> {
        let (request, id) = (self.request, &self.member);
        let owned = self.owned();
        let predecessor = if request.member_epoch == 0 {
            self.admit(edit.group)?
        } else {
            self.check_member(edit.group)?;
            let current = edit.group.assignment(id);
            check_epoch(current, request.member_epoch, owned.as_ref())?;
            None
        };
        let topology = self.agree_on_topology(edit)?;
        let layout = edit.group.layout(&topology, self.context.image);
        let delay_ms = edit.group.remaining_delay_ms(settings, edit.wall);
        let is_ready = layout.problem.is_none();
        let basis = Basis {
            validated_topology: is_ready.then_some(topology.value.epoch),
            layout_hash: if is_ready && delay_ms == 0 {
                layout.hash
            } else {
                0
            },
            standby_replicas: settings.standby_replicas,
        };
        if basis != edit.group.basis() {
            edit.begin_epoch(basis);
        }
        let member = self.updated(edit.group.stored.members.get(id));
        match predecessor {
            Some(old) => edit.replace_member(&old, id, member),
            None => edit.set_member(id, member),
        }
        self.note_progress(edit.group, &topology);
        edit.update_target(&topology, &layout);
        edit.reconcile(id, owned.as_ref());
        Ok(Step {
            settings,
            topology,
            layout,
            delay_ms,
        })
    }

    /// Returns what the member reports to own. A warm-up task is a standby task for the coordinator.
    fn owned(&self) -> Option<Tasks> {
        fn all(rows: &[TaskIds]) -> impl Iterator<Item = (Str, i32)> + '_ {
            rows.iter()
                .flat_map(|row| tasks(&row.subtopology_id, &row.partitions))
        }
        let request = self.request;
        let standby = all(request.standby_tasks.as_ref()?);
        Some(Tasks {
            active: all(request.active_tasks.as_ref()?).collect(),
            standby: BTreeSet::from_iter(standby.chain(all(request.warmup_tasks.as_ref()?))),
        })
    }

    /// Checks a join, and returns the static member that it replaces. A fenced member joins again with its old id.
    fn admit(&self, group: &StreamsGroup) -> Result<Option<Str>, Reject> {
        let has_left = |id: &Str| group.assignment(id).epoch == STATIC_LEAVE_EPOCH;
        if group.has_member(&self.member) {
            self.check_member(group)?;
            return Ok(has_left(&self.member).then(|| self.member.clone()));
        }
        let instance = self.request.instance_id.as_ref();
        let max = self.context.config.streams_groups.max_size;
        match instance.and_then(|instance| group.static_member(instance)) {
            Some(old) if has_left(old) => Ok(Some(old.clone())),
            Some(_) => Err(Reject::new(
                ErrorCode::UnreleasedInstanceId,
                "another member has this group.instance.id and has not left the group",
            )),
            None if group.stored.members.len() < max as usize => Ok(None),
            None => Err(Reject::new(
                ErrorCode::GroupMaxSizeReached,
                format!("the group has reached group.streams.max.size={max}"),
            )),
        }
    }

    fn check_member(&self, group: &StreamsGroup) -> Result<(), Reject> {
        let checked = group.check_member(&self.member, self.request.instance_id.as_ref());
        checked.map(drop).map_err(|code| match code {
            ErrorCode::FencedInstanceId => {
                Reject::new(code, "another member has taken over this group.instance.id")
            }
            _ => Reject::new(code, "the member is not in the group"),
        })
    }

    /// Returns the group's topology. The first member of an empty group sets it.
    fn agree_on_topology(&self, edit: &mut Edit<'_>) -> Result<Arc<Topology>, Reject> {
        match (edit.group.stored.topology.clone(), &self.topology) {
            (Some(known), None) => Ok(known),
            (Some(known), Some(new)) if known == *new => Ok(known),
            (Some(known), Some(new)) if !edit.group.is_empty() => {
                // A member with an older topology may join, and its responses have the status STALE_TOPOLOGY.
                if new.value.epoch < known.value.epoch {
                    return Ok(known);
                }
                let why = "the topology differs from the group's: stop all members of the group before you change it";
                Err(Reject::new(ErrorCode::InvalidRequest, why))
            }
            (_, Some(new)) => {
                edit.write(Change::Topology(Some(new.clone())));
                Ok(new.clone())
            }
            (None, None) => Err(Reject::new(
                ErrorCode::FencedMemberEpoch,
                "the group has no topology: the member must join again",
            )),
        }
    }

    /// Returns the member with the request's fields applied. A join states everything, and later an absent field is unchanged.
    fn updated(&self, old: Option<&Member>) -> Member {
        let (request, client) = (self.request, &self.asked.client);
        let mut new = match old {
            Some(old) if request.member_epoch != 0 => old.clone(),
            _ => Member {
                instance: old.map_or_else(
                    || request.instance_id.as_ref().map(Str::detach),
                    |old| old.instance.clone(),
                ),
                client_id: client.id.detach(),
                client_host: client.host.clone(),
                topology_epoch: self.topology.as_ref().map_or(0, |one| one.value.epoch),
                process: self.member.clone(),
                ..Member::default()
            },
        };
        new.rack = request.rack_id.as_ref().map(Str::detach).or(new.rack);
        if request.rebalance_timeout_ms != -1 {
            new.rebalance_timeout_ms = request.rebalance_timeout_ms;
        }
        if let Some(process) = &request.process_id {
            new.process = process.detach();
        }
        if let Some(endpoint) = &request.user_endpoint {
            new.endpoint = Some((endpoint.host.detach(), endpoint.port));
        }
        if let Some(tags) = &request.client_tags {
            let tags = tags
                .iter()
                .map(|tag| (tag.key.detach(), tag.value.detach()));
            new.tags = tags.collect();
        }
        new
    }

    fn note_progress(&self, group: &mut StreamsGroup, topology: &Topology) {
        let known = |rows: &Vec<TaskOffset>| {
            let rows = rows.iter().filter_map(|row| {
                let id = &topology.subtopology(&row.subtopology_id)?.subtopology_id;
                Some(((id.clone(), row.partition), row.offset))
            });
            rows.collect()
        };
        let (all, id) = (&mut group.transient.progress, &self.member);
        if let Some(rows) = &self.request.task_offsets {
            all.entry(id.clone()).or_default().offsets = known(rows);
        }
        if let Some(rows) = &self.request.task_end_offsets {
            all.entry(id.clone()).or_default().end_offsets = known(rows);
        }
    }

    fn note_shutdown(&self, group: &mut StreamsGroup) {
        if self.request.shutdown_application {
            let by = &mut group.transient.shutdown_by;
            by.get_or_insert_with(|| self.member.clone());
        }
    }

    fn leave(&self, edit: &mut Edit<'_>) -> Result<StreamsGroupHeartbeatResponse, Reject> {
        let (id, epoch) = (&self.member, self.request.member_epoch);
        self.check_member(edit.group)?;
        self.note_shutdown(edit.group);
        if epoch == STATIC_LEAVE_EPOCH {
            // Its tasks wait for the next process until the session expires.
            let assignment = Assignment {
                epoch,
                previous_epoch: epoch,
                revoking: Held::default(),
                ..edit.group.assignment(id).clone()
            };
            edit.write(Change::Assignment(id.clone(), Some(assignment)));
        } else {
            edit.remove_member(id);
        }
        Ok(StreamsGroupHeartbeatResponse {
            member_id: id.clone(),
            member_epoch: epoch,
            status: Some(Vec::new()),
            ..StreamsGroupHeartbeatResponse::default()
        })
    }
}

impl StreamsGroup {
    fn layout(&mut self, topology: &Topology, image: &Image) -> Arc<Layout> {
        match &self.transient.layout {
            Some((index, layout)) if *index == image.index => layout.clone(),
            _ => {
                let layout = Arc::new(Layout::of(topology, image));
                self.transient.layout = Some((image.index, layout.clone()));
                layout
            }
        }
    }

    /// Returns how much longer the first assignment waits for more members. The wait begins when a member joins the empty group.
    fn remaining_delay_ms(&mut self, settings: GroupSettings, now: Wall) -> u32 {
        let began = if self.is_empty() {
            Some(now)
        } else {
            self.transient.first_join
        };
        // A clock that is set back ends the wait too.
        let elapsed = began.and_then(|began| u32::try_from(now.0.saturating_sub(began.0)).ok());
        let remaining = elapsed.map_or(0, |ms| settings.initial_delay_ms.saturating_sub(ms));
        self.transient.first_join = began.filter(|_| remaining > 0);
        remaining
    }
}

/// Accepts the member's epoch. Also accepts its previous epoch, in case the response was lost, unless it claims other tasks.
fn check_epoch(current: &Assignment, epoch: i32, owned: Option<&Tasks>) -> Result<(), Reject> {
    let held = &current.assigned;
    let is_assigned = |owned: &Tasks| {
        owned.active.iter().all(|one| held.active.contains_key(one))
            && owned.standby.iter().all(|one| held.contains(one))
    };
    if epoch == current.epoch || epoch == current.previous_epoch && owned.is_none_or(is_assigned) {
        return Ok(());
    }
    let why = format!(
        "the member has epoch {epoch}, but the coordinator has {}: it must give up its tasks and join again",
        current.epoch
    );
    Err(Reject::new(ErrorCode::FencedMemberEpoch, why))
}
