//! Copies ACLs and quotas.

use highwater_client::Client;
use highwater_client::backup::access::{read_acls, read_quotas, write_acls, write_quotas};
use serde_json::json;

use crate::out::{Failure, Out, warn};

pub(super) async fn copy_acls(
    source: &mut Client,
    destination: &mut Client,
    out: &mut Out,
) -> Result<(), Failure> {
    let (wanted, present) = (read_acls(source).await?, read_acls(destination).await?);
    let (missing, extra) = (&wanted - &present, &present - &wanted);
    write_acls(destination, &missing).await?;
    for acl in &extra {
        warn(&format!(
            "this cluster keeps an ACL for {} on {} that the source does not have",
            acl.principal, acl.resource
        ));
    }
    out.say(
        &format!("added {} ACLs", missing.len()),
        &json!({"added": missing.len(), "only_here": extra.len()}),
    )
}

pub(super) async fn copy_quotas(
    source: &mut Client,
    destination: &mut Client,
    out: &mut Out,
) -> Result<(), Failure> {
    let quotas = read_quotas(source).await?;
    write_quotas(destination, &quotas).await?;
    out.say(
        &format!("set the quotas of {} entities", quotas.len()),
        &json!({"entities": quotas.len()}),
    )
}
