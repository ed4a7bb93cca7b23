//! The flags that decide which backups stay.

use hcp::etcd::backup::Retention;

#[derive(clap::Args)]
#[command(next_help_heading = "Retention")]
pub(crate) struct Keep {
    /// Keep this many of the newest backups
    #[arg(long = "keep-last", value_name = "NUMBER", default_value_t = Retention::default().last)]
    last: usize,
    /// Keep this many hourly backups
    #[arg(long = "keep-hourly", value_name = "NUMBER", default_value_t = Retention::default().hourly)]
    hourly: usize,
    /// Keep this many daily backups
    #[arg(long = "keep-daily", value_name = "NUMBER", default_value_t = Retention::default().daily)]
    daily: usize,
    /// Keep this many weekly backups
    #[arg(long = "keep-weekly", value_name = "NUMBER", default_value_t = Retention::default().weekly)]
    weekly: usize,
    /// Keep this many monthly backups
    #[arg(long = "keep-monthly", value_name = "NUMBER", default_value_t = Retention::default().monthly)]
    monthly: usize,
}

impl Keep {
    pub(crate) fn retention(&self) -> Retention {
        let mut rules = Retention::default();
        (rules.last, rules.hourly, rules.daily) = (self.last, self.hourly, self.daily);
        (rules.weekly, rules.monthly) = (self.weekly, self.monthly);
        rules
    }
}
