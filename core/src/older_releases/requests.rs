//! A broker's registration.

use crate::wire::generated::BrokerRegistrationRequest;

/// Moves the previous incarnations out of `log_dirs`, where they follow the one directory.
///
/// A broker of 0.5.0 sends that form at any level, if it registers before it has replayed the command that set the level.
pub(crate) fn upgrade_registration(request: &mut BrokerRegistrationRequest) {
    let first = request.log_dirs.len().min(1);
    request
        .previous_incarnations
        .extend(request.log_dirs.drain(first..));
}
