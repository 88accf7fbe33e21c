//! A broker's log levels (KIP-412). As in Kafka, a change needs no controller, and lasts until the broker restarts.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use crate::config::ValueType;
use crate::error::{ErrorCode, Reject};
use crate::image::{BROKER_LOGGER, ConfigSource, ConfigValue, Described};
use crate::notice::Notice;
use crate::protocol::{Decided, Response};
use crate::turn::Turn;
use crate::wire::Str;
use crate::wire::generated::IncrementalAlterConfigsRequest;
use crate::wire::generated::incremental_alter_configs_request::AlterConfigsResource;

/// The logger whose level applies to all that have none.
const ROOT: Str = Str::from_static("root");

const LEVELS: [&str; 6] = ["OFF", "ERROR", "WARN", "INFO", "DEBUG", "TRACE"];

/// The levels that were set at run time, by logger.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct LogLevels(BTreeMap<Str, Str>);

fn invalid(why: impl Into<String>) -> Reject {
    Reject::new(ErrorCode::InvalidRequest, why)
}

fn check_broker(turn: &Turn<'_>, id: &Str) -> Result<(), Reject> {
    let me = turn.me().to_string();
    if **id != *me {
        return Err(invalid(format!(
            "Unexpected broker id, expected {me} but received {id}"
        )));
    }
    Ok(())
}

impl LogLevels {
    /// Returns true if the request is for this type alone.
    pub(crate) fn is_subject_of(request: &IncrementalAlterConfigsRequest) -> bool {
        let mut types = request.resources.iter().map(|one| one.resource_type);
        types.len() > 0 && types.all(|kind| kind == BROKER_LOGGER)
    }

    pub(super) fn describe(&self, turn: &Turn<'_>, id: &Str) -> Result<Vec<Described>, Reject> {
        check_broker(turn, id)?;
        let loggers = &turn.config.loggers;
        let own = |name: &Str| self.0.get(name).or_else(|| loggers.get(name)?.as_ref());
        let rows = loggers.keys().map(|name| {
            let value = own(name).or_else(|| own(&ROOT)).cloned();
            Described {
                name: name.clone(),
                value: value.clone(),
                value_type: ValueType::String,
                read_only: false,
                about: Str::default(),
                values: Vec::from([ConfigValue {
                    name: name.clone(),
                    value,
                    source: ConfigSource::Logger,
                }]),
            }
        });
        Ok(rows.collect())
    }

    pub(crate) fn alter(
        &mut self,
        turn: &mut Turn<'_>,
        request: &IncrementalAlterConfigsRequest,
    ) -> Response {
        let (mut response, before) = (request.unanswered(0), self.0.clone());
        for (resource, row) in request.resources.iter().zip(&mut response.responses) {
            match self.changed(turn, resource) {
                Ok(_) if request.validate_only => {}
                Ok(levels) => self.0 = levels,
                Err(reject) => {
                    row.error_code = reject.code.code();
                    row.error_message = Some(reject.message.into());
                }
            }
        }
        if self.0 != before {
            turn.notice(Notice::LogLevelsChanged(self.0.clone()));
        }
        Response::IncrementalAlterConfigs(response)
    }

    fn changed(
        &self,
        turn: &Turn<'_>,
        resource: &AlterConfigsResource,
    ) -> Result<BTreeMap<Str, Str>, Reject> {
        check_broker(turn, &resource.resource_name)?;
        let mut levels = self.0.clone();
        for change in &resource.configs {
            let Some((name, _)) = turn.config.loggers.get_key_value(&change.name) else {
                let why = format!("Logger {} does not exist!", change.name);
                return Err(Reject::new(ErrorCode::InvalidConfig, why));
            };
            match change.config_operation {
                0 => {
                    let typed = change.value.as_deref().unwrap_or_default().trim();
                    let is_it = |level: &&str| level.eq_ignore_ascii_case(typed);
                    let level = LEVELS.into_iter().find(is_it).ok_or_else(|| {
                        let why =
                            format!("the level of {name} must be one of {}", LEVELS.join(", "));
                        Reject::new(ErrorCode::InvalidConfig, why)
                    })?;
                    levels.insert(name.clone(), Str::from_static(level));
                }
                1 => _ = levels.remove(name),
                _ => return Err(invalid("a log level can only be set or deleted")),
            }
        }
        Ok(levels)
    }
}
