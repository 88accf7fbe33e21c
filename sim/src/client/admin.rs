//! What an administrator asks of the controller, by way of any node.

use std::io;

use highwater_core::metadata::ResourceType;
use highwater_core::wire::Str;
use highwater_core::wire::generated::create_partitions_request::CreatePartitionsTopic;
use highwater_core::wire::generated::describe_configs_request::DescribeConfigsResource;
use highwater_core::wire::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use highwater_core::wire::generated::{
    CreatePartitionsRequest, DescribeConfigsRequest, ElectLeadersRequest,
    IncrementalAlterConfigsRequest,
};
use highwater_io_sim::clock;

use super::Client;
use crate::library::draw;

/// The kind of resource that a topic is (KIP-133).
const OF_TOPIC: i8 = 2;

/// The operations of IncrementalAlterConfigs.
const SET: i8 = 0;
const DELETE: i8 = 1;

const TIMEOUT_MS: i32 = 2_000;

impl Client {
    /// Has a config of a topic set: true if that is said to be done.
    pub(crate) async fn configure(
        &mut self,
        topic: Str,
        name: Str,
        value: Str,
    ) -> io::Result<bool> {
        self.configure_resource(ResourceType::Topic, topic, name, value)
            .await
    }

    /// Sets a config, with as many attempts as that takes.
    pub(crate) async fn set_config(
        &mut self,
        kind: ResourceType,
        resource: &Str,
        name: &str,
        value: &str,
    ) {
        while !matches!(
            self.configure_resource(kind, resource.clone(), name.into(), value.into())
                .await,
            Ok(true)
        ) {
            self.back_off().await;
        }
    }

    /// Waits before a retry, which goes to a random node.
    pub(crate) async fn back_off(&mut self) {
        clock::sleep(draw::ms(20..200)).await;
        self.ask_another();
    }

    /// Tries once to set a config of any resource.
    pub(crate) async fn configure_resource(
        &mut self,
        kind: ResourceType,
        resource: Str,
        name: Str,
        value: Str,
    ) -> io::Result<bool> {
        self.alter_config(kind, resource, name, Some(value)).await
    }

    /// Tries once to set a config, or to delete it if `value` is `None`.
    pub(crate) async fn alter_config(
        &mut self,
        kind: ResourceType,
        resource: Str,
        name: Str,
        value: Option<Str>,
    ) -> io::Result<bool> {
        let config = AlterableConfig {
            name,
            config_operation: if value.is_some() { SET } else { DELETE },
            value,
        };
        let request = IncrementalAlterConfigsRequest {
            resources: vec![AlterConfigsResource {
                resource_type: kind as i8,
                resource_name: resource,
                configs: vec![config],
                ..AlterConfigsResource::default()
            }],
            ..IncrementalAlterConfigsRequest::default()
        };
        let rows = self.call(&request).await?.responses;
        Ok(rows.first().is_some_and(|row| row.error_code == 0))
    }

    /// A config of a topic, if the node tells it.
    pub(crate) async fn configured(&mut self, topic: Str, name: Str) -> Option<Str> {
        let request = DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
                resource_type: OF_TOPIC,
                resource_name: topic,
                configuration_keys: Some(vec![name]),
                ..DescribeConfigsResource::default()
            }],
            ..DescribeConfigsRequest::default()
        };
        let mut rows = self.call(&request).await.ok()?.results;
        rows.pop()?.configs.pop()?.value
    }

    /// Has a topic grow to so many partitions: true if that is said to be done.
    pub(crate) async fn grow(&mut self, name: Str, count: i32) -> io::Result<bool> {
        let request = CreatePartitionsRequest {
            topics: vec![CreatePartitionsTopic {
                name,
                count,
                assignments: None,
                ..CreatePartitionsTopic::default()
            }],
            timeout_ms: TIMEOUT_MS,
            ..CreatePartitionsRequest::default()
        };
        let rows = self.call(&request).await?.results;
        Ok(rows.first().is_some_and(|row| row.error_code == 0))
    }

    /// Has the first replica of each partition lead, where it can (KIP-183).
    pub(crate) async fn elect_preferred(&mut self) -> io::Result<i16> {
        let request = ElectLeadersRequest {
            topic_partitions: None,
            timeout_ms: TIMEOUT_MS,
            ..ElectLeadersRequest::default()
        };
        Ok(self.call(&request).await?.error_code)
    }
}
