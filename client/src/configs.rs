//! Changes the configs of a group.

use highwater_core::wire::generated::IncrementalAlterConfigsRequest;
use highwater_core::wire::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};

use crate::client::{Client, Whom};
use crate::error::Error;

/// The `resource_type` of a group.
const GROUP: i8 = 32;

impl Client {
    /// Sets configs of a group, such as `("share.auto.offset.reset", "earliest")`. The group need not exist yet.
    ///
    /// # Errors
    /// If the cluster rejects a name or a value.
    pub async fn set_group_configs(
        &mut self,
        group: &str,
        configs: &[(&str, &str)],
    ) -> Result<(), Error> {
        let configs = configs.iter().map(|(name, value)| AlterableConfig {
            name: (*name).into(),
            config_operation: 0,
            value: Some((*value).into()),
        });
        let resource = AlterConfigsResource {
            resource_type: GROUP,
            resource_name: group.into(),
            configs: configs.collect(),
        };
        let request = IncrementalAlterConfigsRequest {
            resources: vec![resource],
            validate_only: false,
        };
        self.ask(
            Whom::Anyone,
            &format!("configs of group {group}"),
            &request,
            |response| {
                response.responses.first().map_or((-1, None), |one| {
                    (one.error_code, one.error_message.clone())
                })
            },
        )
        .await
        .map(drop)
    }
}
