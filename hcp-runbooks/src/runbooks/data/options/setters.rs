//! The setters of the options, so that a request is one expression.

use hcp_etcd::backup::Moment;
use hcp_etcd::kube::Access;

use super::{MoveChoices, RecoverChoices, RestoreChoices, RunOptions};
use crate::runbooks::data::delivery::Delivery;

impl RunOptions {
    /// Sets [`delivery`](Self::delivery).
    #[must_use]
    pub const fn with_delivery(mut self, delivery: Delivery) -> Self {
        self.delivery = delivery;
        self
    }

    /// Sets [`store_ca`](Self::store_ca).
    #[must_use]
    pub fn with_store_ca(mut self, pem: impl Into<String>) -> Self {
        self.store_ca = Some(pem.into());
        self
    }

    /// Sets [`access`](Self::access).
    #[must_use]
    pub const fn with_access(mut self, access: Access) -> Self {
        self.access = access;
        self
    }

    /// Sets [`skip_trial`](Self::skip_trial).
    #[must_use]
    pub const fn with_skip_trial(mut self, skip_trial: bool) -> Self {
        self.skip_trial = skip_trial;
        self
    }

    /// Sets [`graceful_stop`](Self::graceful_stop).
    #[must_use]
    pub const fn with_graceful_stop(mut self, graceful_stop: bool) -> Self {
        self.graceful_stop = graceful_stop;
        self
    }

    /// Sets [`skip_dns_restart`](Self::skip_dns_restart).
    #[must_use]
    pub const fn with_skip_dns_restart(mut self, skip_dns_restart: bool) -> Self {
        self.skip_dns_restart = skip_dns_restart;
        self
    }

    /// Adds an entry to [`image_mappings`](Self::image_mappings).
    #[must_use]
    pub fn with_image_mapping(mut self, old: impl Into<String>, new: impl Into<String>) -> Self {
        self.image_mappings.insert(old.into(), new.into());
        self
    }
}

impl RestoreChoices {
    /// Sets [`backup`](Self::backup).
    #[must_use]
    pub fn with_backup(mut self, id: impl Into<String>) -> Self {
        self.backup = Some(id.into());
        self
    }

    /// Sets [`at`](Self::at).
    #[must_use]
    pub const fn with_moment(mut self, moment: Moment) -> Self {
        self.at = Some(moment);
        self
    }

    /// Sets [`anew`](Self::anew).
    #[must_use]
    pub const fn with_anew(mut self, anew: bool) -> Self {
        self.anew = anew;
        self
    }
}

impl RecoverChoices {
    /// Sets [`backup`](Self::backup).
    #[must_use]
    pub fn with_backup(mut self, id: impl Into<String>) -> Self {
        self.backup = Some(id.into());
        self
    }

    /// Sets [`at`](Self::at).
    #[must_use]
    pub const fn with_moment(mut self, moment: Moment) -> Self {
        self.at = Some(moment);
        self
    }

    /// Sets [`leave_silent_nodes`](Self::leave_silent_nodes).
    #[must_use]
    pub const fn with_leave_silent_nodes(mut self, leave_silent_nodes: bool) -> Self {
        self.leave_silent_nodes = leave_silent_nodes;
        self
    }

    /// Sets [`release`](Self::release).
    #[must_use]
    pub fn with_release(mut self, image: impl Into<String>) -> Self {
        self.release = Some(image.into());
        self
    }
}

impl MoveChoices {
    /// Sets [`give_up_source`](Self::give_up_source).
    #[must_use]
    pub const fn with_give_up_source(mut self, give_up_source: bool) -> Self {
        self.give_up_source = give_up_source;
        self
    }

    /// Sets [`give_up_destination`](Self::give_up_destination).
    #[must_use]
    pub const fn with_give_up_destination(mut self, give_up_destination: bool) -> Self {
        self.give_up_destination = give_up_destination;
        self
    }

    /// Sets [`abandon_undo`](Self::abandon_undo).
    #[must_use]
    pub const fn with_abandon_undo(mut self, abandon_undo: bool) -> Self {
        self.abandon_undo = abandon_undo;
        self
    }

    /// Adds a pool to [`expected_nodes`](Self::expected_nodes).
    #[must_use]
    pub fn with_expected_nodes(mut self, pool: impl Into<String>, ready: u32) -> Self {
        self.expected_nodes.insert(pool.into(), ready);
        self
    }

    /// Sets [`max_outage_seconds`](Self::max_outage_seconds).
    #[must_use]
    pub const fn with_max_outage_seconds(mut self, seconds: u32) -> Self {
        self.max_outage_seconds = Some(seconds);
        self
    }

    /// Sets [`addresses_by_hand`](Self::addresses_by_hand).
    #[must_use]
    pub const fn with_addresses_by_hand(mut self, addresses_by_hand: bool) -> Self {
        self.addresses_by_hand = addresses_by_hand;
        self
    }

    /// Sets [`skip_network_restart`](Self::skip_network_restart).
    #[must_use]
    pub const fn with_skip_network_restart(mut self, skip_network_restart: bool) -> Self {
        self.skip_network_restart = skip_network_restart;
        self
    }

    /// Sets [`without_whole_backup`](Self#structfield.without_whole_backup).
    #[must_use]
    pub const fn without_whole_backup(mut self, without_whole_backup: bool) -> Self {
        self.without_whole_backup = without_whole_backup;
        self
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    /// Checks that a setter gives the same value as a spec with only this field.
    macro_rules! assert_sets {
        ($type:ty: $($setter:ident $arguments:tt => $spec:tt,)*) => {
            $(assert_eq!(<$type>::default().$setter $arguments, from_value(json!($spec)).unwrap());)*
        };
    }

    #[test]
    fn each_setter_changes_only_its_own_field() {
        assert_sets! { RunOptions:
            with_delivery(Delivery::PresignedUrl) => { "delivery": Delivery::PresignedUrl },
            with_store_ca("pem") => { "storeCa": "pem" },
            with_access(Access::Direct) => { "access": Access::Direct },
            with_skip_trial(true) => { "skipTrial": true },
            with_graceful_stop(true) => { "gracefulStop": true },
            with_skip_dns_restart(true) => { "skipDnsRestart": true },
            with_image_mapping("old", "new") => { "imageMappings": { "old": "new" } },
        }
        assert_sets! { RestoreChoices:
            with_backup("id") => { "backup": "id" },
            with_moment(Moment::Latest) => { "at": "latest" },
            with_anew(true) => { "anew": true },
        }
        assert_sets! { RecoverChoices:
            with_backup("id") => { "backup": "id" },
            with_moment(Moment::Revision(7)) => { "at": "7" },
            with_leave_silent_nodes(true) => { "leaveSilentNodes": true },
            with_release("image") => { "release": "image" },
        }
        assert_sets! { MoveChoices:
            with_give_up_source(true) => { "giveUpSource": true },
            with_give_up_destination(true) => { "giveUpDestination": true },
            with_abandon_undo(true) => { "abandonUndo": true },
            with_expected_nodes("workers", 2) => { "expectedNodes": { "workers": 2 } },
            with_max_outage_seconds(60) => { "maxOutageSeconds": 60 },
            with_addresses_by_hand(true) => { "addressesByHand": true },
            with_skip_network_restart(true) => { "skipNetworkRestart": true },
            without_whole_backup(true) => { "withoutWholeBackup": true },
        }
    }
}
